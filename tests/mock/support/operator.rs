//! A replica of the operator: all controllers as tasks of the test, without the webhook server. It
//! leads as soon as it starts.

use std::{collections::BTreeMap, sync::Arc};

use anyhow::{Context as _, Result};
use clap::Parser as _;
use serde_json::{Value, json};
use tokio::{sync::watch, task::JoinSet};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{
    NAMESPACE,
    gateway::Gateway,
    wait::{PATIENCE, eventually},
};
use crate::{
    controllers::{self, ControllerContext},
    k8s::lease::Leadership,
    settings::Settings,
    testing::controllers::start_context,
};

const IMAGES: [&str; 6] = [
    "sriov-network-config-daemon",
    "sriov-cni",
    "sriov-infiniband-cni",
    "ovs-cni",
    "rdma-cni",
    "sriov-device-plugin",
];

/// A replica, which can be running or stopped.
pub(crate) struct Operator {
    gateway: Gateway,
    /// The values of the flags, by their names.
    flags: BTreeMap<String, String>,
    /// See [`Self::keep_waits`].
    skips_settle_time: bool,
    process: Option<Process>,
}

/// A running replica. It ends when it is dropped.
struct Process {
    context: ControllerContext,
    _leads: watch::Sender<Leadership>,
    _tasks: JoinSet<()>,
    _ends: DropGuard,
}

impl Operator {
    pub(super) fn new(gateway: Gateway) -> Self {
        let mut operator = Self {
            gateway,
            flags: BTreeMap::new(),
            skips_settle_time: true,
            process: None,
        };
        operator.set("NAMESPACE", NAMESPACE);
        operator.set("CLUSTER_TYPE", "kubernetes");
        operator.set("RESOURCE_PREFIX", "openshift.io");
        for image in IMAGES {
            operator.argument(&format!("--{image}-image=example.com/{image}:test"));
        }
        operator
    }

    /// Sets the flag of an environment variable for the next start.
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        let flag = name.to_lowercase().replace('_', "-");
        self.argument(&format!("--{flag}={value}"));
    }

    /// Adds an argument such as `--flag=value` for the next start. It replaces an earlier value.
    pub(crate) fn argument(&mut self, argument: &str) {
        let (flag, value) = argument.split_once('=').unwrap();
        self.flags.insert(flag.to_owned(), value.to_owned());
    }

    /// Lets the first leader wait for a previous one too, as each later leader does.
    pub(crate) fn keep_waits(&mut self) {
        self.skips_settle_time = false;
    }

    /// Returns false if the chart would give this replica more permissions than the manifests do.
    pub(super) fn has_default_roles(&self) -> bool {
        self.flags["--cluster-type"] == "kubernetes"
            && !self.flags.contains_key("--sriov-dra-driver-image")
    }

    fn arguments(&self) -> Vec<String> {
        let flags = self.flags.iter();
        let flags = flags.map(|(flag, value)| format!("{flag}={value}"));
        std::iter::once("run".to_owned()).chain(flags).collect()
    }

    /// Returns a Deployment with the settings of this replica.
    pub(crate) fn deployment(&self) -> Value {
        let labels = json!({ "app.kubernetes.io/name": "sriov-operator" });
        let container = json!({
            "name": "operator", "image": "example.com/sriov-operator:test", "args": self.arguments(),
        });
        let pod =
            json!({ "metadata": { "labels": labels }, "spec": { "containers": [container] } });
        json!({
            "apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": { "name": "sriov-operator", "namespace": NAMESPACE },
            "spec": { "replicas": 1, "selector": { "matchLabels": labels }, "template": pod },
        })
    }

    pub(crate) fn start(&mut self) -> Result<()> {
        let mut arguments = self.arguments();
        if std::mem::take(&mut self.skips_settle_time) {
            arguments.push("--leader-settle-time=0s".to_owned());
        }
        let settings = Arc::new(Settings::try_parse_from(arguments)?);
        let (ended, mut tasks) = (CancellationToken::new(), JoinSet::new());
        let client = self.gateway.client("sriov-operator", Some(ended.clone()));
        let context = start_context(client, &settings, &mut tasks);
        let (leads, leadership) = watch::channel(Leadership::Leading);
        for (_, controller) in controllers::tasks(&context, &leadership, &ended) {
            tasks.spawn(controller);
        }
        self.process = Some(Process {
            context,
            _leads: leads,
            _tasks: tasks,
            _ends: ended.drop_guard(),
        });
        Ok(())
    }

    /// Waits until the caches are filled.
    pub(crate) async fn ready(&mut self) -> Result<()> {
        let stores = &self.context()?.cluster;
        eventually(PATIENCE, "the operator to be ready", async || {
            let filled = stores.check_filled();
            filled.ok().context("a cache is not filled")
        })
        .await
    }

    /// Ends the replica at once. Its requests that are under way do not arrive.
    pub(crate) fn kill(&mut self) {
        self.process = None;
    }

    /// Does the same, because this replica has neither a Lease nor calls to finish.
    #[expect(clippy::unused_async, reason = "the test of a real replica waits")]
    pub(crate) async fn stop(&mut self) -> Result<()> {
        let process = self.process.take();
        process.map(drop).context("the operator is not started")
    }

    /// Returns the value of a metric by its name with labels.
    #[expect(clippy::unused_async, reason = "the test of a real replica scrapes")]
    pub(crate) async fn metric(&self, name: &str) -> Result<Option<f64>> {
        let text = self.context()?.metrics.encode()?;
        let value = text.lines().find_map(|line| line.strip_prefix(name));
        Ok(value.map(str::trim).map(str::parse).transpose()?)
    }

    fn context(&self) -> Result<&ControllerContext> {
        let process = self.process.as_ref();
        Ok(&process.context("the operator is not started")?.context)
    }
}
