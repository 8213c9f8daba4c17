//! Chooses the cluster of a seed, and starts its actors.

use std::{cell::RefCell, rc::Rc, time::Duration};

use futures::StreamExt as _;
use http::StatusCode;
use tokio::{
    runtime::Builder,
    task::{LocalSet, spawn_local},
    time::sleep,
};

use super::pinned::{REPEATED_WORK, is_pinned};
use crate::{
    base::time,
    testing::{
        fake_api::ObjectChange,
        simulation::{
            actors::{
                administrator::{self, ZONES},
                agents, installation,
                kubelet::Kubelet,
                machine_pool,
                nic::Nic,
                operator::{DaemonVersion, Platform},
                server::{Membership, Server, ServerPace},
            },
            checks::activity::{Activity, node_of},
            intent::{Intent, NodeChoice},
            journal::Detail,
            random::Random,
            world::World,
        },
    },
};

/// Separates the numbers that decide about accidents from the other numbers of a seed.
const ACCIDENT_STREAM: u64 = 20680;
/// The same for the version 1.7 of the config daemon.
const FLEET_STREAM: u64 = 17;
/// The same for upgrades that add a node, for Medik8s and for hand-overs.
const MAINTENANCE_STREAM: u64 = 138;

/// Returns true if a seed has those programs. They would change the course of a pinned seed.
pub(super) fn has_maintenance(seed: u64) -> bool {
    !is_pinned(seed)
        && !REPEATED_WORK.contains(&seed)
        && Random::new(seed ^ MAINTENANCE_STREAM).percent(50)
}

/// Runs a future in virtual time, which begins at the same moment in each run.
pub(crate) fn in_virtual_time<T>(run: impl Future<Output = T>) -> T {
    let runtime = Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .unwrap();
    LocalSet::new().block_on(&runtime, async {
        time::set_now("2030-01-07T00:00:00Z".parse().unwrap());
        run.await
    })
}

pub(crate) fn choose(seed: u64, detail: Detail) -> Rc<World> {
    let random = Random::new(seed).fork();
    let has_old_daemons = random.percent(15);
    let is_openshift = random.percent(25);
    let has_dra = !is_openshift && !has_old_daemons && random.percent(30);
    let has_mellanox = random.percent(35);
    let count = random.weighted(&[(8, 2), (6, 3), (3, 4), (1, 5), (1, 6)]);
    let mut servers: Vec<Server> = (0..count)
        .map(|index| server(index, has_mellanox, random.fork()))
        .collect();
    let mut intent = Intent::default();
    for server in &servers {
        intent
            .zones
            .insert(server.name.clone(), random.pick(&ZONES));
    }
    for number in 0..random.pick(&[1, 1, 2]) {
        intent
            .policies
            .insert(number, administrator::new_policy(&random, number));
    }
    let pools: [&[&str]; 4] = [&[], &["all"], &["a"], &ZONES];
    for name in random.pick(&pools) {
        intent.pools.insert(name, administrator::new_pool(&random));
    }
    intent.holds.canaries = administrator::canaries(&random, 30);
    intent.disables_drain = random.percent(5);
    intent.pauses_machine_pool = is_openshift && random.percent(30);
    let has_accidents = Random::new(seed ^ ACCIDENT_STREAM).percent(70);
    if has_accidents {
        add_risks(&random, has_mellanox, &mut servers, &mut intent);
    }
    let maintenance = Random::new(seed ^ MAINTENANCE_STREAM).fork();
    if has_maintenance(seed) && maintenance.percent(35) {
        let added = server(servers.len(), has_mellanox, maintenance.fork());
        added.leave(Membership::Reserved);
        intent
            .zones
            .insert(added.name.clone(), maintenance.pick(&ZONES));
        servers.push(added);
    }
    if seed % 5 == 4 {
        for server in &mut servers {
            server.pace.has_slow_tools = server.random.percent(70);
        }
    }
    let daemons = if has_old_daemons {
        DaemonVersion::V1_5
    } else if has_accidents && !has_dra && random.percent(35) {
        DaemonVersion::V1_6
    } else {
        DaemonVersion::Commit249e200
    };
    // A pinned seed has its situation only with the config daemons for which it was found.
    let fleet = Random::new(seed ^ FLEET_STREAM).fork();
    let is_free = !is_pinned(seed);
    let is_upgraded = is_free && daemons == DaemonVersion::Commit249e200 && fleet.percent(70);
    let is_mixed = is_free && daemons != DaemonVersion::V1_5 && !is_upgraded && fleet.percent(50);
    let platform = Platform {
        is_openshift,
        daemons: if is_upgraded {
            DaemonVersion::V1_7
        } else {
            daemons
        },
        is_mixed,
        has_accidents,
        has_dra,
        // A move to DRA would wait without end for the agents with VFs.
        has_agents: !has_dra && seed % 7 == 6,
        has_period: seed.is_multiple_of(4),
    };
    Rc::new(World::new(platform, servers, intent, random, detail))
}

/// Adds servers that can join, pods that are slow to stop, and policies for parts of a pool.
fn add_risks(random: &Random, has_mellanox: bool, servers: &mut Vec<Server>, intent: &mut Intent) {
    for _ in 0..random.number(1..=2) {
        let added = server(servers.len(), has_mellanox, random.fork());
        if servers.len() > 2 {
            added.leave(Membership::Spare);
        }
        intent.zones.insert(added.name.clone(), random.pick(&ZONES));
        servers.push(added);
    }
    for server in servers {
        server.pace.has_slow_pods = random.percent(20);
    }
    if random.percent(30) {
        for (number, zone) in ZONES.into_iter().enumerate() {
            let mut policy = administrator::new_policy(random, number);
            policy.nodes = NodeChoice::Zone(zone);
            intent.policies.insert(number, policy);
        }
    }
}

fn server(index: usize, has_mellanox: bool, random: Random) -> Server {
    let sometimes = |percent, seconds| {
        if random.percent(percent) {
            random.seconds(seconds)
        } else {
            Duration::ZERO
        }
    };
    let nic_count = if index == 0 {
        2
    } else {
        random.weighted(&[(16, 2), (1, 8), (2, 0)])
    };
    let pace = ServerPace {
        boot: random.seconds(30..=180) + sometimes(10, 600..=720),
        network_start: sometimes(30, 20..=90),
        driver_start: sometimes(15, 60..=360),
        reaction: random.seconds(0..=2) + sometimes(10, 10..=15),
        per_nic: if nic_count == 8 {
            Duration::from_secs(65)
        } else {
            random.seconds(2..=20)
        },
        has_slow_pods: false,
        has_slow_tools: false,
    };
    let is_mellanox = has_mellanox && random.percent(80);
    let nic = |slot: usize| {
        Nic::new(
            0x18 + slot,
            format!("ens{}", slot + 1),
            is_mellanox && slot == 0,
        )
    };
    Server::new(
        format!("n{index}"),
        (0..nic_count).map(nic).collect(),
        pace,
        random,
    )
}

/// Installs the operator and starts all actors. `check` gets each write, with the activity before
/// it.
pub(crate) fn start(
    world: &Rc<World>,
    mut check: impl FnMut(&World, &Activity, &ObjectChange) + 'static,
) -> Rc<RefCell<Activity>> {
    let activity = Rc::new(RefCell::new(Activity::default()));
    let mut changes = world.api.observe();
    let observed = Rc::clone(world);
    let seen = Rc::clone(&activity);
    spawn_local(async move {
        while let Some(change) = changes.next().await {
            observed.journal.write(&change);
            check(&observed, &seen.borrow(), &change);
            seen.borrow_mut().record(&observed, &change);
            wake_servers(&observed, &change);
        }
    });
    // The simulation has neither these objects nor logs, and the commands accept that they may not
    // read them.
    for part in ["validatingadmissionpolic", "/log?"] {
        world.api.fail(part, Some(StatusCode::FORBIDDEN));
    }
    if world.platform.is_openshift {
        machine_pool::install(world);
        spawn_local(machine_pool::run(Rc::clone(world)));
    } else {
        world
            .api
            .set_unknown("machineconfiguration.openshift.io", true);
    }
    installation::install(world);
    if world.platform.has_agents {
        agents::install(world);
    }
    for server in &world.servers {
        spawn_local(Kubelet::run(Rc::clone(world), Rc::clone(server)));
    }
    let api = world.api.clone();
    spawn_local(async move {
        loop {
            // The operator ends a watch after 70 seconds of silence, which includes a delay of the
            // watch.
            sleep(Duration::from_secs(48)).await;
            api.send_bookmarks();
        }
    });
    let recorded = Rc::clone(world);
    let record = move |step: &str| recorded.journal.step("operator", step);
    spawn_local(world.operator.clone().run(world.platform, record));
    activity
}

fn wake_servers(world: &World, change: &ObjectChange) {
    let concerns_all = ["daemonsets", "deviceattributes"].contains(&change.path.plural());
    for server in &world.servers {
        if concerns_all || node_of(change) == Some(&server.name) {
            server.wake();
        }
    }
}
