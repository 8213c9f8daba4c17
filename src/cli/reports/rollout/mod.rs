//! Decides if a rollout has ended, and says what it waits for.
//!
//! The conditions of the config, the policies and the pools count only for their current
//! generation. No condition covers a node that a policy has left, so the node states are the last
//! step.

pub(crate) mod chosen_nodes;
mod cordoned_node;
mod screen;
mod steps;
#[cfg(test)]
mod tests;
pub(crate) mod updates;

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use kube::ResourceExt;
use serde::Serialize;

use crate::{
    api::{
        Condition, SriovNetworkNodePolicy, SriovNetworkNodeState, SriovNetworkPoolConfig,
        SriovOperatorConfig,
        causes::{Cause, PODS_NOT_CREATED},
        condition::{DRAINING, MatchedNodesStatus, NODES_STALLED, READY},
        condition_reason::{
            DRAIN_BLOCKED, NO_MATCHING_NODES, UNSUPPORTED_CONFIGURATION, WAITING_FOR_NODES,
        },
        node_policy::DEFAULT_POLICY_NAME,
    },
    base::text::{MAX_LINE, shorten},
    cli::input::cluster::{
        installation::STOPPED,
        judged_node::{NodeContext, NodeWithVerdict},
        listed_state::ListedNodeState,
    },
    rules::{
        model::{NodeSummary, pool::Pool},
        rollout::{
            change::moves::{NO_DRIVER, is_used},
            conditions::ConditionKind,
            hold::rollout_settings,
            stored::StoredPool,
            terms::{DaemonReport, NodePhase, WaitReason},
        },
    },
};

/// The most nodes that a report names.
const MAX_NODES: usize = 10;
const NOT_RECONCILED: &str = "the operator has not reconciled the latest change yet";
/// The reason of a failure that Kubernetes retries, so that it can pass by itself.
pub(crate) const POD_CANNOT_START: &str = "PodCannotStart";
/// The reason of a failure that ends when the NIC has negotiated its link.
const NO_LINK: &str = "NoLink";

/// The state of a rollout. A later variant overrides an earlier one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) enum RolloutPhase {
    #[default]
    Complete,
    Waiting,
    Failed,
}

/// The state of the rollout of one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct ObjectProgress {
    /// Such as `policy/fast` or `node/worker-1`.
    pub(crate) object: String,
    pub(crate) state: RolloutPhase,
    /// The reason of the condition that decides, or `NotReconciled`.
    pub(crate) reason: String,
    pub(crate) message: String,
    /// The nodes of a policy or a pool that the operator has reconciled.
    #[serde(skip)]
    nodes: Option<SelectionProgress>,
}

/// The progress of the nodes of a policy or a pool.
#[derive(Clone, Debug, PartialEq, Eq)]
struct SelectionProgress {
    ready: i64,
    matched: i64,
    /// The message of the condition `Progressing`.
    message: String,
}

/// The state of a rollout, which is also the format of `rollout status --output json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RolloutReport {
    pub(crate) state: RolloutPhase,
    /// The policies and pools. Other objects appear only if they have not finished, or if they
    /// are cordoned nodes that can serve pods.
    pub(crate) objects: Vec<ObjectProgress>,
    /// The number of unfinished nodes that `objects` leaves out.
    pub(crate) unlisted_nodes: usize,
    #[serde(skip)]
    listed_nodes: usize,
    /// True if an annotation of the config pauses the rollout.
    #[serde(skip)]
    is_paused: bool,
    /// True if a pod runs again after its crashes, so that its failure can still end.
    #[serde(skip)]
    may_recover: bool,
    /// True if a policy or a pool of a chosen node is not ready, so that a change can still come.
    #[serde(skip)]
    may_get_change: bool,
    /// The pools that were added.
    #[serde(skip)]
    pools: Vec<Pool>,
    /// The node selectors of the policies that were added, by name.
    #[serde(skip)]
    selectors: BTreeMap<String, BTreeMap<String, String>>,
}

impl ObjectProgress {
    fn is_node(&self) -> bool {
        self.object.starts_with("node/")
    }

    pub(crate) fn line(&self) -> String {
        format!("{}: {}", self.object, self.message)
    }
}

impl RolloutReport {
    pub(crate) fn new<'a>(
        config: Option<&SriovOperatorConfig>,
        policies: impl IntoIterator<Item = &'a SriovNetworkNodePolicy>,
        pools: &[SriovNetworkPoolConfig],
    ) -> Self {
        let mut report = Self::default();
        config.inspect(|config| report.add_config(config));
        policies.into_iter().for_each(|it| report.add_policy(it));
        for pool in pools {
            report.add_pool(pool);
        }
        report
    }

    /// Returns the objects that give the rollout its state.
    pub(crate) fn deciding(&self) -> impl Iterator<Item = &ObjectProgress> {
        self.objects.iter().filter(|it| it.state == self.state)
    }

    /// Returns the time for which the rollout must keep its state, before the state is its result.
    pub(crate) fn final_after(&self) -> Option<Duration> {
        let seconds = match self.state {
            RolloutPhase::Waiting => return None,
            RolloutPhase::Failed if self.may_recover => return None,
            // The operator waits up to 5 seconds for further edits before it writes a spec.
            RolloutPhase::Complete if self.may_get_change => 8,
            // A new label of a node changes no generation, so the operator needs a moment.
            RolloutPhase::Complete => 2,
            // The kubelet repeats a failed pull after 10 seconds, and again after 20.
            RolloutPhase::Failed if self.deciding().any(|it| it.reason == POD_CANNOT_START) => 45,
            // The config daemon reports a new link with its next poll, after up to 30 seconds.
            RolloutPhase::Failed if self.deciding().all(|it| it.reason == NO_LINK) => 60,
            // After an installation, a policy selects no node until the node states exist.
            RolloutPhase::Failed => 10,
        };
        Some(Duration::from_secs(seconds))
    }

    /// Returns the objects of [`Self::deciding`], without the pools that wait for the same reason
    /// as a policy.
    fn without_repeats(&self) -> impl Iterator<Item = &ObjectProgress> {
        self.deciding().filter(|it| {
            let is_same = |other: &ObjectProgress| {
                other.object.starts_with("policy/") && other.reason == it.reason
            };
            !(it.object.starts_with("pool/") && self.deciding().any(is_same))
        })
    }

    /// Adds the cause to a rollout that waits for an operator.
    pub(crate) fn add_stopped_operator(&mut self) {
        self.add(
            "operator".to_owned(),
            RolloutPhase::Waiting,
            "NotReconciled",
            STOPPED,
        );
    }

    fn add(&mut self, object: String, state: RolloutPhase, reason: &str, message: &str) {
        self.state = self.state.max(state);
        self.objects.push(ObjectProgress {
            object,
            state,
            reason: reason.to_owned(),
            message: message.to_owned(),
            nodes: None,
        });
    }

    fn add_unreconciled(&mut self, object: String) {
        self.add(
            object,
            RolloutPhase::Waiting,
            "NotReconciled",
            NOT_RECONCILED,
        );
    }

    fn add_config(&mut self, config: &SriovOperatorConfig) {
        let object = || format!("config/{}", config.name_any());
        let causes = Cause::read_all(config.conditions());
        self.add_pause_of(config);
        match config.current(READY) {
            None => self.add_unreconciled(object()),
            Some(ready) if ready.status == "True" => {}
            Some(ready) if causes.iter().any(|it| *it.reason == *PODS_NOT_CREATED) => {
                self.add(
                    object(),
                    RolloutPhase::Failed,
                    POD_CANNOT_START,
                    &ready.message,
                );
            }
            Some(ready) => {
                // The operator retries after other errors.
                let state = match &*ready.reason {
                    UNSUPPORTED_CONFIGURATION => RolloutPhase::Failed,
                    _ => RolloutPhase::Waiting,
                };
                self.add(object(), state, &ready.reason, &ready.message);
            }
        }
    }

    /// Returns true if a node that no policy and no pool covers can change the state of the
    /// rollout.
    pub(crate) fn depends_on_nodes(&self, config: &SriovOperatorConfig) -> bool {
        let stalled = config.condition(NODES_STALLED);
        match self.state {
            RolloutPhase::Complete => true,
            RolloutPhase::Waiting => stalled.is_some_and(|it| it.status == "True"),
            RolloutPhase::Failed => false,
        }
    }

    /// Adds the causes of blocked and waiting drains to a rollout that waits.
    pub(crate) fn add_blocked_drains(&mut self, config: &SriovOperatorConfig) {
        let draining = config.condition(DRAINING);
        let blocked = draining.filter(|it| it.reason == DRAIN_BLOCKED);
        for cause in blocked.into_iter().chain(config.cordon_wait()) {
            if self.state == RolloutPhase::Waiting {
                let object = format!("config/{}", config.name_any());
                self.add(object, self.state, &cause.reason, &cause.message);
            }
        }
    }

    /// Adds the pause of the config without its progress, so that the hint can name the pause.
    pub(crate) fn add_pause_of(&mut self, config: &SriovOperatorConfig) {
        self.is_paused = rollout_settings(Some(config)).is_paused;
    }

    /// Adds a node only if it has failed.
    pub(crate) fn add_failed_node(
        &mut self,
        node: &NodeSummary,
        listed: &ListedNodeState,
        now: Timestamp,
    ) {
        let stored = listed.summary.as_ref();
        let phase = stored.and_then(|it| it.conditions.verdict.phase);
        if phase.is_some_and(NodePhase::is_failure) {
            self.add_node(node, listed, now);
        }
    }

    fn add_policy(&mut self, policy: &SriovNetworkNodePolicy) {
        let name = policy.name_any();
        if name != DEFAULT_POLICY_NAME {
            // Neither a policy without VFs nor one for an empty node pool is `Ready`.
            let is_empty = policy.spec.as_ref().is_some_and(|spec| spec.num_vfs == 0);
            let object = format!("policy/{name}");
            let status = policy.status.as_ref();
            let current = |type_: &str| policy.current(type_);
            self.add_selection(object, status, current, |ready, matched| {
                is_empty && matched > 0 || ready.reason == WAITING_FOR_NODES
            });
            if let Some(spec) = &policy.spec {
                self.selectors.insert(name, spec.node_selector.clone());
            }
        }
    }

    /// Adds pools without their progress, so that the hint can name a paused one.
    pub(crate) fn with_pauses_of(mut self, pools: &[SriovNetworkPoolConfig]) -> Self {
        self.pools.extend(
            pools
                .iter()
                .filter_map(|it| StoredPool::from(it.clone()).nodes),
        );
        self
    }

    fn add_pool(&mut self, pool: &SriovNetworkPoolConfig) {
        self.pools.extend(StoredPool::from(pool.clone()).nodes);
        // The other objects have the nodes of a pool with hardware offload.
        if pool.spec.offload_pool().is_none() {
            let object = format!("pool/{}", pool.name_any());
            let current = |type_: &str| pool.current(type_);
            self.add_selection(object, pool.status.as_ref(), current, |ready, _| {
                ready.reason == NO_MATCHING_NODES
            });
        }
    }

    /// Adds a policy or a pool. If no node has work left but `Ready` is false, `is_intended` gets
    /// this condition and the number of nodes.
    fn add_selection<'a>(
        &mut self,
        object: String,
        status: Option<&MatchedNodesStatus>,
        current: impl Fn(&str) -> Option<&'a Condition>,
        is_intended: impl FnOnce(&Condition, i64) -> bool,
    ) {
        let Some((status, ready)) = status.zip(current(READY)) else {
            return self.add_unreconciled(object);
        };
        let progressing = current(ConditionKind::Progressing.name());
        let progress = progressing.map(|it| &*it.reason);
        let degraded = current(ConditionKind::Degraded.name());
        let matched = status.matched_node_count.unwrap_or_default();
        let has_work = status.ready_node_count.unwrap_or_default() < matched;
        let (state, reason) = if ready.status == "True" {
            (RolloutPhase::Complete, None)
        } else if progress
            .and_then(WaitReason::parse)
            .is_some_and(WaitReason::needs_repair)
        {
            (RolloutPhase::Failed, progress)
        } else if let Some(degraded) = degraded.filter(|it| it.status == "True") {
            (RolloutPhase::Failed, Some(&*degraded.reason))
        } else if has_work {
            (RolloutPhase::Waiting, progress)
        } else if is_intended(ready, matched) {
            (RolloutPhase::Complete, None)
        } else {
            (RolloutPhase::Failed, None)
        };
        let reason = reason.unwrap_or(&ready.reason);
        self.add(object, state, reason, &ready.message);
        if let Some(added) = self.objects.last_mut() {
            added.nodes = Some(SelectionProgress {
                ready: status.ready_node_count.unwrap_or_default(),
                matched,
                message: progressing.map_or_default(|it| it.message.clone()),
            });
        }
    }

    /// Adds a node that has not finished. The report must have all policies.
    pub(crate) fn add_node(
        &mut self,
        node: &NodeSummary,
        listed: &ListedNodeState,
        now: Timestamp,
    ) {
        let Some(read) =
            NodeWithVerdict::of_listed(Some(node.clone()), listed, NodeContext::default(), now)
        else {
            return;
        };
        let state = &listed.object;
        let found =
            find_unfinished(&read, state, &self.selectors).or_else(|| self.find_unmoved(&read));
        if let Some((phase, reason, message)) = found {
            self.list_node(&state.name_any(), phase, &reason, &message);
        }
    }

    fn list_node(&mut self, name: &str, phase: RolloutPhase, reason: &str, message: &str) {
        if self.listed_nodes < MAX_NODES {
            self.listed_nodes += 1;
        } else {
            self.unlisted_nodes += 1;
            // A failed node takes the place of one that only waits.
            let Some(index) = self
                .objects
                .iter()
                .rposition(|it| it.is_node() && it.state < phase)
            else {
                return;
            };
            self.objects.remove(index);
        }
        let object = format!("node/{name}");
        let message = shorten(message, 4 * MAX_LINE);
        self.add(object, phase, &shorten(reason, MAX_LINE), &message);
    }

    /// Describes a node that lacks the mode of its pool. No condition shows this at once, because
    /// an annotation has no generation.
    fn find_unmoved(&self, read: &NodeWithVerdict) -> Option<(RolloutPhase, String, String)> {
        let node = &read.node;
        let pool = self
            .pools
            .iter()
            .find(|pool| pool.is_match(|key| node.labels.get(key)))?;
        let mode = node.allocation().mode;
        if pool.allocation() == Ok(mode)
            || node.is_down
            || !read.verdict.is_in_rollout()
            || !is_used(node, &read.state)
        {
            return None;
        }
        let (phase, reason, message) = match node.allocation_problem() {
            None => (
                RolloutPhase::Waiting,
                "NotReconciled",
                "the move of the node has not begun",
            ),
            // The DRA driver may still be starting, so its absence is not a failure.
            Some(NO_DRIVER) => (RolloutPhase::Waiting, "NodeNotMoved", NO_DRIVER),
            Some(problem) => (RolloutPhase::Failed, "NodeNotMoved", problem),
        };
        Some((
            phase,
            reason.to_owned(),
            format!("the node uses {mode}: {message}"),
        ))
    }
}

/// Returns the state, the reason and the message of a node that has not finished.
fn find_unfinished(
    read: &NodeWithVerdict,
    state: &SriovNetworkNodeState,
    selectors: &BTreeMap<String, BTreeMap<String, String>>,
) -> Option<(RolloutPhase, String, String)> {
    let node = &read.node;
    let verdict = &read.verdict;
    let nics = state.spec.interfaces.as_deref().unwrap_or_default();
    if !verdict.is_in_rollout() || nics.is_empty() && verdict.report == DaemonReport::Missing {
        return None;
    }
    let hold_text = read.hold.as_ref().map(|hold| &*hold.text);
    let text = || {
        verdict
            .text_with_hold(&state.name_any(), hold_text)
            .into_owned()
    };
    if let Some(reason) = verdict.phase.failure_reason() {
        return Some((RolloutPhase::Failed, reason.to_owned(), text()));
    }
    if let Some(hold) = &read.hold {
        let phase = if hold.reason.needs_repair() {
            RolloutPhase::Failed
        } else {
            RolloutPhase::Waiting
        };
        return Some((
            phase,
            hold.reason.as_str().to_owned(),
            hold.text.to_string(),
        ));
    }
    let selects_node = |name| {
        selectors
            .get(name)
            .is_some_and(|it| node.labels.has_all(it))
    };
    let groups = nics.iter().flat_map(|nic| nic.vf_groups.iter().flatten());
    let mut used = groups.filter_map(|group| group.policy_name.as_ref());
    if let Some(policy) = used.find(|name| !selects_node(*name)) {
        let message = format!("the operator has not removed the VFs of the policy {policy} yet");
        return Some((RolloutPhase::Waiting, "NotReconciled".to_owned(), message));
    }
    // A node that is down and has applied its spec is no part of a rollout.
    let is_idle = verdict.phase == NodePhase::Down && verdict.report == DaemonReport::Applied;
    if is_idle || verdict.readiness().is_ready() {
        return None;
    }
    let reason = if read.is_current {
        verdict.progress_reason()
    } else {
        "NotReconciled"
    };
    Some((RolloutPhase::Waiting, reason.to_owned(), text()))
}
