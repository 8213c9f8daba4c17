//! The course of one seed: the first rollout, the disturbances, the repair, mistakes with their
//! reverts, a rollout beside another drainer, a hold with a late watch, planned changes, a slip,
//! and the rename and the reset of a NIC. The cluster settles after each part except the first.

use std::{cell::RefCell, future::ready, rc::Rc, time::Duration};

use futures::StreamExt as _;

use tokio::{
    task::spawn_local,
    time::{sleep, timeout},
};

use super::{
    cluster::{self, has_maintenance},
    late_watches,
    mistakes::{self, MISTAKES},
    planned_changes, renames, resets,
    situations::SituationSearch,
    slips,
};
use crate::testing::simulation::{
    actors::{
        accidents::ACCIDENTS,
        administrator::{self, ACTIONS, AdminAction, RISKY_ACTIONS},
        faults::{self, FAULTS, Fault},
        fleet::FLEET_EVENTS,
        other_drainer, repair,
        server::Server,
    },
    checks::{
        activity::Activity, commands, delays::GRACE, readiness, settled, writes::WriteChecks,
    },
    intent::Intent,
    journal::{Detail, SeedResult},
    objects::ObjectFields,
    world::World,
};

/// Groups of disturbances that affect each other, by a part of their names.
const SUBJECTS: [&[&str]; 7] = [
    &[],
    &["canaries", "fails", "label", "unreadable", "too few"],
    &["boot settings", "own policy", "disablePlugins"],
    &["lacks its driver", "loses a setting", "budget", "revert"],
    &["reboot", "replaced", "switched off", "disableDrain"],
    &["pause or resume", "window", "pool"],
    &["leader", "answers", "watch"],
];
/// The further groups of a seed with accidents.
const ACCIDENT_SUBJECTS: [&[&str]; 6] = [
    &["accident", "leader"],
    &["accident", "pause or resume", "canaries"],
    &["close a window", "kured", "refuse", "revert the policies"],
    &["canaries", "refuse", "failed Node", "join"],
    &["canaries", "two policies", "finds no VFs", "zone"],
    &["require a reboot", "cordon", "DRA"],
];
const MACHINE_POOL_SUBJECT: &[&str] = &["MachineConfigPool", "budget"];

/// The conditions of a node state for which the next disturbance can wait, with their reasons.
const PHASES: [(&str, &str); 6] = [
    ("Progressing", "ConfiguringNode"),
    ("Progressing", "WaitingForCanary"),
    ("Progressing", "CanaryFailed"),
    ("DrainProgressing", "DrainingNode"),
    ("DrainComplete", "DrainCompleted"),
    ("DrainDegraded", "DrainFailed"),
];

#[derive(Clone, Copy)]
enum Disturbance {
    Action(AdminAction),
    Fault(Fault),
}

pub(crate) fn run(seed: u64, detail: Detail) -> SeedResult {
    cluster::in_virtual_time(async {
        let world = cluster::choose(seed, detail);
        let activity = start_with_checks(&world);
        disturb(&world, &activity).await;
        settle_and_repair(&world, &activity).await;
        if world.random.percent(60) {
            mistakes::make_and_revert(&world).await;
            world.operator.cancel_faults();
            check_settled(&world, &activity).await;
        }
        if world.random.percent(40) {
            other_drainer::disturb_rollout(&world).await;
            check_settled(&world, &activity).await;
        }
        if has_maintenance(seed) {
            other_drainer::disturb_with_maintenance(&world).await;
            check_settled(&world, &activity).await;
        }
        if world.random.percent(50) {
            late_watches::hold_and_edit(&world).await;
            check_settled(&world, &activity).await;
        }
        planned_changes::plan_and_perform(&world).await;
        slips::make_random(&world).await;
        renames::rename_nic(&world).await;
        resets::disturb_nic(&world, &activity).await;
        world.journal.take()
    })
}

/// Starts the actors and all checks.
pub(crate) fn start_with_checks(world: &Rc<World>) -> Rc<RefCell<Activity>> {
    describe_cluster(world);
    let mut checks = WriteChecks::default();
    let mut situations = SituationSearch::new();
    let activity = cluster::start(world, move |world, activity, change| {
        checks.check(world, activity, change);
        situations.record(world, activity, change);
    });
    spawn_local(check_while_calm(Rc::clone(world), Rc::clone(&activity)));
    activity
}

/// Checks the settled cluster before and after its repair.
pub(crate) async fn settle_and_repair(world: &Rc<World>, activity: &RefCell<Activity>) {
    world.operator.cancel_faults();
    let is_done = check_settled(world, activity).await;
    if repair::begin(world) || !is_done {
        check_settled(world, activity).await;
    }
}

fn describe_cluster(world: &World) {
    let journal = &world.journal;
    journal.step("cluster", format_args!("{:?}", world.platform));
    for server in &world.servers {
        let truth = server.truth();
        let pace = &server.pace;
        let vendors: Vec<&str> = truth.nics.iter().map(|nic| nic.vendor).collect();
        journal.step(
            &server.name,
            format_args!("has the NICs {vendors:?} and {pace:.0?}"),
        );
        let traits = [
            (world.platform.has_old_daemons(), "an old config daemon"),
            (pace.has_slow_pods, "slow pods"),
            (pace.has_slow_tools, "slow host tools"),
            (pace.boot > Duration::from_secs(600), "a slow boot"),
            (!pace.driver_start.is_zero(), "a driver container"),
            (vendors.len() == 8, "8 NICs"),
            (vendors.is_empty(), "no NIC"),
        ];
        for (_, name) in traits.iter().filter(|(applies, _)| *applies) {
            journal.count(format!("server: with {name}"));
        }
    }
    journal.step(
        "administrator",
        administrator::difference(&Intent::default(), &world.intent()),
    );
}

/// Returns the kinds of disturbances with their names and their usual weights.
fn disturbances(has_accidents: bool) -> Vec<(&'static str, u64, Disturbance)> {
    let action = |(name, weight, action)| (name, weight, Disturbance::Action(action));
    let fault = |(name, weight, fault)| (name, weight, Disturbance::Fault(fault));
    let mut all = Vec::from(ACTIONS.map(action));
    all.extend(FAULTS.map(fault));
    if has_accidents {
        all.extend(RISKY_ACTIONS.map(action));
        all.extend(FLEET_EVENTS.map(fault));
        all.extend(ACCIDENTS.map(fault));
    }
    all
}

/// Returns the names under which the journal counts the disturbances.
pub(crate) fn disturbance_names() -> impl Iterator<Item = String> {
    disturbances(true)
        .into_iter()
        .map(|(name, _, disturbance)| match disturbance {
            Disturbance::Action(_) => format!("action: {name}"),
            Disturbance::Fault(_) => format!("fault: {name}"),
        })
        .chain(MISTAKES.map(|(name, ..)| format!("action: {name}")))
}

/// Returns the disturbances of this seed with their weights. Each seed leaves out many kinds and
/// prefers those of one subject, so that rare combinations occur.
fn choose_weights(world: &World) -> Vec<(u64, (&'static str, Disturbance))> {
    let subject = if world.platform.is_openshift && world.random.percent(60) {
        MACHINE_POOL_SUBJECT
    } else if world.platform.has_accidents && world.random.percent(80) {
        world.random.pick(&ACCIDENT_SUBJECTS)
    } else {
        world.random.pick(&SUBJECTS)
    };
    let weights = disturbances(world.platform.has_accidents).into_iter().map(
        |(name, weight, disturbance)| {
            let weight = if subject.iter().any(|word| name.contains(word)) {
                20
            } else if name == "change a policy" {
                // Without these changes, a seed has no rollout.
                weight
            } else {
                weight * world.random.weighted(&[(5, 0), (4, 1), (1, 4)])
            };
            (weight, (name, disturbance))
        },
    );
    weights.collect()
}

async fn disturb(world: &Rc<World>, activity: &RefCell<Activity>) {
    let random = &world.random;
    let weights = choose_weights(world);
    sleep(random.seconds(random.weighted(&[(1, 0..=60), (3, 300..=900)]))).await;
    let mut left = random.number(10..=20);
    while left > 0 {
        let server = world.some_server();
        match random.weighted(&weights) {
            (name, Disturbance::Action(action)) if administrator::act(world, name, action) => {
                world.journal.count(format!("action: {name}"));
            }
            (name, Disturbance::Fault(fault)) if fault(world, &server) => {
                world
                    .journal
                    .step(&format!("fault ({})", server.name), name);
                world.journal.count(format!("fault: {name}"));
            }
            _ => {
                // Without a policy, the chosen kinds can all be impossible.
                if world.intent().policies.is_empty() {
                    administrator::act(world, "create a policy", administrator::create_policy);
                }
                continue;
            }
        }
        left -= 1;
        world.wait_for_objects().await;
        world.stay_active_for(Duration::ZERO);
        pause(world).await;
        if random.percent(35) {
            commands::check(world, activity, &[&server]).await;
        }
    }
}

/// Waits for a random time, or until a node enters another phase. Short phases would otherwise get
/// few disturbances.
async fn pause(world: &World) {
    let random = &world.random;
    if random.percent(35) {
        let (type_, reason) = random.pick(&PHASES);
        let mut entries = world.api.observe().filter(|change| {
            ready(change.after.reason(type_) == reason && change.before.reason(type_) != reason)
        });
        timeout(random.seconds(120..=600), entries.next())
            .await
            .ok();
        sleep(random.seconds(0..=5)).await;
    } else {
        let pause = random.weighted(&[(4, 0..=5), (6, 5..=60), (7, 60..=300), (3, 300..=900)]);
        sleep(random.seconds(pause)).await;
    }
}

async fn check_while_calm(world: Rc<World>, activity: Rc<RefCell<Activity>>) {
    let mut was_calm = false;
    loop {
        sleep(readiness::REACTION).await;
        readiness::check(&world, &activity.borrow());
        let is_calm = activity.borrow().is_calm(&world, GRACE);
        if is_calm && !was_calm {
            settled::check_blocked_drains(&world);
            settled::check_drained_nodes(&world);
        }
        was_calm = is_calm;
    }
}

/// Waits until the cluster has settled, and checks it. Returns true if all nodes are ready.
async fn check_settled(world: &World, activity: &RefCell<Activity>) -> bool {
    let has_settled = settled::wait(world).await;
    settled::check_outcome(world, &activity.borrow());
    // The API server keeps an Event for an hour, and a settled cluster stays as it is for longer.
    faults::delete_events(world);
    let servers: Vec<&Server> = world.members().map(AsRef::as_ref).collect();
    commands::check(world, activity, &servers).await;
    if has_settled {
        settled::check_new_leader(world, activity).await;
    }
    servers
        .iter()
        .all(|it| world.state(it).is("Ready") && it.truth().disturbances == 0)
}
