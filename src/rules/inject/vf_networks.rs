//! The match conditions for the pods that an outage of the injector would leave without a VF.
//!
//! The API server charges an expression by the sizes of its inputs, and denies the pod above a
//! budget, even if the injector runs. So each list has a limit, beyond which more pods match.

use std::collections::BTreeSet;

use super::{
    condition::{literal, match_condition, or_injected},
    control_switches::ControlSwitches,
    nad::Nad,
    selection::{self},
};
use crate::{
    api::annotations::{DEFAULT_NETWORK, NETWORKS},
    base::names::check_label_key,
};

/// The most characters of all names, and of all resources.
const MAX_LIST: usize = 2_000;
/// The longest annotation that is compared with the names.
const MAX_ANNOTATION: usize = 8 * 1024;

/// A sorted list of texts, or `None` if it is too long for an expression.
#[derive(Clone, Debug, PartialEq, Eq)]
struct LimitedList(Option<BTreeSet<String>>);

impl LimitedList {
    /// Collects the texts. Each also counts one character for its separator.
    fn new(texts: impl Iterator<Item = String>) -> Self {
        let mut list = BTreeSet::new();
        let mut size = 0;
        for text in texts {
            let length = text.len() + 1;
            size += if list.insert(text) { length } else { 0 };
            if size > MAX_LIST + 1 {
                return Self(None);
            }
        }
        Self(Some(list))
    }
}

/// The `NetworkAttachmentDefinition`s whose resource has the prefix of the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VfNetworks {
    /// The names in all namespaces, as regular expressions.
    patterns: LimitedList,
    resources: LimitedList,
}

impl Default for VfNetworks {
    fn default() -> Self {
        Self::new("", std::iter::empty())
    }
}

impl VfNetworks {
    /// The networks while the definitions cannot be read. Each pod with a network then matches.
    pub(crate) const UNKNOWN: Self = Self {
        patterns: LimitedList(None),
        resources: LimitedList(None),
    };

    /// Selects from definitions with their names.
    pub(crate) fn new<'a>(
        prefix: &str,
        nads: impl Iterator<Item = (&'a str, &'a Nad)> + Clone,
    ) -> Self {
        let resources = |nad: &'a Nad| {
            nad.resources()
                .filter(|it| it.split_once('/').is_some_and(|(first, _)| first == prefix))
        };
        let with_vfs = nads
            .clone()
            .filter(|(_, nad)| resources(nad).next().is_some());
        // No pod can request an invalid resource, which could fill the list alone.
        let valid = nads
            .flat_map(|(_, nad)| resources(nad))
            .filter(|resource| check_label_key(resource).is_ok());
        Self {
            patterns: LimitedList::new(with_vfs.map(|(name, _)| pattern(name))),
            resources: LimitedList::new(valid.map(str::to_owned)),
        }
    }

    /// Returns a CEL expression that is true for a pod that names one of the networks, itself or by
    /// the label of a user-defined injection.
    pub(crate) fn named_by_pod(&self, control_switches: &ControlSwitches) -> String {
        let Some(patterns) = &self.patterns.0 else {
            return match_condition(control_switches);
        };
        if patterns.is_empty() {
            return "false".to_owned();
        }
        let names = patterns.iter().map(String::as_str).collect::<Vec<_>>();
        // A name after `@` is an interface, and one before `/` is a namespace.
        let names = format!("(^|[^a-z0-9.@-])({})($|[^a-z0-9./-])", names.join("|"));
        let [networks, default, names] = [NETWORKS, DEFAULT_NETWORK, &names].map(literal);
        let annotations = "object.metadata.annotations";
        let condition = format!(
            "has({annotations}) && [{networks}, {default}].exists(key, key in {annotations} && \
             (size({annotations}[key]) > {MAX_ANNOTATION} || {annotations}[key].matches({names})))"
        );
        or_injected(condition, control_switches, |key, text| {
            let is_selection = [NETWORKS, DEFAULT_NETWORK].contains(&key);
            let selected = selection::parse(key, text).unwrap_or_default().networks;
            is_selection
                && selected
                    .iter()
                    .any(|it| patterns.contains(&pattern(&it.name)))
        })
    }

    /// Returns a CEL expression that is false for a pod with a limit on one of the resources,
    /// because that pod requests its own VFs. An init container counts only if it is a sidecar.
    pub(crate) fn lacked_by_pod(&self) -> Option<String> {
        let resources = self.resources.0.as_ref().filter(|it| !it.is_empty())?;
        // Unlike a search in a list, a search in a map has a constant cost.
        let entries = resources.iter().map(|it| format!("{}: true", literal(it)));
        let entries = entries.collect::<Vec<_>>().join(", ");
        Some(format!(
            "!(object.spec.?containers.orValue([]) + \
             object.spec.?initContainers.orValue([]).filter(c, has(c.restartPolicy))).exists(c, \
             c.?resources.?limits.orValue({{}}).exists(name, \
             name in {{{entries}}} && c.resources.limits[name] != \"0\"))"
        ))
    }
}

/// Returns the regular expression for a DNS subdomain.
fn pattern(name: &str) -> String {
    name.replace('.', r"\.")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn networks(nads: &[(&str, &str)]) -> VfNetworks {
        let keys = ["resource".to_owned()];
        let nad = |resource| Nad::new(&keys, |key| (key == "resource").then_some(resource));
        let nads: Vec<_> = nads.iter().map(|(name, it)| (*name, nad(*it))).collect();
        VfNetworks::new("openshift.io", nads.iter().map(|(name, nad)| (*name, nad)))
    }

    #[test]
    fn only_definitions_with_the_prefix_count() {
        let none = ControlSwitches::default();
        let others = [("mesh", ""), ("gpu", "openshift.io.example/gpu")];
        assert_eq!(networks(&others).named_by_pod(&none), "false");
        assert_eq!(networks(&others).lacked_by_pod(), None);

        let found = networks(&[
            ("vlan.100", "openshift.io/a"),
            ("net", "openshift.io/\"] || true"),
            ("net", "openshift.io/a"),
            others[1],
        ]);
        assert!(found.named_by_pod(&none).contains(r"(net|vlan\\.100)"));
        let lacked = found.lacked_by_pod().unwrap();
        assert!(lacked.contains(r#"{"openshift.io/a": true}"#), "{lacked}");
    }

    #[test]
    fn only_an_injection_that_names_such_a_definition_counts() {
        let injection = |key: &str, text: &str| BTreeMap::from([(key.into(), text.into())]);
        let switches = ControlSwitches {
            injections: BTreeMap::from([
                ("a".into(), injection(NETWORKS, "mesh, ns/net@n1")),
                (
                    "b".into(),
                    injection(DEFAULT_NETWORK, r#"[{"name":"net"}]"#),
                ),
                ("c".into(), injection(NETWORKS, "mesh@net")),
                ("d".into(), injection("other", "net")),
            ]),
            ..ControlSwitches::default()
        };
        let named = networks(&[("net", "openshift.io/a")]).named_by_pod(&switches);
        assert!(named.contains(r#"["a", "b"].exists(label"#), "{named}");
    }

    #[test]
    fn each_list_that_is_too_long_matches_more_pods() {
        let none = ControlSwitches::default();
        let texts = |number| (format!("net-{number:05}"), format!("openshift.io/{number}"));
        let texts: Vec<_> = (0..201).map(texts).collect();
        let names: Vec<_> = texts.iter().map(|it| (&*it.0, "openshift.io/a")).collect();
        assert!(
            networks(&names[..200])
                .named_by_pod(&none)
                .contains("net-00199")
        );
        assert_eq!(networks(&names).named_by_pod(&none), match_condition(&none));
        assert!(networks(&names).lacked_by_pod().is_some());

        let resources: Vec<_> = texts.iter().map(|it| ("net", &*it.1)).collect();
        assert!(networks(&resources).named_by_pod(&none).contains("(net)"));
        assert_eq!(networks(&resources).lacked_by_pod(), None);
    }
}
