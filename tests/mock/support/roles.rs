//! Compares the requests of the operator with the roles of the manifests, as RBAC does.

use anyhow::{Result, ensure};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::{NAMESPACE, audit::Call, cluster::SHIPPED, kinds::text};

/// The ServiceAccount of the operator.
const ACCOUNT: &str = "sriov-network-operator";

/// The parts of a path that a rule can name. A missing part is empty.
struct Attributes<'a> {
    group: &'a str,
    namespace: &'a str,
    /// The plural, with its subresource.
    resource: String,
    name: &'a str,
}

impl<'a> Attributes<'a> {
    /// Returns `None` for the paths of the discovery, which everybody may read.
    fn of(path: &'a str) -> Option<Self> {
        let parts: Vec<&str> = path.split('/').collect();
        let (group, rest) = match parts[..] {
            ["", "api", _, ref rest @ ..] => ("", rest),
            ["", "apis", group, _, ref rest @ ..] => (group, rest),
            _ => return None,
        };
        let (namespace, rest) = match *rest {
            ["namespaces", namespace, ref rest @ ..] if !rest.is_empty() => (namespace, rest),
            _ => ("", rest),
        };
        let (resource, name) = match *rest {
            [plural] => (plural.to_owned(), ""),
            [plural, name] => (plural.to_owned(), name),
            [plural, name, subresource] => (format!("{plural}/{subresource}"), name),
            _ => return None,
        };
        Some(Self {
            group,
            namespace,
            resource,
            name,
        })
    }
}

pub(super) fn is_collection(path: &str) -> bool {
    Attributes::of(path).is_some_and(|it| it.name.is_empty())
}

/// Fails unless a role allows each request.
pub(super) fn ensure_allowed(calls: &[Call]) -> Result<()> {
    let denied: Vec<&Call> = calls.iter().filter(|call| !is_allowed(call)).collect();
    ensure!(denied.is_empty(), "the roles do not allow {denied:?}");
    Ok(())
}

fn is_allowed(call: &Call) -> bool {
    let uri = percent_decode_str(&call.uri).decode_utf8_lossy();
    let (path, query) = uri.split_once('?').unwrap_or((&uri, ""));
    let Some(request) = Attributes::of(path) else {
        return true;
    };
    let mut options = query.split('&');
    let selected = options.find_map(|it| it.strip_prefix("fieldSelector=metadata.name="));
    let name = selected.unwrap_or(request.name);
    let has = |list: &Value, wanted: &str| items(list).any(|it| it == wanted || it == "*");
    rules_in(request.namespace).any(|rule| {
        has(&rule["verbs"], &call.verb)
            && has(&rule["apiGroups"], request.group)
            && has(&rule["resources"], &request.resource)
            && (rule["resourceNames"].is_null() || has(&rule["resourceNames"], name))
    })
}

/// Returns the rules that the operator has in a namespace, or in the whole cluster.
fn rules_in(namespace: &str) -> impl Iterator<Item = &'static Value> {
    let is_operator = |it: &Value| it["name"] == ACCOUNT && it["namespace"] == NAMESPACE;
    let bindings = SHIPPED.iter().filter(move |binding| {
        items(&binding["subjects"]).any(is_operator)
            && ["", namespace].contains(&text(binding, "/metadata/namespace"))
    });
    let roles = bindings.filter_map(|binding| {
        let (kind, name) = (&binding["roleRef"]["kind"], &binding["roleRef"]["name"]);
        let mut objects = SHIPPED.iter();
        objects.find(|role| role["kind"] == *kind && role["metadata"]["name"] == *name)
    });
    roles.flat_map(|role| items(&role["rules"]))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[test]
fn a_request_needs_the_verb_the_resource_the_namespace_and_the_name() {
    let own = format!("/api/v1/namespaces/{NAMESPACE}/secrets");
    let by_name = "fieldSelector=metadata.name%3Dsriov-operator-ca";
    for (verb, uri, expected) in [
        ("patch", "/api/v1/nodes/a?fieldManager=a", true),
        ("delete", "/api/v1/nodes/a", false),
        ("patch", "/api/v1/nodes/a/status", false),
        ("create", "/api/v1/namespaces/a/pods/a/eviction", true),
        ("list", &format!("{own}?&{by_name}"), true),
        ("list", &own, false),
        (
            "get",
            "/api/v1/namespaces/a/secrets/sriov-operator-ca",
            false,
        ),
    ] {
        let call = Call {
            verb: verb.to_owned(),
            uri: uri.to_owned(),
            user: String::new(),
            code: 200,
            version: String::new(),
            config_map: None,
        };
        assert_eq!(is_allowed(&call), expected, "{call:?}");
    }
}
