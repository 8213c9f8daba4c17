//! Finds secrets in a text by their form: private keys, tokens, passwords in URLs, the private path
//! of the webhook, and the values of names such as `password`.
//!
//! A text that is JSON stays valid JSON.

use std::ops::Range;

use crate::rules::render::private_path::find_segments;

pub(super) const REDACTED: &str = "REDACTED";

/// The ends of the names of secret values, without `-` and `_`.
const SECRET_NAMES: [&str; 14] = [
    "password",
    "passwd",
    "passphrase",
    "token",
    "secret",
    "credential",
    "credentials",
    "authorization",
    "apikey",
    "accesskey",
    "secretkey",
    "privatekey",
    "keydata",
    "psk",
];
/// The shortest base64 text that counts as a key. A line of a PEM file has 64 characters.
const MIN_KEY_LENGTH: usize = 60;
/// The most bytes of an object or array that belong to a secret name. In a log, a bracket may never
/// close.
const MAX_NESTED: usize = 8192;
const KEY_MARK: &str = "PRIVATE KEY-----";

pub(super) fn is_secret_name(name: &str) -> bool {
    SECRET_NAMES.iter().any(|end| {
        let mut letters = name.bytes().rev().filter(|it| !b"-_".contains(it));
        let mut wanted = end.bytes().rev();
        wanted.all(|it| {
            letters
                .next()
                .is_some_and(|found| found.eq_ignore_ascii_case(&it))
        })
    })
}

/// Returns the text with [`REDACTED`] in place of each secret.
pub(super) fn remove(text: &str) -> String {
    let mut found: Vec<Range<usize>> = find_segments(text).collect();
    find_private_keys(text, &mut found);
    find_url_passwords(text, &mut found);
    let is_in_base64 = |it: u8| it.is_ascii_alphanumeric() || b"+/=".contains(&it);
    found.extend(runs(text, is_in_base64).filter(|run| is_key(&text[run.clone()])));
    let mut named_end = 0;
    for run in runs(text, |it| {
        it.is_ascii_alphanumeric() || b"-_.".contains(&it)
    }) {
        let word = &text[run.clone()];
        if let Some(at) = word.find("eyJ").filter(|at| word[*at..].contains('.')) {
            // A JSON web token, such as that of a ServiceAccount.
            found.push(run.start + at..run.end);
        } else if run.start >= named_end {
            let value = find_named_value(text, &run);
            let values = match value {
                Some(value) if value.is_empty() => find_nested_values(text, value.start),
                value => value.into_iter().collect(),
            };
            named_end = values.last().map_or(named_end, |value| value.end);
            found.extend(values);
        }
    }
    found.sort_unstable_by_key(|range| range.start);
    let mut cleaned = String::with_capacity(text.len());
    let mut copied = 0;
    for range in found.into_iter().filter(|range| !range.is_empty()) {
        if range.start >= copied {
            cleaned.push_str(&text[copied..range.start]);
            // A number in JSON needs a number in its place.
            let is_number = text[range.clone()].bytes().all(|it| it.is_ascii_digit());
            cleaned.push_str(if is_number { "0" } else { REDACTED });
        }
        copied = copied.max(range.end);
    }
    cleaned + &text[copied..]
}

/// Returns the longest sequences of ASCII characters of a class.
fn runs(text: &str, is_in: impl Fn(u8) -> bool) -> impl Iterator<Item = Range<usize>> {
    let bytes = text.as_bytes();
    let mut at = 0;
    std::iter::from_fn(move || {
        let start = at + bytes[at..].iter().position(|it| is_in(*it))?;
        at = start + bytes[start..].iter().take_while(|it| is_in(**it)).count();
        Some(start..at)
    })
}

/// A digest has no capital letter, and a long name of Kubernetes has no digit.
fn is_key(run: &str) -> bool {
    let has = |class: fn(&u8) -> bool| run.as_bytes().iter().any(class);
    run.len() >= MIN_KEY_LENGTH
        && has(u8::is_ascii_uppercase)
        && has(u8::is_ascii_lowercase)
        && has(u8::is_ascii_digit)
}

/// Finds PEM blocks. The first and the last lines of a log can be in the middle of one.
fn find_private_keys(text: &str, found: &mut Vec<Range<usize>>) {
    // Returns the length of the base64 lines at the start of the bytes.
    fn body(bytes: impl Iterator<Item = u8>) -> usize {
        let is_in_body = |it: &u8| it.is_ascii_alphanumeric() || b"+/=\\\r\n".contains(it);
        bytes.take_while(is_in_body).count()
    }
    let mut begin = None;
    let mut searched = 0;
    for (at, _) in text.match_indices(KEY_MARK) {
        let before = &text[searched..at];
        let end = at + KEY_MARK.len();
        let mark = before.rfind("-----").map_or(at, |mark| searched + mark);
        if text[mark..].starts_with("-----END") {
            let start = begin.take();
            found.push(start.unwrap_or_else(|| mark - body(text[..mark].bytes().rev()))..end);
        } else {
            begin = Some(mark);
            found.push(mark..end + body(text[end..].bytes()));
        }
        searched = end;
    }
}

fn find_url_passwords(text: &str, found: &mut Vec<Range<usize>>) {
    for (at, separator) in text.match_indices("://") {
        let start = at + separator.len();
        let mut parts = text[start..].split(|it: char| it.is_whitespace() || "/\"'".contains(it));
        let user = parts.next().and_then(|authority| authority.rfind('@'));
        found.extend(user.map(|length| start..start + length));
    }
}

/// Finds the value in `password=VALUE`, `"token": "VALUE"`, `--token VALUE` and `Bearer VALUE`.
fn find_named_value(text: &str, name: &Range<usize>) -> Option<Range<usize>> {
    let word = &text[name.clone()];
    let is_scheme = word.eq_ignore_ascii_case("bearer") || word == "Basic";
    if !is_scheme && !is_secret_name(word) {
        return None;
    }
    let after_name = text[name.end..].trim_start_matches(['\\', '"', '\'']);
    let value = match after_name.trim_start_matches(' ').strip_prefix([':', '=']) {
        Some(value) => value,
        None if is_scheme || word.starts_with('-') => text[name.end..].strip_prefix(' ')?,
        None => return None,
    };
    // In JSON, the value can be on the next line.
    let value = match value.trim_start() {
        quoted if quoted.starts_with(['"', '{', '[']) => quoted,
        _ => value.trim_start_matches([' ', '\t']),
    };
    let value = ["Bearer ", "Basic "]
        .into_iter()
        .find_map(|scheme| value.strip_prefix(scheme))
        .unwrap_or(value);
    let escapes = value.len() - value.trim_start_matches('\\').len();
    let (value, length) = if value[escapes..].starts_with(['"', '\'']) {
        let (quote, value) = value.split_at(escapes + 1);
        (value, quoted_length(value, quote))
    } else {
        let end = value.find(|it: char| it.is_whitespace() || "\\\"',;&{}[]".contains(it));
        (value, end.unwrap_or(value.len()))
    };
    let start = text.len() - value.len();
    let is_literal = ["true", "false", "null"].contains(&&value[..length]);
    (!is_literal).then_some(start..start + length)
}

/// Finds the strings, except for keys, in the JSON object or array that begins at `start`.
fn find_nested_values(text: &str, start: usize) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut depth = 0_usize;
    let mut at = start;
    while let Some(byte) = text.as_bytes().get(at)
        && at - start < MAX_NESTED
    {
        match byte {
            b'{' | b'[' => depth += 1,
            _ if depth == 0 => break,
            b'}' | b']' => depth -= 1,
            b'"' => {
                let quote = &text[text[..at].trim_end_matches('\\').len()..=at];
                let value = at + 1..at + 1 + quoted_length(&text[at + 1..], quote);
                let after = text[value.end..].strip_prefix(quote).unwrap_or_default();
                at = value.end + quote.len() - 1;
                if !after.trim_start().starts_with(':') {
                    found.push(value);
                }
            }
            _ => {}
        }
        at += 1;
    }
    found
}

/// Returns the length of a value up to its closing quote, or up to the end of the line.
fn quoted_length(value: &str, quote: &str) -> usize {
    let mut is_escaped = false;
    for (at, character) in value.char_indices() {
        if character == '\n' || !is_escaped && value[at..].starts_with(quote) {
            return at;
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    value.len()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn secrets_are_found_by_their_form() {
        for (text, expected) in [
            ("a password=x1 b", "a password=* b"),
            (
                "svc:443/validating-custom-resource/0123456789abcdef0123456789abcdef?timeout=10s",
                "svc:443/validating-custom-resource/*?timeout=10s",
            ),
            ("DB_PASSWORD: x1, b", "DB_PASSWORD: *, b"),
            (
                r#"{"etcd_password": "a \" b", "c": 1}"#,
                r#"{"etcd_password": "*", "c": 1}"#,
            ),
            (
                r#"{"psk": 1234, "token": true, "secret": {}}"#,
                r#"{"psk": 0, "token": true, "secret": {}}"#,
            ),
            (
                r#""{\"token\":\"x1\",\"a\":1}""#,
                r#""{\"token\":\"*\",\"a\":1}""#,
            ),
            (
                r#"{"credentials": {"user": "a}", "pass": ["x1"]}, "b": "c"}"#,
                r#"{"credentials": {"user": "*", "pass": ["*"]}, "b": "c"}"#,
            ),
            (
                r#""{\"token\":[\"x1\"],\"a\":\"b\"}""#,
                r#""{\"token\":[\"*\"],\"a\":\"b\"}""#,
            ),
            ("{\"password\":\n\t\"x1\"}", "{\"password\":\n\t\"*\"}"),
            ("run --api-key x1 --v 2", "run --api-key * --v 2"),
            (
                "Authorization: Bearer x1\nnext",
                "Authorization: Bearer *\nnext",
            ),
            ("sent bearer x1 twice", "sent bearer * twice"),
            (
                "via http://me:p@ss@proxy:3128/a@b",
                "via http://*@proxy:3128/a@b",
            ),
            ("got eyJhbGci.eyJzdWIi.c2ln-_ here", "got * here"),
            (
                "a -----BEGIN EC PRIVATE KEY-----\nab\nlog: cd\n-----END EC PRIVATE KEY----- b",
                "a * b",
            ),
            ("ab\ncd==\n-----END PRIVATE KEY-----\nnext", "*\nnext"),
            ("a: -----BEGIN PRIVATE KEY-----\nab\ncd", "a: *"),
            (&format!("key {} end", "aB3+".repeat(16)), "key * end"),
        ] {
            assert_eq!(remove(text), expected.replace('*', REDACTED), "{text}");
        }
    }

    #[test]
    fn ordinary_texts_stay() {
        for text in [
            "the Secret operator-webhook-cert is missing",
            "secretName: cert, tokenExpirationSeconds=3600",
            "every node can get the token of the operator",
            "https://10.0.0.1:6443/api?user=a@example.com",
            "example.com/image@sha256:e227f20ec42af3ea9a3c9c1dd1b2012aa15f12279b5e9d5fb890ca1c2bb5726c",
            "網絡 password",
        ] {
            assert_eq!(remove(text), text);
        }
    }

    proptest! {
        #[test]
        fn no_text_causes_a_panic(
            text in r#"(token|Bearer|://|eyJ|-----(BEGIN |END )?|PRIVATE KEY-----|[ :=@."'\\\nä1a{}\[-]){0,20}"#,
        ) {
            let is_plain = !["token", "Bearer", "://", "eyJ", KEY_MARK].iter().any(|it| text.contains(it));
            prop_assert!(remove(&text) == text || !is_plain);
        }
    }
}
