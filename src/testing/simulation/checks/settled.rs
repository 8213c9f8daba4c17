//! The checks of a cluster in which no node makes progress any more.

use std::{cell::RefCell, time::Duration};

use futures::{FutureExt as _, StreamExt as _};
use serde_json::Value;
use tokio::time::{Instant, sleep, sleep_until};

use super::{
    Check,
    activity::{Activity, is_by_operator, is_part_of_rollout, is_within, node_of},
    gaps::{MODE_GAP, find_gap},
    holds,
    writes::is_healthy,
};
use crate::testing::simulation::{
    actors::{machine_pool, server::Server},
    intent::{Intent, NodeGroup, policy_name},
    journal::describe,
    objects::{
        CANARY_SINCE, CURRENT_STATE, DAEMON_LABEL, DAEMON_MESSAGE, DESIRED_STATE, DRAIN_COMPLETE,
        IDLE, NODE_REQUEST, ObjectFields, POLICIES, REBOOT_REQUIRED, STATES,
    },
    world::World,
};

/// The time without progress after which a cluster is settled. It exceeds the longest timer of the
/// operator.
pub(crate) const QUIET: Duration = Duration::from_mins(36);
/// The number of drains or boots for one spec, within [`QUIET`], that needs a condition.
const MANY: usize = 5;
/// The longest wait for a cluster to settle.
const SETTLE_LIMIT: Duration = Duration::from_hours(6);

/// Waits until the cluster has settled. Returns false if it does not settle.
pub(crate) async fn wait(world: &World) -> bool {
    let limit = Instant::now() + SETTLE_LIMIT;
    while Instant::now() < limit.min(world.active_until() + QUIET) {
        sleep_until(limit.min(world.active_until() + QUIET)).await;
    }
    let has_settled = Instant::now() < limit;
    if has_settled {
        world.journal.step("cluster", "has settled");
    } else {
        world.journal.fail(
            Check::Settling,
            "the cluster does not settle",
            format_args!("within {SETTLE_LIMIT:?}"),
        );
    }
    has_settled
}

/// Checks that each node has its settings, or that the conditions say what a person must do. After
/// the repair, only the first counts.
pub(crate) fn check_outcome(world: &World, activity: &Activity) {
    let is_repaired = world.repair.is_cancelled();
    for server in world.members() {
        let name = &server.name;
        let state = world.state(server);
        let seen = &activity.nodes[&server.name];
        let is_frequent =
            |moments: &[Instant]| moments.iter().filter(|at| at.elapsed() < QUIET).count() >= MANY;
        let is_degraded = state.is("Degraded") || is_within(seen.last_degraded, QUIET);
        if (is_frequent(&seen.drains) || is_frequent(&seen.boots)) && !is_degraded {
            world.journal.fail(
                Check::Settling,
                "a node keeps draining or rebooting, and is not Degraded",
                name,
            );
        }
        holds::check_settled(world, server);
        check_own_conditions(world, &state);
        let Some(gap) = find_gap(world, server) else {
            continue;
        };
        let waits_for_others = state.wait() == "WaitingForCanary"
            || state.reason("DrainComplete") == "DrainPending"
            || gap == MODE_GAP;
        let facts = format!("{name}: {gap}; {}", state.condition("Ready")["message"]);
        if is_repaired {
            world.journal.fail(
                Check::Settling,
                "a node does not reach its state after the repair",
                facts,
            );
        } else if !(needs_person(world, activity, server)
            || waits_for_uncordon(world, server)
            || waits_for_others && has_obstacle(world, activity, server))
        {
            world.journal.fail(
                Check::Settling,
                "a node does not reach its state, and no condition says why",
                facts,
            );
        }
    }
    check_policies(world);
}

/// Checks that the operator writes `Ready` and `Progressing`, unless the config daemon is at work.
fn check_own_conditions(world: &World, state: &Value) {
    let is_of_daemon = |type_| state.condition(type_)["message"] == DAEMON_MESSAGE;
    let rule = if is_of_daemon("Ready") || is_of_daemon("Progressing") {
        if state["status"]["syncStatus"] == "InProgress" {
            return;
        }
        "the conditions of a config daemon outlast its work"
    } else if !state.wait().is_empty() && state.reason("Progressing") != state.wait() {
        "Progressing does not name the wait of a node"
    } else {
        return;
    };
    world.journal.fail(Check::Reasons, rule, state.name());
}

/// Checks in a calm cluster that a drain which has not begun is blocked only while the cause
/// exists.
pub(crate) fn check_blocked_drains(world: &World) {
    let policies = |state: &Value| -> Vec<Value> {
        state["spec"]["interfaces"]
            .items()
            .iter()
            .map(|nic| nic["vfGroups"][0]["policyName"].clone())
            .collect()
    };
    let intents = world.possible_intents();
    let states = world.api.list(STATES);
    for state in states
        .iter()
        .filter(|it| it.is("DrainDegraded") && !it.is_in_drain())
    {
        let own = policies(state);
        let mut failed = states.iter().filter(|other| other.is("Degraded"));
        let has_cause = intents
            .iter()
            .any(|it| it.max_unavailable(state.name()) == 0)
            || machine_pool::has_pending_update(world)
            || world
                .node(world.server(state.name()).unwrap())
                .label(DAEMON_LABEL)
                != "true"
            || failed.any(|other| policies(other).iter().any(|policy| own.contains(policy)));
        if !has_cause {
            let facts = format_args!(
                "{}: {}",
                state.name(),
                state.condition("DrainDegraded")["message"]
            );
            world.journal.fail(
                Check::Settling,
                "a drain stays blocked after its cause has gone",
                facts,
            );
        }
    }
}

/// Checks that a policy is `Ready` if all its servers with NICs have their settings.
fn check_policies(world: &World) {
    let intent = world.intent();
    for (number, policy) in &intent.policies {
        let mut selected = world
            .members()
            .filter(|it| intent.selects(policy, &it.name));
        let is_done = |server: &Server| {
            let truth = server.truth();
            let state = world.state(server);
            let has_reported_no_nic =
                truth.nics.is_empty() && state["status"]["syncStatus"] == "Succeeded";
            has_reported_no_nic || truth.is_undisturbed() && find_gap(world, server).is_none()
        };
        let applies = |server: &Server| {
            let truth = server.truth();
            truth.nics.iter().any(|nic| {
                intent
                    .wanted(&server.name, nic)
                    .is_some_and(|it| it.0 == *number)
            })
        };
        let live = world.api.read(POLICIES, &policy_name(*number)).unwrap();
        let is_exceeded = selected
            .clone()
            .any(|it| intent.exceeds(&it.name, &it.truth().nics));
        if selected.clone().any(|it| applies(it))
            && selected.all(|it| is_done(it))
            && !is_exceeded
            && !live.is("Ready")
        {
            let facts = format_args!("{}: {}", live.name(), live.condition("Ready")["message"]);
            world.journal.fail(
                Check::Settling,
                "a policy is not Ready although all its VFs exist",
                facts,
            );
        }
    }
}

/// Returns true if a node that shares its drains or its canaries with this one waits for a person.
fn has_obstacle(world: &World, activity: &Activity, server: &Server) -> bool {
    let intent = world.intent();
    let group = intent.group_of(&server.name);
    world.members().any(|other| {
        let other_group = intent.group_of(&other.name);
        let seen = &activity.nodes[&other.name];
        let is_related = other_group == group
            || [group, other_group].contains(&NodeGroup::SeveralPools)
            || seen.is_unavailable() && has_been_in(world, other, group)
            || machine_pool::has_pending_update(world);
        // A parked node delays the others only as their canary.
        let is_parked_canary =
            waits_for_uncordon(world, other) && world.state(other).has_annotation(CANARY_SINCE);
        is_related && (needs_person(world, activity, other) || is_parked_canary)
    })
}

/// Returns true if the reboot of a node waits for the administrator's cordon, and a condition says
/// so.
pub(super) fn waits_for_uncordon(world: &World, server: &Server) -> bool {
    let state = world.state(server);
    let message = state.condition("DrainProgressing")["message"].text();
    world.intent().cordoned.contains(&server.name) && message.contains("kubectl uncordon")
}

/// Checks in a calm cluster that no config daemon may change a node on which pods can start.
pub(crate) fn check_drained_nodes(world: &World) {
    for server in world.members() {
        let (node, state) = (world.node(server), world.state(server));
        if state.annotation(CURRENT_STATE) == DRAIN_COMPLETE
            && ![IDLE, ""].contains(&node.annotation(NODE_REQUEST))
            && !node.is_cordoned()
            && !server.truth().was_drained_alone
            && !world.intent().disables_drain
        {
            let rule = "a drained node stays without a cordon";
            world.journal.fail(Check::Cordons, rule, &server.name);
        }
    }
}

fn has_been_in(world: &World, server: &Server, group: NodeGroup) -> bool {
    let intents = world.intents_within(Duration::MAX);
    intents
        .iter()
        .any(|it| [group, NodeGroup::SeveralPools].contains(&it.group_of(&server.name)))
}

/// Returns true if a condition of a node state names an obstacle that really exists.
fn names_true_obstacle(world: &World, server: &Server) -> bool {
    let name = &server.name;
    let intent = world.intent();
    let state = world.state(server);
    let is_held = match state.wait() {
        "Paused" => intent.is_paused(name) || intent.exceeds(name, &server.truth().nics),
        "OutsideMaintenanceWindow" => holds::is_held(world, name, true),
        "NoPolicy" => intent.policies.is_empty(),
        "CanaryFailed" => can_have_failed_canary(world, server),
        _ => false,
    };
    let can_be_blocked = intent.protected.contains(name)
        || intent.max_unavailable(name) == 0
        || machine_pool::has_pending_update(world)
        || state.annotation(DESIRED_STATE) == REBOOT_REQUIRED
            && world.members().any(|it| it.truth().work.boots > 1);
    is_held
        || state.is("Degraded") && !is_healthy(world, server)
        || state.is("DrainDegraded") && can_be_blocked
}

/// Returns true if the group of a node has canaries, and one of its servers has failed, left, or got
/// another policy.
pub(super) fn can_have_failed_canary(world: &World, server: &Server) -> bool {
    let intent = world.intent();
    let group = intent.group_of(&server.name);
    if group == NodeGroup::SeveralPools {
        return intent.has_canaries(&server.name);
    }
    let intents = world.intents_within(Duration::MAX);
    let has_other_policy = |other: &Server| {
        other.truth().nics.iter().any(|nic| {
            let policy = |it: &Intent| it.wanted(&other.name, nic).map(|(number, _)| number);
            let mut earlier = intents.iter().filter_map(|it| policy(it));
            policy(&intent).is_some_and(|current| earlier.any(|it| it != current))
        })
    };
    let has_failed_or_left = |other: &Server| {
        let name = &other.name;
        !is_healthy(world, other)
            || other.truth().is_away()
            || other.truth().rebuilt_at.is_some()
            || has_other_policy(other)
            || intent.group_of(name) != group
            || intents
                .iter()
                .any(|it| it.zones[name] != intent.zones[name])
    };
    intent.canaries(group).is_some()
        && world
            .servers
            .iter()
            .any(|it| has_been_in(world, it, group) && has_failed_or_left(it))
}

/// Returns true if a node waits for a person, and the objects show it.
fn needs_person(world: &World, activity: &Activity, server: &Server) -> bool {
    let intent = world.intent();
    let truth = server.truth();
    let is_refused = intent.exceeds(&server.name, &truth.nics)
        && world.api.list(POLICIES).iter().any(|it| !it.is("Ready"));
    // The MachineConfigPool has its own conditions.
    let stops_machine_pool =
        machine_pool::has_pending_update(world) && intent.cordoned.contains(&server.name);
    // The conditions of a node that repeats its steps come and go.
    let has_called =
        truth.is_repeating() && is_within(activity.nodes[&server.name].last_degraded, QUIET);
    names_true_obstacle(world, server)
        || has_called
        || is_refused
        || stops_machine_pool
        || truth.is_away()
        || intent.blocks_move(&server.name, truth.runs_dra)
}

/// Checks that a new leader, which reconciles every key, changes nothing of a node that rests.
pub(crate) async fn check_new_leader(world: &World, activity: &RefCell<Activity>) {
    let is_resting = |name: &str| {
        let is_repeating = world.server(name).unwrap().truth().is_repeating();
        !is_repeating && !is_within(activity.borrow().nodes[name].last_write, QUIET / 2)
    };
    let resting: Vec<&str> = world
        .members()
        .map(|it| &*it.name)
        .filter(|name| is_resting(name))
        .collect();
    let mut changes = world.api.observe();
    world.operator.stop();
    sleep(Duration::from_secs(150)).await;
    let mut is_all_resting = resting.len() == world.members().count();
    while let Some(Some(change)) = changes.next().now_or_never() {
        let is_at_rest = node_of(&change).map_or(is_all_resting, |name| resting.contains(&name));
        if is_at_rest && is_part_of_rollout(&change) && is_by_operator(&change) {
            let rule = if change.before["status"] == change.after["status"] {
                "a new leader acts in a settled cluster"
            } else {
                "a new leader changes a condition in a settled cluster"
            };
            world
                .journal
                .fail(Check::NewLeader, rule, describe(&change));
            // The next writes can be effects of this one.
            is_all_resting = false;
        }
    }
}
