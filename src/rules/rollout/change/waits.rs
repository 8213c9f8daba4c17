//! The waits before a node changes. Something that is missing may return, so it must stay missing
//! for a while before a node loses anything.
//!
//! | event | the node keeps its settings, its pool and its holds |
//! | --- | --- |
//! | a policy or pool is created or edited | until no edit follows for 1 s, and at most 5 s |
//! | a policy or pool is deleted | for 5 s |
//! | the key of a label is missing | for `--missing-label-delay` |
//! | a policy or pool is missing with a CRD | until the CRD returns |
//! | a policy or pool is missing after a new config or CRD | as for a label, if any policy exists |
//! | no policy exists after a new config or CRD | until one does, or the node state is deleted |
//! | a resource in use has lost its last policy, or its label | while it is in use (`in_use`) |
//! | the config is missing | until it returns (`node_state::placement`) |
//! | a report lacks a NIC | until the report is stable (`node_state::nic_reports`) |
//! | the config daemon has left the node | until it returns (`controllers::policies::stale`) |
//!
//! The times are only in memory, so a new leader begins each wait again.

use jiff::Timestamp;

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use crate::{
    base::time::{after, whole_second},
    rules::{
        model::{Cluster, LabelList, pool::Pool},
        rollout::terms::{NodeWait, WaitReason, origin::SelectedBy},
    },
    settings::format_duration,
};

const POLICY: &str = "SriovNetworkNodePolicy";
const POOL: &str = "SriovNetworkPoolConfig";

/// The time without an edit after which one `kubectl apply` has ended.
const EDITS_END_AFTER: Duration = Duration::from_secs(1);
const LONGEST_WAIT_FOR_EDITS: Duration = Duration::from_secs(5);
/// The time in which `kubectl replace --force` creates a deleted object again.
pub(super) const REPLACED_WITHIN: Duration = Duration::from_secs(5);

/// Returns the end of a wait for further edits that began at `since`.
pub(crate) fn edits_end_at(since: Instant, last_edit: Instant) -> Instant {
    (last_edit + EDITS_END_AFTER).min(since + LONGEST_WAIT_FOR_EDITS)
}

/// Something that selected a node, and is missing now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Absence {
    pub(crate) wait: NodeWait,
    /// The length of the wait. `None` if no time ends it.
    limit: Option<Duration>,
}

impl Absence {
    pub(super) fn new(reason: WaitReason, text: String, limit: Option<Duration>) -> Self {
        let text = match limit.map(format_duration) {
            Some(limit) => format!(
                "{text}, and the node changes unless it returns within {limit}, which can evict its pods"
            ),
            None => text,
        };
        let wait = NodeWait::new(reason, text);
        Self { wait, limit }
    }

    fn without_policy(kind: &str, name: &str) -> Self {
        let text = format!(
            "{kind} {name} is missing since the installation, and no policy exists; the node keeps its \
             settings until you apply a policy or delete its SriovNetworkNodeState, which drains a node \
             with VFs"
        );
        Self::new(WaitReason::NoPolicy, text, None)
    }
}

/// Returns the wait of a node that objects of an earlier installation have selected, unless a
/// policy exists.
pub(crate) fn find_wait_for_policy(
    stored: &SelectedBy,
    cluster: &Cluster,
    pools: &[Pool],
) -> Option<NodeWait> {
    if cluster.has_any_policy() {
        return None;
    }
    let policies = stored.policies.iter().map(|name| (POLICY, &**name));
    let pools = missing_pools(stored, cluster, pools).map(|name| (POOL, name));
    let (kind, name) = policies.chain(pools).max()?;
    Some(Absence::without_policy(kind, name).wait)
}

/// Returns the missing pools of a node, including one that has given it only host settings.
fn missing_pools<'a>(
    stored: &'a SelectedBy,
    cluster: &Cluster,
    pools: &'a [Pool],
) -> impl Iterator<Item = &'a str> + use<'a> {
    let is_missing = |name: &&str| {
        let mut all = pools.iter().chain(cluster.named_pools());
        all.all(|pool| **pool.name() != **name)
    };
    let named = stored.named_pool.as_deref().filter(is_missing);
    stored.missing_pools(pools).chain(named)
}

/// The current objects with which [`SelectedBy`] is compared.
pub(crate) struct CurrentObjects<'a> {
    pub(crate) labels: &'a LabelList,
    pub(crate) cluster: &'a Cluster,
    pub(crate) pools: &'a [Pool],
    /// See [`SelectedBy::installation`]. `None` while a CRD is missing or being deleted.
    pub(crate) installation: Option<u32>,
}

impl CurrentObjects<'_> {
    /// Returns everything that a node waits for.
    pub(crate) fn find_absences(&self, stored: &SelectedBy) -> Vec<Absence> {
        let mut absences = Vec::new();
        for name in &stored.policies {
            if !self.cluster.has_policy(name) {
                absences.push(self.missing_object(stored, POLICY, name));
            }
        }
        for name in missing_pools(stored, self.cluster, self.pools) {
            absences.push(self.missing_object(stored, POOL, name));
        }
        let delay = self.cluster.installation().missing_label_delay;
        if delay.is_zero() {
            return absences;
        }
        for key in self.missing_labels(stored) {
            let text = format!("the label {key} is missing");
            absences.push(Absence::new(WaitReason::LabelMissing, text, Some(delay)));
        }
        absences
    }

    fn missing_object(&self, stored: &SelectedBy, kind: &str, name: &str) -> Absence {
        let text = format!("{kind} {name} is missing");
        if self.installation.is_none() {
            let text = format!(
                "{text}, and the CRD of policies or pools is deleted; apply the CRDs and your objects again"
            );
            return Absence::new(WaitReason::ObjectMissing, text, None);
        }
        if self.installation == stored.installation {
            return Absence::new(WaitReason::ObjectMissing, text, Some(REPLACED_WITHIN));
        }
        if !self.cluster.has_any_policy() {
            return Absence::without_policy(kind, name);
        }
        let delay = self.cluster.installation().missing_label_delay;
        Absence::new(
            WaitReason::ObjectMissing,
            text,
            Some(delay.max(REPLACED_WITHIN)),
        )
    }

    /// Returns the missing keys with which the node would have other policies or pools.
    fn missing_labels<'s>(&'s self, stored: &'s SelectedBy) -> BTreeSet<&'s str> {
        // The origin has only the keys that the selectors used at its time. If the node has lost
        // one of those, it may also have lost a key that an edited selector needs.
        let has_lost_label = stored
            .labels
            .keys()
            .any(|key| self.labels.get(key).is_none());
        // A spec without a stored origin does not show which labels the node had.
        let may_have_lost_any = has_lost_label || stored.installation.is_none();
        let mut keys = BTreeSet::new();
        for policy in stored
            .policies
            .iter()
            .filter_map(|name| self.cluster.policy(name))
        {
            let selector = policy.node_selector();
            let would_match =
                selector
                    .iter()
                    .all(|(key, wanted)| match stored.kept_label(self.labels, key) {
                        Some(value) => value == wanted,
                        None => may_have_lost_any,
                    });
            if would_match {
                keys.extend(selector.keys().map(String::as_str));
            }
        }
        if stored.awaits_pool(self.labels, self.pools) {
            keys.extend(stored.labels.keys().map(AsRef::<str>::as_ref));
        }
        keys.retain(|key| self.labels.get(key).is_none());
        keys
    }
}

/// The absences of one node, each with the time when this leader first saw it.
#[derive(Debug, Default)]
pub(crate) struct AbsenceTimers(Vec<(Absence, Instant, Timestamp)>);

impl AbsenceTimers {
    /// Records the current absences. Returns the wait that ends last, with the time of its end if
    /// it has one. That time can be in the past.
    pub(crate) fn record(
        &mut self,
        absences: Vec<Absence>,
        now: Instant,
        time: Timestamp,
    ) -> Option<(NodeWait, Option<Instant>)> {
        self.0.retain(|(known, ..)| absences.contains(known));
        for absence in absences {
            if self.0.iter().all(|(known, ..)| *known != absence) {
                self.0.push((absence, now, time));
            }
        }
        self.0
            .iter()
            .map(|(absence, since, time)| {
                let end = absence.limit.and_then(|limit| since.checked_add(limit));
                let mut wait = absence.wait.clone();
                // A short wait has ended before anybody can act on its deadline.
                let limit = absence.limit.filter(|it| *it > REPLACED_WITHIN);
                wait.end = limit.map(|limit| whole_second(after(*time, limit)));
                (wait, end)
            })
            // The text decides a tie, so that each leader shows the same wait.
            .max_by_key(|(wait, end)| (end.is_none(), *end, wait.text.clone()))
    }
}
