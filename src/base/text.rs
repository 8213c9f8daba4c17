//! Text for messages: quoted, shortened, on one line. Messages contain text of users only after one
//! of these functions.

use std::{
    any::Any,
    borrow::Cow,
    error::Error,
    fmt::{self, Write as _},
};

/// The longest line that repeats text of others, in bytes. The API server also drops warnings with
/// more than 256 characters.
pub(crate) const MAX_LINE: usize = 256;

/// The most characters of a quoted text.
const MAX_QUOTED: usize = 120;

const ELLIPSIS: &str = "...";

/// Returns the text of a user's file, which is UTF-8, or UTF-16 after a byte order mark. Like
/// kubectl, replaces invalid bytes.
pub(crate) fn decode(bytes: &[u8]) -> String {
    encoding_rs::UTF_8.decode(bytes).0.into_owned()
}

/// Returns a text, or `None` if it is missing or empty. Both mean "not set" in the fields of a
/// custom resource.
pub(crate) fn non_empty(text: Option<&String>) -> Option<&str> {
    text.map(String::as_str).filter(|text| !text.is_empty())
}

/// Returns the text, or its beginning and `...`, with at most `max` bytes.
pub(crate) fn shorten(text: &str, max: usize) -> Cow<'_, str> {
    if text.len() <= max {
        return text.into();
    }
    let mut ends = (0..=max.saturating_sub(ELLIPSIS.len())).rev();
    let start = ends.find_map(|end| text.get(..end)).unwrap_or_default();
    format!("{start}{ELLIPSIS}").into()
}

/// Like [`shorten`], but keeps both ends, because a chain of errors ends with its cause.
pub(crate) fn shorten_middle(text: &str, max: usize) -> Cow<'_, str> {
    if text.len() <= max {
        return text.into();
    }
    let mut starts = text.len() - max / 2..text.len();
    let end = starts
        .find_map(|start| text.get(start..))
        .unwrap_or_default();
    format!("{}{end}", shorten(text, max - end.len())).into()
}

/// Returns a user's text in double quotes, shortened, with quotes and unprintable characters
/// escaped.
pub(crate) fn quote(text: &str) -> String {
    let mut quoted = String::with_capacity(text.len().min(MAX_QUOTED) + 8);
    quoted.push('"');
    let mut rest = text.chars();
    for character in rest.by_ref().take(MAX_QUOTED) {
        // `escape_debug` searches long tables for characters that are not ASCII.
        if character.is_ascii() && character != '\'' {
            quoted.extend(character.escape_debug());
        } else if is_control(character) || is_invisible(character) {
            quoted.extend(character.escape_unicode());
        } else {
            quoted.push(character);
        }
    }
    if rest.next().is_some() {
        quoted.push_str(ELLIPSIS);
    }
    quoted.push('"');
    quoted
}

/// Quotes the value of a setting. Shows only the length of a long value, because it may be a
/// private key in the wrong setting.
pub(crate) fn quote_unless_long(text: &str) -> String {
    const MAX_SHOWN: usize = 60;
    match text.chars().count() {
        0..=MAX_SHOWN => quote(text),
        length => format!("(a value with {length} characters)"),
    }
}

/// Returns any value as JSON on one line, shortened. A text is [quoted](quote).
pub(crate) fn quote_value(value: &impl serde::Serialize) -> String {
    match serde_json::to_value(value).unwrap_or_default() {
        serde_json::Value::String(text) => quote(&text),
        other => {
            let json = escape_control(&other.to_string()).into_owned();
            match json.char_indices().nth(MAX_QUOTED) {
                Some((end, _)) => format!("{}{ELLIPSIS}", json.get(..end).unwrap_or_default()),
                None => json,
            }
        }
    }
}

/// Escapes each character that ends a line, controls a terminal or changes the direction of the
/// text. The escapes are those of JSON, such as `\n` and `\u001b`.
pub(crate) fn escape_control(text: &str) -> Cow<'_, str> {
    if !text.contains(is_control) {
        return text.into();
    }
    let mut escaped = String::with_capacity(text.len() + 8);
    for character in text.chars() {
        match character {
            '\n' => escaped.push_str("\\n"),
            '\r' => escaped.push_str("\\r"),
            '\t' => escaped.push_str("\\t"),
            control if is_control(control) => {
                let _ = write!(escaped, "\\u{:04x}", u32::from(control));
            }
            other => escaped.push(other),
        }
    }
    escaped.into()
}

/// Returns true if a character is a control character, a line separator or a control of the text
/// direction.
fn is_control(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns true for white space and the usual characters without a width, which users copy by
/// mistake.
pub(crate) fn is_invisible(character: char) -> bool {
    character.is_whitespace()
        || matches!(
            character,
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}'
        )
}

/// Replaces each run of white space and control characters by one blank.
pub(crate) fn one_line(text: &str) -> String {
    text.split(|c: char| c.is_whitespace() || is_control(c))
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns an error and its causes as `a: b: c` on one line. Omits a cause that the text before it
/// already contains, because some errors print their source.
pub(crate) fn error_chain(error: &(dyn Error + 'static)) -> String {
    let mut chain = one_line(&error.to_string());
    let mut next = error.source();
    while let Some(cause) = next {
        let text = format!(": {}", one_line(&cause.to_string()));
        if !format!(": {chain}").contains(&text) {
            chain.push_str(&text);
        }
        next = cause.source();
    }
    chain
}

/// Returns the message of a panic.
pub(crate) fn panic_message(panic: &(dyn Any + Send)) -> &str {
    panic
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no message")
}

/// Returns a number of nodes, such as `1 node` or `3 nodes`.
pub(crate) fn node_count(nodes: usize) -> String {
    match nodes {
        1 => "1 node".to_owned(),
        nodes => format!("{nodes} nodes"),
    }
}

/// Returns the message of a JSON error, shortened, because it can repeat the whole value.
pub(crate) fn json_error(error: &serde_json::Error) -> String {
    shorten(&error.to_string(), MAX_LINE).into_owned()
}

/// A list that shows its first items and counts the rest: `a, b, and 3 more`.
#[derive(Clone, Debug)]
pub(crate) struct ShortList {
    max: usize,
    shown: Vec<String>,
    more: usize,
    noun: Option<&'static str>,
}

impl ShortList {
    /// Creates an empty list that shows at most `max` items.
    pub(crate) fn new(max: usize) -> Self {
        Self {
            max,
            shown: Vec::new(),
            more: 0,
            noun: None,
        }
    }

    /// Adds an item. Its text is created only if it is shown.
    pub(crate) fn add(&mut self, item: impl FnOnce() -> String) {
        if self.shown.len() < self.max {
            self.shown.push(item());
        } else {
            self.more += 1;
        }
    }

    /// Counts items that the caller has left out.
    pub(crate) fn add_unlisted(&mut self, items: usize) {
        self.more += items;
    }

    /// Names the items that are not shown, as in `and 3 more nodes`. The noun is in the singular.
    #[must_use]
    pub(crate) fn with_noun(mut self, noun: &'static str) -> Self {
        self.noun = Some(noun);
        self
    }

    /// Returns true if the list has no items.
    pub(crate) fn is_empty(&self) -> bool {
        self.shown.is_empty() && self.more == 0
    }

    /// Returns the items, separated by `separator`, and the number of those that are not shown.
    pub(crate) fn join(&self, separator: &str) -> String {
        let mut text = self.shown.join(separator);
        if self.more > 0 {
            let _ = write!(text, "{separator}and {} more", self.more);
            if let Some(noun) = self.noun {
                let ending = if self.more == 1 { "" } else { "s" };
                let _ = write!(text, " {noun}{ending}");
            }
        }
        text
    }
}

/// Shows three items.
impl Default for ShortList {
    fn default() -> Self {
        Self::new(3)
    }
}

impl<T: fmt::Display> Extend<T> for ShortList {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.add(|| item.to_string());
        }
    }
}

impl<T: fmt::Display> FromIterator<T> for ShortList {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut list = Self::default();
        list.extend(items);
        list
    }
}

/// Returns at most 10 warnings and the number of the others, each on one line of at most 256
/// characters, because the API server silently drops other warnings.
pub(crate) fn limit_warnings(warnings: Vec<String>) -> Vec<String> {
    const MAX_WARNINGS: usize = 10;
    let more = warnings.len().saturating_sub(MAX_WARNINGS);
    let mut limited: Vec<String> = warnings
        .into_iter()
        .take(MAX_WARNINGS)
        .map(|warning| shorten(&one_line(&warning), MAX_LINE).into_owned())
        .collect();
    if more > 0 {
        limited.push(format!("and {more} more warnings"));
    }
    limited
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("{text}")]
    struct Link {
        text: &'static str,
        source: Option<Box<Link>>,
    }

    fn chain(texts: &[&'static str]) -> Link {
        let mut texts = texts.iter().rev();
        let last = Link {
            text: texts.next().unwrap(),
            source: None,
        };
        texts.fold(last, |inner, text| Link {
            text,
            source: Some(Box::new(inner)),
        })
    }

    #[test]
    fn shortens_between_characters() {
        for (text, max, shown) in [
            ("", 5, ""),
            ("abcde", 5, "abcde"),
            ("abcdef", 5, "ab..."),
            ("aéé", 5, "aéé"),
            ("aééé", 5, "a..."),
            ("éééé", 5, "é..."),
        ] {
            assert_eq!(shorten(text, max), shown, "{text}");
        }
    }

    #[test]
    fn quotes_text_on_one_printable_line() {
        for (text, quoted) in [
            ("foo", r#""foo""#),
            ("it's", r#""it's""#),
            ("a\"b\\c", r#""a\"b\\c""#),
            ("a\nb\u{7}", r#""a\nb\u{7}""#),
            ("\u{202e}", r#""\u{202e}""#),
        ] {
            assert_eq!(quote(text), quoted);
            assert_eq!(quote_value(&text), quoted);
        }
        assert_eq!(
            quote(&"é".repeat(121)),
            format!("\"{}...\"", "é".repeat(120))
        );
        assert_eq!(quote_value(&[1, 2]), "[1,2]");
        assert!(quote_value(&vec![10_000; 1_000]).len() < 130);
    }

    #[test]
    fn escapes_characters_that_control_a_terminal() {
        for (text, escaped) in [
            ("plain, größer", "plain, größer"),
            ("a\nb\tc", "a\\nb\\tc"),
            ("\u{1b}[31mred", "\\u001b[31mred"),
            ("\u{9b}2J\u{7f}", "\\u009b2J\\u007f"),
            ("a\u{202e}b\u{2028}", "a\\u202eb\\u2028"),
        ] {
            assert_eq!(escape_control(text), escaped);
        }
    }

    #[test]
    fn joins_an_error_and_its_causes() {
        for (texts, expected) in [
            (&["a"][..], "a"),
            (&["a", "b", "c"], "a: b: c"),
            (&["watch failed: b", "b", "c"], "watch failed: b: c"),
            (&["a", "b\n  and more"], "a: b and more"),
        ] {
            assert_eq!(error_chain(&chain(texts)), expected);
        }
    }

    #[test]
    fn a_short_list_has_the_first_items_and_the_number_of_others() {
        let list: ShortList = ["a", "b", "c", "d", "e"].into_iter().collect();
        assert_eq!(list.join("; "), "a; b; c; and 2 more");
        assert_eq!(list.join(", "), "a, b, c, and 2 more");
        assert!(ShortList::default().is_empty());
    }

    #[test]
    fn limits_warnings_so_that_the_api_server_drops_none() {
        let warnings = limit_warnings(vec![format!("a\n{}", "é".repeat(300)); 12]);
        assert_eq!(warnings.len(), 11);
        assert!(warnings.iter().all(|warning| warning.len() <= 256));
        assert!(warnings[0].starts_with("a é") && warnings[0].ends_with("é..."));
        assert_eq!(warnings[10], "and 2 more warnings");
    }

    #[test]
    fn the_noun_of_a_list_follows_the_number() {
        let mut list = ShortList::new(1).with_noun("node");
        list.extend(["a", "b"]);
        assert_eq!(list.join(", "), "a, and 1 more node");
        list.add_unlisted(1);
        assert_eq!(list.join(", "), "a, and 2 more nodes");
    }

    #[test]
    fn a_quoted_text_shows_invisible_characters() {
        assert_eq!(
            quote("é \u{a0}\u{200b}\u{9b}"),
            r#""é \u{a0}\u{200b}\u{9b}""#
        );
    }
}
