//! The person who repairs the cluster at the end of a seed. The person removes the obstacles that
//! the seed has made, and takes another step only if a condition asks for it.

use std::{rc::Rc, time::Duration};

use serde_json::{Value, json};
use tokio::{task::spawn_local, time::sleep};

use super::{
    administrator,
    daemon::REBOOT_LIMIT,
    kubelet::key,
    server::{Server, ServerTruth},
};
use crate::testing::simulation::{
    checks::delays::GRACE,
    objects::{
        CANARY_SINCE, CONFIG_DAEMON, CONFIG_MAPS, DESIRED_STATE, IDLE, ObjectFields, PODS, STATES,
        TRIALS, annotation_patch,
    },
    world::World,
};

/// Begins the repair. Returns true if an object has changed.
pub(crate) fn begin(world: &Rc<World>) -> bool {
    world.journal.step("administrator", "repairs all servers");
    world.repair.cancel();
    world.stay_active_for(Duration::ZERO);
    for server in world.members() {
        server.change(|truth| truth.work.setbacks = 0);
        spawn_local(restart_daemon(Rc::clone(world), Rc::clone(server)));
        spawn_local(reboot_stopped(Rc::clone(world), Rc::clone(server)));
        spawn_local(give_up_canary(Rc::clone(world), Rc::clone(server)));
        spawn_local(start_again(Rc::clone(world), Rc::clone(server)));
        spawn_local(accept_loss(Rc::clone(world), Rc::clone(server)));
        spawn_local(start_new_trial(Rc::clone(world), Rc::clone(server)));
    }
    administrator::act(
        world,
        "remove all obstacles",
        administrator::remove_obstacles,
    )
}

/// Restarts a config daemon that was failing before the repair, as soon as its node is `Degraded`.
async fn restart_daemon(world: Rc<World>, server: Rc<Server>) {
    let is_failing = || server.truth().is_failing;
    server
        .wait_until(|| !is_failing() || world.state(&server).is("Degraded"))
        .await;
    // The operator itself restarts a config daemon that keeps a drain open.
    let state = world.state(&server);
    let keeps_drain = state.is_in_drain() && state.annotation(DESIRED_STATE) != IDLE;
    if keeps_drain || !is_failing() {
        return;
    }
    for pod in world.pods_on(&server.name) {
        if pod.label("app") == CONFIG_DAEMON {
            world.api.writer("kubectl").delete(PODS, &key(&pod), None);
        }
    }
}

/// Reboots a repaired server whose condition says that its reboots have been stopped.
async fn reboot_stopped(world: Rc<World>, server: Rc<Server>) {
    let is_asked = || {
        let state = world.state(&server);
        let message = state.condition("Degraded")["message"].text();
        (message.contains("when you reboot the node") || message.contains(REBOOT_LIMIT))
            && server.truth().has_daemon_since.is_some()
    };
    loop {
        server.wait_until(is_asked).await;
        sleep(GRACE * 2).await;
        if is_asked() {
            world
                .journal
                .step("administrator", "reboots a stopped node");
            server.cut_power();
            world.stay_active_for(server.pace.boot);
        }
    }
}

/// Removes the mark of a canary whose hardware has changed, as soon as its condition asks for that.
async fn give_up_canary(world: Rc<World>, server: Rc<Server>) {
    let is_asked = || {
        let state = world.state(&server);
        let message = state.condition("Degraded")["message"].text();
        server.truth().rebuilt_at.is_some() && message.contains(CANARY_SINCE)
    };
    server.wait_until(is_asked).await;
    let patch = annotation_patch(CANARY_SINCE, Value::Null);
    world
        .api
        .writer("kubectl")
        .merge(STATES, &server.name, &patch);
}

/// Deletes a node state that keeps the settings of a deleted policy, if its condition offers that.
async fn start_again(world: Rc<World>, server: Rc<Server>) {
    let is_asked = || {
        let state = world.state(&server);
        world.intent().policies.is_empty()
            && state.waits_with("delete its SriovNetworkNodeState")
            && state.wait() == "NoPolicy"
    };
    server.wait_until(is_asked).await;
    world.journal.count("action: delete a kept node state");
    world
        .api
        .writer("kubectl")
        .delete(STATES, &server.name, None);
}

/// Deletes the node state of a server that has lost VFs by an exchange of names, if its condition
/// offers that.
async fn accept_loss(world: Rc<World>, server: Rc<Server>) {
    let is_asked = || {
        let state = world.state(&server);
        let message = state.condition("Degraded")["message"].text();
        !server.truth().lost_by_rename.is_empty() && message.contains("to accept fewer VFs")
    };
    server.wait_until(is_asked).await;
    world.journal.step("administrator", "accepts a loss");
    server.change(ServerTruth::accept_loss);
    let kubectl = world.api.writer("kubectl");
    kubectl.delete(STATES, &server.name, None);
}

/// Removes the trial of a pool whose canaries are gone, if the hold of this node asks for that.
async fn start_new_trial(world: Rc<World>, server: Rc<Server>) {
    let is_asked = || world.state(&server).waits_with(TRIALS);
    loop {
        server.wait_until(is_asked).await;
        // The other steps of the repair can end the hold.
        sleep(GRACE * 4).await;
        if is_asked() {
            break;
        }
    }
    let key = world.intent().group_of(&server.name).key();
    world
        .journal
        .step("administrator", format_args!("removes the trial of {key}"));
    world.journal.count("action: start a new trial");
    let patch = json!({ "data": { key: null } });
    world
        .api
        .writer("kubectl")
        .merge(CONFIG_MAPS, TRIALS, &patch);
}
