//! A real Prometheus evaluates the alerts and the dashboard of the chart.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::steps::rollout::{Rollout, WORKER, policy};
use crate::support::config_daemons::ConfigDaemons;
use crate::support::kinds::{DAEMON_SET, NETWORK, NODE_STATE, POLICY, POOL, text};
use crate::support::load::is_answered;
use crate::support::manifests::root;
use crate::support::operator::{METRICS_TOKEN, Operator};
use crate::support::probe::Probe;
use crate::support::process::{Launch, Process};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{Wait, eventually};
use crate::support::world::custom;
use crate::support::{NAMESPACE, helm};

const NODES: usize = 10;

/// A Prometheus with the rules of the chart.
struct Prometheus {
    api: Probe,
    process: Process,
    _directory: TempDir,
}

impl Prometheus {
    fn start<const N: usize>(
        api: Probe,
        replicas: [&Operator; N],
        token: Option<&str>,
    ) -> Result<Self> {
        let provided = Command::new(root().join("tests/tools/prometheus/provide.sh"))
            .arg("prometheus")
            .stderr(Stdio::inherit())
            .output()?;
        ensure!(provided.status.success(), "failed to find Prometheus");
        let program = String::from_utf8(provided.stdout)?;
        let objects = helm::render(&helm::everything())?;
        let rules = &objects.get("PrometheusRule", "sriov-network-operator")?["spec"];
        let targets = replicas.map(|replica| {
            let address = replica.metrics().address().to_string();
            json!({ "targets": [address], "labels": { "namespace": NAMESPACE, "pod": address } })
        });
        let mut job = json!({ "job_name": "operator", "static_configs": targets[..] });
        if let Some(token) = token {
            job["authorization"] = json!({ "credentials": token });
        }
        let config = json!({
            "global": { "scrape_interval": "5s", "evaluation_interval": "5s" },
            "rule_files": ["rules.json"],
            "scrape_configs": [job],
        });
        let directory = tempfile::tempdir()?;
        let path = directory.path();
        std::fs::write(path.join("rules.json"), rules.to_string())?;
        std::fs::write(path.join("config.json"), config.to_string())?;
        let process = Process::start(Launch {
            name: "Prometheus",
            program: Path::new(program.trim()),
            arguments: vec![
                format!("--config.file={}/config.json", path.display()),
                format!("--storage.tsdb.path={}/data", path.display()),
                format!("--web.listen-address={}", api.address()),
            ],
            environment: Vec::new(),
            log: path.join("log"),
        })?;
        Ok(Self {
            api,
            process,
            _directory: directory,
        })
    }

    /// Returns the series of a query. The result must be short, because `Probe` reads no chunks.
    async fn query(&mut self, query: &str) -> Result<Vec<Value>> {
        self.process.check_running()?;
        let encoded = utf8_percent_encode(query, NON_ALPHANUMERIC);
        let (code, body) = self
            .api
            .get(&format!("/api/v1/query?query={encoded}"))
            .await?;
        ensure!(code == 200, "{query}: {body}");
        let answer: Value = serde_json::from_str(&body).with_context(|| body.clone())?;
        answer["data"]["result"].as_array().cloned().context(body)
    }

    /// Waits until a query has a result.
    async fn has_data(&mut self, query: &str) -> Result<()> {
        eventually(PATIENCE * 2, query, async || {
            let series = self.query(&format!("count({query})")).await?;
            ensure!(!series.is_empty(), "the query has no data");
            Ok(())
        })
        .await
    }
}

/// Adds nodes to the two of the scene, and creates a pool, a policy and a network.
async fn populate(admin: &User) -> Result<()> {
    for number in 2..NODES {
        let labels = json!({ "kubernetes.io/os": "linux", WORKER: "" });
        let metadata = json!({ "name": format!("worker-{number}"), "labels": labels });
        let node = json!({ "apiVersion": "v1", "kind": "Node", "metadata": metadata });
        admin.create(&node).await?;
    }
    let pool = json!({ "maxUnavailable": 1, "nodeSelector": { "matchLabels": { WORKER: "" } } });
    admin.create(&custom(POOL, "workers", &pool)).await?;
    admin.create(&policy(4)).await?;
    let network = json!({ "resourceName": "fast", "ipam": "{}" });
    admin.create(&custom(NETWORK, "net", &network)).await?;
    Ok(())
}

/// Sets the number of VFs, and runs the config daemons until all nodes have it.
async fn roll_out(admin: &User, daemons: &mut ConfigDaemons, num_vfs: i64) -> Result<()> {
    let patch = json!({ "spec": { "numVfs": num_vfs } });
    admin.merge(POLICY, "fast", &patch).await?;
    let mut wait = Wait::new(PATIENCE * 2, "the end of the rollout");
    while daemons.reported() != [num_vfs; NODES] {
        tokio::time::sleep(Duration::from_secs(2)).await;
        daemons.turn(admin).await?;
        wait.sees(&daemons.reported())?;
    }
    Ok(())
}

/// Returns the queries of the dashboard, with values for the variables of Grafana.
fn dashboard_queries() -> Result<Vec<String>> {
    let dashboard = std::fs::read_to_string(root().join("deploy/chart/files/dashboard.json"))?
        .replace("$namespace", NAMESPACE)
        .replace("$__rate_interval", "5m");
    let dashboard: Value = serde_json::from_str(&dashboard)?;
    let panels = dashboard["panels"]
        .as_array()
        .context("the dashboard has no panels")?;
    Ok(panels
        .iter()
        .filter_map(|panel| panel["targets"].as_array())
        .flatten()
        .map(|target| text(target, "/expr").to_owned())
        .collect())
}

#[tokio::test]
#[ignore = "takes two minutes, and needs Prometheus: make long"]
async fn thirty_drains_raise_no_alert_and_fill_the_dashboard() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let admin = &scene.admin().clone();
    let gate = json!({ "featureGates": { "resourceUseMetrics": true } });
    scene.ready_with(&gate).await?;
    let mut follower = scene.replica(2).await?;
    follower.start()?;
    follower.ready().await?;
    is_answered(admin).await?;
    scene.probe_rarely();
    // The panel of the repairs has no series before the first repair.
    admin
        .delete(DAEMON_SET, "sriov-network-config-daemon")
        .await?;
    populate(admin).await?;
    let mut daemons = ConfigDaemons::default();
    roll_out(admin, &mut daemons, 4).await?;

    let api = Probe::new(scene.cluster.address(3), 19_090);
    let mut prometheus = Prometheus::start(api, [&scene.operator, &follower], None)?;
    prometheus.has_data("sum(up) == 2").await?;
    let ready = r#"sum(sriov_operator_objects{kind="SriovNetworkNodeState",ready="True"})"#;
    for num_vfs in [5, 6, 7] {
        roll_out(admin, &mut daemons, num_vfs).await?;
        prometheus.has_data(&format!("{ready} == {NODES}")).await?;
    }
    let drains = scene.operator.said("DrainCompleted")? + follower.said("DrainCompleted")?;
    ensure!(drains >= 30, "only {drains} drains are complete");

    let queries = dashboard_queries()?;
    for query in &queries {
        // The comparison drops NaN, which Grafana does not show.
        prometheus.has_data(&format!("({query}) > -Inf")).await?;
    }
    // Most alerts wait longer than this test, so a pending one fails too. The exceptions are
    // pending before the first scrape, and on a busy machine.
    for selector in [
        r#"alertstate="firing""#,
        r#"alertname!~"SriovOperator(NoLeader|WebhookSlow)""#,
    ] {
        let query = format!("count_over_time(ALERTS{{{selector}}}[1h])");
        let alerts = prometheus.query(&query).await?;
        ensure!(alerts.is_empty(), "{}", Value::from(alerts));
    }
    println!(
        "{drains} drains raised no alert, and {} queries had data",
        queries.len()
    );

    // This fault shows that the rules read the series of these replicas.
    let patch = json!({ "featureGates": { "unknown": true } });
    scene.reconfigure(&patch).await?;
    prometheus
        .has_data(r#"ALERTS{alertname="SriovOperatorConfigDegraded"}"#)
        .await
}

#[tokio::test]
#[ignore = "takes seven minutes, and needs Prometheus: make long"]
async fn a_lost_link_fires_its_alert_with_and_without_the_token() -> Result<()> {
    let mut rollout = Rollout::with_nodes(1, &[]).await?;
    rollout.until_ready().await?;
    let Rollout { scene, admin, .. } = &rollout;
    let mut servers = Vec::new();
    for (port, token, label) in [(19_090, Some(METRICS_TOKEN), "name"), (19_091, None, "id")] {
        let api = Probe::new(scene.cluster.address(3), port);
        servers.push((Prometheus::start(api, [&scene.operator], token)?, label));
    }
    let mut nics = admin.must_get(NODE_STATE, "w-0").await?["status"]["interfaces"].take();
    nics[0]["linkSpeed"] = "-1 Mb/s".into();
    admin
        .merge_status(NODE_STATE, "w-0", &json!({ "interfaces": nics }))
        .await?;
    let query =
        r#"ALERTS{alertname="SriovOperatorNodeImpaired",alertstate="firing",problem="NoLink"}"#;
    for (server, label) in &mut servers {
        let alert = eventually(Duration::from_secs(480), query, async || {
            server
                .query(query)
                .await?
                .pop()
                .context("the alert does not fire")
        });
        let labels = alert.await?["metric"].take();
        println!("{labels}");
        ensure!(labels[*label].is_string(), "{labels}");
        ensure!((labels["name"] == "w-0") == (*label == "name"), "{labels}");
    }
    Ok(())
}
