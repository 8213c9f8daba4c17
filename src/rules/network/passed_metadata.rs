//! The labels and annotations of a network that its `NetworkAttachmentDefinition` gets too.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Domains of keys that have a meaning for Kubernetes, CNI plugins or this operator, or that make a
/// tool adopt or delete an object. The `NetworkAttachmentDefinition` does not get such keys. The
/// `ValidatingAdmissionPolicy` for networks contains the same list.
const EXCLUDED_DOMAINS: [&str; 16] = [
    "applyset.kubernetes.io",
    "argoproj.io",
    "cli-utils.sigs.k8s.io",
    "cni.cncf.io",
    "config.k8s.io",
    "config.kubernetes.io",
    "fleet.cattle.io",
    "fluxcd.io",
    "helm.sh",
    "k14s.io",
    "kubectl.kubernetes.io",
    "multus-cni.io",
    "objectset.rio.cattle.io",
    "operators.coreos.com",
    "ovn.org",
    "sriovnetwork.openshift.io",
];
/// Single keys with such a meaning.
const EXCLUDED_KEYS: [&str; 2] = ["app.kubernetes.io/instance", "app.kubernetes.io/managed-by"];

/// The labels and annotations of a network that its `NetworkAttachmentDefinition` gets too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct PassedMetadata {
    pub labels: BTreeMap<String, String>,
    pub annotations: BTreeMap<String, String>,
}

impl PassedMetadata {
    /// Keeps the labels and annotations of a network whose keys are not excluded.
    pub(crate) fn new(
        mut labels: BTreeMap<String, String>,
        mut annotations: BTreeMap<String, String>,
    ) -> Self {
        labels.retain(|key, _| is_passed(key));
        annotations.retain(|key, _| is_passed(key));
        Self {
            labels,
            annotations,
        }
    }
}

fn is_passed(key: &str) -> bool {
    let domain = key.split_once('/').map_or("", |(domain, _)| domain);
    let is_excluded = EXCLUDED_DOMAINS.iter().any(|excluded| {
        let subdomain = domain.strip_suffix(*excluded);
        subdomain.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
    });
    !is_excluded && !EXCLUDED_KEYS.contains(&key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_with_a_meaning_for_others_are_not_passed() {
        for key in [
            "app.kubernetes.io/instance",
            "app.kubernetes.io/managed-by",
            "applyset.kubernetes.io/part-of",
            "argocd.argoproj.io/tracking-id",
            "k8s.ovn.org/network-id",
            "k8s.v1.cni.cncf.io/nodeSelector",
            "k8s.v1.cni.cncf.io/resourceName",
            "kubectl.kubernetes.io/last-applied-configuration",
            "kustomize.toolkit.fluxcd.io/name",
            "meta.helm.sh/release-name",
            "operator.sriovnetwork.openshift.io/last-network-namespace",
            "sriovnetwork.openshift.io/owner-ref",
        ] {
            assert!(!is_passed(key), "{key}");
        }
        for key in [
            "app.kubernetes.io/name",
            "description",
            "example.com/helm.sh",
            "myhelm.sh/a",
            "helm.sh",
            "openshift.io/display-name",
        ] {
            assert!(is_passed(key), "{key}");
        }
    }

    #[test]
    fn the_admission_policy_has_the_same_list() {
        let path = "deploy/chart/templates/networks/admissionpolicy.yaml";
        let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(path);
        let policy = std::fs::read_to_string(path).unwrap();
        let list = |name: &str| {
            let (_, rest) = policy.split_once(&format!("name: {name}\n")).unwrap();
            let (_, rest) = rest.split_once('[').unwrap();
            let items = rest
                .split_once(']')
                .unwrap()
                .0
                .split(',')
                .map(|item| item.trim().trim_matches('\'').to_owned());
            items.collect::<Vec<String>>()
        };
        assert_eq!(list("excludedDomains"), EXCLUDED_DOMAINS);
        assert_eq!(list("excludedKeys"), EXCLUDED_KEYS);
    }
}
