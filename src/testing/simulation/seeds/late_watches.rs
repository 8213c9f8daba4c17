//! A part of a seed: the administrator sets a hold whose watch is late.

use std::time::Duration;

use tokio::time::sleep;

use crate::testing::simulation::{
    actors::{
        administrator::{act, change_policy, remove_obstacles},
        nic::MAX_MTU,
        operator::ListFault,
    },
    checks::delays::MAX_WATCH_DELAY,
    intent::{Intent, Window},
    world::World,
};

pub(crate) const LIST_FAULTS: [Option<ListFault>; 3] =
    [None, Some(ListFault::Fails), Some(ListFault::IsLate)];

/// Sets a hold while its watch is late, before an edit or during its rollout, and ends the hold.
pub(crate) async fn hold_and_edit(world: &World) {
    let random = &world.random;
    let edit = |world: &World, intent: &mut Intent| {
        change_policy(world, intent);
        for policy in intent.policies.values_mut() {
            policy.settings.mtu = policy.settings.mtu.map(|mtu| mtu.min(MAX_MTU));
        }
    };
    if random.percent(50) {
        act(world, "begin a rollout", edit);
        sleep(random.seconds(0..=90)).await;
    }
    let path = random.pick(&["operatorconfigs", "poolconfigs"]);
    let fault = random.pick(&LIST_FAULTS);
    world.journal.step(
        "cluster",
        format_args!("the watch of {path} is late, and its lists: {fault:?}"),
    );
    world
        .journal
        .count("phase: the watch of a new hold is late");
    world
        .operator
        .disturb_reads(path, Duration::from_secs(MAX_WATCH_DELAY), fault);
    act(world, "set a hold", |_, intent| {
        let holds = if path == "poolconfigs" {
            let name = intent.pools.keys().next().copied().unwrap_or("all");
            &mut intent.pools.entry(name).or_default().holds
        } else {
            &mut intent.holds
        };
        holds.is_paused = random.percent(70);
        holds.window = (!holds.is_paused).then(|| Window::just_closed(random.percent(50)));
    });
    sleep(random.seconds(0..=10)).await;
    act(world, "change a policy", edit);
    sleep(random.seconds(60..=300)).await;
    act(world, "end the hold", remove_obstacles);
}
