//! Calls `status`, `explain node` and `rollout status`, and compares their JSON with the truth and
//! with the conditions.

use std::{cell::RefCell, time::Duration};

use serde_json::Value;
use tokio::time::sleep;

use super::{
    Check, HOLD_REASONS, activity::Activity, delays::GRACE, impairments, readiness::unmet_policies,
    settled::can_have_failed_canary, specs::reported_nics, writes::is_healthy,
};
use crate::testing::{
    commands::Commands,
    simulation::{
        actors::{installation, kubelet::requested_resource, machine_pool, server::Server},
        objects::{
            CURRENT_STATE, DAEMON_LABEL, DAEMON_MESSAGE, DRAINING, NAMESPACE, ObjectFields,
            POLICIES, POOLS, RESOURCE_PREFIX, STATES, interface,
        },
        world::World,
    },
};

/// The phases with which `status` shows a failure of a node.
const FAILED_PHASES: [&str; 7] = [
    "OfferLost",
    "VfsLost",
    "Stalled",
    "Failing",
    "RebootLoop",
    "DrainLoop",
    "NotOffered",
];

/// The reasons of our `Progressing` while it is True.
const STEP_REASONS: [&str; 3] = ["ApplyingConfiguration", "ConfiguringNode", "DrainingNode"];

/// The check, the rule and the facts of a violation.
type Violation = (Check, &'static str, String);

/// Calls the commands if the cluster allows a judgment now. `explain` runs for the given servers.
pub(crate) async fn check(world: &World, activity: &RefCell<Activity>, explained: &[&Server]) {
    let is_calm = || activity.borrow().is_calm(world, GRACE);
    if is_calm() {
        let first = compare(world, activity, explained).await;
        if first.is_empty() {
            return;
        }
        // A time limit can end between two reconciles, so only a difference that lasts counts.
        sleep(Duration::from_secs(10)).await;
        if is_calm() {
            for (check, rule, facts) in compare(world, activity, explained).await {
                if first.iter().any(|earlier| earlier.1 == rule) {
                    world.journal.fail(check, rule, facts);
                }
            }
        }
    } else if is_all_well(world) {
        read_status(world).await;
    }
}

/// Returns the report of `status`, and checks that a healthy cluster is not `Unhealthy`.
async fn read_status(world: &World) -> Value {
    installation::prepare_for_commands(world);
    let status = commands(world).status().await;
    world
        .journal
        .count(format!("command: status {}", status["verdict"].text()));
    world.journal.detail(
        "status",
        format_args!("{} {}", status["verdict"], status["problems"]),
    );
    if status["verdict"] == "Unhealthy"
        && is_all_well(world)
        && !reports_only_lost_canary(world, &status)
    {
        world.journal.fail(
            Check::Health,
            "status calls a healthy cluster Unhealthy",
            &status["summary"],
        );
    }
    status
}

/// Returns true if the only complaint of `status` is a trial whose canaries can have left. Such a
/// trial needs a person, although each server is healthy.
fn reports_only_lost_canary(world: &World, status: &Value) -> bool {
    let mut waiting = status["heldNodes"]
        .items()
        .iter()
        .filter(|group| group["reason"] == "CanaryFailed")
        .flat_map(|group| group["nodes"].items());
    status["problems"].items().is_empty()
        && status["summary"].text().contains("the canaries of")
        && waiting.any(|name| can_have_failed_canary(world, world.server(name.text()).unwrap()))
}

/// Returns true if no server is disturbed, each policy has an effect, and nothing blocks a change.
fn is_all_well(world: &World) -> bool {
    let is_sound = world.intents_within(GRACE * 3).iter().all(|intent| {
        let mut effective = Vec::new();
        for server in world.members() {
            let nics = &server.truth().nics;
            effective.extend(
                nics.iter()
                    .filter_map(|nic| Some(intent.wanted(&server.name, nic)?.0)),
            );
            // The operator learns of new firmware only from the next report.
            let reported = reported_nics(world, server);
            if !intent.is_feasible(&server.name, nics) || intent.exceeds(&server.name, &reported) {
                return false;
            }
        }
        intent
            .policies
            .keys()
            .all(|number| effective.contains(number))
    });
    let is_well = |server: &Server| {
        // The operator reports an evicted pod that needs more than 90 seconds to stop.
        let waits_for_slow_pod =
            server.pace.has_slow_pods && world.state(server).annotation(CURRENT_STATE) == DRAINING;
        let has_other_port = server.truth().has_exchanged_names
            && !impairments::reported(&world.state(server), "OtherPort").is_empty();
        server.truth().is_undisturbed()
            && impairments::lost_pods(world, server).is_empty()
            && !waits_for_slow_pod
            && !has_other_port
            && !may_be_kept_from_move(world, server)
            && is_healthy(world, server)
    };
    is_sound
        && !world.has_accident_within(GRACE * 3)
        && world.members().all(|server| is_well(server))
        && world.operator.is_current_for(GRACE)
        && !machine_pool::has_pending_update(world)
}

/// Returns true if the objects can keep a node from its device allocation. A node without VFs runs
/// no program, so it can have each allocation that its pool has had.
fn may_be_kept_from_move(world: &World, server: &Server) -> bool {
    let name = &server.name;
    let truth = server.truth();
    let mut modes = vec![truth.runs_dra];
    if truth.offered.is_empty() {
        modes.extend(
            world
                .intents_within(Duration::MAX)
                .iter()
                .map(|it| it.uses_dra(name)),
        );
    }
    let intents = world.intents_within(GRACE);
    intents
        .iter()
        .any(|it| modes.iter().any(|mode| it.blocks_move(name, *mode)))
}

async fn compare(
    world: &World,
    activity: &RefCell<Activity>,
    explained: &[&Server],
) -> Vec<Violation> {
    let status = read_status(world).await;
    let rollout = commands(world).rollout_status().await;
    world.journal.count(format!(
        "command: rollout status {}",
        rollout["state"].text()
    ));
    world.journal.detail("rollout status", &rollout);
    let mut found = compare_rollout(world, &status, &rollout);
    for server in world.members().filter(|it| takes_part(world, it)) {
        found.extend(compare_node(world, server, &status, &rollout));
        let phase = shown_phase(&status, server);
        if FAILED_PHASES.contains(&phase) && is_healthy(world, server) {
            found.push((
                Check::Health,
                "status shows a failure of a healthy server",
                format!("{}: {phase}", server.name),
            ));
        }
    }
    for server in world.members() {
        if rollout["state"] == "Complete"
            && !unmet_policies(world, &activity.borrow(), server).is_empty()
        {
            found.push((
                Check::Readiness,
                "rollout status is Complete although a node lacks its VFs",
                server.name.clone(),
            ));
        }
    }
    for server in explained.iter().filter(|it| takes_part(world, it)) {
        let report = commands(world).explain_node(&server.name).await;
        world.journal.count(format!(
            "command: explain node hasProblems {}",
            report["hasProblems"]
        ));
        world.journal.detail("explain node", &report);
        found.extend(compare_explanation(world, server, &report));
    }
    found
}

fn compare_rollout(world: &World, status: &Value, rollout: &Value) -> Vec<Violation> {
    let mut found = Vec::new();
    if rollout["state"] == "Failed" && status["verdict"] != "Unhealthy"
        || rollout["state"] == "Waiting" && status["verdict"] == "Healthy"
    {
        let facts = format!("{} and {rollout}", status["verdict"]);
        found.push((
            Check::Reasons,
            "status and rollout status give different verdicts",
            facts,
        ));
    }
    for entry in rollout["objects"].items() {
        let object = match entry["object"].text().split_once('/') {
            Some(("node", name)) => world.api.read(STATES, name),
            Some(("policy", name)) => world.api.read(POLICIES, name),
            Some(("pool", name)) => world.api.read(POOLS, name),
            _ => continue,
        };
        let object = object.unwrap_or_default();
        let has_reason = object["status"]["conditions"]
            .items()
            .iter()
            .any(|it| it["reason"] == entry["reason"])
            // While the config daemon 1.7 owns `Progressing`, only `Causes` has the hold, and only
            // `Phase` has the step.
            || entry["reason"] == object.wait()
            || object.condition("Progressing")["message"] == DAEMON_MESSAGE
                && object.wait().is_empty()
                && STEP_REASONS.contains(&entry["reason"].text());
        // No condition has these reasons.
        if !has_reason && !["NotReconciled", "NodeNotMoved"].contains(&entry["reason"].text()) {
            found.push((
                Check::Reasons,
                "rollout status gives a reason that no condition has",
                entry.to_string(),
            ));
        }
    }
    found
}

fn compare_node(world: &World, server: &Server, status: &Value, rollout: &Value) -> Vec<Violation> {
    let state = &world.state(server);
    let name = state.name();
    let intent = world.intent();
    // A known limit: `rollout status` omits a node without a policy.
    let has_policy = intent.policies.values().any(|it| intent.selects(it, name));
    let hold = hold_of(state);
    let shown = status["heldNodes"]
        .items()
        .iter()
        .find(|it| it["nodes"].items().iter().any(|node| node == name))
        .map(|group| group["reason"].text());
    let rules = [
        (
            shown != hold,
            "status and the condition give different reasons for a hold",
        ),
        (
            has_problem(state) && status["verdict"] != "Unhealthy",
            "status misses the problem of a condition",
        ),
        (
            state.is("Degraded") && has_policy && rollout["state"] != "Failed",
            "rollout status misses a Degraded node",
        ),
        (
            (state.is("Progressing") || hold.is_some()) && rollout["state"] == "Complete",
            "rollout status misses a node with work",
        ),
    ];
    let facts = || {
        format!(
            "{name}: the conditions have {:?}, and status has {shown:?}",
            reasons(state)
        )
    };
    rules
        .into_iter()
        .filter(|rule| rule.0)
        .map(|(_, rule)| (Check::Reasons, rule, facts()))
        .collect()
}

/// Returns true if a pod keeps a VF that the spec has given to another resource.
fn has_moved_vf(world: &World, server: &Server) -> bool {
    let state = world.state(server);
    world.pods_on(&server.name).iter().any(|pod| {
        let truth = server.truth();
        let mut used = truth.nics.iter().filter(|it| it.users.contains(pod.name()));
        used.any(|nic| {
            let group = &interface(&state["spec"], &nic.address())["vfGroups"][0];
            let resource = format!("{RESOURCE_PREFIX}/{}", group["resourceName"].text());
            requested_resource(pod) != Some(&resource)
        })
    })
}

fn compare_explanation(world: &World, server: &Server, report: &Value) -> Vec<Violation> {
    let state = world.state(server);
    // A reason counts only as a whole JSON value, and not as a part of a message.
    let text = report.to_string();
    let shown = HOLD_REASONS
        .into_iter()
        .find(|reason| text.contains(&format!(":\"{reason}\"")));
    let has_problems = report["hasProblems"] == true;
    let is_configured = state.is("Ready") && !state["spec"]["interfaces"].is_null();
    let rules = [
        (
            shown != hold_of(&state),
            "explain and the condition give different reasons for a hold",
        ),
        (
            has_problem(&state) && !has_problems,
            "explain misses the problem of a condition",
        ),
        (
            has_problems && is_configured && is_all_well(world) && !has_moved_vf(world, server),
            "explain finds a problem of a healthy and Ready node",
        ),
    ];
    let first = &report["explanations"][0]["text"];
    let facts = || {
        format!(
            "{}: the conditions have {:?}, and explain has {shown:?} and {first}",
            server.name,
            reasons(&state)
        )
    };
    rules
        .into_iter()
        .filter(|rule| rule.0)
        .map(|(_, rule)| (Check::Reasons, rule, facts()))
        .collect()
}

fn shown_phase<'a>(status: &'a Value, server: &Server) -> &'a str {
    let states = status["nodes"]["states"].as_array().unwrap();
    states
        .iter()
        .find(|it| it["name"] == server.name)
        .map_or("", |it| it["phase"]["name"].text())
}

fn takes_part(world: &World, server: &Server) -> bool {
    world.node(server).label(DAEMON_LABEL) == "true" && !world.state(server).is_null()
}

fn hold_of(state: &Value) -> Option<&str> {
    HOLD_REASONS
        .into_iter()
        .find(|reason| *reason == state.wait())
}

fn has_problem(state: &Value) -> bool {
    state.is("Degraded") || state.is("DrainDegraded") || state.is("Impaired")
}

fn reasons(state: &Value) -> [&str; 3] {
    [
        state.wait(),
        state.reason("Degraded"),
        state.reason("DrainDegraded"),
    ]
}

fn commands(world: &World) -> Commands {
    Commands::new(world.api.client(), NAMESPACE)
}
