//! Decodes an `AdmissionReview` v1 in one pass. The objects stay the text that the API server sent,
//! so that a webhook decodes only what it uses.

use std::borrow::Cow;

use serde::de::IgnoredAny;

use crate::{
    api::GROUP,
    base::{
        json_scan::{Scanner, member, set_once, string},
        text::{json_error, quote},
    },
    rules::validate::ResourceKind,
};

/// The longest accepted uid in bytes. The uids of API servers have 36 bytes.
const MAX_UID: usize = 256;

/// `AdmissionReview.request`, without the fields that no webhook uses.
#[derive(Clone, Debug)]
pub struct AdmissionRequest<'a> {
    /// Identifies the request and its answer. Never empty.
    pub uid: Cow<'a, str>,
    /// Empty for the core group.
    pub group: Cow<'a, str>,
    pub kind: Cow<'a, str>,
    /// Such as `status`. Empty for the object itself.
    pub(crate) sub_resource: Cow<'a, str>,
    /// Empty if the API server generates the name.
    pub name: Cow<'a, str>,
    /// The namespace of the request, which the metadata of the object may lack. Empty for
    /// cluster-scoped kinds.
    pub namespace: Cow<'a, str>,
    pub operation: Operation,
    /// True if the API server will not store the object.
    pub(crate) dry_run: bool,
    /// The new object. None for DELETE.
    pub object: Option<ReviewObject<'a>>,
    /// The stored object. None for CREATE.
    pub(crate) old_object: Option<ReviewObject<'a>>,
}

/// The parts of an object that admission needs, as JSON texts.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReviewObject<'a> {
    /// `None` if the field is missing or null.
    pub metadata: Option<&'a str>,
    /// `None` if the field is missing or null.
    pub spec: Option<&'a str>,
}

/// An operation of a user on an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    Create,
    Update,
    Delete,
    /// A connection to a subresource, such as `exec`.
    Connect,
}

impl Operation {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Create => "CREATE",
            Self::Update => "UPDATE",
            Self::Delete => "DELETE",
            Self::Connect => "CONNECT",
        }
    }
}

/// A body without a valid [`AdmissionRequest`].
#[derive(Debug)]
pub(super) struct InvalidReview {
    /// The uid for the response, if the body contains one.
    pub(super) uid: Option<String>,
    /// The reason why the body is not a review.
    pub(super) reason: String,
}

/// Decodes a review.
pub(super) fn decode(body: &[u8]) -> Result<AdmissionRequest<'_>, InvalidReview> {
    let text = std::str::from_utf8(body).unwrap_or_else(|_| valid_utf8_prefix(body));
    let mut scanner = Scanner::new(text);
    let mut version = None;
    let mut kind = None;
    let mut fields = RequestFields::default();
    let scanned = scanner.members(|key, scanner| match key {
        "apiVersion" => set_once(&mut version, scanner.value()?),
        "kind" => set_once(&mut kind, scanner.value()?),
        "request" => fields.scan(scanner),
        _ => scanner.value().map(drop),
    });
    if scanned.is_none() || !scanner.is_at_end() || text.len() < body.len() {
        return Err(InvalidReview {
            uid: fields.uid().map(Cow::into_owned),
            reason: format!("failed to decode the review: {}", scan_error(body)),
        });
    }
    let is_review =
        version == Some(r#""admission.k8s.io/v1""#) && kind == Some(r#""AdmissionReview""#);
    let reason = if !is_review {
        let [kind, version] =
            [kind, version].map(|text| quote(&self::text(text).unwrap_or_default()));
        format!(
            "{kind} of version {version} is not supported; send an AdmissionReview of version admission.k8s.io/v1"
        )
    } else if let Some(uid) = fields.uid() {
        return fields.request(uid).map_err(|field| InvalidReview {
            uid: fields.uid().map(Cow::into_owned),
            reason: format!(
                "failed to decode the request of the review: {field} has an invalid value"
            ),
        });
    } else {
        format!("the review has no request with a uid of 1 to {MAX_UID} bytes")
    };
    Err(InvalidReview { uid: None, reason })
}

fn valid_utf8_prefix(body: &[u8]) -> &str {
    body.utf8_chunks().next().map_or("", |chunk| chunk.valid())
}

/// Returns the reason why a body could not be scanned.
fn scan_error(body: &[u8]) -> String {
    match serde_json::from_slice::<IgnoredAny>(body) {
        Err(error) => json_error(&error),
        Ok(_) => {
            "the review is not an object, or a field occurs twice or has an escaped name".to_owned()
        }
    }
}

/// The JSON texts of the fields of a request.
#[derive(Default)]
struct RequestFields<'a> {
    uid: Option<&'a str>,
    kind: Option<&'a str>,
    sub_resource: Option<&'a str>,
    name: Option<&'a str>,
    namespace: Option<&'a str>,
    operation: Option<&'a str>,
    dry_run: Option<&'a str>,
    object: Option<Option<TypedObject<'a>>>,
    old_object: Option<Option<TypedObject<'a>>>,
}

/// An object with the JSON texts of its type. The API server repeats the type and the namespace in
/// the request, but a handwritten review can lack them there.
#[derive(Clone, Copy, Default)]
struct TypedObject<'a> {
    api_version: Option<&'a str>,
    kind: Option<&'a str>,
    parts: ReviewObject<'a>,
}

impl<'a> RequestFields<'a> {
    fn scan(&mut self, scanner: &mut Scanner<'a>) -> Option<()> {
        if !scanner.is_at_object() {
            return scanner.value().map(drop);
        }
        scanner.members(|key, scanner| match key {
            "uid" => set_once(&mut self.uid, scanner.value()?),
            "kind" => set_once(&mut self.kind, scanner.value()?),
            "subResource" => set_once(&mut self.sub_resource, scanner.value()?),
            "name" => set_once(&mut self.name, scanner.value()?),
            "namespace" => set_once(&mut self.namespace, scanner.value()?),
            "operation" => set_once(&mut self.operation, scanner.value()?),
            "dryRun" => set_once(&mut self.dry_run, scanner.value()?),
            "object" => set_once(&mut self.object, TypedObject::scan(scanner)?),
            "oldObject" => set_once(&mut self.old_object, TypedObject::scan(scanner)?),
            _ => scanner.value().map(drop),
        })
    }

    fn uid(&self) -> Option<Cow<'a, str>> {
        let uid = text(self.uid)?;
        (1..=MAX_UID).contains(&uid.len()).then_some(uid)
    }

    /// Returns the request, or the name of a field with an invalid value.
    fn request(&self, uid: Cow<'a, str>) -> Result<AdmissionRequest<'a>, &'static str> {
        let mut group = None;
        let mut kind = None;
        if let Some(text) = self.kind.filter(|text| *text != "null") {
            let scanned = Scanner::new(text).members(|key, scanner| match key {
                "group" => set_once(&mut group, scanner.value()?),
                "kind" => set_once(&mut kind, scanner.value()?),
                _ => scanner.value().map(drop),
            });
            scanned.ok_or("kind")?;
        }
        let (object, old_object) = (self.object.flatten(), self.old_object.flatten());
        let typed = object.or(old_object).unwrap_or_default();
        let has_group = group.is_some();
        let mut group = text(group).ok_or("kind.group")?;
        let mut kind = text(kind).ok_or("kind.kind")?;
        if kind.is_empty() {
            kind = text(typed.kind).ok_or("object.kind")?;
            group = typed.group(&kind);
        } else if !has_group {
            group = typed.group(&kind);
        }
        // Without any kind, the webhooks would allow a spec that they have not checked.
        if kind.is_empty() && typed.parts.spec.is_some() {
            return Err("kind");
        }
        let namespace = self
            .namespace
            .or_else(|| member(typed.parts.metadata?, "namespace"));
        Ok(AdmissionRequest {
            uid,
            group,
            kind,
            sub_resource: text(self.sub_resource).ok_or("subResource")?,
            name: text(self.name).ok_or("name")?,
            namespace: text(namespace).ok_or("namespace")?,
            operation: match self.operation {
                Some(r#""CREATE""#) => Operation::Create,
                Some(r#""UPDATE""#) => Operation::Update,
                Some(r#""DELETE""#) => Operation::Delete,
                Some(r#""CONNECT""#) => Operation::Connect,
                _ => return Err("operation"),
            },
            dry_run: match self.dry_run {
                Some("true") => true,
                None | Some("false" | "null") => false,
                Some(_) => return Err("dryRun"),
            },
            object: object.map(|it| it.parts),
            old_object: old_object.map(|it| it.parts),
        })
    }
}

impl<'a> TypedObject<'a> {
    /// Scans an object. Returns `Some(None)` for another value, such as null.
    fn scan(scanner: &mut Scanner<'a>) -> Option<Option<Self>> {
        if !scanner.is_at_object() {
            return scanner.value().map(|_| None);
        }
        let mut api_version = None;
        let mut kind = None;
        let mut metadata = None;
        let mut spec = None;
        scanner.members(|key, scanner| match key {
            "apiVersion" => scanner.value().map(|value| api_version = Some(value)),
            "kind" => scanner.value().map(|value| kind = Some(value)),
            "metadata" => set_once(&mut metadata, scanner.value()?),
            "spec" => set_once(&mut spec, scanner.value()?),
            _ => scanner.value().map(drop),
        })?;
        let given = |part: Option<&'a str>| part.filter(|text| *text != "null");
        Some(Some(Self {
            api_version,
            kind,
            parts: ReviewObject {
                metadata: given(metadata),
                spec: given(spec),
            },
        }))
    }

    /// Returns the API group of the object. Without an `apiVersion`, the kind decides.
    fn group(&self, kind: &str) -> Cow<'a, str> {
        let version = text(self.api_version).unwrap_or_default();
        match version.split_once('/') {
            Some((group, _)) => group.to_owned().into(),
            None if ResourceKind::parse(kind).is_some() => GROUP.into(),
            None => "".into(),
        }
    }
}

/// Decodes a JSON string. Returns an empty text if the value is missing or null.
fn text(value: Option<&str>) -> Option<Cow<'_, str>> {
    match value {
        None | Some("null") => Some(Cow::Borrowed("")),
        Some(value) => string(value),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn review(request: &Value) -> String {
        json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request})
            .to_string()
    }

    #[test]
    fn a_review_decodes_without_copies() {
        let body = review(&json!({
            "uid": "u-1",
            "kind": {"group": "", "version": "v1", "kind": "Pod"},
            "resource": {"group": "", "version": "v1", "resource": "pods"},
            "requestKind": {"group": "", "version": "v1", "kind": "Pod"},
            "name": "p", "namespace": "ns", "operation": "UPDATE",
            "userInfo": {"username": "u"}, "dryRun": true,
            "object": {"spec": {"z": 1, "a": 2.0}}, "oldObject": {"spec": {}, "metadata": null},
            "options": {"kind": "CreateOptions"},
        }));
        let request = decode(body.as_bytes()).unwrap();
        assert!(matches!(request.uid, Cow::Borrowed("u-1")));
        assert_eq!((&*request.group, &*request.kind), ("", "Pod"));
        assert_eq!((&*request.name, &*request.namespace), ("p", "ns"));
        assert_eq!(request.operation, Operation::Update);
        assert!(request.dry_run);
        let spec = request.object.unwrap().spec.unwrap();
        let body = body.as_bytes().as_ptr_range();
        assert!(
            body.contains(&spec.as_ptr()),
            "the spec is borrowed from the body"
        );
        let old = request.old_object.unwrap();
        assert_eq!((old.metadata, old.spec), (None, Some("{}")));
    }

    #[test]
    fn null_means_that_a_field_is_missing() {
        let body = review(&json!({
            "uid": "u-1", "operation": "DELETE", "name": null, "namespace": null, "dryRun": null,
            "object": null, "oldObject": {},
        }));
        let request = decode(body.as_bytes()).unwrap();
        assert_eq!(request.name, "");
        assert!(!request.dry_run);
        assert!(request.object.is_none());
        assert!(request.old_object.is_some());
    }

    #[test]
    fn an_error_of_a_request_contains_the_uid() {
        for (request, field) in [
            (json!({"uid": "u-1"}), "operation"),
            (json!({"uid": "u-1", "operation": "PATCH"}), "operation"),
            (
                json!({"uid": "u-1", "operation": "CREATE", "kind": "Pod"}),
                "kind",
            ),
            (
                json!({"uid": "u-1", "operation": "CREATE", "name": {"a": 1}}),
                "name",
            ),
            (
                json!({"uid": "u-1", "operation": "CREATE", "dryRun": "yes"}),
                "dryRun",
            ),
        ] {
            let body = review(&request);
            let InvalidReview { uid, reason } = decode(body.as_bytes()).unwrap_err();
            assert_eq!(uid.as_deref(), Some("u-1"));
            assert!(reason.contains(field), "{reason}");
        }
    }

    #[test]
    fn the_uid_is_found_in_an_incomplete_review() {
        let whole = r#"{"kind":"AdmissionReview","request":{"uid":"u-1","object":{"a":["é"]}}}"#;
        let end_of_uid = whole.find("u-1").unwrap() + 4;
        for length in end_of_uid..whole.len() {
            let undecodable = decode(&whole.as_bytes()[..length]).unwrap_err();
            assert_eq!(undecodable.uid.as_deref(), Some("u-1"), "cut at {length}");
        }
    }

    #[test]
    fn a_field_that_occurs_twice_is_an_error() {
        for twice in [
            r#""object":{"metadata":{"name":"p"},"metadata":null}"#,
            r#""object":{"spec":null,"spec":{}}"#,
            r#""object":{},"object":null"#,
            r#""name":"a","name":null"#,
        ] {
            let body = format!(
                r#"{{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview",
                "request":{{"uid":"u-1","operation":"CREATE",{twice}}}}}"#
            );
            let undecodable = decode(body.as_bytes()).unwrap_err();
            assert_eq!(undecodable.uid.as_deref(), Some("u-1"));
            assert!(undecodable.reason.contains("occurs twice"));
        }
    }

    #[test]
    fn a_uid_that_is_empty_or_too_long_is_an_error() {
        for (uid, is_accepted) in [
            (json!(null), false),
            (json!(7), false),
            (json!(""), false),
            (json!("u".repeat(MAX_UID)), true),
            (json!("u".repeat(MAX_UID + 1)), false),
        ] {
            let body = review(&json!({"uid": uid, "operation": "CREATE"}));
            assert_eq!(decode(body.as_bytes()).is_ok(), is_accepted, "{uid}");
            let body = review(&json!({"uid": uid, "operation": "EAT"}));
            let undecodable = decode(body.as_bytes()).unwrap_err();
            assert_eq!(undecodable.uid.is_some(), is_accepted, "{uid}");
        }
    }

    #[test]
    fn the_object_supplies_what_a_handwritten_request_lacks() {
        let network = json!({
            "uid": "u-1", "operation": "CREATE",
            "object": {
                "apiVersion": format!("{GROUP}/v1"), "kind": "SriovNetwork",
                "metadata": {"namespace": "a"}, "spec": {},
            },
        });
        let own = [GROUP, "SriovNetwork", "a"];
        let pod = json!({"apiVersion": "v1", "group": "", "kind": "Pod"});
        for (change, expected) in [
            (json!({}), own),
            (json!({"kind": {}}), own),
            (json!({"kind": {"group": "", "kind": ""}}), own),
            (json!({"kind": {"kind": "SriovNetwork"}}), own),
            (json!({"object": {"apiVersion": null}}), own),
            (json!({"object": null, "oldObject": network["object"]}), own),
            (json!({"object": pod}), ["", "Pod", "a"]),
            (json!({"kind": pod, "namespace": "b"}), ["", "Pod", "b"]),
        ] {
            let body = review(&crate::testing::merged(network.clone(), &change));
            let it = decode(body.as_bytes()).unwrap();
            assert_eq!([it.group, it.kind, it.namespace], expected, "{change}");
        }
        let body = review(&json!({"uid": "u-1", "operation": "CREATE", "object": {"spec": {}}}));
        assert!(decode(body.as_bytes()).unwrap_err().reason.contains("kind"));
    }
}
