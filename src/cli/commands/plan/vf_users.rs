//! Reads the pods with VFs, if a resource can lose its last policy.

use std::sync::Arc;

use k8s_openapi::api::core::v1::Pod;
use serde_json::json;

use crate::{
    base::object::ObjectTexts as _,
    cli::{
        input::{cluster::FactReader, files::Document},
        preview::state::ClusterState,
    },
    k8s::{collection::Collection, object::RawObject},
    rules::{
        model::{
            vf_totals::{PodIndex, may_hold_vfs},
            vf_use::HOLDING_PODS,
            vf_users::VfUsers,
        },
        rollout::change::in_use::orphaned_resources,
        validate::ResourceKind,
    },
};

/// Adds the pods to the state. Without the permission to list them, they stay unknown.
pub(super) async fn read(
    reader: &FactReader<'_>,
    state: &mut ClusterState,
    documents: &[Document],
    deletes: bool,
) {
    let changes_selector = |Document { object, .. }: &Document| {
        let name = object.name();
        let selector = &object["spec"]["nodeSelector"];
        let stored = state.cluster.policy(name);
        object["kind"] == ResourceKind::NodePolicy.as_str()
            && stored.is_some_and(|it| json!(it.node_selector()) != *selector)
    };
    let has_orphan = |node| {
        let stored = state.node_state(node);
        stored.is_some_and(|it| !orphaned_resources(node, it, &state.cluster).is_empty())
    };
    let is_needed = deletes
        || documents
            .iter()
            .any(|it| it.object["kind"] == "Node" || changes_selector(it))
        || state.node_state_names().any(has_orphan);
    if !is_needed || state.nads.is_empty() {
        return;
    }
    let prefix = &state.settings.components.resource_prefix;
    let mut users = VfUsers::default();
    let all = Collection::of::<Pod>(None).with_fields(HOLDING_PODS.to_owned());
    let is_wanted = |pod: &RawObject| may_hold_vfs(&pod.text, prefix);
    let listed = reader
        .scan(&all, is_wanted, |_, pod| _ = users.add(&pod, prefix))
        .await;
    state.vf_users = listed.read().map(|()| Arc::new(users));
}
