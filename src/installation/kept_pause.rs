//! Records the pause of a config that is being deleted. `controllers::shared::kept_pause` gives it to the
//! next config.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::{
    Api, Client, Resource,
    api::{ObjectMeta, Patch},
};
use serde_json::json;

use super::list::list_by_name;
use crate::{
    api::{
        SriovNetworkNodePolicy, SriovNetworkNodeState, SriovNetworkPoolConfig, SriovOperatorConfig,
    },
    k8s::{
        apply::{patch_params, post_params},
        call::{CallError, call, found},
        collection::Collection,
    },
    rules::rollout::hold::{KEPT_PAUSE, StoredProgress, TRIALS, has_pause},
};

/// Records the pause of a config if it holds a node, and returns true if it does. Call this before
/// the release of the nodes, which ends their requests for a drain.
pub(crate) async fn keep_pause(
    client: &Client,
    config: &SriovOperatorConfig,
    dry_run: bool,
) -> Result<bool, CallError> {
    let namespace = config.metadata.namespace.as_deref().unwrap_or_default();
    if !has_pause(config) || !may_hold_node(client, namespace).await? {
        return Ok(false);
    }
    if dry_run {
        return Ok(true);
    }
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    let what = format!("ConfigMap {TRIALS}");
    let uid = config.metadata.uid.clone().unwrap_or_default();
    let patch = Patch::Merge(json!({ "data": { KEPT_PAUSE: uid } }));
    let trials = ConfigMap {
        metadata: ObjectMeta {
            name: Some(TRIALS.to_owned()),
            ..ObjectMeta::default()
        },
        data: Some([(KEPT_PAUSE.to_owned(), uid)].into()),
        ..ConfigMap::default()
    };
    let params = patch_params();
    if found(call("write", &what, api.patch(TRIALS, &params, &patch)).await)?.is_some() {
        return Ok(true);
    }
    match call("create", &what, api.create(&post_params(), &trials)).await {
        // A terminating namespace gets no next config, and would wait for this one without end.
        Err(error) if is_namespace_terminating(&error) => Ok(false),
        created => created.map(|_| true),
    }
}

fn is_namespace_terminating(error: &CallError) -> bool {
    let details = error.status().and_then(|status| status.details.as_ref());
    let mut causes = details.into_iter().flat_map(|details| &details.causes);
    causes.any(|cause| cause.reason == "NamespaceTerminating")
}

async fn may_hold_node(client: &Client, namespace: &str) -> Result<bool, CallError> {
    let policies = list::<SriovNetworkNodePolicy>(client, namespace).await?;
    let pools = list::<SriovNetworkPoolConfig>(client, namespace).await?;
    let states = list::<SriovNetworkNodeState>(client, namespace).await?;
    let mut all = [&policies, &pools, &states].into_iter().flatten();
    Ok(all.any(|(_, it)| it.may_be_held(|name| policies.contains_key(name))))
}

/// Lists the progress of the objects of one kind. A missing CRD is no error.
async fn list<K: Resource<DynamicType = ()>>(
    client: &Client,
    namespace: &str,
) -> Result<BTreeMap<String, StoredProgress>, CallError> {
    let decode =
        |metadata: ObjectMeta, text: &str| StoredProgress::decode(metadata.generation, text);
    match list_by_name(client, Collection::of::<K>(Some(namespace)), decode).await {
        Err(error) if error.is_unknown_kind() => Ok(BTreeMap::new()),
        listed => listed,
    }
}
