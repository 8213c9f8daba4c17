//! The disturbances of servers, of the cluster and of the operator. Each returns false if it is not
//! possible now.

use std::{rc::Rc, time::Duration};

use tokio::{
    task::spawn_local,
    time::{Instant, sleep, timeout},
};

use super::{
    administrator, machine_pool,
    nic::NicGlitch,
    server::{Server, ServerFault, ServerTruth},
};
use crate::testing::simulation::{
    checks::delays::{HARMLESS_ABSENCE, MAX_WATCH_DELAY},
    objects::{EVENTS, NAMESPACE, NODES, ObjectFields},
    world::World,
};

pub(crate) type Fault = fn(&Rc<World>, &Rc<Server>) -> bool;

/// The faults, each with its usual weight. Each gets a random server.
pub(crate) const FAULTS: [(&str, u64, Fault); 21] = [
    ("the server fails", 3, |world, server| {
        break_server(world, server, ServerFault::Fails)
    }),
    ("the server hangs", 1, |world, server| {
        break_server(world, server, ServerFault::Hangs)
    }),
    (
        "the server ignores its boot settings",
        3,
        |world, server| break_server(world, server, ServerFault::IgnoresBootSettings),
    ),
    (
        "the server loses a setting after each success",
        1,
        |world, server| break_server(world, server, ServerFault::LosesSetting),
    ),
    ("the server offers too few VFs", 2, |world, server| {
        break_server(world, server, ServerFault::OffersTooFew)
    }),
    ("the server reboots", 2, reboot),
    ("the server is switched off", 1, switch_off),
    (
        "the server loses the label of the config daemon",
        3,
        exclude,
    ),
    ("the server is replaced", 1, replace),
    ("the NICs exchange their names", 1, exchange_names),
    ("a NIC is late after a reboot", 1, |world, server| {
        glitch(world, server, NicGlitch::Missing, true)
    }),
    (
        "a NIC has another name after a reboot",
        1,
        |world, server| glitch(world, server, NicGlitch::OtherName, true),
    ),
    ("a NIC is unreadable", 2, |world, server| {
        glitch(world, server, NicGlitch::Missing, false)
    }),
    ("a VF lacks its driver", 2, |world, server| {
        glitch(world, server, NicGlitch::VfWithoutDriver, false)
    }),
    ("a budget blocks evictions", 3, block_evictions),
    ("the Events expire", 1, expire_events),
    (
        "the MachineConfigPool gets an update",
        5,
        update_machine_pool,
    ),
    ("the leader stops after a write", 4, stop_leader),
    ("answers get lost", 2, lose_answers),
    ("a watch is delayed", 2, delay_watch),
    ("the watches restart", 1, restart_watches),
];

/// Returns how long a disturbance lasts. `None` means until a person repairs it.
fn some_duration(world: &World) -> Option<Duration> {
    let ranges = [
        (5, Some(6..=60)),
        (8, Some(60..=600)),
        (1, Some(2100..=4000)),
        (6, None),
    ];
    world
        .random
        .weighted(&ranges)
        .map(|range| world.random.seconds(range))
}

/// Calls `end` when a disturbance has lasted its time, or at the repair.
fn end_after(world: &Rc<World>, duration: Option<Duration>, end: impl FnOnce(&World) + 'static) {
    let world = Rc::clone(world);
    world.stay_active_for(duration.unwrap_or_default());
    spawn_local(async move {
        match duration {
            Some(duration) => drop(timeout(duration, world.repair.cancelled()).await),
            None => world.repair.cancelled().await,
        }
        world.wait_for_objects().await;
        end(&world);
    });
}

/// Switches a property of a server on, and off again after the duration.
pub(crate) fn disturb(
    world: &Rc<World>,
    server: &Rc<Server>,
    duration: Option<Duration>,
    set: impl Fn(&mut ServerTruth, bool) + 'static,
) {
    server.change_host(|truth| {
        truth.disturbances += 1;
        truth.record_trouble();
        set(truth, true);
    });
    let server = Rc::clone(server);
    end_after(world, duration, move |world| {
        world.journal.step(&server.name, "a disturbance ends");
        server.change_host(|truth| {
            truth.disturbances -= 1;
            set(truth, false);
        });
    });
}

pub(crate) fn break_server(world: &Rc<World>, server: &Rc<Server>, fault: ServerFault) -> bool {
    if server.truth().fault.is_some() {
        return false;
    }
    // A defect shows only with the next change, so most defects last.
    let duration = world
        .random
        .percent(30)
        .then(|| world.random.seconds(300..=3000));
    disturb(world, server, duration, move |truth, is_on| {
        truth.fault = is_on.then_some(fault);
        truth.set_plugin_blind(false);
        truth.set_omits_vfs(is_on && fault == ServerFault::OffersTooFew);
        truth.work.setbacks = 0;
    });
    true
}

fn reboot(world: &Rc<World>, server: &Rc<Server>) -> bool {
    let is_up = !server.truth().is_down();
    if is_up {
        server.cut_power();
        // The progress timeout begins again after the boot, also for a server that keeps failing.
        world.stay_active_for(server.pace.boot + server.pace.driver_start);
    }
    is_up
}

/// Returns true if the config daemon can be absent for longer than the operator has to wait.
fn is_long(server: &Server, duration: Option<Duration>) -> bool {
    let start = server.pace.boot + server.pace.driver_start;
    duration.is_none_or(|duration| duration + start > HARMLESS_ABSENCE)
        || server.truth().has_daemon_since.is_none()
}

fn switch_off(world: &Rc<World>, server: &Rc<Server>) -> bool {
    let duration = some_duration(world);
    let is_long = is_long(server, duration);
    if !reboot(world, server) {
        return false;
    }
    disturb(world, server, duration, move |truth, is_on| {
        truth.is_unplugged = is_on;
        truth.is_failing |= is_long;
    });
    true
}

fn exclude(world: &Rc<World>, server: &Rc<Server>) -> bool {
    if server.truth().is_excluded {
        return false;
    }
    let duration = some_duration(world);
    let is_long = is_long(server, duration);
    disturb(world, server, duration, move |truth, is_on| {
        truth.is_excluded = is_on;
        truth.is_failing |= is_long;
    });
    true
}

/// Deletes the Node. Another machine with other PCI addresses registers under its name.
pub(crate) fn replace(world: &Rc<World>, server: &Rc<Server>) -> bool {
    if !reboot(world, server) {
        return false;
    }
    server.change(|truth| {
        (truth.boots_with_iommu, truth.rebuilt_at) = (false, Some(Instant::now()));
        truth.applied_spec.take();
        for nic in &mut truth.nics {
            nic.move_to_other_slot();
        }
    });
    world
        .api
        .writer("kubectl")
        .delete(NODES, &server.name, None);
    true
}

fn exchange_names(world: &Rc<World>, server: &Rc<Server>) -> bool {
    if server.truth().nics.len() < 2 || !reboot(world, server) {
        return false;
    }
    let intent = world.intent();
    server.change(|truth| {
        let mut lost = intent.resources(&server.name, &truth.nics);
        let [first, second] = truth.nics.get_disjoint_mut([0, 1]).unwrap();
        std::mem::swap(&mut first.name, &mut second.name);
        let left = intent.resources(&server.name, &truth.nics);
        lost.retain(|resource, count| left.get(resource) < Some(count));
        truth.lost_by_rename.extend(lost);
        truth.has_exchanged_names = true;
        truth.rebuilt_at = Some(Instant::now());
    });
    true
}

/// Lets the config daemon see the first NIC wrongly for a short time.
pub(crate) fn glitch(
    world: &Rc<World>,
    server: &Rc<Server>,
    glitch: NicGlitch,
    after_reboot: bool,
) -> bool {
    let is_possible = server
        .truth()
        .nics
        .first()
        .is_some_and(|nic| nic.glitch.is_none());
    if !is_possible || after_reboot && !reboot(world, server) {
        return false;
    }
    server.change_host(|truth| {
        truth.disturbances += 1;
        truth.record_trouble();
        truth.nics[0].glitch = Some(glitch);
        if glitch == NicGlitch::VfWithoutDriver && truth.nics[0].num_vfs() > 0 {
            truth.record_relapse();
        }
    });
    let duration = world
        .random
        .seconds(if after_reboot { 30..=180 } else { 6..=45 });
    let server = Rc::clone(server);
    spawn_local(async move {
        server
            .wait_until(|| !server.truth().is_down() && server.truth().has_daemon_since.is_some())
            .await;
        sleep(duration).await;
        server.change_host(|truth| {
            truth.disturbances -= 1;
            truth.nics[0].glitch.take_if(|it| *it == glitch);
        });
    });
    true
}

fn block_evictions(world: &Rc<World>, server: &Rc<Server>) -> bool {
    let name = server.name.clone();
    if !administrator::act(world, "create a budget", |_, it| {
        it.protected.insert(name.clone());
    }) {
        return false;
    }
    let duration = world
        .random
        .percent(85)
        .then(|| world.random.seconds(60..=900));
    end_after(world, duration, move |world| {
        administrator::act(world, "delete a budget", |_, it| {
            it.protected.remove(&name);
        });
    });
    true
}

fn expire_events(world: &Rc<World>, _: &Rc<Server>) -> bool {
    delete_events(world);
    true
}

pub(crate) fn delete_events(world: &World) {
    for event in world.api.list(EVENTS) {
        world
            .api
            .delete(EVENTS, &format!("{NAMESPACE}/{}", event.name()));
    }
}

fn update_machine_pool(world: &Rc<World>, _: &Rc<Server>) -> bool {
    let is_possible = world.platform.is_openshift && !machine_pool::has_pending_update(world);
    if is_possible {
        machine_pool::render(world);
    }
    is_possible
}

/// Disturbs the next writes or the watches of the operator.
pub(crate) fn disturb_operator(world: &Rc<World>) {
    let faults: [(&str, Fault); 4] = [
        ("the leader stops after a write", stop_leader),
        ("answers get lost", lose_answers),
        ("writes fail", |world, _| {
            world.operator.fail_writes(world.random.number(1..=4));
            true
        }),
        ("a watch is delayed", delay_watch),
    ];
    let (name, fault) = world.random.pick(&faults);
    if fault(world, &world.some_server()) {
        world.journal.step("fault", name);
    }
}

fn stop_leader(world: &Rc<World>, _: &Rc<Server>) -> bool {
    world
        .operator
        .stop_after_writes(world.random.number(1..=12));
    true
}

fn lose_answers(world: &Rc<World>, _: &Rc<Server>) -> bool {
    world.operator.lose_answers(world.random.number(1..=4));
    true
}

fn delay_watch(world: &Rc<World>, _: &Rc<Server>) -> bool {
    // Two delays in a row would make a cache older than the checks allow.
    let is_possible = world.operator.is_current_for(Duration::from_secs(60));
    if is_possible {
        let path = world.random.pick(&[
            "/nodes",
            "nodestates",
            "policies",
            "poolconfigs",
            "operatorconfigs",
            "/pods",
            "/",
        ]);
        let delay = world.random.seconds(2..=MAX_WATCH_DELAY);
        world.journal.step(
            "cluster",
            format_args!("watches of {path} wait for {delay:?}"),
        );
        world.operator.delay_watches(path, delay);
    }
    is_possible
}

fn restart_watches(world: &Rc<World>, _: &Rc<Server>) -> bool {
    if world.random.percent(50) {
        world.api.end_watches();
    } else {
        world.api.compact(|_| {});
    }
    true
}
