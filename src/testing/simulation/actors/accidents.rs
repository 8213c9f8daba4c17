//! The accidents: a label or an object is missing, and returns before the wait of the operator
//! ends. No accident changes the intent. Each returns false if it is not possible now.

use std::{rc::Rc, time::Duration};

use tokio::{task::spawn_local, time::sleep};

use super::{faults::Fault, installation, machine_pool, server::Server};
use crate::testing::simulation::{
    checks::{delays::GRACE, harm, kept_pause},
    intent::Intent,
    objects::{
        ALLOCATION, ALLOCATION_MOVE, DAEMON_LABEL, FEATURE_LABEL, NODES, ObjectFields, POLICIES,
        POOLS, ZONE_LABEL, now_text,
    },
    world::World,
};

/// The operator waits for 2 minutes, and a delayed watch can show the return late.
const LONGEST_ABSENCE: u64 = 90;

/// The accidents, each with its usual weight.
pub(crate) const ACCIDENTS: [(&str, u64, Fault); 7] = [
    ("accident: a Node drops labels", 4, |world, server| {
        drop_labels(world, &[server])
    }),
    ("accident: all Nodes drop labels", 4, |world, _| {
        drop_labels(world, &world.members().collect::<Vec<_>>())
    }),
    ("accident: a Node registers again", 3, register_again),
    ("accident: a policy is created again", 3, |world, _| {
        replace_object(world, POLICIES)
    }),
    ("accident: a pool is created again", 3, |world, _| {
        replace_object(world, POOLS)
    }),
    ("accident: the config is created again", 2, |world, _| {
        replace_config(world, false)
    }),
    ("accident: all objects are restored", 1, |world, _| {
        replace_config(world, true)
    }),
];

/// Returns true if the operator has seen the end of the last accident. Otherwise, it could take two
/// short absences for a long one.
fn is_possible(world: &World) -> bool {
    !world.has_accident_within(GRACE)
}

fn some_absence(world: &World) -> Duration {
    let random = &world.random;
    random.seconds(random.pick(&[1..=2, 2..=LONGEST_ABSENCE]))
}

fn drop_labels(world: &Rc<World>, servers: &[&Rc<Server>]) -> bool {
    if !is_possible(world) {
        return false;
    }
    let keys = world.random.pick::<&[&str]>(&[
        &[FEATURE_LABEL],
        &[ZONE_LABEL],
        &[FEATURE_LABEL, ZONE_LABEL],
        &[FEATURE_LABEL, ZONE_LABEL, DAEMON_LABEL],
    ]);
    let absence = some_absence(world);
    for server in servers {
        hide_labels(world, server, keys, absence);
    }
    true
}

fn hide_labels(
    world: &Rc<World>,
    server: &Rc<Server>,
    keys: &'static [&'static str],
    absence: Duration,
) {
    harm::expect_none(world, server);
    world.record_accident_for(absence);
    world
        .journal
        .step(&server.name, format_args!("lacks {keys:?} for {absence:?}"));
    server.change(|truth| truth.lost_labels = keys);
    let server = Rc::clone(server);
    spawn_local(async move {
        sleep(absence).await;
        server.change(|truth| truth.lost_labels = &[]);
    });
}

/// Deletes the Node of a running server. The kubelet creates it again, and the labels follow later.
pub(crate) fn register_again(world: &Rc<World>, server: &Rc<Server>) -> bool {
    let node = world.node(server);
    // The manual demands a drain before the deletion of a Node that uses DRA.
    let uses_dra = node.has_annotation(ALLOCATION) || node.has_annotation(ALLOCATION_MOVE);
    if !is_possible(world)
        || uses_dra
        || server.truth().is_down()
        || machine_pool::has_pending_update(world)
    {
        return false;
    }
    let keys = world.random.pick::<&[&str]>(&[
        &[FEATURE_LABEL, ZONE_LABEL],
        &[FEATURE_LABEL, ZONE_LABEL, DAEMON_LABEL],
    ]);
    let gap = world.random.seconds(0..=10);
    hide_labels(world, server, keys, some_absence(world).max(gap));
    world
        .api
        .writer("kubectl")
        .delete(NODES, &server.name, None);
    let server = Rc::clone(server);
    run_alone(world, async move |world| {
        sleep(gap).await;
        let mut new = installation::node(world, &server, &now_text());
        new["status"]["nodeInfo"] = node["status"]["nodeInfo"].clone();
        new["status"]["allocatable"] = node["status"]["allocatable"].clone();
        if !keys.contains(&DAEMON_LABEL) {
            new["metadata"]["labels"][DAEMON_LABEL] = node.label(DAEMON_LABEL).into();
        }
        world.api.writer("kubelet").create(NODES, new);
    });
    true
}

/// Does the work of `kubectl replace --force` with an unchanged policy or pool.
fn replace_object(world: &Rc<World>, collection: &str) -> bool {
    let objects = world.api.list(collection);
    if objects.is_empty() || !is_possible(world) {
        return false;
    }
    expect_no_harm(world);
    let object = world.random.pick(&objects);
    world
        .api
        .writer("kubectl")
        .delete(collection, object.name(), None);
    let gap = world.random.seconds(0..=4);
    run_alone(world, async move |world| {
        sleep(gap).await;
        installation::write_pools_and_policies(world, &world.intent());
    });
    true
}

/// Deletes the config and creates it again, without a pause that holds a server. In a restore, the
/// other objects return after it.
pub(crate) fn replace_config(world: &Rc<World>, is_restore: bool) -> bool {
    if !is_possible(world) {
        return false;
    }
    expect_no_harm(world);
    let random = &world.random;
    let gap = random.seconds(random.pick(&[0..=3, 3..=300]));
    let lag = some_absence(world);
    let forgets_pause = kept_pause::expect_no_harm(world);
    run_alone(world, async move |world| {
        installation::delete_config(world).await;
        if is_restore {
            sleep(GRACE).await;
            installation::delete_pools_and_policies(world);
        }
        sleep(gap).await;
        world.journal.step("administrator", "creates the config");
        let mut files = Intent::clone(&world.intent());
        files.holds.is_paused &= !forgets_pause;
        installation::write_config(world, &files);
        if is_restore {
            sleep(lag).await;
            installation::write_pools_and_policies(world, &world.intent());
        }
    });
    true
}

fn expect_no_harm(world: &World) {
    for server in world.members() {
        harm::expect_none(world, server);
    }
}

/// Runs the steps that bring an object back. The administrator does nothing else meanwhile.
fn run_alone(world: &Rc<World>, steps: impl AsyncFnOnce(&World) + 'static) {
    let world = Rc::clone(world);
    world.lacks_object.set(true);
    spawn_local(async move {
        steps(&world).await;
        world.record_accident_for(Duration::ZERO);
        world.lacks_object.set(false);
    });
}
