//! The status of a policy or a pool, from the nodes that it selects.

use std::time::Duration;

use serde_json::json;
use tokio::time::Instant;

use super::{BATCH_DELAY, ReconcileOutcome, RolloutStatusController, StatusKey};
use crate::{
    api::node_policy::DEFAULT_POLICY_NAME,
    base::{object::Cached, time},
    controllers::writes::calls::{POLICY, POOL},
    k8s::{apply::Kind, call::CallError as Error},
    rules::{
        model::{Cluster, Node, ParsedPolicy, node_policy::EFFECT_OF_INVALID},
        node_state::placement::daemon_selector,
        rollout::{
            conditions::SelectedNodes,
            hold::policy_hold::find_policy_fault,
            progress::{
                awaited_nodes::{AwaitedNodes, PolicyFindings},
                selection::{LabeledNode, SelectionSummary},
                tracker::RolloutTracker,
            },
            stored::StoredStatus,
            terms::origin::SelectedBy,
        },
    },
};

/// The time for which a status waits for pending nodes. After this time, they count as progressing.
const PENDING_LIMIT: Duration = Duration::from_secs(2);
/// The time for which a status waits for pending nodes under a new leader, which first compares all
/// nodes.
const START_LIMIT: Duration = Duration::from_secs(60);
/// The interval at which the controller asks for pending nodes.
const PENDING_CHECK: Duration = Duration::from_millis(250);

/// The nodes that an object selects.
#[derive(Default)]
struct StatusSelection {
    nodes: SelectedNodes,
    /// The operator may still change one of the node states.
    has_pending: bool,
    /// The reason why the object has no effect.
    invalid: Option<String>,
    /// The reason why the policy lacks its VFs.
    missing_vfs: Option<String>,
    awaited: Option<AwaitedNodes>,
}

impl RolloutStatusController {
    /// Returns true while the operator compares all nodes, because this replica is a new leader.
    pub(super) fn is_starting(&self) -> bool {
        self.new_leader.time_left(START_LIMIT).is_some()
    }

    pub(super) async fn reconcile_policy(
        &self,
        key: &StatusKey,
        name: &str,
    ) -> Result<ReconcileOutcome, Error> {
        let policies = &self.selecting.policies;
        let Some(policy) = policies.get(&self.namespace, name) else {
            self.pending_since.lock().remove(key);
            return Ok(ReconcileOutcome::Done);
        };
        if !policy.status.of_upstream.is_empty() {
            return self.adopt(&POLICY, name, &policy, &policy.status).await;
        }
        if name == DEFAULT_POLICY_NAME {
            return Ok(ReconcileOutcome::Done);
        }
        if let Some(left) = self.count_times.time_left(&policy.uid, &policy.status) {
            return Ok(ReconcileOutcome::RequeueAfter(left));
        }
        // From here on, the controller of node policies knows this version of the policy.
        policies.wait_for_subscribers();
        let selection = match &policy.parsed {
            Err(invalid) => StatusSelection {
                invalid: Some(format!("{invalid}; {EFFECT_OF_INVALID}")),
                ..StatusSelection::default()
            },
            Ok(parsed) => self
                .selecting
                .cluster
                .read(|cluster| self.selected_by_policy(parsed, cluster)),
        };
        let written = self.write(key, &POLICY, name, &policy, &policy.status, &selection);
        let (outcome, written) = written.await?;
        if let Some((version, status)) = written {
            let mut body = policy.body.clone();
            body.status = status;
            policies.record(&self.object(name), policy.with(version, body));
        }
        Ok(outcome)
    }

    pub(super) async fn reconcile_pool(
        &self,
        key: &StatusKey,
        name: &str,
    ) -> Result<ReconcileOutcome, Error> {
        let pools = &self.selecting.pools;
        let Some(pool) = pools.get(&self.namespace, name) else {
            self.pending_since.lock().remove(key);
            return Ok(ReconcileOutcome::Done);
        };
        if !pool.status.of_upstream.is_empty() {
            return self.adopt(&POOL, name, &pool, &pool.status).await;
        }
        // On OpenShift, a MachineConfigPool selects the nodes of a pool with hardware offload, and
        // reports their progress.
        let is_openshift = self
            .selecting
            .cluster
            .read(Cluster::daemon_settings)
            .is_openshift;
        let Some(nodes) = pool.parsed().filter(|it| !(it.is_named() && is_openshift)) else {
            if !pool.status.conditions.is_empty() {
                // The pool had a node selector before.
                let empty = json!({ "conditions": [] });
                self.writer.apply(&POOL, name, &pool, empty).await?;
            }
            return Ok(ReconcileOutcome::Done);
        };
        if let Some(left) = self.count_times.time_left(&pool.uid, &pool.status) {
            return Ok(ReconcileOutcome::RequeueAfter(left));
        }
        pools.wait_for_subscribers();
        let selection = self.selecting.cluster.read(|cluster| {
            let selected = nodes
                .selected_nodes(cluster.nodes())
                .filter(|node| !nodes.is_named() || cluster.pools_of(node).is_empty());
            let kept = self.kept_nodes(|selected_by| selected_by.pools.contains(name));
            let names = selected
                .map(Node::name)
                .chain(kept.iter().map(AsRef::as_ref));
            self.selection(None, names.collect(), cluster)
        });
        let selection = StatusSelection {
            invalid: nodes.selector_problem(),
            ..selection
        };
        let written = self.write(key, &POOL, name, &pool, &pool.status, &selection);
        let (outcome, written) = written.await?;
        if let Some((version, status)) = written {
            let mut body = pool.body.clone();
            body.status = status;
            pools.record(&self.object(name), pool.with(version, body));
        }
        Ok(outcome)
    }

    /// Removes the conditions of the upstream operator, which nobody updates any more. The watch
    /// triggers the reconcile that writes the operator's own.
    async fn adopt<T>(
        &self,
        kind: &Kind,
        name: &str,
        object: &Cached<T>,
        stored: &StoredStatus,
    ) -> Result<ReconcileOutcome, Error> {
        self.writer
            .remove_conditions(kind, name, object, &stored.of_upstream)
            .await?;
        Ok(ReconcileOutcome::Done)
    }

    fn selected_by_policy(&self, policy: &ParsedPolicy, cluster: &Cluster) -> StatusSelection {
        let nodes = cluster.nodes();
        let selection = nodes.selection(policy.node_selector());
        let selected = selection.map_or_else(Vec::new, |selection| nodes.selected(&selection));
        let kept = self.kept_nodes(|selected_by| selected_by.policies.contains(policy.name()));
        let names: Vec<&str> = selected
            .iter()
            .map(|node| node.name())
            .chain(kept.iter().map(AsRef::as_ref))
            .collect();
        let selection = self.selection(Some(policy), names, cluster);
        let judged: Vec<_> = selected
            .iter()
            .filter_map(|node| self.table.get(node.name()))
            .collect();
        let states = judged
            .iter()
            .filter(|node| node.verdict.is_in_rollout())
            .map(|node| &node.state.body);
        let fault = find_policy_fault(policy, &selected, states, cluster);
        let findings = PolicyFindings {
            selected: &selected,
            matched: selection.nodes.matched(),
            fault: fault.as_ref().map(|fault| &*fault.text),
            is_refused: fault.as_ref().is_some_and(|fault| fault.is_refusal),
            missing_vfs: selection.missing_vfs.as_deref(),
        };
        StatusSelection {
            awaited: AwaitedNodes::find(policy, findings, cluster),
            invalid: fault.map(|fault| fault.text),
            ..selection
        }
    }

    /// Returns the nodes that keep a policy or a pool while they wait for something that is
    /// missing.
    fn kept_nodes(&self, has_object: impl Fn(&SelectedBy) -> bool) -> Vec<Box<str>> {
        let mut names = self.delays.read(RolloutTracker::with_absence);
        names.retain(|name| {
            let node = self.table.get(name);
            node.is_some_and(|node| has_object(&node.state.origin.selected_by))
        });
        names
    }

    /// Collects the progress of the nodes that run the config daemon. `policy` is `None` for a
    /// pool.
    fn selection(
        &self,
        policy: Option<&ParsedPolicy>,
        mut names: Vec<&str>,
        cluster: &Cluster,
    ) -> StatusSelection {
        names.sort_unstable();
        names.dedup();
        // A released node is pending before its hold ends, and a new hold begins before the node is
        // no longer pending.
        let facts: Vec<_> = names
            .iter()
            .map(|name| (self.delays.get_with_pending(name), self.table.get(name)))
            .collect();
        let nodes = names
            .iter()
            .zip(&facts)
            .filter_map(|(name, ((delay, is_pending), judged))| {
                let hold = delay.shown_hold();
                let judged = judged.as_ref().filter(|it| it.verdict.is_in_rollout());
                // A deleted node state does not return during a hold.
                (judged.is_some() || hold.is_some()).then(|| LabeledNode {
                    name,
                    judged: judged.map(|it| (&it.state.body, &*it.verdict)),
                    hold,
                    is_pending: *is_pending && hold.is_none(),
                })
            });
        let nodes: Vec<LabeledNode<'_>> = nodes.collect();
        let selection = match policy {
            Some(policy) => SelectionSummary::of_policy(policy, &nodes),
            None => SelectionSummary::of_pool(&nodes),
        };
        let nics = nodes
            .iter()
            .filter_map(|node| Some((node.name, cluster.nics(node.name)?)));
        StatusSelection {
            invalid: None,
            awaited: None,
            missing_vfs: selection.missing_vfs(&nics.collect::<Vec<_>>()),
            nodes: selection.nodes,
            has_pending: nodes.iter().any(|node| node.is_pending),
        }
    }

    /// Writes the status of a policy or a pool if it differs. Returns the new version of the object
    /// and its status.
    async fn write<T>(
        &self,
        key: &StatusKey,
        kind: &Kind,
        name: &str,
        object: &Cached<T>,
        stored: &StoredStatus,
        selection: &StatusSelection,
    ) -> Result<(ReconcileOutcome, Option<(u64, StoredStatus)>), Error> {
        if let Some(left) = self.settles_in(&stored.conditions) {
            return Ok((ReconcileOutcome::RequeueAfter(left), None));
        }
        if let Some(delay) = self.pending_delay(key, selection.has_pending) {
            return Ok((ReconcileOutcome::RequeueAfter(delay), None));
        }
        let outcome = if selection.has_pending {
            ReconcileOutcome::RequeueAfter(BATCH_DELAY)
        } else {
            ReconcileOutcome::Done
        };
        let nodes = &selection.nodes;
        let config_error = self.config_error();
        let causes = [&selection.invalid, &config_error, &selection.missing_vfs];
        let mut wanted = nodes.conditions(causes.into_iter().find_map(Option::as_deref));
        if let (Some(awaited), None) = (&selection.awaited, &config_error) {
            awaited.adjust(&mut wanted);
        }
        let now = time::now();
        let conditions = stored.conditions.next(&wanted, stored.generation, now);
        let status = stored.with(nodes, &conditions);
        if stored.conditions.is_equal_to(&conditions)
            && (stored.matched_nodes, stored.ready_nodes)
                == (status.matched_nodes, status.ready_nodes)
        {
            self.count_times.record(&object.uid, stored);
            return Ok((outcome, None));
        }
        let body = json!({
            "conditions": conditions,
            "matchedNodeCount": status.matched_nodes,
            "readyNodeCount": status.ready_nodes,
        });
        let Some(version) = self.writer.apply(kind, name, object, body).await? else {
            return Ok((outcome, None));
        };
        self.count_times.record(&object.uid, &status);
        Ok((outcome, Some((version, status))))
    }

    /// Returns the error in the config that stops the operator from changing nodes.
    fn config_error(&self) -> Option<String> {
        let config = self.config.current()?;
        let error = daemon_selector(&config).err()?;
        Some(format!("SriovOperatorConfig {error}"))
    }

    /// Returns the time until the next count, if the status waits for pending nodes. Most of them
    /// need no change, and the status should not change meanwhile.
    fn pending_delay(&self, key: &StatusKey, has_pending: bool) -> Option<Duration> {
        let has_backlog = self.has_backlog();
        let mut since = self.pending_since.lock();
        if !has_pending {
            since.remove(key);
            return None;
        }
        let limit = if self.is_starting() {
            START_LIMIT
        } else {
            PENDING_LIMIT
        };
        let since = since.entry(key.clone()).or_insert_with(Instant::now);
        next_pending_check(limit.saturating_sub(since.elapsed()), has_backlog)
    }
}

/// Returns the time until the controller asks for pending nodes again, or `None` if no time is left
/// to wait for them.
fn next_pending_check(left: Duration, has_backlog: bool) -> Option<Duration> {
    if left.is_zero() {
        return None;
    }
    // In a backlog, nodes stay pending, so frequent counts would only cost time.
    let interval = if has_backlog {
        PENDING_LIMIT
    } else {
        PENDING_CHECK
    };
    Some(left.min(interval))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_has_fewer_checks_but_no_longer_wait_for_pending_nodes() {
        assert_eq!(next_pending_check(START_LIMIT, false), Some(PENDING_CHECK));
        assert_eq!(next_pending_check(START_LIMIT, true), Some(PENDING_LIMIT));
        let left = Duration::from_millis(100);
        for has_backlog in [false, true] {
            assert_eq!(next_pending_check(left, has_backlog), Some(left));
            assert_eq!(next_pending_check(Duration::ZERO, has_backlog), None);
        }
    }
}
