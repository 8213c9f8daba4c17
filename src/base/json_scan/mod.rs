//! Finds parts of a JSON text without decoding the rest, because admission needs only small parts
//! of a review.
//!
//! Plain serde needs more processor time than `docs/develop/benchmarks.md` promises, and
//! `deny.toml` explains why `RawValue` is not safe.
//!
//! The scanner skips a value by its quotes and brackets, without a check that the value is valid
//! JSON. The caller decodes the parts that it uses, for example with [`string`].

mod blocks;

use std::borrow::Cow;

use blocks::nested_length;
use serde::de::{DeserializeOwned, Error as _, IgnoredAny};

/// The most values that the operator decodes from a text of a user. A decoded value can need a
/// hundred times the memory of its text.
pub(crate) const MAX_VALUES: usize = 50_000;

/// The bytes that the search in a string compares together.
const WORD: usize = 8;
/// The number of words before the search switches to `memchr`, which is slower for short strings.
const SHORT_WORDS: usize = 4;
const LOW_BITS: u64 = u64::MAX / 0xff;
const QUOTES: u64 = LOW_BITS * b'"' as u64;
const BACKSLASHES: u64 = LOW_BITS * b'\\' as u64;

/// A position in a JSON text. If a method returns `None`, the text does not have the expected
/// format. Do not use the scanner after that.
#[derive(Debug, Clone)]
pub(crate) struct Scanner<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Scanner<'a> {
    pub(crate) fn new(text: &'a str) -> Self {
        Self { text, at: 0 }
    }

    /// Calls `member` for each member of an object, with the key and with the scanner at the value.
    /// `member` must move the scanner past the value, for example with [`value`](Self::value).
    /// Returns `None` if `member` does, or if a key contains escapes.
    pub(crate) fn members(
        &mut self,
        mut member: impl FnMut(&'a str, &mut Self) -> Option<()>,
    ) -> Option<()> {
        self.expect(b'{')?;
        if self.peek()? == b'}' {
            return self.expect(b'}');
        }
        loop {
            self.expect(b'"')?;
            let start = self.at;
            let has_escapes = self.skip_string()?;
            if has_escapes {
                return None;
            }
            let key = self.text.get(start..self.at - 1)?;
            self.expect(b':')?;
            member(key, self)?;
            match self.next()? {
                b',' => {}
                b'}' => return Some(()),
                _ => return None,
            }
        }
    }

    /// Calls `element` for each element of a list, with the scanner at the element. `element` must
    /// move the scanner past the element.
    pub(crate) fn elements(
        &mut self,
        mut element: impl FnMut(&mut Self) -> Option<()>,
    ) -> Option<()> {
        self.expect(b'[')?;
        if self.peek()? == b']' {
            return self.expect(b']');
        }
        loop {
            element(self)?;
            match self.next()? {
                b',' => {}
                b']' => return Some(()),
                _ => return None,
            }
        }
    }

    /// Moves past a value, and returns its text.
    pub(crate) fn value(&mut self) -> Option<&'a str> {
        let first = self.peek()?;
        let start = self.at;
        match first {
            b'"' => {
                self.at += 1;
                self.skip_string()?;
            }
            b'{' | b'[' => self.at += nested_length(self.text.as_bytes().get(start..)?)?,
            _ => {
                let rest = self.text.as_bytes().get(start..)?;
                let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || b"+-.".contains(byte);
                let length = rest.iter().take_while(|byte| is_part(byte)).count();
                if length == 0 {
                    return None;
                }
                self.at += length;
            }
        }
        self.text.get(start..self.at)
    }

    /// Returns true if the value at this place is an object.
    pub(crate) fn is_at_object(&mut self) -> bool {
        self.peek() == Some(b'{')
    }

    /// Moves past a null. Returns `None` if the value is not null.
    pub(crate) fn skip_null(&mut self) -> Option<()> {
        (self.peek()? == b'n' && self.value()? == "null").then_some(())
    }

    /// Returns true if only white space follows.
    pub(crate) fn is_at_end(&mut self) -> bool {
        self.peek().is_none()
    }

    /// Moves from the inside of a string past its closing quote. Returns true if the string
    /// contains escapes.
    fn skip_string(&mut self) -> Option<bool> {
        let bytes = self.text.as_bytes();
        let mut has_escapes = false;
        loop {
            self.at += plain_length(bytes.get(self.at..)?)?;
            if *bytes.get(self.at)? == b'"' {
                self.at += 1;
                return Some(has_escapes);
            }
            // Skip the escaped character, because it cannot end the string.
            self.at += 2;
            has_escapes = true;
        }
    }

    /// Moves past white space, and returns the next byte.
    fn peek(&mut self) -> Option<u8> {
        loop {
            let byte = *self.text.as_bytes().get(self.at)?;
            if !is_space(byte) {
                return Some(byte);
            }
            self.at += 1;
        }
    }

    fn next(&mut self) -> Option<u8> {
        let byte = self.peek()?;
        self.at += 1;
        Some(byte)
    }

    fn expect(&mut self, byte: u8) -> Option<()> {
        (self.next()? == byte).then_some(())
    }
}

/// Stores the value of a member. Returns `None` if there is already a value, because no client
/// repeats a member.
pub(crate) fn set_once<T>(slot: &mut Option<T>, value: T) -> Option<()> {
    slot.replace(value).is_none().then_some(())
}

/// Returns the text of a member of an object. Returns `None` if the member is missing or null, if a
/// key contains an escape, or if the text is no object.
pub(crate) fn member<'a>(json: &'a str, name: &str) -> Option<&'a str> {
    let [value] = named_members(json, [name])?;
    value
}

/// Returns the texts of several members of an object, which it scans once. A member that is missing
/// or null is `None`. Returns `None` if a key contains an escape, or if the text is no object.
pub(crate) fn named_members<'a, const N: usize>(
    json: &'a str,
    names: [&str; N],
) -> Option<[Option<&'a str>; N]> {
    let mut found = [None; N];
    Scanner::new(json).members(|key, scanner| {
        let value = scanner.value()?;
        if let Some(index) = names.iter().position(|name| *name == key) {
            found[index] = (value != "null").then_some(value);
        }
        Some(())
    })?;
    Some(found)
}

/// Returns the texts of the elements of a list.
///
/// # Errors
/// The text is not a valid list.
pub(crate) fn elements(json: &str) -> Result<Vec<&str>, serde_json::Error> {
    decode_collection::<Vec<IgnoredAny>>(json)?;
    unchecked_elements(json).ok_or_else(|| serde_json::Error::custom("expected a list"))
}

/// Returns the texts of the elements of a list, without a check that they are valid JSON.
pub(crate) fn unchecked_elements(json: &str) -> Option<Vec<&str>> {
    let mut elements = Vec::new();
    Scanner::new(json).elements(|scanner| {
        elements.push(scanner.value()?);
        Some(())
    })?;
    Some(elements)
}

/// Decodes a list or an object. Fails early for a string, because serde is slow to quote a long
/// string in its error.
pub(crate) fn decode_collection<T: DeserializeOwned>(json: &str) -> Result<T, serde_json::Error> {
    if json.trim_ascii_start().starts_with('"') {
        return Err(serde_json::Error::custom("invalid type: string"));
    }
    serde_json::from_str(json)
}

/// Decodes a JSON string, and borrows the text if it has no escapes. Returns `None` for other
/// values.
pub(crate) fn string(json: &str) -> Option<Cow<'_, str>> {
    #[derive(serde::Deserialize)]
    struct Text<'a>(#[serde(borrow)] Cow<'a, str>);
    serde_json::from_str(json).ok().map(|Text(text)| text)
}

/// Returns true if a JSON text can have more than `max` values: if it has more opening brackets and
/// commas outside of strings.
pub(crate) fn has_more_values(json: &str, max: usize) -> bool {
    json.len() > max && count_values(json) > max
}

/// Returns the number of opening brackets and commas outside of strings, which limits the number of
/// values.
pub(crate) fn count_values(json: &str) -> usize {
    let values = outside_of_strings(json).filter(|byte| matches!(byte, b'[' | b'{' | b','));
    values.count()
}

/// Decodes a whole object that a node or a user has written. Fails if it has more than
/// [`MAX_VALUES`] values.
pub(crate) fn decode_limited<T: DeserializeOwned>(json: &str) -> Result<T, serde_json::Error> {
    if has_more_values(json, MAX_VALUES) {
        return Err(serde_json::Error::custom(format!(
            "more than {MAX_VALUES} values"
        )));
    }
    serde_json::from_str(json)
}

/// Returns true if a JSON text has more than `max` levels of lists and objects.
pub(crate) fn has_more_levels(json: &str, max: usize) -> bool {
    let mut depth = 0_usize;
    outside_of_strings(json).any(|byte| {
        match byte {
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        depth > max
    })
}

fn outside_of_strings(json: &str) -> impl Iterator<Item = u8> {
    let mut in_string = false;
    let mut is_escaped = false;
    json.bytes().filter(move |&byte| {
        if in_string {
            in_string = is_escaped || byte != b'"';
            is_escaped = !is_escaped && byte == b'\\';
            return false;
        }
        in_string = byte == b'"';
        !in_string
    })
}

/// Returns the number of bytes before the first quote or backslash.
fn plain_length(bytes: &[u8]) -> Option<usize> {
    let (words, _) = bytes.as_chunks::<WORD>();
    for (index, word) in words.iter().take(SHORT_WORDS).enumerate() {
        let word = u64::from_le_bytes(*word);
        let found = zeros(word ^ QUOTES) | zeros(word ^ BACKSLASHES);
        if found != 0 {
            return Some(index * WORD + found.trailing_zeros() as usize / 8);
        }
    }
    let passed = words.len().min(SHORT_WORDS) * WORD;
    let found = memchr::memchr2(b'"', b'\\', bytes.get(passed..)?)?;
    Some(passed + found)
}

/// Sets the highest bit of the first zero byte. The bits of the bytes before it are not set.
const fn zeros(word: u64) -> u64 {
    word.wrapping_sub(LOW_BITS) & !word & (LOW_BITS << 7)
}

fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;

    #[test]
    fn an_object_with_too_many_values_is_not_decoded() {
        let list = |count| format!("[{}0]", "0,".repeat(count - 1));
        assert!(decode_limited::<Vec<u8>>(&list(MAX_VALUES)).is_ok());
        assert!(decode_limited::<Vec<u8>>(&list(MAX_VALUES + 1)).is_err());
    }

    /// Returns the keys and the texts of the members.
    fn members(text: &str) -> Option<Vec<(&str, &str)>> {
        let mut members = Vec::new();
        let mut scanner = Scanner::new(text);
        scanner.members(|key, scanner| {
            members.push((key, scanner.value()?));
            Some(())
        })?;
        scanner.is_at_end().then_some(members)
    }

    #[test]
    fn members_and_elements_keep_their_text() {
        let text = r#"{"a": [1.50, {"b": "],"} ], "b": null}"#;
        let list = member(text, "a").unwrap();
        assert_eq!(elements(list).unwrap(), ["1.50", r#"{"b": "],"}"#]);
        assert_eq!((member(text, "b"), member(text, "c")), (None, None));
        assert_eq!(member(list, "b"), None);
        assert!(elements(text).is_err() && elements("[1,]").is_err());
    }

    #[test]
    fn named_members_have_the_order_of_their_names() {
        let text = r#"{"a": 1, "b": null, "c": {"d": 2}}"#;
        let found = named_members(text, ["c", "b", "d", "a"]);
        assert_eq!(found, Some([Some(r#"{"d": 2}"#), None, None, Some("1")]));
        assert_eq!(named_members("[1]", ["a"]), None);
    }

    #[test]
    fn members_of_all_types_are_found() {
        let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
        for value in [
            "1",
            "-1.5e300",
            "null",
            "\"\"",
            r#""a\"}\\""#,
            r#"{"a":"]","b":[{}]}"#,
            "[]",
            "[ 1 , {} ]",
            "\"é\u{1f600}\"",
            &deep,
        ] {
            let text = format!("\t{{ \"a\" : {value} ,\"b\":{value}\n}} ");
            assert_eq!(members(&text), Some(vec![("a", value), ("b", value)]));
        }
        assert_eq!(members(" { } "), Some(vec![]));
    }

    #[test]
    fn nested_objects_are_scanned_in_one_pass() {
        let mut found = None;
        let walked = Scanner::new(r#"{"a":{"b":[1],"c":2},"d":3}"#).members(|key, scanner| {
            if key == "a" {
                return scanner.members(|key, scanner| {
                    let value = scanner.value()?;
                    found = (key == "b").then_some(value).or(found);
                    Some(())
                });
            }
            scanner.value().map(drop)
        });
        assert_eq!((walked, found), (Some(()), Some("[1]")));
    }

    #[test]
    fn values_are_counted_outside_of_strings() {
        for (text, count) in [
            (r#""[[[[,,,,{{{{""#, 0),
            (r#"["a\\",{},"\",[[",1]"#, 5),
            (r#"{"a":{"b":[1,2]},"c":3}"#, 5),
        ] {
            assert!(!has_more_values(text, count), "{text}");
            assert!(count == 0 || has_more_values(text, count - 1), "{text}");
        }
    }

    #[test]
    fn elements_of_lists_are_found() {
        for (text, elements) in [
            ("[]", Some(vec![])),
            (" [ ] ", Some(vec![])),
            ("[1,{},\"],\"]", Some(vec!["1", "{}", "\"],\""])),
            ("[ [1] , null ]", Some(vec!["[1]", "null"])),
            ("[1,]", None),
            ("[1 2]", None),
            ("[1", None),
            ("{}", None),
            ("", None),
        ] {
            assert_eq!(unchecked_elements(text), elements, "{text}");
        }
    }

    #[test]
    fn other_texts_are_not_objects() {
        for text in [
            "",
            "5",
            "[]",
            "null",
            "{",
            "{\"a\"",
            "{\"a\":",
            "{\"a\":1",
            "{\"a\":1,",
            "{\"a\":1,}",
            "{\"a\" 1}",
            "{\"a\":}",
            "{\"a\":[}",
            "{\"a\":\"}",
            "{\"a\":\"\\",
            "{a:1}",
            "{\"a\":1;\"b\":2}",
            "{\"\\u0061\":1}",
            "{} x",
        ] {
            assert_eq!(members(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_scanned_without_panic(text in any::<String>(), odd in r#"[{}\[\]",:\\a1 ]{0,40}"#) {
            for text in [text, odd] {
                let _ = members(&text);
            }
        }

        #[test]
        fn the_members_equal_those_of_a_decoder(
            keys in prop::collection::btree_set("[a-zé \"]{0,6}", 0..6),
            texts in prop::collection::vec(any::<String>(), 6),
            pretty in any::<bool>(),
        ) {
            let value = |text: &String| serde_json::json!([text, {text.as_str(): [text, 1.5, null]}]);
            let object: serde_json::Map<String, Value> =
                keys.iter().cloned().zip(texts.iter().map(value)).collect();
            let whole = Value::Object(object.clone());
            let text = if pretty { format!("{whole:#}") } else { whole.to_string() };
            let found = members(&text);
            if keys.iter().any(|key| key.contains('"')) {
                prop_assert_eq!(found, None);
                return Ok(());
            }
            let found: serde_json::Map<String, Value> = found
                .unwrap()
                .into_iter()
                .map(|(key, text)| (key.to_owned(), serde_json::from_str(text).unwrap()))
                .collect();
            prop_assert_eq!(found, object);
        }
    }
}
