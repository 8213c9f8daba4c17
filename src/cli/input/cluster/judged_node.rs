//! A node as the commands see it. They continue the history that the operator has stored in the
//! conditions, so they have its verdict.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;

use super::listed_state::ListedNodeState;
use crate::{
    api::SriovNetworkNodeState,
    base::text::{non_empty, one_line, shorten},
    k8s::event_time::occurrences,
    rules::{
        model::NodeSummary,
        node::config_daemon::failures::{REBOOT_EVENT, SETTLING},
        rollout::{
            checks::{CheckedNode, CommandFacts, Finding, lost_pods::LostPod},
            conditions::StoredVerdict,
            progress::{
                excuse::{PodExcuse, awaits_label},
                judge::{JudgeSettings, NodeHistory, NodeVerdict, short_resources},
            },
            stored::NodeStateSummary,
            terms::{DaemonReport, NodePhase, NodeWait, PHASE},
        },
    },
};

/// The longest text that is shown. A compromised node can write a megabyte.
const MAX_TEXT: usize = 4096;
/// The default of `--node-progress-timeout`, for node states on which no operator has written
/// conditions.
pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_mins(30);

/// A Node with its node state, and the verdict about them.
#[derive(Clone, Debug)]
pub(crate) struct NodeWithVerdict {
    pub(crate) node: NodeSummary,
    pub(crate) state: NodeStateSummary,
    pub(crate) verdict: NodeVerdict,
    /// False if the conditions are missing or older than the objects, so that the verdict is not
    /// yet that of the operator.
    pub(crate) is_current: bool,
    pub(crate) hold: Option<NodeWait>,
    pub(crate) drain_wait: Option<NodeWait>,
    now: Timestamp,
}

/// The facts that a command can add to a Node and its node state.
#[derive(Clone, Copy, Default)]
pub(crate) struct NodeContext<'a> {
    /// The prefix of the resources.
    pub(crate) prefix: Option<&'a str>,
    /// The Events about the node state, which show the reboots that no operator has seen.
    pub(crate) events: &'a [Event],
}

/// Returns the verdict that follows from the conditions and the objects.
pub(crate) fn stored_verdict(
    node: &NodeSummary,
    state: &NodeStateSummary,
    context: NodeContext<'_>,
    now: Timestamp,
) -> NodeVerdict {
    let stored = &state.conditions;
    let since = match stored.verdict.since {
        Some(_) => Some(now),
        None => state
            .changed_at
            .map(|at| node.ready_changed_at.map_or(at, |ready| ready.max(at))),
    };
    let mut history = NodeHistory::recover(node, state, since);
    // An operator that has written conditions since the last boot has counted the reboots itself.
    if stored.is_empty() || state.times.conditions < node.ready_changed_at {
        let reboots = context
            .events
            .iter()
            .filter(|event| event.reason.as_deref() == Some(REBOOT_EVENT));
        history.record_reboot_events(reboots.map(occurrences), node, state);
    }
    // No object shows since when a resource is missing.
    let has_limit = stored.is_empty() && state.report != DaemonReport::Applied;
    let settings = JudgeSettings {
        timeout: has_limit.then_some(DEFAULT_TIMEOUT),
        prefix: context.prefix,
        daemon: None,
    };
    let mut verdict = history.judge(node, state, settings, now);
    // Without a stored phase, no operator applies the timeout of `Offering`, so apply one here.
    let is_unwatched = stored.verdict.since.is_none() && verdict.phase == NodePhase::Offering;
    if is_unwatched && verdict.has_lasted(SETTLING, now) {
        verdict.short = short_resources(node, state, context.prefix).into();
    }
    verdict
}

fn printable(text: &str) -> String {
    shorten(&one_line(text), MAX_TEXT).into_owned()
}

impl NodeWithVerdict {
    /// Returns `None` if the node state is malformed. Without the Node, which the user may not be
    /// allowed to read, the node state still shows the progress.
    pub(crate) fn new(
        node: Option<NodeSummary>,
        object: &SriovNetworkNodeState,
        context: NodeContext<'_>,
        now: Timestamp,
    ) -> Option<Self> {
        let state = NodeStateSummary::of(object).ok()?;
        Some(Self::judge(node, state, object, context, now))
    }

    /// Returns why the node cannot drain until a user does something.
    pub(crate) fn blocked_drain(&self) -> Option<&str> {
        let blocked = self
            .drain_wait
            .as_ref()
            .filter(|it| it.reason.needs_repair());
        blocked.map(|it| &*it.text)
    }

    /// Runs the checks of the node.
    pub(crate) fn findings(&self, name: &str, command: CommandFacts<'_>) -> Vec<Finding> {
        let checked = CheckedNode {
            name,
            node: &self.node,
            state: &self.state,
            verdict: &self.verdict,
            lost_pods: &LostPod::all(&self.state.conditions.verdict.problems),
            is_drain_blocked: self.drain_wait.iter().any(|it| it.reason.outlasts_limit()),
            now: self.now,
            command,
        };
        checked.findings()
    }

    /// Does the same for a node state of a report about all nodes.
    pub(crate) fn of_listed(
        node: Option<NodeSummary>,
        listed: &ListedNodeState,
        context: NodeContext<'_>,
        now: Timestamp,
    ) -> Option<Self> {
        let state = listed.summary.clone()?;
        Some(Self::judge(node, state, &listed.object, context, now))
    }

    fn judge(
        node: Option<NodeSummary>,
        state: NodeStateSummary,
        object: &SriovNetworkNodeState,
        context: NodeContext<'_>,
        now: Timestamp,
    ) -> Self {
        let node = node.unwrap_or_default();
        let mut verdict = stored_verdict(&node, &state, context, now);
        let has_phase = state.stored_phase().map(|(phase, _)| phase) == Some(verdict.phase);
        if has_phase
            && verdict.phase.is_failure()
            && let Some(failure) = object.current(PHASE)
        {
            verdict.text = printable(&failure.message).into();
        }
        let mut waits = StoredVerdict::read_waits(object.conditions());
        waits.retain(|_| state.stored_phase().is_some());
        let wait = |is_of_drain: bool| {
            let wait = waits
                .iter()
                .find(|it| it.reason.is_of_drain() == is_of_drain)?;
            Some(NodeWait {
                text: printable(&wait.text).into(),
                ..wait.clone()
            })
        };
        let (hold, drain_wait) = (wait(false), wait(true));
        Self {
            hold: if verdict.is_in_rollout() { hold } else { None },
            drain_wait,
            node,
            state,
            verdict,
            is_current: has_phase,
            now,
        }
    }

    /// Returns true if an operator has stored whether the node is held.
    pub(crate) fn shows_hold(&self) -> bool {
        self.state.conditions.verdict.phase.is_some()
    }

    /// Returns the drain that the config daemon or a move requests.
    pub(crate) fn request(&self) -> Option<&str> {
        self.state.drain_request(Some(&self.node))
    }

    /// Returns true if the config daemon has failed or has to do the next step, so that its log can
    /// show a cause.
    pub(crate) fn has_daemon_work(&self) -> bool {
        match self.verdict.phase {
            NodePhase::Starting | NodePhase::Reading | NodePhase::Configuring => true,
            phase => phase.is_stall(),
        }
    }

    /// Returns true if the node has had no step for a minute.
    pub(crate) fn is_quiet(&self) -> bool {
        self.verdict.has_lasted(SETTLING, self.now)
    }

    /// Returns true if the config daemon has reported success on a node that is up, and if nothing
    /// has changed for a while.
    pub(crate) fn is_settled(&self) -> bool {
        matches!(
            self.verdict.report,
            DaemonReport::Applied | DaemonReport::Differing(_)
        ) && !self.node.is_down
            && self.node.allocation().step.is_none()
            && self.is_quiet()
    }

    /// Returns true if a change or a boot explains why a pod of the node still starts. The phase
    /// shows if this takes too long.
    pub(crate) fn is_starting(&self) -> bool {
        let phase = self.verdict.phase;
        // A pod that does not start can be the reason why a reboot has stalled.
        PodExcuse::find(&self.node, Some(phase), self.now)
            .is_some_and(|it| it != PodExcuse::Reboot || phase != NodePhase::Stalled)
    }

    pub(crate) fn awaits_label(&self) -> bool {
        awaits_label(&self.node, &self.state, self.now)
    }

    /// Returns the error that the config daemon reports. The verdict has only its beginning, and
    /// the cause is often at the end.
    pub(crate) fn whole_error(&self, object: &SriovNetworkNodeState) -> Option<String> {
        let beginning = self.verdict.report.error()?;
        let whole = non_empty(object.status.as_ref()?.last_sync_error.as_ref());
        let error = shorten(whole.unwrap_or(beginning), MAX_TEXT);
        (!error.is_empty()).then(|| error.into_owned())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read(status: &Value) -> (NodeWithVerdict, SriovNetworkNodeState) {
        let metadata =
            json!({"generation": 2, "managedFields": [{"manager": "sriov-operator-status"}]});
        let state = json!({"metadata": metadata, "spec": {}, "status": status});
        let state = serde_json::from_value(state).unwrap();
        let now = "2026-01-02T00:00:00Z".parse().unwrap();
        (
            NodeWithVerdict::new(None, &state, NodeContext::default(), now).unwrap(),
            state,
        )
    }

    fn condition(type_: &str, status: &str, reason: &str, message: &str) -> Value {
        json!({
            "type": type_, "status": status, "reason": reason, "message": message, "observedGeneration": 2,
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        })
    }

    #[test]
    fn the_whole_error_is_shown() {
        let error = format!("{}: cannot allocate memory", "x".repeat(400));
        let (node, state) = read(&json!({"syncStatus": "Failed", "lastSyncError": error}));
        assert_eq!(node.whole_error(&state), Some(error));
    }

    #[test]
    fn a_command_has_the_verdict_of_the_operator_and_no_time_limit_of_its_own() {
        let fine = condition("Degraded", "False", "NotDegraded", "");
        for (stored, sync_status, phase, is_current) in [
            ("Configuring", "InProgress", NodePhase::Configuring, true),
            ("Stalled", "InProgress", NodePhase::Stalled, true),
            ("Failing", "InProgress", NodePhase::Failing, true),
            ("Failing", "Succeeded", NodePhase::Ready, false),
        ] {
            let conditions = [fine.clone(), condition(PHASE, "True", stored, "the cause")];
            let (node, _) = read(&json!({"syncStatus": sync_status, "conditions": conditions}));
            assert_eq!((node.verdict.phase, node.is_current), (phase, is_current));
            assert_eq!(node.verdict.text == "the cause", phase.is_failure());
        }
    }

    #[test]
    fn a_missing_resource_is_a_finding_if_no_operator_stores_the_phase() {
        let group = json!({"resourceName": "fast", "vfRange": "0-3"});
        let nic = json!({"pciAddress": "a", "numVfs": 4, "vfGroups": [group]});
        let ready = condition("Ready", "True", "NodeConfigurationReady", "");
        for conditions in [vec![], vec![ready]] {
            let state = json!({
                "metadata": {"generation": 2, "creationTimestamp": "2026-01-01T00:00:00Z"}, "spec": {"interfaces": [nic]},
                "status": {"syncStatus": "Succeeded", "interfaces": [nic], "conditions": conditions},
            });
            let node = json!({"metadata": {}, "status": {"allocatable": {"cpu": "2"}}});
            let verdict = stored_verdict(
                &serde_json::from_value(node).unwrap(),
                &NodeStateSummary::of(&state).unwrap(),
                NodeContext::default(),
                "2026-01-02T00:00:00Z".parse().unwrap(),
            );
            assert_eq!(verdict.phase, NodePhase::Offering);
            assert_eq!(verdict.short.len(), 1);
        }
    }

    #[test]
    fn a_hold_and_a_blocked_drain_show_while_the_config_daemon_owns_its_conditions() {
        let causes = json!([
            {"reason": "CanaryFailed", "text": "node a has failed"},
            {"reason": "DrainBlocked", "text": "a pod stays"},
        ]);
        let conditions = [
            condition(
                "Progressing",
                "True",
                "WaitingForDrain",
                "of the config daemon",
            ),
            condition("Draining", "True", "DrainFailed", ""),
            condition(PHASE, "True", "Stalled", "no progress"),
            condition("Causes", "True", "Recorded", &causes.to_string()),
        ];
        let (node, _) = read(&json!({"syncStatus": "InProgress", "conditions": conditions}));
        assert!(node.is_current && node.shows_hold());
        assert_eq!(node.verdict.text, "no progress");
        assert_eq!(node.blocked_drain(), Some("a pod stays"));
        assert_eq!(&*node.hold.unwrap().text, "node a has failed");
    }
}
