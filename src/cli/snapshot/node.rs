//! A node as the commands have read it, for the same view that the operator has.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Event, Pod, PodSpec};
use serde::Serialize;

use crate::{
    api::SriovNetworkNodeState,
    base::{
        text::{non_empty, shorten},
        time::span,
    },
    k8s::event_time::occurrences,
    rules::{
        model::NodeSummary,
        node::config_daemon::failures::{REBOOT_EVENT, SETTLING},
        rollout::{
            stored::NodeStateSummary,
            view::{DaemonProgress, NodeHistory, ObservedNode, Observer, view_with_history},
        },
    },
};

/// The longest error that is shown.
const MAX_ERROR: usize = 4096;

/// A Node with its node state.
#[derive(Clone, Debug)]
pub(crate) struct ReadNode {
    node: NodeSummary,
    state: NodeStateSummary,
    history: NodeHistory,
}

impl ReadNode {
    /// Returns `None` if the node state is malformed. Without the Node, which the user may not be allowed to read, the node state
    /// still shows the progress.
    pub(crate) fn new(node: Option<NodeSummary>, state: &impl Serialize) -> Option<Self> {
        let (node, state) = (node.unwrap_or_default(), NodeStateSummary::of(state).ok()?);
        Some(Self {
            history: NodeHistory::recover(Some(&node), &state),
            node,
            state,
        })
    }

    /// Adds the Events about the node state, which show the reboots that no operator has seen.
    pub(crate) fn add_events(&mut self, events: &[Event]) {
        let reboots = events
            .iter()
            .filter(|event| event.reason.as_deref() == Some(REBOOT_EVENT));
        self.history
            .record_reboot_events(reboots.map(occurrences), &self.node, &self.state);
    }

    pub(crate) fn view(&self, now: Timestamp) -> ObservedNode<'_> {
        view_with_history(
            Some(&self.node),
            &self.state,
            &self.history,
            Observer::Command,
            now,
        )
    }
}

/// Returns the error that the config daemon reports. The view has only its beginning, and the cause is often at the end.
pub(crate) fn whole_error(
    state: &SriovNetworkNodeState,
    view: &ObservedNode<'_>,
) -> Option<String> {
    let DaemonProgress::Failed(beginning) = view.progress else {
        return None;
    };
    let whole = non_empty(state.status.as_ref()?.last_sync_error.as_ref());
    let error = shorten(whole.unwrap_or(beginning), MAX_ERROR);
    (!error.is_empty()).then(|| error.into_owned())
}

/// Returns true if a pod is being replaced, or is too young to have done its work.
pub(crate) fn is_pod_new(pod: &Pod, now: Timestamp) -> bool {
    let (created, deleted) = (
        &pod.metadata.creation_timestamp,
        &pod.metadata.deletion_timestamp,
    );
    let changed = deleted.as_ref().or(created.as_ref());
    changed.is_some_and(|changed| span(changed.0, now) < SETTLING)
}

/// Returns the prefix of the resource names, which is an argument of the device plugin.
pub(crate) fn resource_prefix(plugin: Option<&PodSpec>) -> Option<&str> {
    let containers = plugin.into_iter().flat_map(|spec| &spec.containers);
    let mut arguments = containers.flat_map(|container| container.args.iter().flatten());
    arguments.find_map(|argument| argument.strip_prefix("--resource-prefix="))
}
