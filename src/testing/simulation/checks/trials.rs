//! Checks that no more nodes get an unproven change than their pool has canaries, and that no more
//! existing nodes test any change at the same time.
//!
//! The check keeps its own trials. The specs show who has got a change, and the servers show if the
//! change works. The canary marks and the stored trials count only when a person removes one.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde_json::Value;
use tokio::time::Instant;

use super::{
    Check,
    activity::{Activity, is_within},
    delays::GRACE,
    specs::{self, PolicySettings},
};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::server::Server,
        intent::{Intent, NodeGroup, Policy},
        objects::{
            ALLOCATION_MOVE, CANARY_SINCE, CONFIGS, DAEMON_LABEL, ObjectFields, TRIALS, interface,
        },
        world::World,
    },
};

/// A Node stays `Ready` for this time after its server has stopped.
const NOTICED_WITHIN: Duration = Duration::from_secs(50);
/// A node is `Unselected` 30 minutes after it has lost its config daemon, in whole seconds.
const UNSELECTED_AFTER: Duration = Duration::from_secs(30 * 60 - 1);

#[derive(Clone, Debug, PartialEq)]
enum Change {
    Settings(PolicySettings),
    /// The policy with this number is deleted.
    Deletion(usize),
    MoveToDra,
}

struct Trial {
    group: NodeGroup,
    change: Change,
    is_proven: bool,
    recipients: BTreeMap<String, Recipient>,
}

/// A node that has got an unproven change.
struct Recipient {
    /// False if the node did not have to wait, for example because its drain had begun.
    is_canary: bool,
    /// The policy of the change at that time.
    policy: Option<Policy>,
    works_since: Option<Instant>,
    /// The last time at which the change stopped working.
    stopped_at: Option<Instant>,
    has_passed: bool,
    /// The change worked until the Node was deleted, and the Node has not returned.
    is_freed: bool,
}

#[derive(Default)]
pub(super) struct TrialChecks(Vec<Trial>);

impl TrialChecks {
    pub(super) fn check_write(&mut self, world: &World, activity: &Activity, write: &ObjectChange) {
        if write.manager == "kubectl" {
            self.forget_abandoned_canaries(world, write);
        }
        for trial in self.0.iter_mut().filter(|trial| !trial.is_proven) {
            trial.follow_servers(world, activity);
            trial.follow_node(write);
        }
        let Some(server) = world.server(&write.path.name) else {
            return;
        };
        match write.path.plural() {
            "sriovnetworknodestates" if write.after.generation() > write.before.generation() => {
                self.accept_settings(world, server, &write.before["spec"]);
                for (change, needs_trial) in spec_changes(world, server, write) {
                    self.receive(world, activity, server, &change, needs_trial);
                }
            }
            "nodes"
                if write.after.has_annotation(ALLOCATION_MOVE)
                    && !write.before.has_annotation(ALLOCATION_MOVE)
                    && !server.truth().runs_dra =>
            {
                let needs_trial = world.intent().uses_dra(&server.name);
                self.receive(world, activity, server, &Change::MoveToDra, needs_trial);
            }
            _ => {}
        }
    }

    /// Frees the places of the canaries that a person gives up.
    fn forget_abandoned_canaries(&mut self, world: &World, write: &ObjectChange) {
        let is_restore = write.after.is_null() && world.api.read(CONFIGS, "default").is_none();
        for trial in &mut self.0 {
            let key = trial.group.key();
            // A restore during the trial of a deletion can free the places of its canaries. Their
            // servers keep the change, and so can still prove it.
            if is_restore && matches!(trial.change, Change::Deletion(_)) {
                for recipient in trial.recipients.values_mut() {
                    recipient.is_canary = false;
                }
            }
            if write.path.name == TRIALS && write.before["data"][key] != write.after["data"][key] {
                // A node on which the change works can still pass, and so prove the change.
                trial.recipients.retain(|_, it| it.works_since.is_some());
                for recipient in trial.recipients.values_mut() {
                    recipient.is_canary = false;
                }
            }
            if write.before.has_annotation(CANARY_SINCE)
                && !write.after.has_annotation(CANARY_SINCE)
            {
                trial.recipients.remove(&write.path.name);
            }
        }
    }

    /// Records that settings are proven if the group of a node has had them without a trial.
    fn accept_settings(&mut self, world: &World, server: &Server, spec: &Value) {
        for group in world.possible_groups(&server.name) {
            for settings in specs::settings(spec) {
                self.find_or_begin(group, &Change::Settings(settings), true);
            }
        }
    }

    fn find_or_begin(&mut self, group: NodeGroup, change: &Change, is_proven: bool) -> &mut Trial {
        let known = self
            .0
            .iter()
            .position(|it| it.group == group && it.change == *change);
        let index = known.unwrap_or(self.0.len());
        if known.is_none() {
            self.0.push(Trial {
                group,
                change: change.clone(),
                is_proven,
                recipients: BTreeMap::new(),
            });
        }
        &mut self.0[index]
    }

    /// Returns the existing canaries of a group that have not passed, whatever they test.
    fn unfinished(&self, world: &World, activity: &Activity, group: NodeGroup) -> BTreeSet<String> {
        let intent = world.intent();
        let mut names = BTreeSet::new();
        for trial in self
            .0
            .iter()
            .filter(|it| it.group == group && !it.is_proven)
        {
            let testing = trial
                .recipients
                .iter()
                .filter(|(name, it)| it.is_open() && trial.takes_part(name, &intent, activity));
            names.extend(testing.map(|(name, _)| name.clone()));
        }
        // An `Unselected` canary counts only for its own change, like a deleted one.
        names.retain(|name| {
            let seen = &activity.nodes[name];
            let lost_at = seen.lost_daemon_label_at;
            seen.node.label(DAEMON_LABEL) == "true"
                || lost_at.is_none_or(|at| at.elapsed() < UNSELECTED_AFTER)
        });
        names
    }

    fn receive(
        &mut self,
        world: &World,
        activity: &Activity,
        server: &Server,
        change: &Change,
        needs_trial: bool,
    ) {
        for (other, seen) in &activity.nodes {
            self.accept_settings(world, world.server(other).unwrap(), &seen.state["spec"]);
        }
        let name = &server.name;
        let seen = &activity.nodes[name];
        let is_in_drain = seen.state.is_in_drain() || is_within(seen.last_in_drain, GRACE);
        let intents = world.possible_intents();
        let mut groups = world.possible_groups(name);
        if groups.contains(&NodeGroup::SeveralPools) {
            // Such a node can be the canary of each of its pools.
            let zones = intents.iter().map(|it| it.zones[name]).chain(["all"]);
            groups.extend(zones.map(NodeGroup::Pool));
        }
        for group in &groups {
            let limits = intents
                .iter()
                .map(|it| it.canaries(*group).map_or(usize::MAX, |(count, _)| count));
            let limit = limits.max().unwrap();
            let unfinished = self.unfinished(world, activity, *group);
            // A canary may always get a correction, also if it has passed and fails again.
            let has_failed = !server.truth().is_healthy();
            let is_testing = self.0.iter().any(|it| {
                let own = it.recipients.get(name);
                it.group == *group
                    && !it.is_proven
                    && own.is_some_and(|own| !own.has_passed || has_failed)
            });
            let trial = self.find_or_begin(*group, change, false);
            trial.is_proven |= limit == usize::MAX;
            if trial.is_proven || trial.recipients.contains_key(name) {
                continue;
            }
            let is_canary = needs_trial
                && !is_in_drain
                && groups.len() == 1
                && !specs::can_miss_labels(world, &seen.state);
            if is_canary {
                trial.check_free_place(world, name, limit);
                if unfinished.len() >= limit && !is_testing {
                    let rule = "more nodes test changes at one time than the pool has canaries";
                    let facts = format_args!("{name} after {unfinished:?} in {group:?}");
                    world.journal.fail(Check::Holds, rule, facts);
                }
            }
            let recipient = Recipient {
                is_canary,
                policy: change.policy(&world.intent()).cloned(),
                works_since: None,
                stopped_at: None,
                has_passed: false,
                is_freed: false,
            };
            trial.recipients.insert(name.clone(), recipient);
        }
    }
}

impl Recipient {
    fn is_open(&self) -> bool {
        self.is_canary && !self.has_passed
    }
}

impl Trial {
    fn takes_part(&self, name: &str, intent: &Intent, activity: &Activity) -> bool {
        let seen = &activity.nodes[name];
        !seen.node.is_null()
            && intent.group_of(name) == self.group
            && self.change.is_given_to(name, intent, &seen.state["spec"])
    }

    /// Frees the place of a canary that has worked until its deletion, as far as a Node shows it.
    fn follow_node(&mut self, write: &ObjectChange) {
        if write.path.plural() == "nodes"
            && let Some(recipient) = self.recipients.get_mut(&write.path.name)
        {
            recipient.is_freed = write.after.is_null()
                && (recipient.works_since.is_some()
                    || is_within(recipient.stopped_at, NOTICED_WITHIN + GRACE));
        }
    }

    fn check_free_place(&self, world: &World, name: &str, limit: usize) {
        let canaries: Vec<&String> = self
            .recipients
            .iter()
            .filter(|(_, it)| it.is_canary && !it.is_freed)
            .map(|(name, _)| name)
            .collect();
        if canaries.len() < limit {
            return;
        }
        let is_deleted = |name: &&String| world.node(world.server(name).unwrap()).is_null();
        let rule = if canaries.iter().any(is_deleted) {
            "a node gets an unproven change in the place of a deleted canary"
        } else {
            "more nodes get an unproven change than the pool has canaries"
        };
        let facts = format!(
            "{name} after {canaries:?} in {:?}: {:?}",
            self.group, self.change
        );
        world.journal.fail(Check::Holds, rule, facts);
    }

    /// Measures how long the change has worked on each recipient, and ends a trial that has passed.
    fn follow_servers(&mut self, world: &World, activity: &Activity) {
        if self.recipients.is_empty() {
            return;
        }
        let intent = world.intent();
        let Some((count, ready_for)) = intent.canaries(self.group) else {
            self.is_proven = true;
            return;
        };
        let change = &self.change;
        for (name, recipient) in &mut self.recipients {
            let server = world.server(name).unwrap();
            let works = change.works_on(server);
            if works {
                recipient.works_since.get_or_insert_with(Instant::now);
            }
            // The operator stores whole seconds, and can see a failure late.
            let tolerance = if works {
                Duration::from_secs(2)
            } else if server.truth().is_down() {
                NOTICED_WITHIN + GRACE
            } else {
                GRACE
            };
            recipient.has_passed |= recipient
                .works_since
                .is_some_and(|since| since.elapsed() + tolerance >= ready_for);
            if !works && recipient.works_since.take().is_some() {
                recipient.stopped_at = Some(Instant::now());
            }
        }
        let passed = self.recipients.values().filter(|it| it.has_passed).count();
        let is_open = self
            .recipients
            .iter()
            .any(|(name, it)| it.is_open() && self.takes_part(name, &intent, activity));
        self.is_proven = passed >= count || passed > 0 && !is_open;
        // Another version of the policy is another change, which has its own canaries.
        for (name, recipient) in &mut self.recipients {
            let is_withdrawn = *change == Change::MoveToDra && !intent.uses_dra(name);
            if is_withdrawn || recipient.policy.as_ref() != change.policy(&intent) {
                recipient.is_canary = false;
            }
        }
    }
}

impl Change {
    fn policy<'a>(&self, intent: &'a Intent) -> Option<&'a Policy> {
        match self {
            Self::Settings((number, _)) | Self::Deletion(number) => intent.policies.get(number),
            Self::MoveToDra => None,
        }
    }

    fn is_given_to(&self, node: &str, intent: &Intent, spec: &Value) -> bool {
        match self {
            Self::Settings(settings) => specs::settings(spec).contains(settings),
            Self::Deletion(number) => !has_policy(spec, *number),
            Self::MoveToDra => intent.uses_dra(node),
        }
    }

    fn works_on(&self, server: &Server) -> bool {
        let truth = server.truth();
        match self {
            Self::Settings((_, settings)) => {
                truth.offered.contains_key(&settings.full_resource())
                    && truth.nics.iter().any(|nic| settings.are_on(nic))
            }
            Self::Deletion(number) => !has_policy(&truth.applied_spec, *number),
            Self::MoveToDra => truth.runs_dra && !truth.offered.is_empty(),
        }
    }
}

fn has_policy(spec: &Value, number: usize) -> bool {
    specs::settings(spec)
        .iter()
        .any(|(other, _)| *other == number)
}

/// Returns the changes in a new spec, each with true if it certainly needs a trial.
fn spec_changes(world: &World, server: &Server, write: &ObjectChange) -> Vec<(Change, bool)> {
    let intent = world.intent();
    let before = &write.before["spec"];
    let after = &write.after["spec"];
    let is_new = !specs::is_restoration(server, after);
    let old_settings = specs::settings(before);
    let mut changes = Vec::new();
    for (number, _) in &old_settings {
        if !intent.policies.contains_key(number) && !has_policy(after, *number) {
            changes.push((Change::Deletion(*number), is_new));
        }
    }
    for entry in after["interfaces"].items() {
        let Some(new) = specs::entry_settings(entry).filter(|it| !old_settings.contains(it)) else {
            continue;
        };
        // If an overriding policy leaves a NIC, the change is that of the overriding policy.
        let old = specs::entry_settings(interface(before, entry["pciAddress"].text()));
        let is_uncovered = old.is_some_and(|(number, _)| number > new.0);
        let is_current = intent
            .policies
            .get(&new.0)
            .is_some_and(|policy| policy.settings == new.1);
        changes.push((Change::Settings(new), is_new && is_current && !is_uncovered));
    }
    changes
}
