//! Creates, reads and deletes the test pods.

use std::time::Duration;

use anyhow::{Result, bail};
use k8s_openapi::api::core::v1::{Event, Node, Pod};
use kube::{
    Api,
    api::{DeleteParams, PostParams},
};
use serde_json::Value;
use tokio::time::sleep;

use super::{
    manifest::PodPlacement,
    network::TestedNetwork,
    observed::{NodeSupply, ObservedPod},
};
use crate::{
    cli::input::cluster::{FactReader, Readable},
    k8s::{
        call::{CallError, call, delete, found},
        collection::Collection,
    },
};

pub(super) const POLL_PERIOD: Duration = Duration::from_millis(500);

/// The pods of one test.
pub(super) struct TestPods<'a> {
    reader: &'a FactReader<'a>,
    namespace: &'a str,
    /// The pods that may exist.
    pub(super) created: Vec<String>,
}

impl<'a> TestPods<'a> {
    pub(super) fn new(reader: &'a FactReader<'a>, namespace: &'a str) -> Self {
        Self {
            reader,
            namespace,
            created: Vec::new(),
        }
    }

    fn api(&self) -> Api<Pod> {
        Api::namespaced(self.reader.cluster.client.clone(), self.namespace)
    }

    fn collection(&self) -> Collection {
        Collection::of::<Pod>(Some(self.namespace))
    }

    /// Fails if the user could create a pod, but not read or delete it. The API server checks
    /// permissions before it looks for the pod.
    pub(super) async fn check_permissions(&self, name: &str) -> Result<()> {
        let api = self.api();
        let dry_run = DeleteParams::default().dry_run();
        let read = found(call("read", name, api.get(name)).await).map(drop);
        let deleted = call("delete", name, delete(&api, name, &dry_run)).await;
        for (verb, result) in [("get", read), ("delete", deleted.map(drop))] {
            Readable::with_permission(&self.collection().right(verb), result).required()?;
        }
        Ok(())
    }

    pub(super) async fn create(&mut self, manifest: Value) -> Result<ObservedPod> {
        let pod: Pod = serde_json::from_value(manifest)?;
        let name = pod.metadata.name.clone().unwrap_or_default();
        let api = self.api();
        let params = PostParams::default();
        // The message of the API server names a missing permission, a quota or a denying webhook.
        let created = call("create", "a test pod", api.create(&params, &pod)).await;
        if created
            .as_ref()
            .err()
            .is_none_or(CallError::is_result_unknown)
        {
            self.created.push(name);
        }
        Ok(ObservedPod {
            pod: created?,
            ..ObservedPod::default()
        })
    }

    /// Reads a pod again, with the objects that explain its state. After a failed request, the pod
    /// keeps its earlier state.
    pub(super) async fn refresh(&self, observed: &mut ObservedPod) -> Result<()> {
        let name = observed.name().to_owned();
        match self.reader.get::<Pod>(&self.collection(), &name).await {
            Readable::Read(Some(pod)) if pod.metadata.deletion_timestamp.is_none() => {
                observed.pod = pod;
            }
            Readable::Read(_) => bail!("the test pod {name} was deleted, for example by a drain"),
            Readable::Unreadable(_) => return Ok(()),
        }
        if observed.has_started() {
            if let Readable::Read(state) = self.reader.get_own(observed.node()).await {
                observed.node_state = state;
            }
        } else if !observed.node().is_empty() {
            let uid = observed.pod.metadata.uid.as_deref().unwrap_or_default();
            let events = Collection::of::<Event>(Some(self.namespace));
            let events = events.with_field("involvedObject.uid", uid);
            if let Readable::Read(events) = self.reader.list_first(events).await {
                observed.events = events;
            }
        }
        Ok(())
    }

    /// Counts the nodes that could run a pod. Returns `None` if the user may not list them.
    pub(super) async fn read_supply(
        &self,
        network: &TestedNetwork,
        placement: &PodPlacement,
    ) -> Option<NodeSupply> {
        let all = Collection::of::<Node>(None);
        let (nodes, tolerates_taints) = match placement {
            PodPlacement::On(node) => (all.named(node), true),
            PodPlacement::Anywhere | PodPlacement::NotOn(_) => (all, false),
        };
        let mut supply = NodeSupply::default();
        let add = |node: Node| supply.add(&node, network, tolerates_taints);
        self.reader.for_each(&nodes, add).await.read()?;
        Some(supply)
    }

    pub(super) async fn delete(&self, name: &str) -> Result<(), CallError> {
        let api = self.api();
        let params = DeleteParams::default();
        let request = delete(&api, name, &params);
        call("delete", format!("pod {name}"), request)
            .await
            .map(drop)
    }

    /// Requests the deletion of all pods. Returns a warning for each failure.
    pub(super) async fn delete_all(&mut self) -> Vec<String> {
        let mut warnings = Vec::new();
        for name in std::mem::take(&mut self.created) {
            match self.delete(&name).await {
                Ok(()) => self.created.push(name),
                Err(error) => warnings.push(format!(
                    "{error}. Run: kubectl -n {} delete pod {name}",
                    self.namespace
                )),
            }
        }
        warnings
    }

    /// Returns when the deleted pods are gone, so that their VFs are free.
    pub(super) async fn wait_until_gone(&self) {
        let pods = self.collection();
        let client = &self.reader.cluster.client;
        for name in &self.created {
            while let Ok(Some(_)) = pods.get::<Pod>(client, name).await {
                sleep(POLL_PERIOD).await;
            }
        }
    }
}
