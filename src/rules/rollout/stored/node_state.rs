//! Node states as admission and the controllers use them, small enough for thousands of nodes. The
//! cache keeps a hash of the spec, and nodes that report the same NICs share them.

use std::{collections::BTreeMap, sync::Arc};

use jiff::Timestamp;
use kube::core::ObjectMeta;

use super::{
    drain_annotations::DrainAnnotations, reported_status::NodeDetails, write_times::WriteTimes,
};
use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        annotations::{POLICY_REVISIONS, SPEC_ORIGIN},
    },
    rules::{
        drain::{
            DOUBTFUL, DRAIN_COMPLETE, DRAIN_REQUIRED, DRAINING, IDLE, NodeResult, REBOOT_REQUIRED,
            StateView,
            protocol::{has_drain_request, is_draining_or_drained},
            reboot_stop::RebootStop,
            reboots::is_partial_drain,
            restart_duty::RestartDuty,
        },
        model::{
            KeptSpec, NodeSummary, daemon_settings::DaemonSettings, host_settings::HostSettings,
            nic_selector::Nic,
        },
        node_state::{ConfiguredNics, ResourceNames, host::StoredHost},
        rollout::{
            conditions::{StoredConditions, changed_at},
            terms::{CanaryMark, DaemonReport, NodePhase, UsedPolicies, origin::SpecOrigin},
        },
    },
};

/// The annotation with the time until which the state of a deleted node is kept, in RFC 3339.
pub(crate) const KEEP_UNTIL: &str = crate::api::KEEP_STATE_UNTIL;
/// The annotation with the time until which the operator waits for a config daemon that has left
/// its node, in RFC 3339. The operator removes it at this time, so that its readers need no clock.
pub(crate) const AWAY_UNTIL: &str = crate::api::DAEMON_AWAY_UNTIL;

/// A `SriovNetworkNodeState`, cut down to what is used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeStateSummary {
    /// The NICs that the node reports, by PCI address.
    pub nics: Arc<[Nic]>,
    /// The config daemon is configuring the node. Unlike `report`, this does not change when the
    /// operator writes a new spec.
    pub(crate) is_in_progress: bool,
    /// The number of NICs that are ignored, see `retain_usable`.
    pub(crate) ignored_nics: usize,
    /// The parts that the operator writes.
    pub written: WrittenState,
    /// `metadata.generation`, which counts the changes of the spec.
    pub generation: Option<i64>,
    /// The report of the config daemon about the spec.
    pub report: DaemonReport,
    /// The conditions of the status.
    pub conditions: StoredConditions,
    /// The error that the config daemon reports, whatever its `syncStatus` is.
    pub(crate) error: Option<Box<str>>,
    /// The time of the last change, except for the conditions of the operator.
    pub(crate) changed_at: Option<Timestamp>,
    pub(crate) times: WriteTimes,
    pub(crate) details: NodeDetails,
    /// The number of existing VFs of each resource in the spec.
    pub(crate) vfs: Box<[(Box<str>, u32)]>,
    /// The annotation `spec-origin`. If it is missing or invalid, the origin is derived from the
    /// spec.
    pub(crate) origin: Arc<SpecOrigin>,
    /// The node state has the annotations with which the upstream operator 1.7 describes its spec.
    pub(crate) has_revisions: bool,
    pub(super) drain: DrainAnnotations,
}

/// The parts of a node state that the operator writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct WrittenState {
    /// The hash of its spec, see [`hash_spec`](crate::rules::node_state::hash_spec).
    pub(crate) spec_hash: u64,
    /// Its spec lists an interface.
    pub(crate) configures: bool,
    /// The policies in its spec.
    pub policies: UsedPolicies,
    /// The NICs in its spec.
    pub nics: ConfiguredNics,
    /// The resources in its spec.
    pub resources: ResourceNames,
    /// The host settings in its spec.
    pub(crate) host: HostSettings,
    pub(crate) has_switchdev: bool,
    /// The uid of the owner. Without settings in the spec, it is set only if the config is the only
    /// owner, with `controller` and `blockOwnerDeletion`. With settings, it is the first owner of
    /// any kind, so that the operator notices and removes that owner.
    pub owner: Option<Box<str>>,
    /// The annotation [`KEEP_UNTIL`].
    pub(crate) keep_until: Option<Box<str>>,
    /// The annotation `config-daemon-away-until`.
    pub(crate) away_until: Option<Box<str>>,
    /// The marks of a node that changed as a canary of its pool.
    pub canary: Option<CanaryMark>,
}

impl WrittenState {
    /// Returns the content of a node state that the operator writes with this spec. `owner` is the
    /// uid of the config.
    pub(crate) fn new(
        spec: &SriovNetworkNodeStateSpec,
        spec_hash: u64,
        owner: Option<Box<str>>,
    ) -> Self {
        Self {
            spec_hash,
            configures: spec.interfaces.as_ref().is_some_and(|i| !i.is_empty()),
            policies: UsedPolicies::new(spec),
            nics: ConfiguredNics::new(spec),
            resources: ResourceNames::new(spec),
            host: HostSettings::of_spec(spec),
            has_switchdev: spec.has_switchdev(),
            owner,
            keep_until: None,
            away_until: None,
            canary: None,
        }
    }

    /// Returns true if the spec configures something. Such a node state lives as long as its Node,
    /// because a new, empty one would drain the node.
    pub(crate) fn has_settings(&self) -> bool {
        self.configures || !self.host.is_empty()
    }

    /// Returns the owner that the node state may have. A node state with settings must have none,
    /// because Kubernetes would delete the node state together with its owner.
    pub(crate) fn allowed_owner(&self) -> Option<Box<str>> {
        if self.has_settings() {
            return None;
        }
        self.owner.clone()
    }
}

impl NodeStateSummary {
    /// Returns an empty placeholder for a deleted node state whose content is unknown.
    pub(crate) fn unknown() -> Self {
        Self::created(WrittenState {
            policies: UsedPolicies::unknown(),
            ..WrittenState::default()
        })
    }

    /// A state that the operator has just created.
    pub(crate) fn created(written: WrittenState) -> Self {
        Self {
            nics: Arc::default(),
            origin: Arc::default(),
            has_revisions: false,
            is_in_progress: false,
            error: None,
            changed_at: None,
            times: WriteTimes::default(),
            details: NodeDetails::default(),
            vfs: Box::default(),
            ignored_nics: 0,
            written,
            generation: None,
            report: DaemonReport::Missing,
            conditions: StoredConditions::default(),
            drain: DrainAnnotations {
                current: Some(IDLE.into()),
                has_desired: true,
                ..DrainAnnotations::default()
            },
        }
    }

    /// Returns the state after the operator has written `written`. The drain annotations come from
    /// `answer`, the response of the API server, because a drain may have begun since `self` was
    /// cached.
    #[must_use]
    pub(crate) fn with_spec(&self, written: WrittenState, answer: &ObjectMeta) -> Self {
        let annotations = answer.annotations.as_ref();
        let is_new = written.spec_hash != self.written.spec_hash;
        let origin = annotations.and_then(|all| SpecOrigin::parse(all.get(SPEC_ORIGIN)?));
        Self {
            origin: origin.map_or_else(|| Arc::clone(&self.origin), Arc::new),
            has_revisions: annotations.is_some_and(|all| all.contains_key(POLICY_REVISIONS)),
            written,
            generation: answer.generation,
            changed_at: changed_at(answer).or(self.changed_at),
            report: if is_new {
                DaemonReport::Outdated
            } else {
                self.report.clone()
            },
            ..self.clone()
        }
        .with_drain_of(answer)
    }

    /// Returns the state with the drain annotations of an answer of the API server.
    pub(crate) fn with_drain_of(self, answer: &ObjectMeta) -> Self {
        let annotations = answer.annotations.as_ref();
        Self {
            drain: DrainAnnotations::read(|key| annotations?.get(key).map(String::as_str)),
            ..self
        }
    }

    /// The same state after the operator wrote these conditions.
    #[must_use]
    pub(crate) fn with_conditions(&self, conditions: StoredConditions) -> Self {
        Self {
            conditions,
            ..self.clone()
        }
    }

    /// Returns the annotation in which the operator records the progress of the drain.
    pub(crate) fn drain_progress(&self) -> Option<&str> {
        self.drain.current.as_deref()
    }

    /// Returns the phase in the conditions and its beginning, if they are about the current spec.
    pub(crate) fn stored_phase(&self) -> Option<(NodePhase, Option<Timestamp>)> {
        let stored = &self.conditions.verdict;
        if stored.generation != self.generation {
            return None;
        }
        Some((stored.phase?, stored.since))
    }

    /// Returns the drain request of the config daemon. The Node has the original, and the node
    /// state has a copy. If the operator expects a reboot, it changes only the copy to
    /// `Reboot_Required`, so that value overrides `Drain_Required` on the Node.
    pub(crate) fn drain_request<'a>(&'a self, node: Option<&'a NodeSummary>) -> Option<&'a str> {
        let original = node.and_then(NodeSummary::drain_request);
        match (original, self.drain.request.as_deref()) {
            (Some(DRAIN_REQUIRED), copy @ Some(REBOOT_REQUIRED)) | (None, copy) => copy,
            _ => original,
        }
    }

    /// Returns true if the Node has a request that the node state lacks. The config daemon writes
    /// the Node first. After a drain without its copy, it would wait without end, or reboot with
    /// the pods.
    pub(crate) fn lacks_request(&self, node: &NodeSummary) -> bool {
        has_drain_request(node.daemon_request()) && self.drain.request.is_none()
    }

    /// Returns true if a drain request can be for an earlier spec, or is being canceled.
    pub(crate) fn has_doubt(&self) -> bool {
        self.drain.doubt.is_some()
    }

    /// Returns the uid of the pod that must stop before the operator resets the request.
    pub(crate) fn canceled_daemon(&self) -> Option<&str> {
        let doubt = self.drain.doubt.as_deref();
        doubt.filter(|doubt| *doubt != DOUBTFUL)
    }

    /// Returns true if the operator has canceled a request since the last success.
    pub(crate) fn has_canceled_request(&self) -> bool {
        self.drain.canceled_generation.is_some()
    }

    /// Returns true if [`Self::has_canceled_request`] is true for the present spec.
    pub(crate) fn has_canceled_generation(&self) -> bool {
        self.has_canceled_request() && self.drain.canceled_generation == self.generation
    }

    /// Returns the time when the operator began to drain the node.
    pub(crate) fn drain_started(&self) -> Option<Timestamp> {
        self.drain.started_at
    }

    /// Returns true if the operator has taken `DrainComplete` back, and has not granted it again.
    pub(crate) fn is_reopened(&self) -> bool {
        self.drain.is_reopened && self.drain_progress() == Some(DRAINING)
    }

    /// Returns true if the config daemon may have begun its change. It reads `DrainComplete` only
    /// before an attempt.
    pub(crate) fn has_completed_drain(&self) -> bool {
        self.drain_progress() == Some(DRAIN_COMPLETE) || self.is_reopened()
    }

    /// Returns the record of a node whose reboots the operator has stopped.
    pub(crate) fn reboot_stop(&self) -> Option<RebootStop> {
        let stop = self.drain.reboot_stop.as_deref().copied();
        stop.filter(|_| self.is_reopened())
    }

    /// Returns the record of the last completed drain whose restarts are open.
    pub(crate) fn completed_drain(&self) -> Option<&RestartDuty> {
        self.drain.restart_duty.as_deref()
    }

    /// Returns true if the upstream operator or an external drainer has begun the present drain.
    pub(crate) fn has_adopted_drain(&self) -> bool {
        is_draining_or_drained(self.drain_progress()) && !self.drain.started
    }

    /// Returns the time when the operator gave up the last drain of the node.
    pub(crate) fn drain_given_up(&self) -> Option<Timestamp> {
        self.drain.given_up_at
    }

    /// Returns the restarts that a drain has left open. During a drain, that drain decides.
    pub(crate) fn restart_duty(&self) -> Option<&RestartDuty> {
        let duty = self.completed_drain();
        duty.filter(|_| !is_draining_or_drained(self.drain_progress()))
    }

    /// Returns the pool that the node has left during its drain.
    pub(crate) fn drain_left_pool(&self) -> Option<&str> {
        self.drain.left_pool.as_deref()
    }

    /// Returns true if the config no longer selects the node, but the operator still expects the
    /// config daemon back.
    pub(crate) fn is_daemon_away(&self) -> bool {
        self.written.keep_until.is_some() && self.written.away_until.is_some()
    }

    /// Returns true if the config daemon has applied a spec without NICs.
    pub(crate) fn is_applied_empty(&self) -> bool {
        !self.written.configures && self.report == DaemonReport::Applied
    }

    /// Returns true if a drain has begun that evicts only the pods with VFs.
    pub(crate) fn has_partial_drain(&self) -> bool {
        is_draining_or_drained(self.drain_progress())
            && is_partial_drain(self.drain_request(None), self.drain_progress())
    }

    /// Returns true if the report lacks a NIC of the spec, its name or its externally managed VFs.
    pub(crate) fn has_report_gaps(&self) -> bool {
        self.written.nics.has_gaps(&self.nics)
    }

    pub(crate) fn stored_host(&self) -> StoredHost {
        let written = &self.written;
        let defers_default = written.host.ovs_config().is_none() && self.origin.defers_offload();
        StoredHost {
            settings: written.host.clone(),
            has_switchdev: written.has_switchdev,
            defers_default: defers_default.then_some(written.spec_hash),
        }
    }

    /// Returns the spec if the node has applied it, and its next change waits.
    pub(crate) fn kept_spec(&self) -> Option<KeptSpec> {
        let is_kept =
            self.conditions.verdict.wait().is_some() && self.report == DaemonReport::Applied;
        is_kept.then(|| KeptSpec {
            hash: self.written.spec_hash,
            host: self.written.host.clone(),
        })
    }

    /// Returns true if the Node offers a VF of the spec.
    pub(crate) fn is_offered_by(&self, node: &NodeSummary) -> bool {
        let mut resources = self.written.resources.iter();
        resources.any(|it| node.offered(None, it) > Some(0))
    }

    /// Returns true if the Node offers VFs, or has done so.
    pub(crate) fn has_offered_vfs(&self, node: &NodeSummary) -> bool {
        let record = self.conditions.verdict.offers.as_deref();
        self.is_offered_by(node)
            || record.is_some_and(|it| it.node == node.identity && !it.offers.is_empty())
    }

    /// Returns true if somebody has handed a cordon over, which asks for the pending change now.
    /// The operator lifts its own cordons before it ends their drains.
    pub(crate) fn is_handed_over(&self, node: &NodeSummary, settings: DaemonSettings) -> bool {
        let view = self.view();
        node.is_cordoned()
            && node.is_cordoned_by_operator()
            && !is_draining_or_drained(view.current)
            && !(view.external || view.is_stale || settings.disables_drain)
    }

    /// Returns true if the report lacks a NIC, so that the operator will remove that NIC from the
    /// spec. The operator keeps the spec if the report is empty, or if the node is a canary.
    pub(crate) fn will_lose_nic(&self) -> bool {
        !self.nics.is_empty() && self.written.canary.is_none() && self.has_report_gaps()
    }

    /// Returns the old and the new name of each renamed NIC that the spec still expects, or has
    /// lost for that reason.
    pub(crate) fn renamed_nics(&self) -> BTreeMap<&str, &str> {
        let dropped = self.origin.shrunk.renamed_nics();
        dropped
            .filter(|(_, new)| self.nics.iter().any(|nic| *nic.name == **new))
            .chain(self.written.nics.renamed(&self.nics))
            .collect()
    }

    /// Returns true if the spec has the old name of a NIC that the operator follows.
    pub(crate) fn has_old_name(&self) -> bool {
        let nics = &self.written.nics;
        let is_outdated = |address: &str| {
            let mut reported = self.nics.iter().filter(|nic| *nic.pci_address == *address);
            reported.any(|nic| nics.contains(nic) && !nics.has_same(nic))
        };
        self.details
            .renames
            .iter()
            .any(|it| is_outdated(&it.address))
    }

    /// Returns the result of the last change, or `None` if the earlier result still applies. A
    /// drain that ends before its completion has changed nothing.
    pub(crate) fn result(&self) -> Option<NodeResult> {
        match self.report {
            _ if self.view().is_stale => Some(NodeResult::Settled),
            // The config daemon keeps the error until its next result.
            _ if self.error.is_some() => Some(NodeResult::Failed),
            DaemonReport::Failed(_) => Some(NodeResult::Failed),
            DaemonReport::Applied | DaemonReport::Differing(_) | DaemonReport::Missing => {
                Some(NodeResult::Settled)
            }
            _ if self.is_in_progress && self.has_completed_drain() => Some(NodeResult::Awaited),
            _ => None,
        }
    }

    /// Returns the resources that the node has or had, without their prefix.
    pub(crate) fn resource_names<'a>(
        &'a self,
        node: &'a NodeSummary,
    ) -> impl Iterator<Item = &'a str> {
        let stored = self.written.resources.with_former(node.former_resources());
        stored.chain(self.origin.former_resources.split_terminator(','))
    }

    /// Returns true if the node reports a VF.
    pub(crate) fn has_vfs(&self) -> bool {
        self.nics
            .iter()
            // A virtual NIC is itself a VF.
            .any(|nic| nic.num_vfs > 0 || nic.is_virtual())
    }

    /// Returns true if a resource of the spec has no VF.
    pub(crate) fn lacks_vfs(&self) -> bool {
        self.vfs.iter().any(|(_, count)| *count == 0)
    }

    /// Returns true if a rollout waits for this node, because it drains, is a canary or is being
    /// configured.
    pub(crate) fn is_awaited(&self) -> bool {
        is_draining_or_drained(self.drain_progress())
            || self.written.canary.is_some()
            || self.is_in_progress
    }

    /// The state as the rules for drains see it.
    pub(crate) fn view(&self) -> StateView<'_> {
        StateView {
            current: self.drain_progress(),
            has_desired: self.drain.has_desired,
            external: self.drain.external,
            started_by_operator: self.drain.started,
            is_stale: self.written.keep_until.is_some()
                && !(self.is_daemon_away() && is_draining_or_drained(self.drain_progress())),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::api::annotations::CURRENT_STATE;

    fn state(metadata: &Value) -> NodeStateSummary {
        NodeStateSummary::of(&json!({ "metadata": metadata })).unwrap()
    }

    #[test]
    fn the_progress_of_a_drain_is_read() {
        let state = state(&json!({"annotations": {
            "sriovnetwork.openshift.io/current-state": "Draining",
            "sriovnetwork.openshift.io/desired-state": "Drain_Required",
            "sriovnetwork.openshift.io/use-external-drainer": "True",
            "sriovnetwork.openshift.io/drain-given-up": "2026-01-01T12:00:00Z",
        }}));
        let given_up = "2026-01-01T12:00:00Z".parse().ok();
        assert_eq!(
            (state.drain_started(), state.drain_given_up()),
            (None, given_up)
        );
        let expected = StateView {
            current: Some("Draining"),
            has_desired: true,
            external: false,
            started_by_operator: false,
            is_stale: false,
        };
        assert_eq!(state.view(), expected);
    }

    #[test]
    fn a_drain_lasts_while_the_config_daemon_is_away_and_no_drain_begins() {
        for (current, other, is_stale) in [
            ("Draining", AWAY_UNTIL, false),
            ("DrainComplete", AWAY_UNTIL, false),
            ("Idle", AWAY_UNTIL, true),
            ("DrainComplete", "gone", true),
        ] {
            let time = "2026-01-01T00:00:00Z";
            let state = state(
                &json!({"annotations": {CURRENT_STATE: current, KEEP_UNTIL: time, other: time}}),
            );
            assert_eq!(state.view().is_stale, is_stale, "{current} {other}");
        }
    }

    #[test]
    fn a_write_of_the_spec_does_not_hide_that_the_config_daemon_is_working() {
        let working = NodeStateSummary::of(&json!({
            "metadata": {}, "status": {"syncStatus": "InProgress"},
        }));
        let written = working
            .unwrap()
            .with_spec(WrittenState::default(), &ObjectMeta::default());
        assert_eq!(written.report, DaemonReport::Outdated);
        assert!(written.is_in_progress);
    }

    #[test]
    fn a_write_of_the_spec_does_not_hide_a_drain_that_has_just_begun() {
        let idle = state(&json!({"annotations": {CURRENT_STATE: IDLE}}));
        let answer = json!({"annotations": {CURRENT_STATE: "Draining"}});
        let answer = serde_json::from_value(answer).unwrap();
        let written = idle.with_spec(WrittenState::default(), &answer);
        assert_eq!(written.drain_progress(), Some("Draining"));
    }
}
