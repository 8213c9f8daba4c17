//! Reads the state of a running cluster: the objects that admission watches, in pages.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::Value;

use super::{
    client::ConnectedCluster,
    cluster_state::ClusterState,
    lists::{allow_unknown_kind, for_each},
    operator_settings,
    schema::plural,
};
use crate::{
    api::API_VERSION,
    k8s::{apply::Kind, collection::Collection},
    rules::{
        model::supported_nics,
        render::{CONFIG_DAEMON, CONTROL_SWITCHES, DEVICE_PLUGIN_CONFIG},
        validate::ResourceKind,
    },
    settings::GivenSettings,
};

/// Reads the cluster state that is needed to check objects of these kinds.
pub(crate) async fn read(
    cluster: &ConnectedCluster,
    given: &GivenSettings,
    kinds: &BTreeSet<&str>,
) -> Result<ClusterState> {
    let mut state = ClusterState::new(operator_settings::read(cluster, given).await?);
    read_each(cluster, kinds, |object| state.insert(&object)).await?;
    Ok(state)
}

/// Passes each object that a check of these kinds needs to `add`. Reads no other objects, because the user may have no right to read
/// them.
pub(crate) async fn read_each(
    cluster: &ConnectedCluster,
    kinds: &BTreeSet<&str>,
    mut add: impl FnMut(Value),
) -> Result<()> {
    let ConnectedCluster { client, namespace } = cluster;
    let has = |kind: &str| kinds.contains(kind);
    let config_map = |name: &str| {
        let path = format!("/api/v1/namespaces/{namespace}/configmaps");
        ("ConfigMap", Collection::new(path).named(name))
    };
    let own = |kind: &'static str, plural: &str| {
        let path = format!("/apis/{API_VERSION}/namespaces/{namespace}/{plural}");
        (kind, Collection::new(path))
    };
    let policy = ResourceKind::NodePolicy.as_str();
    let mut collections = vec![
        config_map(supported_nics::CONFIG_MAP),
        ("Node", Collection::new("/api/v1/nodes")),
        own("SriovNetworkNodeState", "sriovnetworknodestates"),
        own(policy, &plural(ResourceKind::NodePolicy)),
    ];
    for kind in ResourceKind::ALL {
        // The node states also depend on the config and the pools. The pools also limit the drains that a change of the config causes.
        let has_effect = match kind {
            ResourceKind::OperatorConfig => has(policy) || has(ResourceKind::PoolConfig.as_str()),
            ResourceKind::PoolConfig => has(policy) || has(ResourceKind::OperatorConfig.as_str()),
            _ => false,
        };
        if kind != ResourceKind::NodePolicy && has(kind.as_str()) {
            let path = format!("/apis/{API_VERSION}/{}", plural(kind));
            collections.push((kind.as_str(), Collection::new(path)));
        } else if has_effect {
            // A pod of the operator may read only these, and those of other namespaces have no effect.
            collections.push(own(kind.as_str(), &plural(kind)));
        }
    }
    if has("Pod") {
        let path = "/apis/k8s.cni.cncf.io/v1/network-attachment-definitions";
        collections.push(("NetworkAttachmentDefinition", Collection::new(path)));
        collections.push(config_map(CONTROL_SWITCHES.name));
    }
    for (kind, collection) in collections {
        let listed = for_each(client, &collection, |mut item: Value| {
            // The items of a list have a kind only if they are custom resources.
            if item["kind"].is_null() {
                item["kind"] = kind.into();
                item["apiVersion"] = "v1".into();
            }
            add(item);
        });
        allow_unknown_kind(listed.await)?;
    }
    for (kind, name) in [
        (&Kind::DAEMON_SET, CONFIG_DAEMON),
        (&Kind::CONFIG_MAP, DEVICE_PLUGIN_CONFIG.name),
    ] {
        match Collection::new(kind.path(namespace))
            .get(client, name)
            .await
        {
            Ok(Some(object)) => add(object),
            // These objects are optional, because they only make the report more exact.
            Ok(None) => {}
            Err(error) if error.is_forbidden() => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}
