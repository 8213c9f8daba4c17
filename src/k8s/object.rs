//! Objects as the API server sends them in a list or a watch: identity, version and text.
//!
//! The cache decodes the text. So an object that does not decode ends neither a list nor a watch.

use std::fmt;

use kube::api::WatchEvent;
use serde::{Deserialize, Deserializer};

use crate::base::{
    json_scan::{elements, member, named_members, string},
    object::{FOREGROUND_DELETION, is_deleted_in_foreground},
};

/// Identifies an object of one kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct ObjectKey {
    /// Empty for a cluster-scoped object.
    pub namespace: Box<str>,
    pub name: Box<str>,
}

impl ObjectKey {
    /// The key of an object. `namespace` is empty for a cluster-scoped object.
    pub(crate) fn new(namespace: &str, name: &str) -> Self {
        Self {
            namespace: namespace.into(),
            name: name.into(),
        }
    }
}

impl fmt::Display for ObjectKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.namespace.is_empty() {
            f.write_str(&self.name)
        } else {
            write!(f, "{}/{}", self.namespace, self.name)
        }
    }
}

/// An object as the API server shows it: what identifies it, and its text.
#[derive(Clone, Debug)]
pub(crate) struct RawObject {
    pub(crate) key: ObjectKey,
    pub(crate) uid: Box<str>,
    pub(crate) version: u64,
    pub(crate) text: Box<str>,
}

impl RawObject {
    pub(crate) fn parse(text: &str) -> Result<Self, serde_json::Error> {
        #[derive(Deserialize)]
        struct Envelope {
            metadata: IdentityMetadata,
        }
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct IdentityMetadata {
            #[serde(default)]
            namespace: Box<str>,
            name: Box<str>,
            #[serde(default)]
            uid: Box<str>,
            #[serde(deserialize_with = "version")]
            resource_version: u64,
        }
        let Envelope { metadata } = serde_json::from_str(text)?;
        Ok(Self {
            key: ObjectKey {
                namespace: metadata.namespace,
                name: metadata.name,
            },
            uid: metadata.uid,
            version: metadata.resource_version,
            text: text.into(),
        })
    }

    /// Returns true if the object is terminating, and only waits for the garbage collector.
    pub(crate) fn is_deleted_in_foreground(&self) -> bool {
        self.text.contains(FOREGROUND_DELETION)
            && serde_json::from_str(&self.text).is_ok_and(|it| is_deleted_in_foreground(&it))
    }
}

/// Decodes one line of a watch.
pub(super) fn parse_event(line: &str) -> Result<WatchEvent<RawObject>, serde_json::Error> {
    let [kind, object] = named_members(line, ["type", "object"]).unwrap_or_default();
    let kind = kind.and_then(string).unwrap_or_default();
    let object = object.unwrap_or_default();
    match &*kind {
        "ADDED" => RawObject::parse(object).map(WatchEvent::Added),
        "MODIFIED" => RawObject::parse(object).map(WatchEvent::Modified),
        "DELETED" => RawObject::parse(object).map(WatchEvent::Deleted),
        "BOOKMARK" => serde_json::from_str(object).map(WatchEvent::Bookmark),
        "ERROR" => serde_json::from_str(object).map(WatchEvent::Error),
        _ => Err(serde::de::Error::custom("expected a watch event")),
    }
}

/// One page of a list.
pub(crate) struct ListPage {
    pub(crate) metadata: ListMetadata,
    pub(crate) items: Vec<RawObject>,
}

impl ListPage {
    pub(super) fn parse(text: &str) -> Result<Self, serde_json::Error> {
        Self::with_items(text, elements(member(text, "items").unwrap_or("[]"))?)
    }

    /// Decodes a table whose rows contain the objects.
    pub(super) fn from_table(text: &str) -> Result<Self, serde_json::Error> {
        let rows = member(text, "rows").ok_or_else(|| serde::de::Error::missing_field("rows"));
        let items = elements(rows?)?
            .into_iter()
            .map(|row| member(row, "object").unwrap_or_default());
        Self::with_items(text, items.collect())
    }

    fn with_items(text: &str, items: Vec<&str>) -> Result<Self, serde_json::Error> {
        let metadata = serde_json::from_str(member(text, "metadata").unwrap_or_default())?;
        let items = items.into_iter().map(RawObject::parse);
        Ok(Self {
            metadata,
            items: items.collect::<Result<_, _>>()?,
        })
    }
}

/// The version of a list, and where the next page begins.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ListMetadata {
    #[serde(deserialize_with = "version")]
    pub(crate) resource_version: u64,
    #[serde(default, rename = "continue")]
    pub(crate) next: Option<String>,
}

/// Decodes a resource version. The API server numbers all writes, so that a higher version is a
/// later one.
fn version<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    let text = std::borrow::Cow::<'de, str>::deserialize(from)?;
    text.parse()
        .map_err(|_| serde::de::Error::custom(format!("resourceVersion {text:?} is not a number")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_contains_each_object_with_its_text() {
        let page = ListPage::parse(
            r#"{"metadata":{"resourceVersion":"7","continue":"x"},"items":[
                {"metadata":{"name":"a","namespace":"n","uid":"u","resourceVersion":"1"},"spec":{"size":1}},
                {"metadata":{"name":"b","resourceVersion":"2"},"spec":{"size":"huge"}}]}"#,
        )
        .unwrap();
        assert_eq!(page.metadata.resource_version, 7);
        assert_eq!(page.metadata.next.as_deref(), Some("x"));
        let items = page.items;
        assert_eq!(
            (items[0].key.to_string().as_str(), &*items[0].uid),
            ("n/a", "u")
        );
        assert_eq!(
            (items[1].key.to_string().as_str(), items[1].version),
            ("b", 2)
        );
        assert!(items[1].text.contains("huge"));
    }

    #[test]
    fn each_type_of_event_is_decoded() {
        let event = |kind: &str, object: &str| {
            let line = format!(r#"{{"type":"{kind}","object":{object}}}"#);
            let reversed = format!(r#"{{"object":{object}, "type": "{kind}"}}"#);
            assert_eq!(parse_event(&line).is_ok(), parse_event(&reversed).is_ok());
            assert!(parse_event(&line[..line.len() - 1]).is_err(), "{line}");
            parse_event(&line)
        };
        let object =
            r#"{"apiVersion":"v1","kind":"A","metadata":{"name":"a","resourceVersion":"7"}}"#;
        let is_whole = |raw: &RawObject| &*raw.text == object && raw.version == 7;
        assert!(matches!(event("ADDED", object), Ok(WatchEvent::Added(it)) if is_whole(&it)));
        assert!(matches!(event("MODIFIED", object), Ok(WatchEvent::Modified(it)) if is_whole(&it)));
        assert!(matches!(event("DELETED", object), Ok(WatchEvent::Deleted(it)) if is_whole(&it)));
        assert!(matches!(
            event("BOOKMARK", object),
            Ok(WatchEvent::Bookmark(it)) if it.metadata.resource_version == "7"
        ));
        assert!(matches!(
            event("ERROR", r#"{"status":"Failure","reason":"Expired","code":410}"#),
            Ok(WatchEvent::Error(status)) if status.code == 410
        ));
        assert!(event("RENAMED", object).is_err());
        assert!(event("ADDED", "null").is_err());
    }

    #[test]
    fn null_items_are_no_items() {
        let text = r#"{"metadata":{"resourceVersion":"1"},"items":null}"#;
        let page = ListPage::parse(text).unwrap();
        assert!(page.items.is_empty());
        assert!(
            ListPage::parse(&text[..40]).is_err(),
            "the page is incomplete"
        );
    }

    #[test]
    fn a_table_contains_the_objects_of_its_rows() {
        let object = r#"{"metadata":{"name":"a","resourceVersion":"1"},"spec":{}}"#;
        let table = |rest: &str| {
            let metadata = r#""metadata":{"resourceVersion":"7","continue":"x"}"#;
            ListPage::from_table(&format!("{{{metadata},{rest}}}"))
        };
        let page = table(&format!(r#""rows":[{{"cells":["a"],"object":{object}}}]"#)).unwrap();
        assert_eq!(page.metadata.next.as_deref(), Some("x"));
        assert_eq!((page.items.len(), &*page.items[0].text), (1, object));
        assert!(table(r#""rows":[]"#).unwrap().items.is_empty());
        // As empty pages, these answers would remove objects from a cache.
        assert!(table(r#""rows":[{"cells":["a"]}]"#).is_err());
        assert!(table(&format!(r#""items":[{object}]"#)).is_err());
    }
}
