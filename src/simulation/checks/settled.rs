//! The checks of a cluster in which no node makes progress any more.

use std::{cell::RefCell, collections::BTreeMap, time::Duration};

use futures::{FutureExt as _, StreamExt as _};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::simulation::{
    activity::{Activity, calls_for_help, is_part_of_rollout, is_within, node_of},
    intent::policy_name,
    journal::describe,
    machine_pool,
    objects::{
        ALLOCATION, ALLOCATION_MOVE, ALLOCATION_PROBLEM, CORDONED_BY, KEEP_UNTIL, ObjectFields,
        POLICIES, RESOURCE_PREFIX, STATES,
    },
    server::{Server, ServerFault},
    world::World,
};

/// The time without progress after which a cluster is settled. It exceeds the longest timer of the operator.
pub(in crate::simulation) const QUIET: Duration = Duration::from_secs(36 * 60);
/// The number of drains or boots for one spec, within [`QUIET`], that needs a condition.
const MANY: usize = 5;

/// Checks that each node has its settings, or that the conditions say what a person must do. After the repair, only the first counts.
pub(in crate::simulation) fn check_outcome(world: &World, activity: &Activity) {
    let is_repaired = world.repair.is_cancelled();
    let has_obstacle = world
        .servers
        .iter()
        .any(|it| needs_person(world, activity, it));
    for server in &world.servers {
        let (name, state, seen) = (
            &server.name,
            world.state(server),
            &activity.nodes[&server.name],
        );
        let is_frequent =
            |moments: &[Instant]| moments.iter().filter(|at| at.elapsed() < QUIET).count() >= MANY;
        let is_degraded = state.is("Degraded") || is_within(seen.last_degraded, QUIET);
        if (is_frequent(&seen.drains) || is_frequent(&seen.boots)) && !is_degraded {
            world.journal.fail(
                6,
                "a node keeps draining or rebooting, and is not Degraded",
                name,
            );
        }
        let Some(gap) = find_gap(world, server) else {
            continue;
        };
        let waits_for_others = state.reason("Progressing") == "WaitingForCanary"
            || state.reason("DrainComplete") == "DrainPending"
            || gap == MODE_GAP;
        let facts = format!("{name}: {gap}; {}", state.condition("Ready")["message"]);
        if is_repaired {
            world
                .journal
                .fail(6, "a node does not reach its state after the repair", facts);
        } else if !(needs_person(world, activity, server)
            || server.truth().is_repeating()
            || waits_for_others && has_obstacle)
        {
            world.journal.fail(
                6,
                "a node does not reach its state, and no condition says why",
                facts,
            );
        }
    }
    check_policies(world);
}

/// Checks in a calm cluster that a drain which has not begun is blocked only while the cause exists.
pub(in crate::simulation) fn check_blocked_drains(world: &World) {
    let policies = |state: &Value| -> Vec<Value> {
        let nics = state["spec"]["interfaces"].items().iter();
        nics.map(|nic| nic["vfGroups"][0]["policyName"].clone())
            .collect()
    };
    let (intent, states) = (world.intent(), world.api.list(STATES));
    for state in states
        .iter()
        .filter(|it| it.is("DrainDegraded") && !it.is_in_drain())
    {
        let own = policies(state);
        let mut failed = states.iter().filter(|other| other.is("Degraded"));
        let has_cause = intent.max_unavailable(state.name()) == 0
            || machine_pool::has_pending_update(world)
            || state.has_annotation(KEEP_UNTIL)
            || failed.any(|other| policies(other).iter().any(|policy| own.contains(policy)));
        if !has_cause {
            let facts = format_args!(
                "{}: {}",
                state.name(),
                state.condition("DrainDegraded")["message"]
            );
            world
                .journal
                .fail(6, "a drain stays blocked after its cause has gone", facts);
        }
    }
}

/// Checks that a policy is `Ready` if all its servers with NICs have their settings.
fn check_policies(world: &World) {
    let intent = world.intent();
    for (number, policy) in &intent.policies {
        let mut selected = world
            .servers
            .iter()
            .filter(|it| intent.selects(policy, &it.name));
        let is_done = |server: &Server| {
            let (truth, state) = (server.truth(), world.state(server));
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
            world
                .journal
                .fail(6, "a policy is not Ready although all its VFs exist", facts);
        }
    }
}

/// Returns true if a node waits for a person, and the objects show it.
fn needs_person(world: &World, activity: &Activity, server: &Server) -> bool {
    let (intent, truth, node) = (world.intent(), server.truth(), world.node(server));
    let is_refused = intent.exceeds(&server.name, &truth.nics)
        && world.api.list(POLICIES).iter().any(|it| !it.is("Ready"));
    // The MachineConfigPool has its own conditions.
    let stops_machine_pool =
        machine_pool::has_pending_update(world) && intent.cordoned.contains(&server.name);
    // The conditions of a node that repeats its steps come and go.
    let has_called =
        truth.is_repeating() && is_within(activity.nodes[&server.name].last_call_for_help, QUIET);
    calls_for_help(&world.state(server))
        || has_called
        || is_refused
        || stops_machine_pool
        || truth.is_away()
        || node.has_annotation(ALLOCATION_PROBLEM)
}

const MODE_GAP: &str = "the node lacks the device allocation of its pool";

/// Returns the first difference between a server and what the administrator wants.
fn find_gap(world: &World, server: &Server) -> Option<&'static str> {
    let (intent, truth, node) = (world.intent(), server.truth(), world.node(server));
    let mut resources: BTreeMap<String, u64> = BTreeMap::new();
    for nic in &truth.nics {
        let Some((_, wanted)) = intent.wanted(&server.name, nic) else {
            if nic.num_vfs() > 0 {
                return Some("a NIC has VFs without a policy");
            }
            continue;
        };
        let has_driver = nic.vfs.iter().all(|vf| vf.is_vfio == wanted.is_vfio);
        if nic.num_vfs() != wanted.num_vfs || nic.mtu < wanted.mtu.unwrap_or(0) || !has_driver {
            return Some("a NIC lacks its settings");
        }
        let missing = u64::from(truth.fault == Some(ServerFault::OffersTooFew));
        let count = resources.entry(format!("{RESOURCE_PREFIX}/{}", wanted.resource));
        count
            .and_modify(|count| *count += wanted.num_vfs)
            .or_insert(wanted.num_vfs - missing);
    }
    let is_cordoned_by_others =
        intent.cordoned.contains(&server.name) || machine_pool::is_updating(&node);
    let uses_dra = intent
        .pool_of(&server.name)
        .is_some_and(|pool| pool.uses_dra);
    let has_mode = (node.annotation(ALLOCATION) == "dra") == uses_dra
        || node.has_annotation(ALLOCATION_PROBLEM);
    let gaps = [
        (
            node.has_annotation(CORDONED_BY) || node.is_cordoned() && !is_cordoned_by_others,
            "the node has our cordon",
        ),
        (
            node.has_annotation(ALLOCATION_MOVE) || !has_mode && !resources.is_empty(),
            MODE_GAP,
        ),
        (
            resources != truth.offered,
            "the node does not offer its resources",
        ),
        (
            !world.state(server).is("Ready"),
            "the node state is not Ready",
        ),
    ];
    gaps.into_iter()
        .find_map(|(applies, gap)| applies.then_some(gap))
}

/// Checks that a new leader, which reconciles every key, changes nothing of a node that rests.
pub(in crate::simulation) async fn check_new_leader(world: &World, activity: &RefCell<Activity>) {
    let is_resting = |name: &str| {
        let is_repeating = world.server(name).unwrap().truth().is_repeating();
        !is_repeating && !is_within(activity.borrow().nodes[name].last_write, QUIET / 2)
    };
    let resting: Vec<&str> = world
        .servers
        .iter()
        .map(|it| &*it.name)
        .filter(|name| is_resting(name))
        .collect();
    let mut changes = world.api.observe();
    world.operator.stop();
    sleep(Duration::from_secs(150)).await;
    let mut is_all_resting = resting.len() == world.servers.len();
    while let Some(Some(change)) = changes.next().now_or_never() {
        let is_at_rest = node_of(&change).map_or(is_all_resting, |name| resting.contains(&name));
        if is_at_rest && is_part_of_rollout(&change) && change.manager.starts_with("sriov-operator")
        {
            let rule = if change.before["status"] == change.after["status"] {
                "a new leader acts in a settled cluster"
            } else {
                "a new leader changes a condition in a settled cluster"
            };
            world.journal.fail(7, rule, describe(&change));
            // The next writes can be effects of this one.
            is_all_resting = false;
        }
    }
}
