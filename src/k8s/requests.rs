//! Makes the requests of a server-side apply readable for the API server.
//!
//! The body of an apply is JSON, but the API server parses it as YAML. YAML forbids some characters
//! that JSON allows, and treats others as line breaks. Such a character in the text of a user would
//! fail the apply or change the text, so each client escapes them.

use std::fmt::Write;

use futures::FutureExt;
use http::{Request, header::CONTENT_TYPE};
use kube::client::Body;

/// Escapes the body of an apply. Other requests stay as they are.
pub(super) fn escape_apply(request: Request<Body>) -> Request<Body> {
    let media_type = request.headers().get(CONTENT_TYPE);
    if media_type.is_none_or(|media_type| media_type != "application/apply-patch+yaml") {
        return request;
    }
    request.map(|body| escape_body(&body).unwrap_or(body))
}

fn escape_body(body: &Body) -> Option<Body> {
    // The body of a patch is in memory, so the future is ready.
    let bytes = body.try_clone()?.collect_bytes().now_or_never()?.ok()?;
    let json = str::from_utf8(&bytes).ok()?;
    Some(escape_json(json).into_bytes().into())
}

/// Returns the same JSON without the characters that are special in YAML. They can only be in
/// strings.
fn escape_json(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for character in json.chars() {
        match character {
            '\u{7f}'..='\u{9f}'
            | '\u{2028}'
            | '\u{2029}'
            | '\u{feff}'
            | '\u{fffe}'
            | '\u{ffff}' => {
                let _ = write!(escaped, "\\u{:04x}", u32::from(character));
            }
            _ => escaped.push(character),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escaped_json_has_the_same_value() {
        let text: String = ('\0'..='\u{10001}').flat_map(|it| ['\\', it]).collect();
        let escaped = escape_json(&serde_json::to_string(&text).unwrap());
        assert!(!escaped.contains(char::is_control));
        assert_eq!(serde_json::from_str::<String>(&escaped).unwrap(), text);
    }
}
