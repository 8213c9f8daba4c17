//! The NetworkAttachmentDefinitions (NADs) of the cluster, with the annotations that the injector
//! uses.

use std::{borrow::Cow, collections::HashMap, fmt, sync::Arc};

use crate::{
    api::annotations::NODE_SELECTOR,
    base::text::{escape_control, shorten},
};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct NadKey {
    pub namespace: String,
    pub name: String,
}

impl fmt::Display for NadKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}", self.namespace, self.name)
    }
}

/// The resources and the node selector that each attachment to a network needs. Clones share the
/// texts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Nad {
    resources: Arc<[Box<str>]>,
    node_selector: Option<Arc<str>>,
}

impl Nad {
    /// Reads the annotations of a NAD: the node selector, and the resource names in the annotations
    /// `resource_keys`. Ignores empty names, also after a prefix as in `openshift.io/`, because the
    /// API server would deny the pod.
    pub fn new<'a>(resource_keys: &[String], annotation: impl Fn(&str) -> Option<&'a str>) -> Self {
        let resources = resource_keys.iter().filter_map(|key| annotation(key));
        Self {
            resources: resources
                .filter(|name| !name.is_empty() && !name.ends_with('/'))
                // The API server prints an invalid name in its denial.
                .map(|name| shortened(&escape_control(name)).into())
                .collect(),
            node_selector: annotation(NODE_SELECTOR).map(|text| shortened(text).into()),
        }
    }

    /// Returns the resources. An attachment needs one device of each.
    pub fn resources(&self) -> impl Iterator<Item = &str> {
        self.resources.iter().map(Box::as_ref)
    }

    /// Returns the text of the node selector.
    pub(crate) fn node_selector(&self) -> Option<&str> {
        self.node_selector.as_deref()
    }
}

/// Limits the length of an annotation, because every replica stores the annotations of all NADs. A
/// shortened text ends with dots and is not a valid name, so that the API server denies the pod.
fn shortened(annotation: &str) -> Cow<'_, str> {
    const MAX_BYTES: usize = 4096;
    shorten(annotation, MAX_BYTES)
}

/// The NADs of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Nads {
    by_namespace: HashMap<Box<str>, HashMap<Box<str>, Nad>>,
}

impl Nads {
    /// Adds or replaces a NAD.
    pub fn insert(&mut self, namespace: &str, name: &str, nad: Nad) {
        if let Some(names) = self.by_namespace.get_mut(namespace) {
            names.insert(name.into(), nad);
        } else {
            let names = HashMap::from([(name.into(), nad)]);
            self.by_namespace.insert(namespace.into(), names);
        }
    }

    /// Removes a NAD.
    pub fn remove(&mut self, namespace: &str, name: &str) {
        if let Some(names) = self.by_namespace.get_mut(namespace) {
            names.remove(name);
            if names.is_empty() {
                self.by_namespace.remove(namespace);
            }
        }
    }

    /// Returns the NADs of all namespaces with their names.
    pub(crate) fn by_name(&self) -> impl Iterator<Item = (&str, &Nad)> + Clone {
        let all = self.by_namespace.values().flatten();
        all.map(|(name, nad)| (&**name, nad))
    }

    pub(crate) fn has_nad(&self, namespace: &str, name: &str) -> bool {
        self.get(namespace, name).is_some()
    }

    pub fn len(&self) -> usize {
        self.by_namespace.values().map(HashMap::len).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.by_namespace.is_empty()
    }

    pub fn get(&self, namespace: &str, name: &str) -> Option<&Nad> {
        self.by_namespace.get(namespace)?.get(name)
    }
}

/// The NADs that [`decide`](super::decide) knows.
#[derive(Debug, Clone, Copy)]
pub struct KnownNads<'a> {
    watched: &'a Nads,
    listed: Option<&'a Nads>,
}

impl<'a> KnownNads<'a> {
    /// The NADs that a watch has shown. Others may exist, because the watch can lag behind.
    pub fn watched(watched: &'a Nads) -> Self {
        Self {
            watched,
            listed: None,
        }
    }

    /// The NADs that a watch has shown, and those that a later list has found. No other NAD exists.
    pub fn listed(watched: &'a Nads, listed: &'a Nads) -> Self {
        Self {
            watched,
            listed: Some(listed),
        }
    }

    pub(super) fn find(&self, namespace: &str, name: &str) -> NadLookup<'a> {
        let watched = self.watched.get(namespace, name);
        match (watched, self.listed) {
            (Some(nad), _) => NadLookup::Nad(nad),
            (None, Some(listed)) => listed
                .get(namespace, name)
                .map_or(NadLookup::Missing, NadLookup::Nad),
            (None, None) => NadLookup::Unknown,
        }
    }
}

/// The result of a search for a NAD.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NadLookup<'a> {
    Nad(&'a Nad),
    Missing,
    /// The watch has not shown the NAD, but it may exist.
    Unknown,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nad(annotations: &[(&str, &'static str)]) -> Nad {
        let keys = [
            "k8s.v1.cni.cncf.io/resourceName".to_owned(),
            "other/key".to_owned(),
        ];
        Nad::new(&keys, |key| {
            let found = annotations.iter().find(|(name, _)| *name == key);
            found.map(|(_, value)| *value)
        })
    }

    #[test]
    fn a_long_annotation_is_shortened() {
        let long = "a".repeat(250_000).leak();
        let nad = nad(&[("other/key", long), (NODE_SELECTOR, long)]);
        assert!(nad.resources().all(|name| name.len() == 4096));
        assert!(nad.node_selector().unwrap().ends_with("a..."));
    }

    #[test]
    fn each_annotation_adds_a_resource_unless_its_name_is_empty() {
        let both = nad(&[
            ("other/key", "b"),
            ("k8s.v1.cni.cncf.io/resourceName", "a"),
            ("x", "y"),
        ]);
        assert_eq!(both.resources().collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(both.node_selector(), None);
        let none = nad(&[
            ("k8s.v1.cni.cncf.io/resourceName", ""),
            ("other/key", "openshift.io/"),
            (NODE_SELECTOR, "a=b"),
        ]);
        assert_eq!(none.resources().count(), 0);
        assert_eq!(none.node_selector(), Some("a=b"));
    }

    #[test]
    fn nads_can_be_added_replaced_and_removed() {
        let mut nads = Nads::default();
        nads.insert("a", "x", nad(&[]));
        nads.insert("a", "y", nad(&[]));
        nads.insert("b", "x", nad(&[]));
        nads.insert("a", "x", nad(&[("other/key", "r")]));
        assert_eq!(nads.len(), 3);
        assert!(nads.get("a", "x").unwrap().resources().eq(["r"]));
        assert_eq!(nads.get("b", "y"), None);
        nads.remove("a", "x");
        nads.remove("b", "x");
        nads.remove("c", "x");
        assert!(!nads.has_nad("a", "x") && nads.has_nad("a", "y"));
        nads.remove("a", "y");
        assert!(nads.is_empty());
    }

    #[test]
    fn without_a_list_other_nads_may_exist() {
        let mut watched = Nads::default();
        let mut listed = Nads::default();
        watched.insert("a", "x", nad(&[]));
        listed.insert("a", "y", nad(&[]));
        let lagging = KnownNads::watched(&watched);
        assert!(matches!(lagging.find("a", "x"), NadLookup::Nad(_)));
        assert_eq!(lagging.find("a", "y"), NadLookup::Unknown);
        let complete = KnownNads::listed(&watched, &listed);
        assert!(matches!(complete.find("a", "x"), NadLookup::Nad(_)));
        assert!(matches!(complete.find("a", "y"), NadLookup::Nad(_)));
        assert_eq!(complete.find("a", "z"), NadLookup::Missing);
    }

    #[test]
    fn a_resource_name_contains_no_control_characters() {
        let nad = Nad::new(&["key".to_owned()], |_| Some("a/\u{1b}[2J\nb"));
        let name = nad.resources().next().unwrap();
        assert!(!name.contains(char::is_control), "{name:?}");
    }
}
