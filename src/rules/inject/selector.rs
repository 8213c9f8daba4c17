//! The node selectors of NetworkAttachmentDefinitions (NADs). The injector merges them into the
//! node selector of the pod.

use std::collections::{BTreeMap, HashMap, btree_map::Entry};

use super::{
    nad::NadKey,
    patch::{Patch, PodPart},
    spec::PodSpecParts,
};
use crate::{
    api::annotations::NODE_SELECTOR,
    base::{
        json_scan::string,
        names::{check_label_key, check_label_value},
        text::quote,
    },
};

/// The most items in the node selectors of all networks of a pod. The selector of one network can
/// have more than a thousand.
const MAX_ITEMS: usize = 4096;

/// Parses a selector such as `key=value,key`. A key without a value has an empty value. White space
/// and empty items are ignored.
fn parse(text: &str) -> impl Iterator<Item = Result<(&str, &str), String>> {
    let items = text
        .split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty());
    items.map(|item| {
        let (key, value) = item.split_once('=').unwrap_or((item, ""));
        let key = key.trim();
        let value = value.trim();
        if value.contains('=') {
            Err(format!(
                "{} has more than one '='; the format is key=value or key, separated by commas",
                quote(item)
            ))
        } else if check_label_key(key).is_err() {
            Err(format!("{} is not a valid label key", quote(key)))
        } else if check_label_value(value).is_err() {
            Err(format!("{} is not a valid label value", quote(value)))
        } else {
            Ok((key, value))
        }
    })
}

/// The labels that the node of a pod needs for the networks of the pod.
#[derive(Debug, Default)]
pub(super) struct RequiredNodeLabels<'v> {
    /// The value of each label, and the NAD that requires it.
    required: BTreeMap<&'v str, (&'v str, NadKey)>,
    /// The number of items in all selectors.
    items: usize,
}

impl<'v> RequiredNodeLabels<'v> {
    /// Adds the node selector of a NAD. Returns an error for each item that is invalid or
    /// contradicts another NAD.
    pub(super) fn add(&mut self, selector: &'v str, nad: &NadKey) -> Vec<String> {
        let mut errors = Vec::new();
        for item in parse(selector) {
            self.items += 1;
            if self.items > MAX_ITEMS {
                errors.push(format!(
                    "annotation {NODE_SELECTOR} of network attachment definition {nad}: the \
                     networks of a pod can have at most {MAX_ITEMS} items together"
                ));
                break;
            }
            let (key, value) = match item {
                Ok(pair) => pair,
                Err(error) => {
                    errors.push(format!(
                        "annotation {NODE_SELECTOR} of network attachment definition {nad}: {error}"
                    ));
                    continue;
                }
            };
            match self.required.entry(key) {
                Entry::Vacant(vacant) => {
                    vacant.insert((value, nad.clone()));
                }
                Entry::Occupied(earlier) => {
                    let (other, other_nad) = earlier.get();
                    if *other != value {
                        errors.push(format!(
                            "network attachment definitions {other_nad} and {nad} require \
                             different values of the node label {key}: {} and {}",
                            quote(other),
                            quote(value)
                        ));
                    }
                }
            }
        }
        errors
    }

    pub(super) fn is_empty(&self) -> bool {
        self.required.is_empty()
    }

    /// Sets the labels in the node selector of the pod. Returns a warning for each value that
    /// changes.
    pub(super) fn inject(&self, spec: &PodSpecParts<'_>, patch: &mut Patch) -> Vec<String> {
        let mut warnings = Vec::new();
        let Some(own) = &spec.node_selector else {
            let labels: BTreeMap<&str, &str> = self
                .required
                .iter()
                .map(|(key, (value, _))| (*key, *value))
                .collect();
            patch.create(PodPart::NodeSelector, &labels);
            return warnings;
        };
        // Uses a map, because the pod can have many labels as well, and searches in a list would
        // take minutes.
        let own: HashMap<&str, &str> = own.iter().collect();
        for (key, (value, nad)) in &self.required {
            let current = own.get(*key).copied().and_then(string);
            if current.as_deref() == Some(value) {
                continue;
            }
            if let Some(current) = &current {
                warnings.push(format!(
                    "spec.nodeSelector[{key}]: replaced {} with {}, which network attachment definition {nad} requires",
                    quote(current),
                    quote(value)
                ));
            }
            patch.add_member(PodPart::NodeSelector, key, value);
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<(&str, &str)>, String> {
        parse(text).collect()
    }

    #[test]
    fn valid_items_are_parsed() {
        for (text, labels) in [
            ("", vec![]),
            ("rack=a", vec![("rack", "a")]),
            (" zone = z1 ", vec![("zone", "z1")]),
            ("gpu", vec![("gpu", "")]),
            ("gpu=", vec![("gpu", "")]),
            ("a=b,c=d,", vec![("a", "b"), ("c", "d")]),
            (" , a=b ,, c", vec![("a", "b"), ("c", "")]),
            ("example.com/rack=A_1", vec![("example.com/rack", "A_1")]),
        ] {
            assert_eq!(read(text), Ok(labels), "{text}");
        }
    }

    #[test]
    fn invalid_items_are_errors() {
        for (text, error) in [
            ("rack=a=b", r#""rack=a=b" has more than one '='"#),
            ("a==b", r#""a==b" has more than one '='"#),
            ("=b", r#""" is not a valid label key"#),
            ("a b", r#""a b" is not a valid label key"#),
            ("a=b c", r#""b c" is not a valid label value"#),
            ("a=b/c", r#""b/c" is not a valid label value"#),
        ] {
            assert!(read(text).unwrap_err().starts_with(error), "{text}");
        }
    }

    #[test]
    fn the_number_of_items_is_limited() {
        let nad = |name: &str| NadKey {
            namespace: "ns".to_owned(),
            name: name.to_owned(),
        };
        let selector = "a,".repeat(MAX_ITEMS);
        let mut labels = RequiredNodeLabels::default();
        assert_eq!(labels.add(&selector, &nad("one")), Vec::<String>::new());
        let errors = labels.add(&selector, &nad("two"));
        assert_eq!(errors.len(), 1);
        assert!(errors[0].contains("ns/two: the networks of a pod can have at most 4096 items"));
    }

    #[test]
    fn networks_must_agree() {
        let nad = |name: &str| NadKey {
            namespace: "ns".to_owned(),
            name: name.to_owned(),
        };
        let mut labels = RequiredNodeLabels::default();
        assert_eq!(
            labels.add("rack=a,zone=z", &nad("one")),
            Vec::<String>::new()
        );
        assert_eq!(labels.add("rack=a,gpu", &nad("two")), Vec::<String>::new());
        let errors = labels.add("rack=b,x=y=z", &nad("three"));
        assert_eq!(
            errors[0],
            "network attachment definitions ns/one and ns/three require different values of the node label rack: \"a\" and \"b\""
        );
        assert!(errors[1].contains("annotation k8s.v1.cni.cncf.io/nodeSelector of network attachment definition ns/three: \"x=y=z\""));
    }
}
