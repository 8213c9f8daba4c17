//! Measures node policies on a large cluster: the time until all nodes follow a changed policy, the
//! number of writes, the memory, and the cost of an idle operator.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::{
    changes::start,
    extent::PERIOD,
    fill::create,
    load::count,
    operator::{cpu, heap, memory},
    report::{Limit, Report},
    sizes,
    support::{NAMESPACE, kinds::POLICY, scene::Scene},
    world, write_ratio,
    written::{Written, most_of},
};

/// The number of policies. One of them selects every node, and each other one selects the nodes of
/// one rack.
const POLICIES: usize = 100;
const RACKS: usize = POLICIES - 1;
/// The policy that selects every node.
pub(crate) const EVERYWHERE: &str = "all";
/// The time after which a new leader has listed the nodes again. The audit log shows no write for
/// this work.
pub(crate) const LEADS: Duration = Duration::from_secs(30);
// These two limits are above the goals in docs/develop/benchmarks.md. The causes come from perf,
// heaptrack and `cargo bench --profile cli --bench bench -- fleet 5000`.
/// The caches, the index of labels and the verdicts need about 5 KB for each node, although nodes
/// share equal NICs and origins. The allocator also keeps memory that a rollout has freed.
const MOST_HEAP: Limit = Limit::AtMost(56.0);
/// The ratio depends on the machine and the build. The periodic reconciles of all nodes take most
/// of the time, and no step of them dominates.
const MOST_IDLE_RATIO: Limit = Limit::AtMost(0.45);
/// The series that counts the reconciles of the controller of policies.
const RECONCILES: &str =
    r#"controller_runtime_reconcile_time_seconds_count{controller="sriovnetworknodepolicy"}"#;

/// Creates the Nodes, the policies and the config. The operator is not started.
pub(crate) async fn scene(nodes: usize) -> Result<Scene> {
    let scene = sizes::scene().await?;
    let admin = scene.admin().clone();
    let rack = |node: usize| format!("rack-{:02}", node % RACKS);
    create(&admin, (0..nodes).map(|node| in_rack(node, &rack(node)))).await?;
    create(
        &admin,
        (0..RACKS).map(|number| policy(&format!("p{number:02}"), &rack(number), 50, 4)),
    )
    .await?;
    create(&admin, std::iter::once(policy(EVERYWHERE, "", 60, 4))).await?;
    scene
        .configure(&json!({ "enableInjector": false, "enableOperatorWebhook": false }))
        .await?;
    Ok(scene)
}

pub(crate) async fn measure(report: &mut Report, nodes: usize, idle: Duration) -> Result<()> {
    report.section("Node policies");
    let mut scene = scene(nodes).await?;
    let admin = scene.admin().clone();
    let of = format!("{nodes} nodes, {POLICIES} policies");

    scene.operator.start()?;
    let mut written = Written::default();
    written.settled(&scene, Instant::now(), nodes).await?;
    let name = format!("{of}: most writes of a new Node or its spec");
    report.figure(
        name,
        most_of(&written.objects),
        "writes",
        Limit::AtMost(1.0),
    );
    // The config daemons report their NICs.
    create(&admin, (0..nodes).map(world::state)).await?;
    written.settled(&scene, Instant::now(), 2 * nodes).await?;
    let process = scene.operator.process_id()?;
    let (resident, most) = memory(process)?;
    report.add_without_limit(format!("{of}: memory"), resident, "MiB");
    report.figure(format!("{of}: heap"), heap(process)?, "MiB", MOST_HEAP);
    report.add_without_limit(format!("{of}: highest memory until now"), most, "MiB");

    let in_one_rack = (0..nodes).filter(|node| node % RACKS == 0).count();
    let (mtu, priority) = (json!({ "mtu": 9000 }), json!({ "priority": 61 }));
    let mut change = async |report: &mut Report, what, policy, spec: &Value, nodes| {
        let (before, began) = (written.states, Instant::now());
        written.statuses.clear();
        admin
            .merge(POLICY, policy, &json!({ "spec": spec }))
            .await?;
        let took = written.settled(&scene, began, before + nodes).await?;
        report.add_without_limit(format!("{what}: time until the last spec"), took, "s");
        let (name, specs) = (
            format!("{what}: node states written"),
            written.states - before,
        );
        report.figure(name, count(specs), "writes", Limit::AtMost(count(nodes)));
        anyhow::Ok(most_of(&written.statuses))
    };
    let what = "a policy of every node";
    let before = cpu(process)?;
    let statuses = change(report, what, EVERYWHERE, &mtu, nodes).await?;
    let used = (cpu(process)? - before) / count(nodes);
    report.add_without_limit(format!("{what}: processor time for a node"), used, "us");
    let name = format!("{what}: most status writes of a node");
    report.figure(name, statuses, "writes", Limit::AtMost(1.0));
    change(report, "a policy of one rack", "p00", &mtu, in_one_rack).await?;
    // Each node state records the new version of the policy in an annotation.
    change(
        report,
        "a change without effect",
        EVERYWHERE,
        &priority,
        nodes,
    )
    .await?;
    let (resident, most) = memory(process)?;
    report.add_without_limit("memory afterwards", resident, "MiB");
    report.figure("heap afterwards", heap(process)?, "MiB", MOST_HEAP);
    report.add_without_limit("highest memory", most, "MiB");
    measure_idle(report, &mut scene, &mut written, nodes, idle).await?;
    write_ratio::measure(report, &mut scene, EVERYWHERE, written.restart(), nodes).await?;
    sizes::finish(scene)
}

/// Restarts the operator in the settled cluster, and counts its requests during `idle`. If `idle`
/// is a whole period, also compares the processor time with that of the start.
async fn measure_idle(
    report: &mut Report,
    scene: &mut Scene,
    written: &mut Written,
    nodes: usize,
    idle: Duration,
) -> Result<()> {
    scene.operator.stop().await?;
    written.count(scene)?;
    let mut offset = written.offset;
    start(scene).await?;
    tokio::time::sleep(LEADS).await;
    written.settled(scene, Instant::now(), 0).await?;
    let mut lists = scene.cluster.calls_from(&mut offset)?;
    lists.retain(|call| call.uri.contains("/pods?") && call.uri.contains("spec.nodeName"));
    let (name, most) = ("nodes whose pods a new leader lists", count(nodes / 100));
    report.figure(name, count(lists.len()), "lists", Limit::AtMost(most));
    let process = scene.operator.process_id()?;
    let started = cpu(process)?;
    // A controller takes its keys at the beginning of a period. In the first period, its caches can
    // still be empty.
    tokio::time::sleep(idle).await;
    written.count(scene)?;
    let work = IdleWork::measure(scene, idle).await?;
    let mut calls = scene.cluster.calls_from(&mut written.offset)?;
    // The operator renews its watches and its Lease all the time.
    calls.retain(|call| call.verb != "watch" && !call.uri.contains("/leases"));
    let name = format!("requests of an idle operator in {} s", idle.as_secs());
    report.figure(name, count(calls.len()), "calls", Limit::AtMost(0.0));
    if idle == PERIOD {
        report.add_without_limit("processor time of the start", started / 1e3, "ms");
        ensure!(work.reconciles > 0.0, "the period has no reconciles");
        let name = "processor time of an idle period, compared to the start";
        report.figure(name, work.cpu / started, "times", MOST_IDLE_RATIO);
    }
    Ok(())
}

/// The work of an operator while the cluster does not change.
struct IdleWork {
    /// The processor time in microseconds.
    cpu: f64,
    /// The number of reconciles of the controller of policies.
    reconciles: f64,
}

impl IdleWork {
    async fn measure(scene: &Scene, time: Duration) -> Result<Self> {
        let operator = &scene.operator;
        let reconciles = async || {
            let count = operator.metric(RECONCILES).await?;
            count.context("the operator counts no reconciles")
        };
        let (process, earlier) = (operator.process_id()?, reconciles().await?);
        let before = cpu(process)?;
        tokio::time::sleep(time).await;
        Ok(Self {
            cpu: cpu(process)? - before,
            reconciles: reconciles().await? - earlier,
        })
    }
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
