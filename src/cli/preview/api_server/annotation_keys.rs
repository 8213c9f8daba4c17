//! Recognizes the keys that a user has meant as an annotation of a pod.

use strsim::osa_distance;

use crate::api::annotations::{
    DEFAULT_NETWORK, NETWORKS, RESOURCES_CONTAINER, RESTART_AFTER_DRAIN,
};

/// The annotations that have an effect only on a pod.
pub(super) const POD_ANNOTATIONS: [&str; 4] = [
    NETWORKS,
    DEFAULT_NETWORK,
    RESOURCES_CONTAINER,
    RESTART_AFTER_DRAIN,
];
/// A prefix with one of these texts is meant for Multus or for the operator.
const OWN_PREFIXES: [&str; 5] = ["cncf", "cnfc", "v1.cni", "multus", "sriov"];
/// A prefix with one of these texts belongs to Multus.
const MULTUS_DOMAINS: [&str; 2] = ["cni.cncf", "multus-cni"];
/// A prefix that has only these words names no other program.
const MULTUS_WORDS: [&str; 7] = ["cncf", "cni", "io", "k8s", "kubernetes", "multus", "v1"];
/// The most wrong characters in a key.
const MAX_TYPOS: usize = 2;

/// Returns the annotation that a key is or resembles. Other programs have keys such as `networks`,
/// above all as labels. So a key needs a prefix like that of Multus, unless it is an annotation of
/// the pod.
pub(super) fn find_meant(key: &str, is_in_place: bool) -> Option<&'static str> {
    let key = normalize(key);
    let (prefix, name) = key.rsplit_once('/').unwrap_or(("", &key));
    let mut words = prefix.split(['.', '-', '/']);
    let has_fitting_prefix = is_of_multus(prefix)
        || words.all(|it| MULTUS_WORDS.contains(&it))
        || is_in_place && OWN_PREFIXES.iter().any(|it| prefix.contains(it));
    POD_ANNOTATIONS.into_iter().find(|known| {
        let known_name = known.rsplit('/').next().unwrap_or_default();
        is_similar(&key, known)
            || has_fitting_prefix && is_similar(name, known_name)
            || is_in_place && key == known_name
    })
}

/// Returns true if a whole key differs from an annotation only by a few characters.
pub(super) fn is_close(key: &str, known: &str) -> bool {
    is_similar(&normalize(key), known)
}

/// Returns true for each key in a domain of Multus, except for the status that Multus writes.
pub(super) fn addresses_multus(key: &str) -> bool {
    normalize(key)
        .rsplit_once('/')
        .is_some_and(|(prefix, name)| is_of_multus(prefix) && !name.ends_with("-status"))
}

fn is_of_multus(prefix: &str) -> bool {
    MULTUS_DOMAINS.iter().any(|it| prefix.contains(it))
}

fn normalize(key: &str) -> String {
    key.trim().to_ascii_lowercase()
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
            ("k8s.io/networks", NETWORKS),
            ("cni.k8s.io/networks", NETWORKS),
            ("kubernetes.io/network", NETWORKS),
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
            "k3s.io/network",
            "topology.kubernetes.io/network",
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
