//! The last part of a seed: a NIC loses its link, and is then reset under a running pod.

use std::{cell::RefCell, rc::Rc, time::Duration};

use tokio::time::sleep;

use crate::testing::simulation::{
    actors::{
        agents::{self, SILENT, has_vf},
        faults::disturb_operator,
        server::{Server, ServerTruth},
    },
    checks::{activity::Activity, commands, gaps::find_gap, impairments, settled},
    objects::{ObjectFields, PODS},
    world::World,
};

/// The time in which the config daemon polls, and a disturbed operator writes the conditions.
const REACTION: Duration = Duration::from_secs(300);

/// Disturbs the NIC of one server, if each server has what the administrator wants.
pub(crate) async fn disturb_nic(world: &Rc<World>, activity: &RefCell<Activity>) {
    settled::wait(world).await;
    let is_done = |server: &Server| find_gap(world, server).is_none();
    let mut servers: Vec<&Server> = world.members().map(AsRef::as_ref).collect();
    servers.retain(|it| !it.truth().offered.is_empty() && it.truth().is_undisturbed());
    if servers.is_empty() || !world.members().all(|it| is_done(it)) {
        return;
    }
    let server = world.random.pick(&servers);
    // An earlier change without a drain can have taken the VF of an agent.
    replace_lost_pods(world, server).await;
    let Some(nic) = start_pod(world, server).await else {
        return;
    };
    let check = async |step: &str, change: &dyn Fn(&mut ServerTruth)| {
        world.journal.step(&server.name, step);
        world.journal.count(format!("phase: {step}"));
        server.change_host(|truth| {
            truth.record_trouble();
            change(truth);
        });
        if world.random.percent(40) {
            sleep(world.random.seconds(0..=60)).await;
            disturb_operator(world);
        }
        sleep(REACTION).await;
        world.operator.cancel_faults();
        settled::wait(world).await;
        impairments::check_reports(world, server);
        commands::check(world, activity, &[server]).await;
    };
    check("a link is lost", &|truth| {
        truth.disturbances += 1;
        truth.nics[nic].has_cable = false;
    })
    .await;
    check("a link is back", &|truth| {
        truth.disturbances -= 1;
        truth.nics[nic].has_cable = true;
    })
    .await;
    // Linux removes no VF that a pod has open.
    if server.truth().nics[nic].vfs[0].is_vfio {
        return;
    }
    check("a NIC is reset", &|truth| {
        truth.nics[nic].reset();
        truth.record_relapse();
    })
    .await;
    settled::check_new_leader(world, activity).await;
    replace_lost_pods(world, server).await;
    impairments::check_reports(world, server);
}

/// Makes sure that a pod with a network runs. Returns the NIC of its VF.
async fn start_pod(world: &World, server: &Server) -> Option<usize> {
    let find = || {
        let mut pods = world.pods_on(&server.name).into_iter();
        pods.find(|pod| pod.label("app") == SILENT)
    };
    if find().is_none() {
        let resource = server.truth().offered.keys().next()?.clone();
        let pod = agents::pod(world, server, SILENT, &resource);
        world.api.writer("kubectl").create(PODS, pod);
    }
    sleep(REACTION).await;
    let pod = find().filter(|pod| has_vf(server, pod))?;
    let truth = server.truth();
    truth
        .nics
        .iter()
        .position(|it| it.users.contains(pod.name()))
}

async fn replace_lost_pods(world: &World, server: &Server) {
    let lost = impairments::lost_pods(world, server);
    for pod in lost {
        world.api.writer("kubectl").delete(PODS, &pod, None);
    }
    sleep(REACTION).await;
}
