//! The course of one seed: the first rollout, the disturbances, the settled cluster, the repair, and the settled cluster again.

use std::{cell::RefCell, rc::Rc, time::Duration};

use tokio::{
    task::spawn_local,
    time::{Instant, sleep, sleep_until},
};

use super::{
    activity::Activity,
    administrator::{self, ACTIONS},
    checks::{GRACE, commands, readiness, settled, writes::WriteChecks},
    cluster,
    faults::{self, FAULTS},
    intent::Intent,
    journal::{Detail, SeedResult},
    objects::{CONFIG_DAEMON, NAMESPACE, ObjectFields, PODS},
    server::Server,
    world::World,
};

/// The longest wait for a cluster to settle.
const SETTLE_LIMIT: Duration = Duration::from_secs(6 * 3600);

#[derive(Clone, Copy)]
enum Disturbance {
    Action(usize),
    Fault(usize),
}

pub(super) fn run(seed: u64, detail: Detail) -> SeedResult {
    cluster::in_virtual_time(async {
        let world = cluster::choose(seed, detail);
        describe_cluster(&world);
        let mut checks = WriteChecks::default();
        let activity = cluster::start(&world, move |world, activity, change| {
            checks.check(world, activity, change)
        });
        spawn_local(check_while_calm(Rc::clone(&world), Rc::clone(&activity)));
        disturb(&world, &activity).await;
        world.operator.cancel_faults();
        let is_done = check_settled(&world, &activity).await;
        if repair(&world) || !is_done {
            check_settled(&world, &activity).await;
        }
        world.journal.take()
    })
}

fn describe_cluster(world: &World) {
    let journal = &world.journal;
    journal.step("cluster", format_args!("{:?}", world.platform));
    for server in &world.servers {
        let (truth, pace) = (server.truth(), &server.pace);
        let vendors: Vec<&str> = truth.nics.iter().map(|nic| nic.vendor).collect();
        journal.step(
            &server.name,
            format_args!("has the NICs {vendors:?} and {pace:.0?}"),
        );
        let traits = [
            (world.platform.has_old_daemons, "an old config daemon"),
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

/// Returns the disturbances of this seed with their weights. Each seed leaves out many kinds and prefers a few, so that rare
/// combinations occur.
fn choose_weights(world: &World) -> Vec<(u64, Disturbance)> {
    let actions = ACTIONS
        .iter()
        .enumerate()
        .map(|(index, it)| (it.1, Disturbance::Action(index)));
    let faults = FAULTS
        .iter()
        .enumerate()
        .map(|(index, it)| (it.1, Disturbance::Fault(index)));
    let weights = actions.chain(faults).map(|(weight, disturbance)| {
        // A rollout needs changes of policies, so each seed has the kinds with a high weight.
        let factor = if weight >= 10 {
            3
        } else {
            world.random.weighted(&[(5, 0), (3, 1), (2, 5)])
        };
        (weight * factor, disturbance)
    });
    weights.collect()
}

async fn disturb(world: &Rc<World>, activity: &RefCell<Activity>) {
    let (random, weights) = (&world.random, choose_weights(world));
    sleep(random.seconds(random.weighted(&[(1, 0..=60), (4, 300..=900)]))).await;
    let mut left = random.number(10..=20);
    while left > 0 {
        let server = random.pick(&world.servers);
        let name = match random.weighted(&weights) {
            Disturbance::Action(index) => {
                let (name, _, action) = ACTIONS[index];
                administrator::act(world, name, action).then(|| format!("action: {name}"))
            }
            Disturbance::Fault(index) => {
                let (name, _, fault) = FAULTS[index];
                fault(world, &server).then(|| {
                    world
                        .journal
                        .step(&format!("fault ({})", server.name), name);
                    format!("fault: {name}")
                })
            }
        };
        let Some(name) = name else {
            // Without a policy, the chosen kinds may all be impossible.
            if world.intent().policies.is_empty() && random.percent(20) {
                administrator::act(world, ACTIONS[0].0, ACTIONS[0].2);
            }
            continue;
        };
        left -= 1;
        world.journal.count(name);
        world.stay_active_for(Duration::ZERO);
        let pause = random.weighted(&[(4, 0..=5), (6, 5..=60), (7, 60..=300), (3, 300..=900)]);
        sleep(random.seconds(pause)).await;
        if random.percent(40) {
            commands::check(world, activity, &[&server]).await;
        }
    }
}

async fn check_while_calm(world: Rc<World>, activity: Rc<RefCell<Activity>>) {
    let mut was_calm = false;
    loop {
        sleep(GRACE / 2).await;
        let is_calm = activity.borrow().is_calm(&world, GRACE);
        if is_calm && !was_calm {
            readiness::check(&world, &activity.borrow());
        }
        was_calm = is_calm;
    }
}

/// Waits until the cluster has settled, and checks it. Returns true if all nodes are ready.
async fn check_settled(world: &World, activity: &RefCell<Activity>) -> bool {
    let limit = Instant::now() + SETTLE_LIMIT;
    while Instant::now() < limit.min(world.active_until() + settled::QUIET) {
        sleep_until(limit.min(world.active_until() + settled::QUIET)).await;
    }
    let has_settled = Instant::now() < limit;
    world.journal.step(
        "cluster",
        if has_settled {
            "has settled"
        } else {
            "does not settle"
        },
    );
    settled::check_outcome(world, &activity.borrow());
    // The API server keeps an Event for an hour, and a settled cluster stays as it is for longer.
    faults::delete_events(world);
    let servers: Vec<&Server> = world.servers.iter().map(AsRef::as_ref).collect();
    commands::check(world, activity, &servers).await;
    if has_settled {
        settled::check_new_leader(world, activity).await;
    }
    servers
        .iter()
        .all(|it| world.state(it).is("Ready") && it.truth().disturbances == 0)
}

/// Does everything that a person can be asked to do. Returns true if an object has changed.
fn repair(world: &World) -> bool {
    world.journal.step("administrator", "repairs all servers");
    world.repair.cancel();
    world.stay_active_for(Duration::ZERO);
    for server in &world.servers {
        server.change(|truth| truth.work.setbacks = 0);
        // The operator restarts only a config daemon that keeps a drain open.
        if server.truth().is_failing && !world.state(server).is_in_drain() {
            for pod in world
                .pods_on(&server.name)
                .iter()
                .filter(|pod| pod.label("app") == CONFIG_DAEMON)
            {
                world.api.writer("kubectl").delete(
                    PODS,
                    &format!("{NAMESPACE}/{}", pod.name()),
                    None,
                );
            }
        }
    }
    administrator::act(
        world,
        "remove all obstacles",
        administrator::remove_obstacles,
    )
}
