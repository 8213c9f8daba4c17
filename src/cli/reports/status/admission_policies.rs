//! Compares the admission policies of the cluster with those of the chart. The Operator Lifecycle
//! Manager does not install them, and `kubectl apply` does not delete those of an earlier release.

use kube::{ResourceExt, api::PartialObjectMeta};

use crate::{
    cli::snapshot::cluster::{readable::Readable, reader::FactReader},
    k8s::collection::Collection,
};

const GROUP_PATH: &str = "/apis/admissionregistration.k8s.io/v1";
/// The policies of the chart. Each has a binding with the same name.
const NAMES: [&str; 9] = [
    "bindings.sriovnetwork.openshift.io",
    "config-daemon.sriovnetwork.openshift.io",
    "mirror-pods.sriovnetwork.openshift.io",
    "networks.sriovnetwork.openshift.io",
    "new-objects.sriovnetwork.openshift.io",
    "pod-status.sriovnetwork.openshift.io",
    "service-ports.sriovnetwork.openshift.io",
    "supported-nics.sriovnetwork.openshift.io",
    "webhooks.sriovnetwork.openshift.io",
];
/// The policy of the releases up to 0.4.0 that makes each aggregated API server list Services.
const HARMFUL: &str = "service-addresses.sriovnetwork.openshift.io";

#[derive(Clone, Debug, Default)]
pub(crate) struct AdmissionPolicies {
    /// The policies that are missing, or that have no effect because their binding is missing.
    pub(super) missing: Vec<&'static str>,
    pub(super) has_harmful: bool,
}

impl AdmissionPolicies {
    /// Returns the warning about the harmful policy, and its remedy.
    pub(super) fn warning(&self) -> Option<(String, String)> {
        self.has_harmful.then(|| {
            (
                format!(
                    "the admission policy {HARMFUL} of an earlier release stops aggregated API \
                 servers, such as that of Calico. Delete it, and then restart each such server \
                 that is not ready"
                ),
                format!(
                    "kubectl delete --ignore-not-found \
                 validatingadmissionpolicy,validatingadmissionpolicybinding {HARMFUL}"
                ),
            )
        })
    }
}

pub(super) async fn read(reader: &FactReader<'_>) -> Readable<AdmissionPolicies> {
    let read = async |plural: &str| {
        let all = Collection::new(format!("{GROUP_PATH}/{plural}")).metadata_only();
        reader.list::<PartialObjectMeta>(&all).await
    };
    let (policies, bindings) = tokio::join!(
        read("validatingadmissionpolicies"),
        read("validatingadmissionpolicybindings"),
    );
    let has = |all: &[PartialObjectMeta], name: &str| all.iter().any(|it| it.name_any() == name);
    policies.and_then(|policies| {
        bindings.map(|bindings| {
            let is_missing = |name: &&str| !has(&policies, name) || !has(&bindings, name);
            AdmissionPolicies {
                missing: NAMES.into_iter().filter(is_missing).collect(),
                has_harmful: has(&policies, HARMFUL),
            }
        })
    })
}
