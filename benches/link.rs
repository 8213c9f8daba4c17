//! Measures each command that reads a cluster over a slow link, and compares it with `kubectl get`
//! of the largest kinds that it needs. Each node has twelve pods and one budget.

use std::{
    collections::HashMap,
    fs,
    path::{Path, PathBuf},
    process::Stdio,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::{
    fill::{create, wait_until_idle},
    load::count,
    report::{Limit, Report},
    sizes,
    support::{
        NAMESPACE, assets, cli, gateway::Gateway, kinds::DAEMON_SET, link::Traffic,
        operator::binary, ready_pods::DaemonSetPods, scene::Scene, wait::within,
    },
    world,
};

/// The number of nodes for which the limits apply. With fewer, the small objects dominate.
const LARGE: usize = 1_000;
/// The config daemon and the device plugin are the other two pods of a node.
const USER_PODS_PER_NODE: usize = 10;
const POLICY: &str = "fast";

// The arguments of the baselines.
const NODES: &str = "nodes,sriovnetworknodestates,sriovnetworknodepolicies -A";
const PREVIEW: &str = "nodes,sriovnetworknodestates,sriovnetworknodepolicies,configmaps -A";
const INSTALLATION: &str = "nodes,sriovnetworknodestates,sriovnetworknodepolicies,pods,daemonsets";
const PODS: &str = "nodes,sriovnetworknodestates,sriovnetworknodepolicies,pods -A";
const BUDGETS: &str =
    "nodes,sriovnetworknodestates,sriovnetworknodepolicies,configmaps,pods,poddisruptionbudgets -A";
/// Without a Deployment of the operator, `preflight` looks for node states that are left.
const WORKLOADS: &str =
    "nodes,sriovnetworknodestates,daemonsets,deployments,customresourcedefinitions -A";

/// A command, its baseline, and its limits.
struct Case {
    line: &'static str,
    baseline: &'static str,
    most_bytes: f64,
    most_time: Option<f64>,
    most_trips: Option<f64>,
    most_requests: Option<f64>,
}

const fn case(line: &'static str, baseline: &'static str) -> Case {
    Case {
        line,
        baseline,
        most_bytes: 1.2,
        most_time: None,
        most_trips: None,
        most_requests: None,
    }
}

const fn timed(line: &'static str, baseline: &'static str) -> Case {
    Case {
        most_time: Some(1.0),
        ..case(line, baseline)
    }
}

const CASES: [Case; 20] = [
    timed("status --exit-code", INSTALLATION),
    Case {
        most_trips: Some(12.0),
        ..timed("check all-nodes.json", PREVIEW)
    },
    timed("plan -f all-nodes.json", BUDGETS),
    Case {
        most_trips: Some(45.0),
        ..timed("plan --prune -f one-node.json", BUDGETS)
    },
    Case {
        most_requests: Some(50.0),
        ..timed("plan -f one-node.json", BUDGETS)
    },
    timed("vfs", PODS),
    timed("vfs -o wide", PODS),
    case("diff", PREVIEW),
    case("nics", NODES),
    case(
        "generate --nic ens1f0 --vfs 4 --subnet 10.0.0.0/16 --ipam host-local",
        PREVIEW,
    ),
    case("explain node/node-00000", INSTALLATION),
    case("explain pod/default/user-0", PODS),
    case("explain daemonset/default/agent", PODS),
    case("rollout status --watch=false", INSTALLATION),
    case("preflight", WORKLOADS),
    case("support-bundle", INSTALLATION),
    // It lists the node states again after each step, because the operator runs meanwhile.
    Case {
        most_bytes: 2.0,
        ..case("cleanup --dry-run", INSTALLATION)
    },
    case("version", INSTALLATION),
    case("rollout pause", NODES),
    case("rollout resume", NODES),
];

pub(crate) async fn measure(report: &mut Report, most_nodes: usize) -> Result<()> {
    for nodes in [LARGE / 10, LARGE]
        .into_iter()
        .filter(|it| *it <= most_nodes)
    {
        report.section(&format!("Commands over a slow link with {nodes} nodes"));
        let scene = fill(nodes).await?;
        let directory = tempfile::tempdir()?;
        write_policies(directory.path())?;
        let (gateway, kubeconfig) = scene.cluster.slow_link(21).await?;
        let user = RemoteUser {
            gateway,
            kubeconfig,
            home: directory.path(),
        };
        // kubectl keeps its list of the kinds in a cache.
        user.run_kubectl("sriovoperatorconfigs").await?;
        let mut baselines = HashMap::new();
        for case in &CASES {
            if !baselines.contains_key(case.baseline) {
                baselines.insert(case.baseline, user.run_kubectl(case.baseline).await?);
            }
            let own = user.run_command(case.line).await?;
            add_figures(report, case, own, baselines[case.baseline], nodes == LARGE);
        }
        sizes::finish(scene)?;
    }
    Ok(())
}

fn add_figures(report: &mut Report, case: &Case, own: Run, baseline: Run, has_limits: bool) {
    let [bytes, baseline_bytes] = [own, baseline].map(|it| count(it.traffic.bytes));
    for (name, value, unit, most) in [
        ("time", own.seconds, "s", None),
        (
            "time, compared to kubectl",
            own.seconds / baseline.seconds,
            "times",
            case.most_time,
        ),
        ("bytes", bytes / 1e6, "MB", None),
        (
            "bytes, compared to kubectl",
            bytes / baseline_bytes,
            "times",
            Some(case.most_bytes),
        ),
        (
            "requests",
            count(own.traffic.requests),
            "calls",
            case.most_requests,
        ),
        ("trips", count(own.traffic.trips), "calls", case.most_trips),
    ] {
        let limit = most
            .filter(|_| has_limits)
            .map_or(Limit::None, Limit::AtMost);
        report.figure(format!("{}: {name}", case.line), value, unit, limit);
    }
}

/// Returns a settled cluster with its pods and budgets.
async fn fill(nodes: usize) -> Result<Scene> {
    let mut scene = sizes::scene().await?;
    let admin = &scene.admin().clone();
    create(admin, (0..nodes).map(node)).await?;
    admin.create(&policy()).await?;
    scene.configure(&json!({})).await?;
    scene.operator.start()?;
    // The config daemons report their NICs, get their specs, and then report their success.
    for sync_status in ["InProgress", "Succeeded"] {
        create(admin, (0..nodes).map(|it| state(it, sync_status))).await?;
        wait_until_idle(&scene).await?;
    }
    let kubelets = DaemonSetPods::start(admin);
    within(
        Duration::from_mins(10),
        "the pods of the DaemonSets",
        async || {
            for daemon_set in admin.list(DAEMON_SET).await? {
                let status = &daemon_set["status"];
                ensure!(status["numberReady"] == nodes, "{status}");
            }
            Ok(())
        },
    )
    .await?;
    drop(kubelets);
    let pod = |number| user_pod(number, nodes);
    create(admin, (0..USER_PODS_PER_NODE * nodes).map(pod)).await?;
    create(admin, (0..nodes).map(budget)).await?;
    let labels = json!({ "app": "agent" });
    let daemon_set = json!({
        "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": { "name": "agent", "namespace": "default" },
        "spec": {
            "selector": { "matchLabels": labels },
            "template": { "metadata": { "labels": labels }, "spec": world::pod(None)["spec"] },
        },
    });
    admin.create(&daemon_set).await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    within(Duration::from_mins(10), "the rollout", async || {
        let outcome = cli::run(&kubeconfig, &["rollout", "status", "--watch=false"]).await?;
        outcome.succeeded()
    })
    .await?;
    wait_until_idle(&scene).await?;
    Ok(scene)
}

/// Returns the policy for three of the four NICs of each node.
fn policy() -> Value {
    let mut policy = world::policy_for(POLICY, &json!({ "kubernetes.io/os": "linux" }), "");
    policy["spec"]["numVfs"] = 8.into();
    policy["spec"]["nicSelector"]["pfNames"] = json!(["ens1f1", "ens1f2", "ens1f3"]);
    policy
}

fn node(number: usize) -> Value {
    let mut node = world::node(number, 1);
    node["status"]["conditions"] = json!([{ "type": "Ready", "status": "True" }]);
    node["status"]["capacity"] = json!({ format!("openshift.io/{POLICY}"): 24 });
    node
}

fn state(number: usize, sync_status: &str) -> Value {
    let mut state = world::state(number);
    state["status"]["syncStatus"] = sync_status.into();
    let unused = json!({ "numVfs": null, "Vfs": null });
    json_patch::merge(&mut state["status"]["interfaces"][0], &unused);
    state
}

/// Two pods of each node have a VF, and one belongs to a DaemonSet. Each budget has nine pods.
fn user_pod(number: usize, nodes: usize) -> Value {
    let mut pod = world::pod(None);
    pod["metadata"]["name"] = format!("user-{number}").into();
    pod["metadata"]["labels"]["app"] = format!("app-{}", number / 9).into();
    pod["spec"]["nodeName"] = world::node_name(number % nodes).into();
    match number / nodes {
        0 | 1 => {
            let limits = json!({ format!("openshift.io/{POLICY}"): 1 });
            pod["spec"]["containers"][0]["resources"] = json!({ "limits": limits });
        }
        9 => {
            pod["metadata"]["labels"]["app"] = "agent".into();
            pod["metadata"]["ownerReferences"][0]["kind"] = "DaemonSet".into();
            pod["metadata"]["ownerReferences"][0]["name"] = "agent".into();
        }
        _ => {}
    }
    pod
}

fn budget(number: usize) -> Value {
    let name = format!("app-{number}");
    json!({
        "apiVersion": "policy/v1", "kind": "PodDisruptionBudget",
        "metadata": { "name": name, "namespace": "default" },
        "spec": { "maxUnavailable": 1, "selector": { "matchLabels": { "app": name } } },
    })
}

/// Writes a change that drains each node, and a new policy that can reboot one node.
fn write_policies(directory: &Path) -> Result<()> {
    let mut all = policy();
    all["spec"]["deviceType"] = "vfio-pci".into();
    fs::write(directory.join("all-nodes.json"), all.to_string())?;
    let mut one = world::policy_for("one", &world::host(0), "ens1f0");
    one["spec"]["deviceType"] = "vfio-pci".into();
    Ok(fs::write(directory.join("one-node.json"), one.to_string())?)
}

#[derive(Clone, Copy)]
struct Run {
    seconds: f64,
    traffic: Traffic,
}

struct RemoteUser<'a> {
    gateway: Gateway,
    kubeconfig: PathBuf,
    home: &'a Path,
}

impl RemoteUser<'_> {
    async fn run_kubectl(&self, kinds: &str) -> Result<Run> {
        let line = format!("get -o json -n {NAMESPACE} {kinds}");
        self.run(&assets::binary("kubectl")?, &line, &[0]).await
    }

    /// The pods of users never start, and the operator is no pod, so some commands find problems.
    async fn run_command(&self, line: &str) -> Result<Run> {
        let judges = ["diff", "explain pod", "explain daemonset", "preflight"];
        let can_fail = judges.iter().any(|it| line.starts_with(it));
        let codes: &[i32] = if can_fail { &[0, 1] } else { &[0] };
        self.run(&binary()?, line, codes).await
    }

    async fn run(&self, program: &Path, line: &str, codes: &[i32]) -> Result<Run> {
        let began = Instant::now();
        let output = Command::new(program)
            .args(line.split(' '))
            .env_clear()
            .env("HOME", self.home)
            .env("KUBECONFIG", &self.kubeconfig)
            .current_dir(self.home)
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()?
            .wait_with_output()
            .await?;
        let seconds = began.elapsed().as_secs_f64();
        let code = output.status.code().context("a signal has ended it")?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(codes.contains(&code), "{line}: {code}: {error}");
        let traffic = self.gateway.take_traffic();
        Ok(Run { seconds, traffic })
    }
}
