//! Makes the responses of the API server decodable.
//!
//! Everybody who may write an object can put invalid UTF-8, very deep JSON or the last second of
//! the year 9999 into its `managedFields`. One such object would break a list or a watch of all
//! objects, or hide a pod from a drain. So each client replaces invalid bytes, and ignores the
//! entries of `managedFields` that it cannot decode. It also limits the values in all entries of an
//! object, because a megabyte of them needs a hundred megabytes after decoding.

use std::{fmt, mem};

use bytes::Bytes;
use futures::{StreamExt, stream};
use http::{Response, header::CONTENT_TYPE};
use http_body::{Body, Frame};
use http_body_util::{BodyExt, StreamBody};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, Time};
use serde::{
    Deserialize, Deserializer,
    de::{IgnoredAny, MapAccess, Visitor},
};

use crate::base::json_scan::{
    MAX_VALUES, Scanner, count_values, has_more_levels, unchecked_elements,
};

/// No string contains this text, because its quotes would be escaped.
const KEY: &str = "\"managedFields\":";
/// The most levels of an entry. `serde_json` allows 128 levels, including those of the object and
/// its list.
const MAX_DEPTH: usize = 64;

/// Cleans a response line by line. A line contains a whole response, or one event of a watch.
pub(super) fn clean_response<B: Body<Data = Bytes>>(
    response: Response<B>,
) -> Response<impl Body<Data = Bytes, Error = B::Error>> {
    // The log of a pod comes from its node, which can send an endless line.
    let media_type = response.headers().get(CONTENT_TYPE);
    let is_log = media_type.is_some_and(|media_type| media_type == "text/plain");
    response.map(|body| clean_body(body, is_log))
}

fn clean_body<B: Body<Data = Bytes>>(
    body: B,
    is_log: bool,
) -> impl Body<Data = Bytes, Error = B::Error> {
    let mut unfinished = Vec::new();
    let chunks = body.into_data_stream().map(Some);
    StreamBody::new(chunks.chain(stream::iter([None])).map(move |chunk| {
        let lines = match chunk {
            Some(chunk) if is_log => return chunk.map(Frame::data),
            Some(chunk) => take_lines(&mut unfinished, &chunk?),
            None => mem::take(&mut unfinished),
        };
        Ok(Frame::data(clean(lines).into()))
    }))
}

/// Adds a chunk to an unfinished line, and returns the lines that are complete now.
fn take_lines(unfinished: &mut Vec<u8>, chunk: &[u8]) -> Vec<u8> {
    let end = memchr::memrchr(b'\n', chunk).map(|at| unfinished.len() + at + 1);
    unfinished.extend_from_slice(chunk);
    let Some(end) = end else { return Vec::new() };
    let rest = unfinished.split_off(end);
    mem::replace(unfinished, rest)
}

fn clean(bytes: Vec<u8>) -> String {
    let text = String::from_utf8(bytes)
        .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
    // `cleaned` replaces the text before `copied`.
    let mut cleaned = String::new();
    let mut copied = 0;
    let mut at = 0;
    while let Some(found) = memchr::memmem::find(&text.as_bytes()[at..], KEY.as_bytes()) {
        at += found + KEY.len();
        // A label or an annotation can have the same name.
        if !text[at..].starts_with('[') {
            continue;
        }
        let Some(list) = Scanner::new(&text[at..]).value() else {
            break;
        };
        let mut entries = unchecked_elements(list).unwrap_or_default();
        let count = entries.len();
        if list.len() > MAX_VALUES {
            limit_values(&mut entries);
        }
        entries.retain(|entry| is_decodable(entry));
        if entries.len() < count {
            cleaned.extend([&text[copied..at], "[", &entries.join(","), "]"]);
            copied = at + list.len();
        }
        at += list.len();
    }
    if copied == 0 {
        return text;
    }
    cleaned + &text[copied..]
}

/// Keeps the entries that have at most [`MAX_VALUES`] values together.
fn limit_values(entries: &mut Vec<&str>) {
    let mut left = MAX_VALUES;
    entries.retain(|entry| {
        let rest = left.checked_sub(count_values(entry));
        left = rest.unwrap_or(left);
        rest.is_some()
    });
}

fn is_decodable(entry: &str) -> bool {
    // A derived struct would also accept a list.
    if !entry.starts_with('{') || has_more_levels(entry, MAX_DEPTH) {
        return false;
    }
    serde_json::from_str::<UsualEntry<'_>>(entry).is_ok()
        || serde_json::from_str::<ManagedFieldsEntry>(entry).is_ok()
}

/// An entry as the API server writes it. [`ManagedFieldsEntry`] accepts each of these too, but
/// allocates memory for every field of the object.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[expect(dead_code, reason = "only the success of the decoding counts")]
struct UsualEntry<'a> {
    api_version: Option<&'a str>,
    fields_type: Option<&'a str>,
    fields_v1: Option<ValidFieldSet>,
    manager: Option<&'a str>,
    operation: Option<&'a str>,
    subresource: Option<&'a str>,
    time: Option<Time>,
}

/// Nested objects with valid keys, and without other values.
struct ValidFieldSet;

impl<'de> Deserialize<'de> for ValidFieldSet {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(Self)
    }
}

impl<'de> Visitor<'de> for ValidFieldSet {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a set of fields")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Self, A::Error> {
        // serde_json decodes even an ignored key, so an invalid escape such as `\ud800` fails.
        while fields.next_entry::<IgnoredAny, Self>()?.is_some() {}
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    #[test]
    fn only_undecodable_entries_are_removed() {
        let object = |entries: &str| {
            format!(r#"{{"labels":{{"managedFields":"\"managedFields\":[1]"}},"managedFields":[{entries}]}}"#).repeat(2)
        };
        let fields = |fields: &str| format!(r#"{{"fieldsV1":{fields}}}"#);
        let nested = |depth| {
            fields(&format!(
                "{}{{}}{}",
                r#"{"f:x":"#.repeat(depth),
                "}".repeat(depth)
            ))
        };
        let valid = nested(MAX_DEPTH - 2);
        for invalid in [
            r#"{"time":"9999-12-31T23:59:59Z"}"#.to_owned(),
            fields(r#"{"f:\ud800":{}}"#),
            fields(r#"{"x":1e999}"#),
            r#"{"manager":1}"#.to_owned(),
            "[null,null,null,null,null,null,null]".to_owned(),
            fields(&format!("[{}0]", "0,".repeat(MAX_VALUES))),
            // Two keys with invalid bytes become equal, and a decoded value has only the last one.
            fields(&format!(r#"{{"f:x":{},"f:x":{{}}}}"#, nested(120))),
            nested(125),
            nested(9000),
        ] {
            let cleaned = clean(object(&format!("{invalid},{valid}")).into());
            assert_eq!(cleaned, object(&valid));
        }
    }

    #[test]
    fn the_entries_of_an_object_share_one_limit() {
        let large = format!(r#"{{"fieldsV1":[{}0]}}"#, "0,".repeat(MAX_VALUES * 2 / 3));
        let object = |entries: &[&str]| format!(r#"{{"managedFields":[{}]}}"#, entries.join(","));
        let small = r#"{"manager":"operator"}"#;
        let cleaned = clean(object(&[&large, &large, &large, small]).repeat(2).into());
        assert_eq!(cleaned, object(&[&large, small]).repeat(2));
    }

    /// Moving the rest of the text for each list would copy a terabyte.
    #[test]
    fn many_undecodable_lists_are_removed_in_one_pass() {
        let page = |list: &str| {
            format!(r#"{{"managedFields":{list}}},"#).repeat(50_000) + &" ".repeat(20 << 20)
        };
        let text = page("[1]");
        let started = tokio::time::Instant::now();
        assert_eq!(clean(text.into()), page("[]"));
        assert!(started.elapsed().as_secs() < 20, "{:?}", started.elapsed());
    }

    #[tokio::test]
    async fn only_invalid_bytes_are_replaced_wherever_a_chunk_ends() {
        let text = b"\xc3\xa9\n\xff\n\xc3\xa9";
        for size in 1..=text.len() {
            let frames = text
                .chunks(size)
                .map(|chunk| Ok::<_, Infallible>(Frame::data(Bytes::from(chunk))));
            let body = clean_body(StreamBody::new(stream::iter(frames)), false);
            assert_eq!(body.collect().await.unwrap().to_bytes(), "é\n\u{fffd}\né");
        }
    }

    #[tokio::test]
    async fn a_log_does_not_wait_for_the_end_of_a_line() {
        let body = http_body_util::Full::new(Bytes::from("endless"));
        let response = Response::builder().header(CONTENT_TYPE, "text/plain");
        let response = clean_response(response.body(body).unwrap());
        let first = Box::pin(response.into_data_stream()).next().await;
        assert_eq!(first.unwrap().unwrap(), "endless");
    }
}
