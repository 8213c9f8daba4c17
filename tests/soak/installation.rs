//! The cluster of the soak test: its nodes, two replicas with short certificate lifetimes, the
//! proxy, and the changes of the config.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::history::{Fact, History};
use crate::model::{self, NETWORKS, NODES, node_name};
use crate::results::Results;
use crate::schedule;
use crate::support::cluster::Cluster;
use crate::support::issuer::CONFIGURATIONS;
use crate::support::kinds::{CONFIG, CONFIG_MAP, NODE_STATE};
use crate::support::load::is_answered;
use crate::support::operator::Operator;
use crate::support::proxy::{PROBED_OFTEN, ServiceProxy};
use crate::support::user::{DeniedBy, User};
use crate::support::wait::eventually;
use crate::support::{manifests, world};

const PATIENCE: Duration = Duration::from_secs(60);
/// The time between two changes of the config.
const CHANGE_EVERY: Duration = Duration::from_secs(5);
const ARGUMENTS: [&str; 4] = [
    "--rotation-settle-time=2s",
    "--leader-elect-lease-duration=4s",
    "--leader-elect-renew-deadline=3s",
    "--leader-elect-retry-period=1s",
];

/// The cluster, the proxy and the replicas.
pub(crate) struct Installation {
    // The fields are dropped in this order.
    pub(crate) replicas: [Operator; 2],
    _proxy: ServiceProxy,
    pub(crate) cluster: Cluster,
}

impl Installation {
    /// Waits until both replicas are ready, both webhooks are registered, and the cluster has the
    /// first state of the model. The certificate lifetime depends on the duration of the run.
    pub(crate) async fn prepare(length: Duration) -> Result<Self> {
        let cluster = Cluster::boot().await?;
        let admin = cluster.admin().clone();
        manifests::install(&admin).await?;
        world::load(&admin, &world::seeds()?).await?;
        for number in 0..NODES {
            let state = json!({
                "apiVersion": NODE_STATE.api_version,
                "kind": NODE_STATE.name,
                "metadata": { "name": node_name(number), "namespace": crate::support::NAMESPACE },
                "spec": {},
                "status": model::node_status(64),
            });
            world::load(&admin, &[model::node(number), state]).await?;
        }
        for number in (0..NETWORKS).step_by(2) {
            admin.create(&model::nad(number, "one")).await?;
        }
        let mut replicas = [cluster.operator(1).await?, cluster.operator(2).await?];
        let proxy = ServiceProxy::start(admin.client(), PROBED_OFTEN);
        let spec = json!({ "enableInjector": true, "enableOperatorWebhook": true, "logLevel": 0 });
        admin.create(&world::config(&spec)).await?;
        for replica in &mut replicas {
            let lasts = schedule::ca_lifetime(length);
            replica.argument(&format!("--ca-lifetime={lasts}s"));
            replica.argument(&format!("--certificate-lifetime={}s", lasts * 4 / 5));
            for argument in ARGUMENTS {
                replica.argument(argument);
            }
            for image in [
                "METRICS_EXPORTER_IMAGE",
                "METRICS_EXPORTER_KUBE_RBAC_PROXY_IMAGE",
            ] {
                replica.set(image, "example.com/metrics-exporter:test");
            }
            proxy.add(replica.pod());
            replica.start()?;
        }
        for replica in &mut replicas {
            replica.ready().await?;
        }
        eventually(PATIENCE, "both webhooks", async || {
            for (kind, name) in CONFIGURATIONS {
                admin.must_get(kind, name).await?;
            }
            admin.must_get(CONFIG_MAP, "nri-control-switches").await?;
            let config = admin.must_get(CONFIG, "default").await?;
            let ready = world::condition(&config, "Ready")?;
            ensure!(ready["status"] == "True", "{ready}");
            // The API server reads a new webhook configuration later than the operator reports
            // `Ready`.
            let other = world::custom(CONFIG, "other", &json!({}));
            let answer = admin.ask_create(&other).await?;
            ensure!(answer.denied_by() == Some(DeniedBy::Webhook), "{answer:?}");
            Ok(())
        })
        .await?;
        is_answered(&admin).await?;
        Ok(Self {
            replicas,
            _proxy: proxy,
            cluster,
        })
    }
}

/// Returns the changes of the config in their order, with the facts that each change affects. No
/// change removes a node.
fn settings() -> Vec<(&'static [Fact], bool, Value)> {
    let worker = "node-role.kubernetes.io/worker";
    let webhook = &[Fact::Defaulting, Fact::Validation];
    let injector = &[Fact::Injector];
    vec![
        (&[], true, json!({ "logLevel": 1 })),
        (
            &[],
            true,
            json!({ "configDaemonNodeSelector": { worker: "", "kubernetes.io/os": "linux" } }),
        ),
        (injector, false, json!({ "enableInjector": false })),
        (injector, true, json!({ "enableInjector": true })),
        (
            &[],
            true,
            json!({ "featureGates": { "metricsExporter": true } }),
        ),
        (&[], true, json!({ "configDaemonEnvVars": { "SOAK": "1" } })),
        (&[], true, json!({ "useCDI": true, "logLevel": 0 })),
        (webhook, false, json!({ "enableOperatorWebhook": false })),
        (webhook, true, json!({ "enableOperatorWebhook": true })),
        (
            &[],
            true,
            json!({
                "configDaemonNodeSelector": null,
                "featureGates": null,
                "configDaemonEnvVars": null,
                "useCDI": null,
            }),
        ),
    ]
}

/// The running changes of the config. They stop when this is dropped.
pub(crate) struct ConfigChanges {
    stop: Arc<AtomicBool>,
    count: Arc<AtomicUsize>,
    tasks: JoinSet<()>,
}

impl ConfigChanges {
    /// Starts the changes.
    pub(crate) fn start(admin: &User, history: &Arc<History>, results: &Arc<Results>) -> Self {
        let (stop, count) = (Arc::default(), Arc::default());
        let mut tasks = JoinSet::new();
        tasks.spawn(change_config(
            admin.clone(),
            Arc::clone(history),
            Arc::clone(results),
            Arc::clone(&stop),
            Arc::clone(&count),
        ));
        Self { stop, count, tasks }
    }

    /// Returns the number of changes.
    pub(crate) fn count(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// Stops the changes, and enables both webhooks.
    pub(crate) async fn stop(mut self, admin: &User) -> Result<()> {
        self.stop.store(true, Ordering::Relaxed);
        while self.tasks.join_next().await.is_some() {}
        let on = json!({ "spec": { "enableInjector": true, "enableOperatorWebhook": true } });
        eventually(PATIENCE, "both webhooks to be enabled", async || {
            admin.merge(CONFIG, "default", &on).await.map(drop)
        })
        .await
    }
}

async fn change_config(
    admin: User,
    history: Arc<History>,
    results: Arc<Results>,
    stop: Arc<AtomicBool>,
    count: Arc<AtomicUsize>,
) {
    for (switched, on, spec) in settings().into_iter().cycle() {
        let requested = Instant::now();
        for fact in switched {
            history.changing(*fact);
        }
        let patch = json!({ "spec": spec });
        loop {
            let tried = Instant::now();
            let Err(error) = admin.merge(CONFIG, "default", &patch).await else {
                break;
            };
            results.failed(tried, Instant::now(), &format!("the config: {error:#}"));
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        for fact in switched {
            history.changed(*fact, requested, json!(on));
        }
        count.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(CHANGE_EVERY).await;
        if stop.load(Ordering::Relaxed) {
            return;
        }
    }
}
