//! Compares the admission policies of the cluster with those of the chart. The Operator Lifecycle
//! Manager does not install them.

use kube::{ResourceExt, api::PartialObjectMeta};

use crate::{
    cli::input::cluster::{FactReader, Readable},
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

/// Returns the policies that are missing, or that have no effect because their binding is missing.
pub(super) async fn read_missing(reader: &FactReader<'_>) -> Readable<Vec<&'static str>> {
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
            NAMES.into_iter().filter(is_missing).collect()
        })
    })
}
