//! The simulated server makes the same steps as the real one in the recordings.

use std::{cell::RefCell, fs, path::Path, rc::Rc, time::Duration};

use serde_json::{Value, json};
use tokio::time::sleep;

use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::{
            installation,
            nic::Nic,
            operator::{DaemonVersion, Platform},
            server::{Server, ServerFault, ServerPace},
        },
        intent::Intent,
        journal::Detail,
        objects::{DEVICE_PLUGIN, NODE_REQUEST, ObjectFields, POLICIES, RESOURCE_PREFIX},
        random::Random,
        seeds::cluster,
        world::World,
    },
};

const NODE: &str = "worker-0";
const ROLLOUT: Duration = Duration::from_secs(600);
/// The number of steps that count if both servers repeat their last steps without end.
const FIRST_STEPS: usize = 7;

/// Returns the steps of the real node for the first change of the spec.
fn recorded_steps(recording: &Value) -> Vec<String> {
    let mut changes = recording["observed"]
        .items()
        .split(|entry| entry["field"] == "generation");
    let mut pods = Vec::new();
    let steps = changes.nth(1).unwrap().iter().filter_map(|entry| {
        let object = entry["object"].text();
        let value = entry["value"].text();
        match (object, entry["field"].text()) {
            ("nodeState", "syncStatus") | ("node", "desired-state") => Some(value),
            ("node", "bootID") => Some("boot"),
            _ if object.contains(DEVICE_PLUGIN)
                && value == "terminating"
                && !pods.contains(&object) =>
            {
                pods.push(object);
                Some("plugin")
            }
            _ => None,
        }
    });
    steps.map(str::to_owned).collect()
}

fn own_step(change: &ObjectChange) -> Option<String> {
    let before = &*change.before;
    let after = &*change.after;
    let has_new = |pointer| {
        after.pointer(pointer).is_some() && before.pointer(pointer) != after.pointer(pointer)
    };
    let step = if has_new("/status/syncStatus") {
        after["status"]["syncStatus"].text()
    } else if before.annotation(NODE_REQUEST) != after.annotation(NODE_REQUEST) {
        after.annotation(NODE_REQUEST)
    } else if has_new("/status/nodeInfo/bootID") {
        "boot"
    } else if after.label("app") == DEVICE_PLUGIN && has_new("/metadata/deletionTimestamp") {
        "plugin"
    } else {
        return None;
    };
    Some(step.to_owned())
}

fn recorded_node() -> Rc<World> {
    let nics = [1, 2].map(|bus| Nic::new(bus, format!("enp{bus}s0"), false));
    let server = Server::new(
        NODE.to_owned(),
        nics.into(),
        ServerPace::RECORDED,
        Random::new(1),
    );
    let mut intent = Intent::default();
    intent.zones.insert(NODE.to_owned(), "a");
    Rc::new(World::new(
        Platform {
            daemons: DaemonVersion::Commit249e200,
            ..Platform::default()
        },
        vec![server],
        intent,
        Random::new(2),
        Detail::Steps,
    ))
}

/// Applies the first change of a recording. Returns the steps, and the server afterwards.
async fn replay(recording: &Value, fault: Option<ServerFault>) -> (Vec<String>, Rc<Server>) {
    let world = recorded_node();
    let steps = Rc::new(RefCell::new(Vec::new()));
    let seen = Rc::clone(&steps);
    cluster::start(&world, move |_, _, change| {
        seen.borrow_mut().extend(own_step(change));
    });
    let apply = |name: &str, spec: &Value| {
        let mut with_defaults = json!({ "priority": 99, "deviceType": "netdevice" });
        json_patch::merge(&mut with_defaults, spec);
        world.api.put_as(
            "kubectl",
            POLICIES,
            installation::policy_with_spec(name, &with_defaults),
        );
    };
    for (name, spec) in recording["before"]["policies"].as_object().unwrap() {
        apply(name, spec);
    }
    sleep(ROLLOUT).await;
    steps.take();
    let server = Rc::clone(&world.servers[0]);
    let change = &recording["change"][0];
    server.change(|truth| truth.fault = fault);
    match change["action"].text() {
        "apply" => apply(change["policy"].text(), &change["spec"]),
        _ => world.api.delete(POLICIES, change["policy"].text()),
    }
    if recording["change"][1]["action"]
        .text()
        .starts_with("cut the power")
    {
        server
            .wait_until(|| steps.borrow().iter().any(|step| step == "plugin"))
            .await;
        server.cut_power();
    }
    sleep(ROLLOUT).await;
    (steps.take(), server)
}

#[test]
#[ignore = "slow: make test-all"]
fn the_server_makes_the_recorded_steps() {
    for (name, fault) in [
        ("01-first-policy", None),
        ("03-num-vfs-up", None),
        ("04-num-vfs-down", None),
        ("05-mtu", None),
        ("06-resource-name", None),
        ("08-vf-range", None),
        ("09-second-policy", None),
        ("10-mtu-refused", None),
        ("11-delete-policies", None),
        (
            "14-vfio-without-grubby",
            Some(ServerFault::IgnoresBootSettings),
        ),
        ("15-vfio", None),
        ("16-vfio-back", None),
        ("17-power-cut", None),
        ("25-vfio-in-use", None),
    ] {
        let path = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join(format!("tests/data/recordings/{name}.json"));
        let recording: Value = fs::read_to_string(path).unwrap().parse().unwrap();
        let (mut own, server) = cluster::in_virtual_time(replay(&recording, fault));
        let mut recorded = recorded_steps(&recording);
        let has_succeeded = |steps: &[String]| steps.iter().any(|step| step == "Succeeded");
        assert_eq!(
            has_succeeded(&own),
            has_succeeded(&recorded),
            "{name}: {own:?}"
        );
        if !has_succeeded(&recorded) {
            own.truncate(FIRST_STEPS);
            recorded.truncate(FIRST_STEPS);
        }
        assert_eq!(own, recorded, "{name}");
        let mut later_changes = recording["change"].items()[1..].iter();
        if !later_changes.any(|it| it["action"] == "apply" || it["action"] == "delete") {
            assert_same_result(name, &server, &recording["after"]);
        }
    }
}

fn assert_same_result(name: &str, server: &Server, after: &Value) {
    let truth = server.truth();
    let summary = |nic: &Value| {
        let is_vfio: Vec<bool> = nic["Vfs"]
            .items()
            .iter()
            .map(|vf| vf["driver"] == "vfio-pci")
            .collect();
        (nic["numVfs"].number(), nic["mtu"].number(), is_vfio)
    };
    let recorded = &after["nodeState"]["status"]["interfaces"][0];
    assert_eq!(
        summary(&truth.nics[0].report()),
        summary(recorded),
        "{name}"
    );
    for (resource, count) in after["allocatable"].as_object().unwrap() {
        assert!(resource.starts_with(RESOURCE_PREFIX), "{name}: {resource}");
        let offered = truth.offered.get(resource).copied().unwrap_or(0);
        assert_eq!(offered.to_string(), count.text(), "{name}: {resource}");
    }
}
