//! A part of a seed: a new kernel renames a NIC, and the old name returns later.

use std::{rc::Rc, time::Duration};

use tokio::time::sleep;

use crate::testing::simulation::{
    actors::{administrator::act, faults::disturb_operator, server::Server},
    checks::{Check, delays::GRACE, gaps::find_gap, settled},
    world::World,
};

/// Boots a server with another name for its first NIC, or with the usual one.
pub(crate) fn boot_with_name(server: &Server, name: Option<&str>) {
    server.cut_power();
    server.change(|truth| truth.nics[0].kernel_name = name.map(str::to_owned));
}

/// Renames a NIC of one server, if each server has what the administrator wants.
pub(crate) async fn rename_nic(world: &Rc<World>) {
    settled::wait(world).await;
    let server = world.some_server();
    let has_vfs = server
        .truth()
        .nics
        .first()
        .is_some_and(|it| it.num_vfs() > 0);
    let is_done = |it: &Rc<Server>| find_gap(world, it).is_none() && it.truth().is_undisturbed();
    if !has_vfs || !world.members().all(is_done) || world.random.percent(50) {
        return;
    }
    let was_paused = world.intent().holds.is_paused;
    let is_paused = was_paused || world.random.percent(40);
    act(world, "pause", |_, it| it.holds.is_paused = is_paused);
    sleep(GRACE).await;
    let (offered, requests) = (
        server.truth().offered.clone(),
        server.truth().drain_requests,
    );
    for name in [Some("ens1np0"), None] {
        world
            .journal
            .step(&server.name, format_args!("boots with the name {name:?}"));
        world.journal.count("phase: a NIC gets another name");
        boot_with_name(&server, name);
        if world.random.percent(40) {
            disturb_operator(world);
        }
        world.stay_active_for(server.pace.boot + Duration::from_mins(5));
        settled::wait(world).await;
        world.operator.cancel_faults();
        let truth = server.truth();
        if truth.offered != offered || truth.drain_requests != requests {
            let rule = "a rename costs VFs or a drain";
            world.journal.fail(Check::Accidents, rule, &server.name);
        }
    }
    act(world, "resume", |_, it| it.holds.is_paused = was_paused);
}
