//! A part of a seed: the administrator edits a working policy so that it cannot work, and takes the
//! edit back. The simulated cluster has no webhook that would deny it.

use std::time::Duration;

use tokio::time::sleep;

use super::planned_changes;
use crate::testing::simulation::{
    actors::{administrator::act, server::Server},
    checks::{gaps::find_gap, plans, slips},
    intent::{Intent, Slip},
    world::World,
};

/// The time in which a new leader has compared all nodes and written their conditions.
const REACTION: Duration = Duration::from_secs(150);

const fn slip(field: &'static str, patch: &'static str) -> Slip {
    Slip { field, patch }
}

pub(crate) const SLIPS: [Slip; 10] = [
    slip(
        "spec.nicSelector.pfNames",
        r#"{"nicSelector": {"pfNames": ["ens11"]}}"#,
    ),
    slip(
        "spec.nicSelector.vendor",
        r#"{"nicSelector": {"vendor": "0x8086"}}"#,
    ),
    slip(
        "spec.nicSelector.rootDevices",
        r#"{"nicSelector": {"rootDevices": ["18:00.0"]}}"#,
    ),
    slip(
        "spec.nicSelector",
        r#"{"nicSelector": {"pfNames": null, "vendor": null}}"#,
    ),
    slip(
        "spec.resourceName",
        r#"{"resourceName": "openshift.io/fast"}"#,
    ),
    slip(
        "spec.isRdma",
        r#"{"isRdma": true, "deviceType": "vfio-pci"}"#,
    ),
    slip("spec.isRdma", r#"{"isRdma": true, "vdpaType": "virtio"}"#),
    slip("spec.mtu", r#"{"mtu": 90000}"#),
    slip("spec.eSwitchMode", r#"{"vdpaType": "virtio"}"#),
    slip("spec.numVfs", r#"{"numVfs": 400}"#),
];

/// Makes a random slip, if each server has what the administrator wants.
pub(crate) async fn make_random(world: &World) {
    let intent = world.intent();
    let mut working = Vec::new();
    for server in world.members() {
        if find_gap(world, server).is_some() {
            return;
        }
        let truth = server.truth();
        let policies = truth
            .nics
            .iter()
            .filter_map(|nic| intent.wanted(&server.name, nic));
        working.extend(policies.map(|(number, _)| (number, server)));
    }
    if !working.is_empty() {
        let (number, server) = world.random.pick(&working);
        make_and_revert(world, server, number, world.random.pick(&SLIPS)).await;
    }
}

/// Makes a slip in the policy `number`, which has VFs on `server`.
pub(crate) async fn make_and_revert(world: &World, server: &Server, number: usize, slip: Slip) {
    let next = Intent {
        slip: Some((number, slip)),
        ..Intent::clone(&world.intent())
    };
    let plan = planned_changes::plan(world, &next).await.unwrap();
    world.journal.count(format!("slip: {}", slip.field));
    let steps = async {
        let perform = || {
            act(world, "make a slip", |_, intent| *intent = next);
        };
        plans::check(world, &plan, perform).await;
        slips::check_messages(world, server, &plan).await;
        // The next leader has never seen the working policy.
        world.operator.stop();
        sleep(REACTION).await;
        act(world, "revert the slip", |_, intent| intent.slip = None);
        sleep(REACTION).await;
    };
    slips::expect_no_harm(world, Box::pin(steps)).await;
}
