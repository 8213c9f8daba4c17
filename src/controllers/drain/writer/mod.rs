//! Writes Nodes, node states, MachineConfigPools and the conditions of the config.
//!
//! A write applies only to the version that the operator read, so that one of two writers wins and
//! the other one reconciles again. The caches have a write as soon as the API server has answered.

mod cancellation;
mod machine_pool;
mod node;
mod progress;

use std::sync::Arc;

use kube::Client;
use serde_json::{Value, json};

use super::caches::DrainCaches;
use crate::{
    api::{Condition, SriovNetworkNodeState, SriovOperatorConfig},
    base::object::Cached,
    controllers::{
        ControllerContext,
        writes::{
            calls::{NODE_STATE, ResourceRef},
            patcher::Patcher,
        },
    },
    k8s::{
        apply::Kind,
        call::{CallError as Error, CallSlots},
        collection::Collection,
    },
    rules::{drain::MachinePool, model::NodeSummary, rollout::stored::NodeStateSummary},
};

/// The field manager of the conditions. The controller of the config writes its own conditions.
const CONDITION_MANAGER: &str = "sriov-operator-drain";

/// Sends the writes of the controller.
pub(crate) struct DrainWriter {
    client: Client,
    slots: CallSlots,
    caches: Arc<DrainCaches>,
    namespace: String,
    nodes: Patcher<NodeSummary>,
    states: Patcher<NodeStateSummary>,
    /// `None` without OpenShift.
    machine_pools: Option<Patcher<MachinePool>>,
}

impl DrainWriter {
    pub(crate) fn new(
        context: &ControllerContext,
        slots: &CallSlots,
        caches: &Arc<DrainCaches>,
    ) -> Self {
        let client = &context.client;
        let namespace = context.caches.namespace();
        let openshift = caches.openshift.as_ref();
        Self {
            nodes: Patcher::new(client, slots, Kind::NODE, "", &caches.nodes),
            states: Patcher::new(client, slots, NODE_STATE, namespace, &caches.states),
            machine_pools: openshift.map(|it| {
                Patcher::new(
                    client,
                    slots,
                    Kind::MACHINE_CONFIG_POOL,
                    "",
                    &it.machine_pools,
                )
            }),
            client: context.client.clone(),
            slots: slots.clone(),
            caches: Arc::clone(caches),
            namespace: namespace.to_owned(),
        }
    }

    /// Reads a whole node state, because the cache has neither its spec nor its VFs.
    pub(crate) async fn read_state(
        &self,
        name: &str,
    ) -> Result<Option<SriovNetworkNodeState>, Error> {
        let states = Collection::of::<SriovNetworkNodeState>(Some(&self.namespace));
        let _slot = self.slots.acquire().await;
        states.get(&self.client, name).await
    }

    /// Writes the conditions of the config.
    pub(crate) async fn write_conditions(
        &self,
        config: &SriovOperatorConfig,
        conditions: &[Condition],
    ) -> Result<(), Error> {
        let status = json!({ "conditions": conditions });
        let written =
            ResourceRef::of_config(config).write_status(&self.client, CONDITION_MANAGER, &status);
        if let Some(written) = written.await? {
            self.caches.config.record_written_text(&written);
        }
        Ok(())
    }

    async fn patch_state(
        &self,
        name: &str,
        state: &Cached<NodeStateSummary>,
        annotations: Value,
    ) -> Result<(), Error> {
        self.states.patch(name, state, annotate(annotations)).await
    }
}

/// Returns the merge patch for these annotations.
fn annotate(annotations: Value) -> Value {
    let mut patch = json!({});
    patch["metadata"]["annotations"] = annotations;
    patch
}
