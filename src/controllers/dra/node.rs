//! Tells the driver of one node its VFs, and records those that it has published.

use kube::api::Patch;
use serde_json::json;

use super::{DraController, is_dra};
use crate::{
    api::{SriovNetworkNodeState, SriovOperatorConfig},
    controllers::Error,
    k8s::{
        apply::{Kind, patch_params},
        call::patch_as_text,
        collection::Collection,
    },
    rules::{
        drain::DRAIN_COMPLETE,
        model::allocation::DRA_DEVICES,
        node::{
            dra::{HOSTNAME_LABEL, count_published, object_name, resource_policy},
            resources::resources_by_address,
        },
        rollout::status::DaemonReport,
    },
};

impl DraController {
    pub(super) async fn reconcile_policy(
        &self,
        name: &str,
        config: Option<&SriovOperatorConfig>,
    ) -> Result<(), Error> {
        let Some((node, config)) = self
            .nodes
            .get("", name)
            .filter(|node| is_dra(node))
            .zip(config)
        else {
            return self.policies.delete(name).await;
        };
        let (Some(state), Some(hostname)) = (
            self.states.get(&self.namespace, name),
            node.labels.get(HOSTNAME_LABEL),
        ) else {
            return Ok(());
        };
        // Until a new spec is applied, the VFs belong to their former resources. A config daemon that starts reports no NICs.
        let is_due = state.report == DaemonReport::Applied
            || state.drain_progress() == Some(DRAIN_COMPLETE)
            || !self.policies.has(name);
        if !is_due || state.nics.is_empty() {
            return Ok(());
        }
        let states = Collection::of::<SriovNetworkNodeState>(Some(&self.namespace));
        let read: Option<SriovNetworkNodeState> = states.get(&self.client, name).await?;
        // The watch shows a later version in a moment.
        let Some(read) = read.filter(|read| read.metadata.generation == state.generation) else {
            return Ok(());
        };
        let resources = resources_by_address(&read.spec, &read.status.unwrap_or_default());
        match resource_policy(name, hostname, &resources) {
            Some(policy) => self.policies.apply(policy, config).await,
            None => self.policies.delete(name).await,
        }
    }

    pub(super) async fn reconcile_offer(&self, name: &str) -> Result<(), Error> {
        let Some(node) = self.nodes.get("", name).filter(|node| is_dra(node)) else {
            return Ok(());
        };
        let mut counts = self.slices.read(|slices| {
            let own = slices.values().filter(|slice| *slice.node == *name);
            count_published(&own.map(|slice| &slice.body).collect::<Vec<_>>())
        });
        let prefix = format!("{}/", self.settings.components.resource_prefix);
        counts.retain(|resource, _| {
            resource
                .strip_prefix(&prefix)
                .is_some_and(|resource| self.classes.has(&object_name(resource)))
        });
        let counts: Vec<(Box<str>, u32)> = counts.into_iter().collect();
        if counts == node.dra_devices() {
            return Ok(());
        }
        let entries: Vec<String> = counts
            .iter()
            .map(|(resource, count)| format!("{resource}={count}"))
            .collect();
        let value = (!entries.is_empty()).then(|| entries.join(","));
        let metadata = json!({ "resourceVersion": node.version.to_string(), "annotations": { DRA_DEVICES: value } });
        let (api, params, patch) = (
            Kind::NODE.api(&self.client, ""),
            patch_params(),
            Patch::Merge(json!({ "metadata": metadata })),
        );
        let written = self.slots.call(
            "write",
            format!("Node {name}"),
            patch_as_text(&api, name, &params, &patch),
        );
        self.nodes.record_written_text(&written.await?);
        Ok(())
    }
}
