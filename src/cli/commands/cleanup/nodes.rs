//! Removes the changes of the operator from Nodes and MachineConfigPools: a label, annotations, and
//! the cordon or the pause of a drain that did not end. Without an operator, nobody else removes
//! them.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::{StreamExt, TryStreamExt, stream};
use k8s_openapi::api::core::v1::Node;
use kube::{
    Api, ResourceExt,
    api::{ListParams, Patch},
    core::ObjectMeta,
};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::{AT_ONCE, CHECK_EVERY, Cleaner, problem::CleanupProblem};
use crate::{
    api::{
        MACHINE_CONFIG_GROUP, SriovNetworkNodeState,
        annotations::{
            ALLOCATION_MOVE, ALLOCATION_PROBLEM, DEVICE_ALLOCATION, DRA_DEVICES, FORMER_RESOURCES,
            STATE,
        },
    },
    installation::{NodeRelease, ReleaseOutcome, list_states},
    k8s::{
        apply::Kind,
        call::{CallError, call},
    },
    rules::drain::pause::{PAUSED, fields_to_write},
};

/// A change that removes what the operator wrote on one node.
struct NodePatch {
    name: String,
    patch: Value,
    steps: Vec<String>,
}

impl NodePatch {
    /// None if there is nothing to remove. A node with a node state keeps its annotations.
    fn new(node: &ObjectMeta, has_state: bool) -> Option<Self> {
        let has = |map: &Option<BTreeMap<String, String>>, key: &str| {
            map.as_ref().is_some_and(|map| map.contains_key(key))
        };
        let name = node.name.clone()?;
        let mut patch = json!({});
        let mut steps = Vec::new();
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
    /// Removes labels, annotations and cordons of the operator from the Nodes, and ends its pauses
    /// of MachineConfigPools.
    pub(super) async fn clean_nodes(&mut self, timeout: Duration) {
        self.release_nodes(timeout).await;
        if let Err(error) = self.patch_nodes().await {
            self.problems.push(error.into());
        }
        let version = format!("{MACHINE_CONFIG_GROUP}/v1");
        let kinds = self.client.list_api_group_resources(&version);
        match call("look for", &version, kinds).await {
            Ok(_) => self.resume_pools().await,
            // There is no such kind outside of OpenShift.
            Err(error) if error.is_unknown_kind() => {}
            Err(error) => self.problems.push(error.into()),
        }
    }

    /// Keeps Kubernetes from deleting the node states with settings. Returns false after an error.
    pub(super) async fn keep_node_states(&mut self) -> bool {
        let release = NodeRelease::new(&self.client, &self.namespace, self.dry_run);
        let outcome = Box::pin(release.keep_states()).await;
        self.record_release(&outcome);
        outcome.errors.is_empty()
    }

    async fn release_nodes(&mut self, timeout: Duration) {
        let began = Instant::now();
        loop {
            let release = NodeRelease::new(&self.client, &self.namespace, self.dry_run);
            let outcome = Box::pin(release.release()).await;
            self.record_release(&outcome);
            if outcome.stopping.is_empty() {
                return;
            }
            if began.elapsed() >= timeout {
                self.problems
                    .extend(outcome.stopping.iter().map(|node| CleanupProblem {
                    text: format!(
                        "Node {node}: it keeps its drain, because its config daemon has not stopped"
                    ),
                    is_forbidden: false,
                }));
                return;
            }
            self.print_step("waiting for the config daemons of drained nodes to stop");
            sleep(CHECK_EVERY).await;
        }
    }

    fn record_release(&mut self, outcome: &ReleaseOutcome) {
        for step in &outcome.steps {
            self.print_step(step);
        }
        for error in &outcome.errors {
            let problem = CleanupProblem::from(error.clone());
            if !self.problems.contains(&problem) {
                self.problems.push(problem);
            }
        }
    }

    async fn patch_nodes(&mut self) -> Result<(), CallError> {
        let api: Api<Node> = Api::all(self.client.clone());
        let params = ListParams::default();
        let nodes = call("list", "nodes", api.list_metadata(&params)).await?;
        let with_state = self.delete_node_states().await?;
        let patches: Vec<NodePatch> = nodes
            .items
            .iter()
            .filter_map(|node| {
                let has_state = with_state.contains(&node.name_any());
                NodePatch::new(&node.metadata, has_state)
            })
            .collect();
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

    /// Deletes the empty node states of the config, as Kubernetes does a moment later. Returns the
    /// names of the others.
    async fn delete_node_states(&self) -> Result<BTreeSet<String>, CallError> {
        let api: Api<SriovNetworkNodeState> = self.namespaced();
        let states = list_states(&self.client, &self.namespace).await?;
        let is_owned = |metadata: &ObjectMeta| {
            let mut owners = metadata.owner_references.iter().flatten();
            !self.owner.uid.is_empty() && owners.any(|owner| owner.uid == self.owner.uid)
        };
        let (owned, others): (Vec<_>, Vec<_>) = states
            .into_iter()
            .partition(|(_, state)| !state.has_settings && is_owned(&state.metadata));
        stream::iter(&owned)
            .map(|(_, state)| self.delete(&api, "SriovNetworkNodeState", &state.metadata))
            .buffer_unordered(AT_ONCE)
            .try_collect::<()>()
            .await?;
        Ok(others.into_iter().map(|(name, _)| name).collect())
    }

    async fn resume_pools(&mut self) {
        let api = Kind::MACHINE_CONFIG_POOL.api(&self.client, "");
        let params = ListParams::default();
        let pools = match call("list", "MachineConfigPools", api.list_metadata(&params)).await {
            Ok(pools) => pools.items,
            // If the operator lacks this permission, it has paused no pool.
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
