//! The pods that the injector never receives, because its webhook skips their namespace.

use serde_json::{Value, json};

use crate::{
    cli::{input::cluster::operator_namespace::DEFAULT_NAMESPACE, preview::state::ClusterState},
    rules::{
        inject::{self, Injection, KnownNads, PodReview},
        render::skipped_namespaces,
    },
};

/// Returns true if the injector is known to skip a namespace.
pub(super) fn is_skipped(state: &ClusterState, namespace: &str) -> bool {
    // Without a cluster, the namespace of a tenant's network can count as that of the operator.
    let is_guess = namespace == state.namespace
        && !state.is_complete
        && !namespace.ends_with(DEFAULT_NAMESPACE)
        && !state.cluster.has_any_policy()
        && state.stored_config().is_none();
    !is_guess && skipped_namespaces(&state.settings).contains(namespace)
}

pub(crate) fn warning(namespace: &str) -> String {
    format!(
        "the injector skips the namespace {namespace}, so a new pod there gets a VF only if its \
         containers request the resource"
    )
}

/// Returns true if the injector changes pods with the metadata of this pod or template. The spec
/// does not count, because that of a running pod already has the changes.
pub(crate) fn needs_injector(state: &ClusterState, namespace: &str, pod: &Value) -> bool {
    let spec = json!({"containers": [{"name": "app"}]});
    let text = json!({"metadata": pod["metadata"], "spec": spec}).to_string();
    let multus_namespace = &state.settings.admission.injector.multus_namespace;
    PodReview::new(namespace, &text).is_ok_and(|pod| {
        let nads = KnownNads::watched(&state.nads);
        let injection = inject::decide(&pod, nads, &state.control_switches, multus_namespace);
        matches!(injection, Injection::Patched { .. })
    })
}
