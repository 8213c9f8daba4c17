//! The environment of most tests: a cluster with the installed operator and some nodes, one
//! replica, and the proxy. At the end, it prints the log of the replica, which the test runner
//! shows for a failed test.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::audit::Call;
use super::cluster::Cluster;
use super::final_state::check_final_phases;
use super::kinds::{CONFIG, DAEMON_SET, MUTATING, VALIDATING, text};
use super::load::is_answered;
use super::operator::Operator;
use super::proxy::{PROBED_OFTEN, PROBED_RARELY, Pod, ServiceProxy};
use super::user::{DeniedBy, User};
pub(crate) use super::wait::PATIENCE;
use super::wait::{eventually, within};
use super::workload::Workload;
use super::{manifests, world};

/// The webhook configuration of the injector, in the format of [`Scene::webhooks`].
pub(crate) const INJECTOR_WEBHOOK: &[&str] =
    &["MutatingWebhookConfiguration network-resources-injector-config"];
/// The two webhook configurations of the operator webhook.
pub(crate) const OPERATOR_WEBHOOKS: &[&str] = &[
    "MutatingWebhookConfiguration sriov-operator-webhook-config",
    "ValidatingWebhookConfiguration sriov-operator-webhook-config",
];
/// All three webhook configurations.
pub(crate) const BOTH_WEBHOOKS: [&str; 3] = [
    INJECTOR_WEBHOOK[0],
    OPERATOR_WEBHOOKS[0],
    OPERATOR_WEBHOOKS[1],
];
/// A cluster and one replica.
pub(crate) struct Scene {
    // The fields are dropped in this order.
    pub(crate) operator: Operator,
    proxy: ServiceProxy,
    pub(crate) cluster: Cluster,
    /// Whether the test runs no webhook server, so that the operator repeats its dry runs.
    pub(crate) lacks_webhook_server: bool,
    /// Whether the scene prints no log when it is dropped. Only tests hide the output of a success.
    pub(crate) is_quiet: bool,
}

impl Scene {
    /// Returns a cluster with the installed operator and some nodes. The operator is not started.
    pub(crate) async fn installed() -> Result<Self> {
        Self::without_waits(Cluster::seeded().await?).await
    }

    /// Returns a cluster with the installed operator and nothing else.
    pub(crate) async fn empty() -> Result<Self> {
        Self::without_waits(Cluster::installed().await?).await
    }

    async fn without_waits(cluster: Cluster) -> Result<Self> {
        let mut scene = Self::beside(cluster).await?;
        scene.operator.skip_waits();
        Ok(scene)
    }

    /// Installs the operator and creates the nodes on a cluster of its own.
    pub(crate) async fn on(cluster: Cluster) -> Result<Self> {
        let scene = Self::bare(cluster).await?;
        world::load(scene.admin(), &world::seeds()?).await?;
        Ok(scene)
    }

    /// Installs the operator without nodes.
    pub(crate) async fn bare(cluster: Cluster) -> Result<Self> {
        manifests::install(cluster.admin()).await?;
        Self::beside(cluster).await
    }

    /// Creates a replica on a cluster where everything is installed. The replica is not started.
    pub(crate) async fn beside(cluster: Cluster) -> Result<Self> {
        Self::probed(cluster, PROBED_OFTEN).await
    }

    /// Does the same with rare readiness probes, for measurements.
    #[allow(dead_code, reason = "only the bench asks for it")]
    pub(crate) async fn calm(cluster: Cluster) -> Result<Self> {
        Self::probed(cluster, PROBED_RARELY).await
    }

    async fn probed(cluster: Cluster, every: Duration) -> Result<Self> {
        let proxy = ServiceProxy::start(cluster.admin().client(), every);
        let operator = cluster.operator(1).await?;
        proxy.add(operator.pod());
        Ok(Self {
            operator,
            proxy,
            cluster,
            lacks_webhook_server: false,
            is_quiet: false,
        })
    }

    /// Starts the operator without a config.
    pub(crate) async fn running() -> Result<Self> {
        let mut scene = Self::installed().await?;
        scene.operator.start()?;
        scene.operator.ready().await?;
        Ok(scene)
    }

    /// Starts the operator, and waits until the API server calls both webhooks.
    pub(crate) async fn registered() -> Result<Self> {
        Self::installed().await?.register().await
    }

    /// Does the same for a scene whose operator is not started.
    pub(crate) async fn register(mut self) -> Result<Self> {
        self.configure(&both_webhooks()).await?;
        self.operator.start()?;
        self.is_ready().await?;
        self.is_called().await?;
        Ok(self)
    }

    /// Waits until the API server calls all three webhooks. It reads a new configuration later than
    /// the operator reports `Ready`.
    pub(crate) async fn is_called(&self) -> Result<()> {
        self.is_validating().await?;
        is_answered(self.admin()).await
    }

    /// Waits until the API server calls the validating webhook.
    pub(crate) async fn is_validating(&self) -> Result<()> {
        let other = world::custom(CONFIG, "other", &json!({}));
        eventually(PATIENCE, "the validating webhook", async || {
            let answer = self.admin().ask_create(&other).await?;
            ensure!(answer.denied_by() == Some(DeniedBy::Webhook), "{answer:?}");
            Ok(())
        })
        .await
    }

    /// Probes the readiness as rarely as a kubelet from now on. A replica that is unready for a
    /// moment gets no calls for some seconds then.
    #[allow(dead_code, reason = "not every test binary has outages")]
    pub(crate) fn probe_rarely(&self) {
        self.proxy.probe_every(PROBED_RARELY);
    }

    /// Returns the cluster administrator.
    pub(crate) fn admin(&self) -> &User {
        self.cluster.admin()
    }

    /// Creates another replica behind the Services, which is not started. The first one has
    /// number 1.
    pub(crate) async fn replica(&self, number: u8) -> Result<Operator> {
        let operator = self.cluster.operator(number).await?;
        self.proxy.add(operator.pod());
        Ok(operator)
    }

    /// Waits until the Services lead to this replica, and no longer to the first one.
    pub(crate) async fn is_served_by(&self, replica: &Operator) -> Result<()> {
        eventually(PATIENCE, "the proxy to know the replicas", async || {
            ensure!(
                self.proxy.is_ready(replica.pod().ip),
                "the replica is not ready"
            );
            ensure!(
                !self.proxy.is_ready(self.operator.pod().ip),
                "the first replica is ready"
            );
            Ok(())
        })
        .await
    }

    /// Runs a pod of a deployed DaemonSet behind the Services, and sets the status of the DaemonSet
    /// after the pod is ready.
    pub(crate) async fn run_pod_of(&self, name: &str, number: u8) -> Result<Workload> {
        let daemon_set = eventually(PATIENCE, &format!("DaemonSet {name}"), async || {
            self.admin().must_get(DAEMON_SET, name).await
        })
        .await?;
        let mut workload = self.cluster.pod_of(&daemon_set, number).await?;
        self.proxy.add(workload.pod());
        workload.ready().await?;
        eventually(PATIENCE, "the proxy to know the pod", async || {
            ensure!(self.proxy.is_ready(workload.pod().ip), "it is not ready");
            Ok(())
        })
        .await?;
        let status = json!({
            "currentNumberScheduled": 1,
            "desiredNumberScheduled": 1,
            "numberMisscheduled": 0,
            "numberReady": 1,
        });
        self.admin().merge_status(DAEMON_SET, name, &status).await?;
        Ok(workload)
    }

    /// Adds a pod behind the Services.
    pub(crate) fn add(&self, pod: Pod) {
        self.proxy.add(pod);
    }

    /// Removes the pod. It still answers the calls in progress.
    pub(crate) fn remove(&self, pod: &Pod) {
        self.proxy.remove(pod.ip);
    }

    /// Waits until the Services no longer lead to the first replica.
    pub(crate) async fn has_no_endpoint(&self) -> Result<()> {
        eventually(PATIENCE, "the proxy to forget the replica", async || {
            ensure!(!self.proxy.is_ready(self.operator.pod().ip), "it is ready");
            Ok(())
        })
        .await
    }

    /// Returns the registered webhook configurations as kind and name.
    pub(crate) async fn webhooks(&self) -> Result<Vec<String>> {
        let mut names = Vec::new();
        for kind in [MUTATING, VALIDATING] {
            for object in self.admin().list(kind).await? {
                let name = text(&object, "/metadata/name").to_owned();
                names.push(format!("{} {name}", kind.name));
            }
        }
        names.sort();
        Ok(names)
    }

    /// Waits until exactly these webhook configurations are registered.
    pub(crate) async fn has_webhooks(&self, expected: &[&str]) -> Result<()> {
        let mut expected = expected.to_vec();
        expected.sort_unstable();
        eventually(PATIENCE, "the webhook configurations", async || {
            let actual = self.webhooks().await?;
            ensure!(actual == expected, "registered are {actual:?}");
            Ok(())
        })
        .await
    }

    /// Returns all objects of the operator with their resource versions.
    pub(crate) async fn objects(&self) -> Result<BTreeMap<String, String>> {
        world::inventory(self.admin()).await
    }

    /// Waits until the config is deleted, and only the objects in `before` exist.
    pub(crate) async fn is_as_before(&self, before: &BTreeMap<String, String>) -> Result<()> {
        eventually(PATIENCE, "everything to be deleted", async || {
            let config = self.admin().get(CONFIG, "default").await?;
            ensure!(config.is_none(), "the config still exists: {config:?}");
            let mut left = self.objects().await?;
            left.retain(|name, _| !before.contains_key(name));
            ensure!(
                left.is_empty(),
                "these objects still exist: {:?}",
                left.keys()
            );
            Ok(())
        })
        .await
    }

    /// Returns the requests of the operator, except watches, requests for Leases, and writes of
    /// Events. Without a webhook server, the failed tests of the webhooks do not count either.
    pub(crate) fn requests(&self) -> Result<Vec<Call>> {
        let mut calls = self.cluster.calls()?;
        calls.retain(|call| {
            call.verb != "watch"
                && !call.uri.contains("/leases")
                && !(call.is_write() && call.uri.contains("/events"))
        });
        if self.lacks_webhook_server {
            calls.retain(|call| !call.is_failed_webhook_test());
        }
        Ok(calls)
    }

    /// Returns the writes of the operator, except those of Leases.
    pub(crate) fn writes(&self) -> Result<Vec<Call>> {
        let mut calls = self.cluster.calls()?;
        calls.retain(Call::is_write);
        Ok(calls)
    }

    async fn wait_for_final_phases(&self) -> Result<()> {
        let check = async || check_final_phases(self.admin()).await;
        eventually(PATIENCE, "the final phases", check).await
    }

    /// Waits until the operator writes nothing for a while, not even Events. Returns the number of
    /// writes until then.
    pub(crate) async fn settled_writes(&self) -> Result<usize> {
        self.wait_for_final_phases().await?;
        let mut before = self.writes()?.len();
        within(PATIENCE, "the end of the writes", async || {
            tokio::time::sleep(Duration::from_secs(2)).await;
            let writes = self.writes()?;
            let since = &writes[before.min(writes.len())..];
            before = writes.len();
            ensure!(since.is_empty(), "the last writes are {since:?}");
            Ok(before)
        })
        .await
    }

    /// Returns the current number of requests.
    pub(crate) fn mark(&self) -> Result<Mark> {
        Ok(Mark {
            requests: self.requests()?.len(),
            repeated_lists: self.operator.said("the version is too old")?,
        })
    }

    /// Fails unless the operator becomes idle and sends no requests for a while. Watches and
    /// requests for Leases and Events do not count, unless they are denied or their kind is
    /// unknown.
    pub(crate) async fn is_quiet(&self, why: &str) -> Result<()> {
        let mark = self.wait_until_idle(why).await?;
        self.stays_quiet(&mark, why).await
    }

    /// Fails if the operator has sent a request since the mark, or sends one for a while.
    pub(crate) async fn stays_quiet(&self, mark: &Mark, why: &str) -> Result<()> {
        tokio::time::sleep(Duration::from_secs(4)).await;
        let mut since = self.requests()?.split_off(mark.requests);
        // An API server that has just started ends older watches with an error.
        for _ in mark.repeated_lists..self.mark()?.repeated_lists {
            let listed = since.iter().position(|call| call.verb == "list");
            listed.map(|listed| since.remove(listed));
        }
        ensure!(
            since.is_empty(),
            "{why} the operator sent unexpected requests: {since:?}"
        );
        Ok(())
    }

    /// Waits for writes that follow the condition, such as Events and Secrets.
    async fn wait_until_idle(&self, why: &str) -> Result<Mark> {
        self.wait_for_final_phases().await?;
        let start = Instant::now();
        let mut before = self.mark()?;
        loop {
            tokio::time::sleep(Duration::from_secs(2)).await;
            let now = self.mark()?;
            if now.requests == before.requests {
                return Ok(now);
            }
            let since = self.requests()?.split_off(before.requests);
            ensure!(
                start.elapsed() < PATIENCE,
                "{why} the operator continues to send requests: {since:?}"
            );
            before = now;
        }
    }

    /// Fails if a role denied a request of the operator.
    pub(crate) fn was_allowed_everything(&self) -> Result<()> {
        let mut calls = self.cluster.calls()?;
        calls.retain(Call::is_forbidden);
        ensure!(calls.is_empty(), "the roles do not allow {calls:?}");
        Ok(())
    }
}

impl Drop for Scene {
    fn drop(&mut self) {
        if self.is_quiet {
            return;
        }
        eprintln!("{}", self.cluster.describe());
        eprintln!("the end of the operator's log:\n{}", self.operator.log(60));
        if let Err(error) = self.was_allowed_everything() {
            eprintln!("{error}");
        }
    }
}

/// The number of requests at a point in time.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Mark {
    /// The number of requests, except watches and requests for Leases and Events.
    requests: usize,
    /// The number of new lists of the caches.
    repeated_lists: usize,
}

/// Returns a config that enables both webhooks.
pub(crate) fn both_webhooks() -> Value {
    json!({ "enableInjector": true, "enableOperatorWebhook": true, "logLevel": 2 })
}
