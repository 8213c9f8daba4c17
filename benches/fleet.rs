//! Measures node policies on a large cluster: the time until all nodes follow a changed policy, the number of writes, and the
//! memory.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};

use crate::{
    fill::create,
    load::count,
    operator::memory,
    report::{Limit, Report},
    support::{
        NAMESPACE,
        cluster::Cluster,
        kinds::{NODE_STATE, POLICY},
        scene::Scene,
        user::User,
        world as seed,
    },
    world,
};

/// The number of policies. One of them selects every node, and each other one selects the nodes of one rack.
const POLICIES: usize = 100;
/// The policy that selects every node.
const EVERYWHERE: &str = "all";
/// The number of concurrent requests of the plain client.
const PLAIN_WRITERS: usize = 16;
/// If the operator writes nothing for this time, it has finished.
const QUIET: Duration = Duration::from_secs(3);
/// The time limit until the operator has finished.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(900);

pub(crate) async fn measure(report: &mut Report, nodes: usize) -> Result<()> {
    report.section("Node policies");
    let mut scene = Scene::bare(Cluster::boot().await?).await?;
    let admin = scene.admin().clone();
    seed::load(&admin, &[world::nic_ids()]).await?;
    // Each rack has a policy.
    let racks = POLICIES - 1;
    let rack = |node: usize| format!("rack-{:02}", node % racks);
    create(&admin, (0..nodes).map(|node| in_rack(node, &rack(node)))).await?;
    create(&admin, (0..nodes).map(world::state)).await?;
    create(
        &admin,
        (0..racks).map(|number| policy(&format!("p{number:02}"), &rack(number), 50, 4)),
    )
    .await?;
    create(&admin, std::iter::once(policy(EVERYWHERE, "", 60, 4))).await?;
    scene
        .configure(&json!({ "enableInjector": false, "enableOperatorWebhook": false }))
        .await?;
    let of = format!("{nodes} nodes, {POLICIES} policies");

    scene.operator.start()?;
    let mut written = Written::default();
    let took = written.settled(&scene, Instant::now(), nodes).await?;
    report.add_without_limit(format!("{of}: time until the last write"), took, "s");
    report.add_without_limit(format!("{of}: writes"), count(written.all), "writes");
    let process = scene.operator.process_id()?;
    let (resident, most) = memory(process)?;
    report.figure(
        format!("{of}: memory"),
        resident,
        "MiB",
        Limit::AtMost(64.0),
    );
    report.add_without_limit(format!("{of}: highest memory until now"), most, "MiB");

    let mut slowest: f64 = 0.0;
    let in_one_rack = (0..nodes).filter(|node| node % racks == 0).count();
    for (what, name, change, expected, limit) in [
        (
            "a policy of every node",
            EVERYWHERE,
            json!({ "mtu": 9000 }),
            nodes,
            60.0,
        ),
        (
            "a policy of one rack",
            "p00",
            json!({ "mtu": 9000 }),
            in_one_rack,
            5.0,
        ),
        (
            "a change without effect",
            EVERYWHERE,
            json!({ "priority": 61 }),
            0,
            5.0,
        ),
    ] {
        let before = written.states;
        let began = Instant::now();
        admin
            .merge(POLICY, name, &json!({ "spec": change }))
            .await?;
        let took = written.settled(&scene, began, before + expected).await?;
        slowest = slowest.max(took);
        report.figure(
            format!("{what}: time until the last write"),
            took,
            "s",
            Limit::AtMost(limit),
        );
        let states = written.states - before;
        report.add_without_limit(
            format!("{what}: conditions written until now"),
            count(written.conditions),
            "writes",
        );
        report.figure(
            format!("{what}: node states written"),
            count(states),
            "writes",
            Limit::AtMost(count(expected)),
        );
        ensure!(
            states >= expected,
            "{what}: {states} of {expected} node states are written"
        );
    }
    let (resident, most) = memory(process)?;
    report.figure("memory afterwards", resident, "MiB", Limit::AtMost(64.0));
    report.add_without_limit("highest memory", most, "MiB");
    scene.operator.stop().await?;
    let baseline = time_plain_writes(&admin, nodes).await?;
    report.add_without_limit(
        "a policy of every node: time / plain client",
        slowest / baseline,
        "x",
    );
    scene.was_allowed_everything()
}

/// Returns the seconds in which a client without any logic changes all node states. The API server determines this time.
async fn time_plain_writes(admin: &User, nodes: usize) -> Result<f64> {
    let patch = json!({ "spec": { "system": { "rdmaMode": "shared" } } });
    let began = Instant::now();
    stream::iter(0..nodes)
        .map(async |node| {
            admin
                .merge(NODE_STATE, &world::node_name(node), &patch)
                .await
                .map(drop)
        })
        .buffer_unordered(PLAIN_WRITERS)
        .try_collect::<()>()
        .await?;
    Ok(began.elapsed().as_secs_f64())
}

fn in_rack(number: usize, rack: &str) -> Value {
    let mut node = world::node(number, 1);
    node["metadata"]["labels"]["rack"] = rack.into();
    node
}

/// Returns a policy for the nodes of a rack, or for every node if `rack` is empty.
fn policy(name: &str, rack: &str, priority: u8, vfs: u8) -> Value {
    let (selector, nic) = if rack.is_empty() {
        (json!({ "kubernetes.io/os": "linux" }), "ens1f1")
    } else {
        (json!({ "rack": rack }), "ens1f0")
    };
    json!({
        "apiVersion": POLICY.api_version,
        "kind": POLICY.name,
        "metadata": { "name": name, "namespace": NAMESPACE },
        "spec": {
            "resourceName": name, "nodeSelector": selector, "numVfs": vfs, "priority": priority,
            "nicSelector": { "pfNames": [nic] }, "deviceType": "netdevice",
        },
    })
}

/// The number of writes of the operator.
#[derive(Default)]
struct Written {
    /// The position up to which the audit log was read.
    offset: u64,
    all: usize,
    /// Writes of node states, except for their conditions.
    states: usize,
    /// Writes of the conditions of node states, policies and pools.
    conditions: usize,
}

impl Written {
    /// Waits until the operator has written this number of node states, and writes nothing more. Returns the seconds from `began`
    /// to the last write, without writes of conditions.
    async fn settled(&mut self, scene: &Scene, began: Instant, states: usize) -> Result<f64> {
        let mut last = Instant::now();
        let mut at = 0.0;
        while last.elapsed() < QUIET || self.states < states {
            ensure!(
                began.elapsed() < SETTLE_TIMEOUT,
                "the operator does not become idle"
            );
            tokio::time::sleep(Duration::from_millis(250)).await;
            let (all, conditions) = (self.all, self.conditions);
            self.count(scene)?;
            if self.all != all {
                last = Instant::now();
            }
            if self.all - all != self.conditions - conditions {
                at = began.elapsed().as_secs_f64();
            }
        }
        Ok(at)
    }

    fn count(&mut self, scene: &Scene) -> Result<()> {
        let calls = scene.cluster.calls_from(&mut self.offset)?;
        for call in calls.iter().filter(|call| call.is_write()) {
            let is_state = call.uri.contains("/sriovnetworknodestates/");
            let is_condition = call.uri.contains("fieldManager=sriov-operator-status");
            self.all += 1;
            self.states += usize::from(is_state && !is_condition);
            self.conditions += usize::from(is_condition);
        }
        Ok(())
    }
}
