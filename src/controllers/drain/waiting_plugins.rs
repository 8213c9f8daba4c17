//! Lets a new pod of the device plugin start if its config daemon would not.
//!
//! Such a pod waits until the config daemon removes an annotation. A config daemon does not do this
//! while it waits for a drain or for its node state, so the node would offer no VFs until a pause
//! ends. During an update, the config daemon can also be too old for this, or crash.

use std::{collections::HashMap, sync::Arc, time::Duration};

use kube::ResourceExt;
use tracing::info;

use super::{DrainController, has_old_pods};
use crate::{
    api::{
        DEVICE_PLUGIN_LABEL, PLUGIN_DRA, PLUGIN_ENABLED, annotations::CURRENT_STATE,
        event_reason::Reason,
    },
    base::fingerprint::fingerprint,
    controllers::ReconcileOutcome,
    k8s::call::CallError as Error,
    rules::{
        drain::{
            DRAINING,
            protocol::{has_drain_request, is_draining_or_drained},
        },
        model::Cluster,
        node::config_daemon::{ReportedNode, find_unusable_vfs},
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        workload::daemon_update::is_configured,
    },
};

/// The interval at which the controller checks if a node without a node state is held, or if a
/// node counts as configured during an update.
const CHECK_AGAIN: Duration = Duration::from_secs(5);

impl DrainController {
    /// Lets the pods start whose config daemon waits.
    pub(super) async fn reconcile_plugins(&self) -> Result<ReconcileOutcome, Error> {
        let waiting: Vec<_> = self.component_pods.read(|pods| {
            let waiting = pods.iter().filter(|(_, pod)| pod.waits_for_daemon);
            waiting
                .map(|(key, pod)| (key.clone(), Arc::clone(pod)))
                .collect()
        });
        let (earlier, mut decided) = (
            std::mem::take(&mut *self.decided_pods.lock()),
            HashMap::new(),
        );
        let mut next_check_after = None;
        let mut error = None;
        for (key, pod) in waiting {
            let Some(node) = pod.node.as_deref() else {
                continue;
            };
            if !self.is_waiting(node) {
                if !pod.is_deleted && self.has_update() {
                    next_check_after = Some(CHECK_AGAIN);
                    let started = self.start_if_configured(node, &key.name, &pod.uid).await;
                    error = error.or(started.err());
                }
                continue;
            }
            let state = self.caches.states.get(&self.namespace, node);
            // Without a hold, the node gets its node state in a moment.
            if state.is_none() && self.delays.get(node).hold.is_none() {
                next_check_after = Some(CHECK_AGAIN);
                continue;
            }
            let versions = fingerprint((pod.version, state.map(|state| state.version)));
            if earlier.get(&pod.uid) != Some(&versions) {
                let started = self.start_plugin(node, &key.name, &pod.uid).await;
                if let Err(failed) = started {
                    // One node must not delay the others.
                    error = Some(failed);
                    continue;
                }
            }
            decided.insert(pod.uid.clone(), versions);
        }
        *self.decided_pods.lock() = decided;
        error.map_or(
            Ok(ReconcileOutcome::Done.requeue_within(next_check_after)),
            Err,
        )
    }

    /// Returns true while Kubernetes replaces the config daemons or the device plugins.
    fn has_update(&self) -> bool {
        [CONFIG_DAEMON, DEVICE_PLUGIN].into_iter().any(|name| {
            let live = self.daemon_sets.get(&self.namespace, name);
            live.is_some_and(|live| has_old_pods(&live))
        })
    }

    /// Lets a pod start if its node already has its VFs. This also tests a new image.
    async fn start_if_configured(&self, node: &str, pod: &str, uid: &str) -> Result<(), Error> {
        let cached = self
            .caches
            .nodes
            .get("", node)
            .zip(self.caches.states.get(&self.namespace, node));
        let Some((_, state)) =
            cached.filter(|(node, state)| !state.is_applied_empty() && is_configured(node, state))
        else {
            return Ok(());
        };
        // Read the node state again, because the cache may not show yet that the config daemon has
        // begun an attempt. The pod must wait during an attempt.
        let stored = self.writer.read_state(node).await?;
        if stored.and_then(|it| it.resource_version()) != Some(state.version.to_string()) {
            return Ok(());
        }
        info!(
            node,
            pod, "letting the device plugin start, because its node is configured"
        );
        self.pod_calls
            .stop_waiting(&self.namespace, pod, uid, false)
            .await
    }

    /// Returns true if a node has a device plugin, and its config daemon waits for a drain or for
    /// its node state.
    fn is_waiting(&self, name: &str) -> bool {
        let Some(node) = self.caches.nodes.get("", name) else {
            return false;
        };
        let label = node.labels.get(DEVICE_PLUGIN_LABEL);
        // With `disableDrain`, a config daemon ignores its own earlier request.
        let skips_drains = self.cluster.read(Cluster::daemon_settings).disables_drain;
        let waits = self
            .caches
            .states
            .get(&self.namespace, name)
            .is_none_or(|state| {
                !skips_drains
                    && has_drain_request(node.daemon_request())
                    && !is_draining_or_drained(state.drain_progress())
            });
        matches!(label, Some(PLUGIN_ENABLED | PLUGIN_DRA)) && (waits || self.needs_driver(name))
    }

    /// Returns true if the config daemon would not let the DRA driver start, although the kubelet
    /// needs it to end pods with claims. This happens during a drain, and after the last policy of
    /// an externally managed NIC.
    fn needs_driver(&self, name: &str) -> bool {
        let node = self.caches.nodes.get("", name);
        let state = self.caches.states.get(&self.namespace, name);
        node.is_some_and(|node| node.labels.get(DEVICE_PLUGIN_LABEL) == Some(PLUGIN_DRA))
            && state.is_some_and(|state| {
                state.drain_progress() == Some(DRAINING) || state.is_applied_empty()
            })
    }

    /// Lets a pod start, unless it would offer VFs that pods cannot use.
    async fn start_plugin(&self, node: &str, pod: &str, uid: &str) -> Result<(), Error> {
        if !self.needs_driver(node)
            && let Some(read) = self.writer.read_state(node).await?
        {
            // The config daemon of a drained node blocks the device plugin on purpose.
            if is_draining_or_drained(read.annotations().get(CURRENT_STATE).map(String::as_str)) {
                return Ok(());
            }
            let reported = read.status.as_ref().map_or_default(ReportedNode::from);
            if let Some(difference) = find_unusable_vfs(&reported, &read.spec) {
                let note = format!(
                    "the node offers no VFs until it is drained, because the device plugin {pod} \
                     would offer VFs of another type: {difference}"
                );
                if let Some(state) = self.caches.states.get(&self.namespace, node) {
                    self.events
                        .record_cause(node, &state, Reason::DevicePluginWaiting, &note);
                }
                return Ok(());
            }
        }
        info!(
            node,
            pod, "letting the device plugin start, because the config daemon waits"
        );
        let is_early = self
            .caches
            .states
            .get(&self.namespace, node)
            .is_some_and(|state| state.is_in_progress);
        self.pod_calls
            .stop_waiting(&self.namespace, pod, uid, is_early)
            .await
    }
}
