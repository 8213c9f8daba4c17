//! Finds the interface names that collide in a pod. Multus then fails to start the pod.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    api::annotations::NETWORKS,
    base::{field_error::entry_path, text::quote},
    rules::inject::selection,
};

/// The interface of the cluster network.
const DEFAULT_INTERFACE: &str = "eth0";

/// Returns a warning for each such name. `path` is the path of the annotations.
pub(super) fn warnings(annotations: &Value, path: &str) -> Vec<String> {
    let text = annotations[NETWORKS].as_str().unwrap_or_default();
    // The injector names the mistakes of an invalid annotation.
    let selected = selection::parse(NETWORKS, text).unwrap_or_default();
    let mut taken = BTreeSet::from([DEFAULT_INTERFACE.to_owned()]);
    let mut repeated = BTreeSet::new();
    for (number, network) in (1..).zip(selected.networks) {
        // Multus names an interface after the position of its network.
        let name = network.interface.unwrap_or_else(|| format!("net{number}"));
        repeated.extend(taken.replace(name));
    }
    let describe = |name: String| {
        let owner = if name == DEFAULT_INTERFACE {
            "the cluster network"
        } else {
            "another of its networks"
        };
        format!(
            "{}: the pod cannot start, because {owner} also has the interface {}; choose another name",
            entry_path(path, NETWORKS),
            quote(&name)
        )
    };
    repeated.into_iter().map(describe).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_name_that_two_interfaces_get_has_a_warning() {
        let as_json = r#"[{"name": "a", "interface": "n1"}, {"name": "b", "Interface": "n1"}]"#;
        for (networks, said) in [
            ("a,a,b@n1,b@net4", None),
            ("a@@", None),
            (
                "a@eth0",
                Some("the cluster network also has the interface \"eth0\""),
            ),
            ("a@n1, a@n1,b@n1", Some("\"n1\"")),
            ("a@net2,b", Some("\"net2\"")),
            (as_json, Some("\"n1\"")),
        ] {
            let found = warnings(&json!({NETWORKS: networks}), "metadata.annotations");
            assert_eq!(found.len(), usize::from(said.is_some()), "{networks}");
            assert!(
                found.concat().contains(said.unwrap_or_default()),
                "{found:?}"
            );
        }
    }
}
