//! Finds the annotations of pods that have no effect, above all because their key is mistyped or
//! in another place. The injector never receives such a pod, so it starts without its VFs.

use std::collections::HashSet;

use serde_json::Value;
use strsim::osa_distance;

use super::schema::child;
use crate::{
    api::annotations::{DEFAULT_NETWORK, NETWORKS, RESOURCES_CONTAINER, RESTART_AFTER_DRAIN},
    base::{field_error::entry_path, text::quote},
    cli::snapshot::files::workload::PodTemplate,
};

/// The annotations that have an effect only on a pod.
const POD_ANNOTATIONS: [&str; 4] = [
    NETWORKS,
    DEFAULT_NETWORK,
    RESOURCES_CONTAINER,
    RESTART_AFTER_DRAIN,
];
const ANNOTATIONS: &str = "metadata.annotations";
const LABELS: &str = "metadata.labels";
/// The maps of a pod or a template that can get a key by mistake, for example by its indentation.
const PLACES: [&str; 6] = [
    ANNOTATIONS,
    LABELS,
    "metadata",
    "metadata.annotation",
    "annotations",
    "spec.annotations",
];
/// A prefix with one of these texts is meant for Multus or for the operator.
const OWN_PREFIXES: [&str; 5] = ["cncf", "cnfc", "v1.cni", "multus", "sriov"];
/// The most wrong characters in a key.
const MAX_TYPOS: usize = 2;

/// Returns a warning for each such key of these templates, and of the objects around them. Charts
/// often put an annotation on all objects, so a copy of the value in a template is no mistake.
pub(super) fn warnings(templates: &[PodTemplate<'_>]) -> Vec<String> {
    let effective: HashSet<(&str, &Value)> = templates
        .iter()
        .flat_map(|it| POD_ANNOTATIONS.map(|key| (key, &it.value["metadata"]["annotations"][key])))
        .collect();
    let mut seen = HashSet::new();
    let mut warnings = Vec::new();
    for template in templates {
        let target = child(&template.path, ANNOTATIONS);
        warnings.extend(invalid_restart(
            &template.value["metadata"]["annotations"],
            &target,
        ));
        let parents = template.parents().filter(|(path, _)| seen.insert(*path));
        let places = parents
            .flat_map(|(path, parent)| [ANNOTATIONS, LABELS].map(|place| (path, parent, place)))
            .chain(PLACES.map(|place| (template.path.as_str(), template.value, place)));
        for (path, owner, place) in places {
            let map = place.split('.').fold(owner, |part, field| &part[field]);
            let field = child(path, place);
            let is_in_place = field == target;
            for (key, value) in map.as_object().into_iter().flatten() {
                let Some(meant) = find_meant(key, is_in_place) else {
                    continue;
                };
                // Another template can have the copy, but its annotation does not help this pod.
                let is_copy = if path == template.path {
                    template.value["metadata"]["annotations"][meant] == *value
                } else {
                    effective.contains(&(meant, value))
                };
                // Such a key has its own purpose if a pod has the annotation already.
                let is_weak = !is_close(key, meant) || path != template.path && place == LABELS;
                let has_meant = if path == template.path {
                    is_set(&template.value["metadata"]["annotations"][meant])
                } else {
                    effective.iter().any(|it| it.0 == meant && is_set(it.1))
                };
                if value.is_null() || is_copy || is_weak && has_meant {
                    continue;
                }
                let advice = match (is_in_place, key == meant) {
                    (true, _) => format!("did you mean {meant}?"),
                    (false, true) => format!("move it to {target}"),
                    (false, false) => format!("set {meant} in {target}"),
                };
                let pods = if template.path.is_empty() {
                    "pod"
                } else {
                    "pods"
                };
                let field = entry_path(&field, key);
                warnings.push(format!("{field}: has no effect on the {pods}; {advice}"));
            }
        }
    }
    warnings
}

/// Returns a warning if the operator ignores the value that asks for a restart. The injector checks
/// the values of the other annotations.
fn invalid_restart(annotations: &Value, path: &str) -> Option<String> {
    let value = annotations[RESTART_AFTER_DRAIN].as_str()?;
    let field = entry_path(path, RESTART_AFTER_DRAIN);
    (!matches!(value, "true" | "false")).then(|| {
        format!(
            "{field}: {} has no effect; set \"true\" or \"false\"",
            quote(value)
        )
    })
}

/// Returns the annotation that a key is or resembles. Other programs have keys such as `networks`,
/// above all as labels. So a key needs the right prefix, unless it is an annotation of the pod.
fn find_meant(key: &str, is_in_place: bool) -> Option<&'static str> {
    let key = key.trim().to_ascii_lowercase();
    let (prefix, name) = key.rsplit_once('/').unwrap_or(("", &key));
    let has_own_prefix = OWN_PREFIXES.iter().any(|it| prefix.contains(it));
    POD_ANNOTATIONS.into_iter().find(|known| {
        let known_name = known.rsplit('/').next().unwrap_or_default();
        let has_its_name = key == known_name || has_own_prefix && is_similar(name, known_name);
        is_similar(&key, known) || is_in_place && has_its_name
    })
}

/// Returns true if a whole key differs from an annotation only by a few characters.
fn is_close(key: &str, known: &str) -> bool {
    is_similar(&key.trim().to_ascii_lowercase(), known)
}

fn is_set(value: &Value) -> bool {
    !value.is_null() && value != ""
}

fn is_similar(text: &str, known: &str) -> bool {
    // The lengths come first, because a file can have a key of any size.
    text.len().abs_diff(known.len()) <= MAX_TYPOS && osa_distance(text, known) <= MAX_TYPOS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_near_miss_finds_its_annotation() {
        for (key, meant) in [
            ("k8s.v1.cni.cncf.io/network", NETWORKS),
            ("k8s.v1.cni.cncf.io/Networks", NETWORKS),
            ("k8s.v1.cni.cncf.io/netwroks", NETWORKS),
            ("k8s.v1.cni.cncf.io/networks ", NETWORKS),
            ("k8s.v1.cni.cncf.io.networks", NETWORKS),
            ("k8s.v1.cni.cnfc.io/networks", NETWORKS),
            ("k8s.v1.cni.io/networks", NETWORKS),
            ("k8s.cni.cncf.io/networks", NETWORKS),
            ("k8s.cni.cncf.io/v1/network", NETWORKS),
            ("kubernetes.v1.cni.cncf.io/networks", NETWORKS),
            ("v1.multus-cni.io/networks", NETWORKS),
            ("sriovnetwork.openshift.io/networks", NETWORKS),
            ("networks", NETWORKS),
            ("v1.multus-cni.io/default-networks", DEFAULT_NETWORK),
            ("v1.multus-cni.io/defaultNetwork", DEFAULT_NETWORK),
            ("k8s.v1.cni.cncf.io/default-network", DEFAULT_NETWORK),
            (
                "sriovnetwork.openshift.io/network-resource-container",
                RESOURCES_CONTAINER,
            ),
            ("restart-after-drain", RESTART_AFTER_DRAIN),
        ] {
            assert_eq!(find_meant(key, true), Some(meant), "{key}");
        }
    }

    #[test]
    fn the_keys_of_other_programs_are_no_near_miss() {
        for key in [
            "k8s.v1.cni.cncf.io/network-status",
            "k8s.v1.cni.cncf.io/networks-status",
            "k8s.v1.cni.cncf.io/resourceName",
            "k8s.ovn.org/pod-networks",
            "sriovnetwork.openshift.io/injected-resources",
            "example.com/networks",
            "network",
            "",
        ] {
            assert_eq!(find_meant(key, true), None, "{key}");
        }
        for label in ["networks", "sriov.example.com/network"] {
            assert_eq!(find_meant(label, false), None, "{label}");
        }
    }
}
