//! A part of a seed: in the repaired cluster, the administrator makes mistakes, and takes them
//! back after seconds or minutes. This part comes late, so that it leaves each seed the situations
//! of its earlier parts.

use std::{rc::Rc, time::Duration};

use futures::StreamExt as _;
use tokio::time::{sleep, timeout};

use crate::testing::simulation::{
    actors::{
        administrator::{self, AdminAction, ZONES, act},
        faults, machine_pool,
        nic::MAX_MTU,
        server::{Membership, Server},
    },
    checks::delays::GRACE,
    intent::{Intent, NodeChoice},
    objects::{CANARY_READY_SINCE, NODES, ObjectFields},
    world::World,
};

/// The mistakes, each with its weight.
pub(crate) const MISTAKES: [(&str, u64, AdminAction); 6] = [
    ("mistake: a wrong selector", 3, |world, intent| {
        for policy in intent.policies.values_mut() {
            policy.nodes = NodeChoice::Zone(world.random.pick(&ZONES));
        }
    }),
    ("mistake: all policies are deleted", 2, |_, intent| {
        intent.policies.clear();
    }),
    ("mistake: another number of VFs", 3, |_, intent| {
        for policy in intent.policies.values_mut() {
            policy.settings.num_vfs += 1;
        }
    }),
    ("mistake: another driver", 3, |_, intent| {
        for policy in intent.policies.values_mut() {
            policy.settings.is_vfio ^= true;
        }
    }),
    ("mistake: a refused MTU in all policies", 3, |_, intent| {
        for policy in intent.policies.values_mut() {
            policy.settings.mtu = Some(MAX_MTU + 500);
        }
    }),
    ("mistake: a random edit", 2, administrator::change_policy),
];

/// Makes some mistakes, and reverts each of them.
pub(crate) async fn make_and_revert(world: &Rc<World>) {
    let random = &world.random;
    if world.members().any(|it| it.pace.has_slow_tools) {
        edit_twice(world).await;
        sleep(random.seconds(300..=1800)).await;
    }
    if random.percent(35) {
        perform(world, "write one policy for each node", one_policy_per_node);
        sleep(random.seconds(300..=1800)).await;
    }
    for _ in 0..random.number(1..=2) {
        let right = world.intent();
        let (name, mistake) = random.weighted(&MISTAKES.map(|it| (it.1, (it.0, it.2))));
        perform(world, name, mistake);
        if random.percent(25) {
            scale_down_canary(world).await;
        }
        sleep(random.seconds(random.pick(&[5..=60, 60..=600]))).await;
        let pauses = random.percent(25);
        perform(world, "pause", |_, it| it.holds.is_paused = pauses);
        sleep(random.seconds(0..=20)).await;
        perform(world, "revert the mistake", |_, intent| {
            intent.policies.clone_from(&right.policies);
        });
        // The operator begins to cancel the requests within this time.
        sleep(random.seconds(0..=25)).await;
        if random.percent(70) {
            faults::disturb_operator(world);
        }
        sleep(random.seconds(random.pick(&[5..=60, 300..=900]))).await;
        perform(world, "resume", |_, it| it.holds.is_paused = false);
    }
}

/// Changes the number of VFs, and requests `vfio-pci` as soon as a slow config daemon works on
/// that.
pub(crate) async fn edit_twice(world: &World) {
    let mut changes = world.api.observe();
    perform(world, "request one more VF", |_, intent| {
        for policy in intent.policies.values_mut() {
            policy.settings.num_vfs += 1;
        }
    });
    let is_working = |it: &Rc<Server>| it.pace.has_slow_tools && it.truth().work.is_open;
    let waited = timeout(Duration::from_secs(60), async {
        while !world.members().any(is_working) {
            changes.next().await;
        }
    });
    drop(waited.await);
    perform(
        world,
        "request vfio-pci directly afterwards",
        |_, intent| {
            for policy in intent.policies.values_mut() {
                policy.settings.is_vfio = true;
            }
        },
    );
}

fn perform(world: &World, name: &str, action: impl FnOnce(&World, &mut Intent)) {
    if act(world, name, action) {
        world.journal.count(format!("action: {name}"));
    }
}

/// Replaces the policies with one copy of the first policy for each node, and sets canaries.
fn one_policy_per_node(world: &World, intent: &mut Intent) {
    let Some(model) = intent.policies.values().next().cloned() else {
        return;
    };
    intent.policies.clear();
    for (number, server) in world.members().enumerate() {
        let mut policy = model.clone();
        policy.nodes = NodeChoice::Node(server.name.clone());
        intent.policies.insert(number, policy);
    }
    let pool_holds = intent.pools.values_mut().map(|pool| &mut pool.holds);
    for holds in pool_holds.chain([&mut intent.holds]) {
        holds.canaries = holds.canaries.or(Some((1, "2m")));
    }
}

/// Waits for a ready canary, and deletes its Node as an autoscaler does.
async fn scale_down_canary(world: &World) {
    let mut changes = world.api.observe();
    let find_canary = || {
        world
            .members()
            .find(|it| world.state(it).has_annotation(CANARY_READY_SINCE))
    };
    let waited = timeout(Duration::from_secs(600), async {
        while find_canary().is_none() {
            changes.next().await;
        }
    });
    drop(waited.await);
    sleep(GRACE / 4).await;
    let is_possible = world.members().count() > 2 && !machine_pool::has_pending_update(world);
    let Some(server) = find_canary().filter(|_| is_possible) else {
        return;
    };
    world.journal.step(&server.name, "is scaled down");
    world.journal.count("fault: a ready canary is scaled down");
    server.leave(Membership::Removed);
    world
        .api
        .writer("autoscaler")
        .delete(NODES, &server.name, None);
}
