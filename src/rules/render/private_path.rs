//! The private path of the validating webhook.
//!
//! A verdict about an object of the operator's namespace tells about nodes, and the API server
//! sends no credentials by default. So the entries for that namespace have a random last segment in
//! their path, which only the webhook configuration stores.

use std::ops::Range;

use serde_json::Value;

use super::catalog::VALIDATING_PATH;
use crate::api::webhook_entries::main_entry;

/// The number of hexadecimal digits of a segment.
const DIGITS: usize = 32;
/// The segment in the output of commands. The API server accepts only lowercase in a path.
pub(crate) const PLACEHOLDER: &str = "redacted";

/// Returns the path of the main entry in the list `webhooks` of a configuration.
pub(crate) fn main_path(entries: &Value) -> Option<&str> {
    main_entry(entries)["clientConfig"]["service"]["path"].as_str()
}

/// Returns the segment of the main entry, unless it is missing or short enough to guess.
pub(crate) fn segment(entries: &Value) -> Option<&str> {
    let path = main_path(entries)?;
    let segment = &path[find_segments(path).next()?];
    let is_whole = path.len() == VALIDATING_PATH.len() + 1 + segment.len();
    is_whole.then_some(segment)
}

/// Returns the segment for a random number.
pub(crate) fn format_segment(random: u128) -> String {
    format!("{random:0DIGITS$x}")
}

/// Returns the places of the segments in a text, such as an error of the API server.
pub(crate) fn find_segments(text: &str) -> impl Iterator<Item = Range<usize>> {
    text.match_indices(VALIDATING_PATH)
        .filter_map(|(at, path)| {
            let start = at + path.len() + 1;
            let rest = text[start - 1..].strip_prefix('/')?;
            let digits = rest.bytes().take_while(u8::is_ascii_hexdigit).count();
            (digits >= DIGITS).then_some(start..start + digits)
        })
}

/// Replaces the segment in each entry of a webhook configuration by [`PLACEHOLDER`].
pub(crate) fn hide_segments(object: &mut Value) {
    let entries = object.get_mut("webhooks").and_then(Value::as_array_mut);
    for entry in entries.into_iter().flatten() {
        if let Some(Value::String(path)) = entry.pointer_mut("/clientConfig/service/path") {
            let found = find_segments(path).next();
            if let Some(segment) = found {
                path.replace_range(segment, PLACEHOLDER);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_foreign_first_entry_hides_no_segment() {
        let random = format_segment(7);
        let entry = |name: &str, path: String| json!({"name": name, "clientConfig": {"service": {"path": path}}});
        let entries = json!([
            entry("audit.example.com", "/audit".to_owned()),
            entry(
                "operator-webhook.sriovnetwork.openshift.io",
                format!("{VALIDATING_PATH}/{random}")
            ),
        ]);
        assert_eq!(segment(&entries), Some(&*random));
    }

    #[test]
    fn only_a_long_random_segment_is_kept() {
        let entries = |path: String| json!([{"clientConfig": {"service": {"path": path}}}]);
        let random = format_segment(7);
        let private = entries(format!("{VALIDATING_PATH}/{random}"));
        assert_eq!(segment(&private), Some(&*random));
        for end in [
            "",
            "/",
            "/abc",
            "/redacted",
            &format!("/{random}/a"),
            &random,
        ] {
            let other = entries(format!("{VALIDATING_PATH}{end}"));
            assert_eq!(segment(&other), None, "{end}");
        }
        let mut object = json!({ "webhooks": private });
        hide_segments(&mut object);
        assert_eq!(
            object["webhooks"],
            entries(format!("{VALIDATING_PATH}/redacted"))
        );
    }
}
