//! Tests the problems at each moment of the recordings of a real node.

use k8s_openapi::api::core::v1::Pod;

use super::*;
use crate::{
    rules::{
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        workload::pod::is_ready,
    },
    testing::recordings::{Moment, NODE, Recording},
};

/// Returns a DaemonSet with the counts that Kubernetes computes from its pods.
fn daemon_set_of(moment: &Moment, app: &str) -> Value {
    let pods = moment
        .pods
        .iter()
        .filter(|pod| pod["metadata"]["labels"]["app"] == app);
    let ready = pods
        .filter(|pod| is_ready(&object::<Pod>((*pod).clone())))
        .count();
    let desired =
        i32::from(app == CONFIG_DAEMON || !moment.state["spec"]["interfaces"][0].is_null());
    json!({
        "metadata": {"name": app},
        "spec": {"selector": {"matchLabels": {"app": app}}, "template": {}},
        "status": {
            "desiredNumberScheduled": desired, "currentNumberScheduled": desired, "updatedNumberScheduled": desired,
            "numberReady": ready, "numberMisscheduled": 0,
        },
    })
}

#[test]
#[ignore = "slow: make test-all"]
fn the_status_has_a_problem_only_while_the_node_has_one() {
    let mut world = world();
    // The certificates and the Lease are not valid at the times of a recording.
    world.secrets.clear();
    for recording in Recording::all() {
        recording.check(|moment| {
            let daemon_sets =
                [CONFIG_DAEMON, DEVICE_PLUGIN].map(|app| object(daemon_set_of(moment, app)));
            world.now = moment.now;
            world.lease = Readable::Read(Some(lease("operator-1", moment.now)));
            world.daemon_sets = Readable::Read(daemon_sets.into());
            world.pods = Readable::Read(object(json!(
                [&moment.pods[..], &[operator_pod()]].concat()
            )));
            world.policies = Readable::Read(object(json!(moment.policies)));
            world.node_states = Readable::Read(vec![object(moment.state.clone())]);
            world.nodes = Readable::Read([(NODE.to_owned(), object(moment.node.clone()))].into());
            StatusReport::new(&world)
                .problems
                .into_iter()
                .map(|problem| problem.what)
                .collect()
        });
    }
}
