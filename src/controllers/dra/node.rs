//! Tells the driver of one node its VFs, and records those that it has published.

use serde_json::json;

use super::{DraController, is_dra};
use crate::{
    api::{
        SriovNetworkNodeState, SriovOperatorConfig, annotations::DRA_DEVICES,
        labels::HOSTNAME_LABEL,
    },
    base::fingerprint::fingerprint,
    k8s::{call::CallError as Error, collection::Collection},
    rules::{
        drain::DRAIN_COMPLETE,
        node::{
            dra::{count_published, object_name, resource_policy},
            resources::resources_by_address,
        },
        rollout::terms::DaemonReport,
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
            self.compared.lock().remove(name);
            return self.policies.delete(name).await;
        };
        let (Some(state), Some(hostname)) = (
            self.states.get(&self.namespace, name),
            node.labels.get(HOSTNAME_LABEL),
        ) else {
            return Ok(());
        };
        // Until a new spec is applied, the VFs belong to their former resources. A config daemon
        // that starts reports no NICs.
        let is_due = state.report == DaemonReport::Applied
            || state.drain_progress() == Some(DRAIN_COMPLETE)
            || !self.policies.has(name);
        if !is_due || state.nics.is_empty() {
            return Ok(());
        }
        // The cache lacks the VFs, so each comparison is a request.
        let inputs = || {
            let report = (&state.uid, state.generation, state.details.report_id);
            fingerprint((
                report,
                hostname,
                &config.metadata.uid,
                self.policies.version(name),
            ))
        };
        if self.compared.lock().get(name) == Some(&inputs()) {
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
            Some(policy) => self.policies.apply(policy, config).await?,
            None => self.policies.delete(name).await?,
        }
        self.compared.lock().insert(name.into(), inputs());
        Ok(())
    }

    pub(super) async fn reconcile_offer(&self, name: &str) -> Result<(), Error> {
        let Some(node) = self.nodes.get("", name).filter(|node| is_dra(node)) else {
            return Ok(());
        };
        let mut counts = {
            let index = self.slice_index.lock();
            let first: (Box<str>, Box<str>) = (name.into(), Box::default());
            let own: Vec<_> = index
                .range(first..)
                .take_while(|(node, _)| **node == *name)
                .filter_map(|(_, slice)| self.slices.get("", slice))
                .collect();
            count_published(&own.iter().map(|slice| &slice.body).collect::<Vec<_>>())
        };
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
        let patch = json!({ "metadata": { "annotations": { DRA_DEVICES: value } } });
        self.patcher.patch(name, &node, patch).await
    }
}
