//! Removes the changes of the operator from Nodes and MachineConfigPools: a label, annotations, and the cordon or the pause of a drain
//! that did not end. Without an operator, nobody else removes them.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt, TryStreamExt, stream};
use k8s_openapi::api::core::v1::Node;
use kube::{
    Api, ResourceExt,
    api::{ListParams, Patch},
    core::ObjectMeta,
};
use serde_json::{Value, json};

use super::{AT_ONCE, Cleaner};
use crate::{
    api::{DEVICE_PLUGIN_LABEL, MACHINE_CONFIG_GROUP, SriovNetworkNodeState},
    k8s::{
        apply::Kind,
        call::{CallError, call},
    },
    rules::{
        drain::{
            CORDONED_BY, STATE,
            pause::{PAUSED, fields_to_write},
        },
        model::allocation::{ALLOCATION_MOVE, ALLOCATION_PROBLEM, DEVICE_ALLOCATION, DRA_DEVICES},
        node_state::FORMER_RESOURCES,
    },
};

/// A change that removes what the operator wrote on one node.
struct NodePatch {
    name: String,
    patch: Value,
    steps: Vec<String>,
}

impl NodePatch {
    /// None if there is nothing to remove. A node with a node state keeps the state of its drain.
    fn new(node: &ObjectMeta, has_state: bool) -> Option<Self> {
        let has = |map: &Option<BTreeMap<String, String>>, key: &str| {
            map.as_ref().is_some_and(|map| map.contains_key(key))
        };
        let name = node.name.clone()?;
        let (mut patch, mut steps) = (json!({}), Vec::new());
        if has(&node.labels, DEVICE_PLUGIN_LABEL) {
            patch["metadata"]["labels"][DEVICE_PLUGIN_LABEL] = Value::Null;
            steps.push(format!("remove label {DEVICE_PLUGIN_LABEL} of Node {name}"));
        }
        if has(&node.annotations, CORDONED_BY) {
            patch["metadata"]["annotations"][CORDONED_BY] = Value::Null;
            patch["spec"]["unschedulable"] = false.into();
            steps.push(format!("remove cordon of Node {name}"));
        }
        let with_state = [
            STATE,
            FORMER_RESOURCES,
            DEVICE_ALLOCATION,
            ALLOCATION_MOVE,
            ALLOCATION_PROBLEM,
            DRA_DEVICES,
        ];
        for key in with_state
            .into_iter()
            .filter(|key| has(&node.annotations, key) && !has_state)
        {
            patch["metadata"]["annotations"][key] = Value::Null;
            steps.push(format!("remove annotation {key} of Node {name}"));
        }
        (!steps.is_empty()).then_some(Self { name, patch, steps })
    }
}

impl Cleaner {
    /// Removes labels, annotations and cordons of the operator from the Nodes, and ends its pauses of MachineConfigPools.
    pub(super) async fn clean_nodes(&mut self) {
        if let Err(error) = self.patch_nodes().await {
            self.problems.push(error.into());
        }
        let version = format!("{MACHINE_CONFIG_GROUP}/v1");
        let kinds = self.client.list_api_group_resources(&version);
        match call("look for", &version, kinds).await {
            Ok(_) => self.resume_pools().await,
            // There is no such kind outside of OpenShift.
            Err(error) if error.is_unknown_kind() || error.is_not_found() => {}
            Err(error) => self.problems.push(error.into()),
        }
    }

    async fn patch_nodes(&mut self) -> Result<(), CallError> {
        let api: Api<Node> = Api::all(self.client.clone());
        let params = ListParams::default();
        let nodes = call("list", "nodes", api.list_metadata(&params)).await?;
        let with_state = self.delete_node_states().await?;
        let patches = nodes.items.iter().filter_map(|node| {
            let has_state = with_state.contains(&node.name_any());
            NodePatch::new(&node.metadata, has_state)
        });
        let patches: Vec<NodePatch> = patches.collect();
        let patched: Vec<_> = stream::iter(&patches)
            .map(|node| async {
                let object = format!("Node {}", node.name);
                let patch = Patch::Merge(&node.patch);
                self.patch(&api, &object, &node.name, &patch).await
            })
            .buffered(AT_ONCE)
            .collect()
            .await;
        for (node, patched) in patches.iter().zip(patched) {
            match patched {
                Ok(true) => node.steps.iter().for_each(|step| self.print_step(step)),
                Ok(false) => {}
                Err(error) => self.problems.push(error.into()),
            }
        }
        Ok(())
    }

    /// Deletes the node states that belong to the config, as Kubernetes does a moment later. Returns the names of the others.
    async fn delete_node_states(&self) -> Result<BTreeSet<String>, CallError> {
        let api: Api<SriovNetworkNodeState> = self.namespaced();
        let params = ListParams::default();
        let states = match call("list", "node states", api.list_metadata(&params)).await {
            Err(error) if error.is_unknown_kind() => return Ok(BTreeSet::new()),
            states => states?.items,
        };
        let is_owned = |metadata: &ObjectMeta| {
            let mut owners = metadata.owner_references.iter().flatten();
            !self.owner.uid.is_empty() && owners.any(|owner| owner.uid == self.owner.uid)
        };
        let (owned, others): (Vec<_>, Vec<_>) = states
            .into_iter()
            .partition(|state| is_owned(&state.metadata));
        stream::iter(&owned)
            .map(|state| self.delete(&api, "SriovNetworkNodeState", &state.metadata))
            .buffer_unordered(AT_ONCE)
            .try_collect::<()>()
            .await?;
        Ok(others.iter().map(ResourceExt::name_any).collect())
    }

    async fn resume_pools(&mut self) {
        let api = Kind::MACHINE_CONFIG_POOL.api(&self.client, "");
        let params = ListParams::default();
        let pools = match call("list", "MachineConfigPools", api.list_metadata(&params)).await {
            Ok(pools) => pools.items,
            // If the operator lacks this right, it has paused no pool.
            Err(error) if error.is_forbidden() => return,
            Err(error) => return self.problems.push(error.into()),
        };
        for pool in pools {
            if pool
                .annotations()
                .get(STATE)
                .is_none_or(|state| state != PAUSED)
            {
                continue;
            }
            let name = pool.name_any();
            let object = format!("MachineConfigPool {name}");
            let (record, paused) = fields_to_write(false);
            let patch = Patch::Merge(json!({
                "metadata": { "annotations": { STATE: record } },
                "spec": { "paused": paused },
            }));
            match self.patch(&api, &object, &name, &patch).await {
                Ok(true) => self.print_step(&format!("remove pause of {object}")),
                Ok(false) => {}
                Err(error) => self.problems.push(error.into()),
            }
        }
    }
}
