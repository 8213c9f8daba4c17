//! A replica of the operator: the real program with its own address, like a pod, and with the token
//! of its ServiceAccount.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use http::Method;
use kube::config::Kubeconfig;
use serde_json::{Value, json};

use super::dockerfile::FinalStage;
use super::helm::environment;
use super::kinds::text;
use super::probe::Probe;
use super::process::{Launch, Process, tail};
use super::proxy::{Pod, SERVICE_PORT};
use super::user::User;
use super::wait::{PATIENCE, eventually};
use super::{NAMESPACE, SERVICE_ACCOUNT};

/// The token with which a scrape gets the names of objects.
pub(crate) const METRICS_TOKEN: &str = "token-of-the-tests";
/// The webhook port of a replica with its own address.
pub(crate) const WEBHOOK_PORT: u16 = 19_443;
/// The variable with the port of the Services of the webhooks.
pub(crate) const PORT_VARIABLE: &str = "PORT_OF_WEBHOOK_SERVICES";
/// The images in the rendered objects. Nothing pulls them.
const IMAGES: [(&str, &str); 8] = [
    (
        "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE",
        "example.com/sriov-network-config-daemon:test",
    ),
    ("SRIOV_CNI_IMAGE", "example.com/sriov-cni:test"),
    (
        "SRIOV_INFINIBAND_CNI_IMAGE",
        "example.com/ib-sriov-cni:test",
    ),
    ("OVS_CNI_IMAGE", "example.com/ovs-cni:test"),
    ("RDMA_CNI_IMAGE", "example.com/rdma-cni:test"),
    (
        "SRIOV_DEVICE_PLUGIN_IMAGE",
        "example.com/sriov-device-plugin:test",
    ),
    (
        "NETWORK_RESOURCES_INJECTOR_IMAGE",
        "example.com/sriov-operator:test",
    ),
    (
        "SRIOV_NETWORK_WEBHOOK_IMAGE",
        "example.com/sriov-operator:test",
    ),
];

/// The ports of a replica.
#[derive(Clone, Copy)]
struct Ports {
    webhook: u16,
    health: u16,
    metrics: u16,
}

impl Ports {
    /// The ports of a replica with its own address.
    const OWN: Self = Self {
        webhook: WEBHOOK_PORT,
        health: 18_081,
        metrics: 18_080,
    };

    /// Returns ports that are free on all addresses of this machine.
    fn free() -> Result<Self> {
        let listen = || TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0));
        // All ports are open at the same time, so that they differ.
        let taken = [listen()?, listen()?, listen()?];
        let [webhook, health, metrics] = taken.each_ref().map(TcpListener::local_addr);
        Ok(Self {
            webhook: webhook?.port(),
            health: health?.port(),
            metrics: metrics?.port(),
        })
    }
}

/// A replica, which can be running or stopped.
pub(crate) struct Operator {
    name: String,
    address: Ipv4Addr,
    webhook_host: Ipv4Addr,
    ports: Ports,
    kubeconfig: PathBuf,
    log: PathBuf,
    environment: Vec<(String, String)>,
    arguments: Vec<String>,
    /// See [`Self::skip_waits`].
    skips_waits: bool,
    has_run: bool,
    process: Option<Process>,
}

impl Operator {
    /// Creates a replica for the cluster of the kubeconfig. Its files are in `directory`, which
    /// must exist longer.
    pub(crate) async fn new(
        admin: &User,
        admin_kubeconfig: &str,
        directory: &Path,
        address: Ipv4Addr,
    ) -> Result<Self> {
        let name = format!("operator-{}", address.octets()[3]);
        let kubeconfig = directory.join(format!("{name}.kubeconfig"));
        let own = account_kubeconfig(admin, admin_kubeconfig, SERVICE_ACCOUNT).await?;
        std::fs::write(&kubeconfig, own)?;
        let mut environment = FinalStage::read()?.environment;
        environment.extend(
            IMAGES
                .iter()
                .map(|(name, image)| ((*name).to_owned(), (*image).to_owned())),
        );
        let token_file = directory.join("metrics-token");
        std::fs::write(&token_file, format!("{METRICS_TOKEN}\n"))?;
        for (name, value) in [
            ("METRICS_TOKEN_FILE", &*token_file.to_string_lossy()),
            ("NAMESPACE", NAMESPACE),
            ("CLUSTER_TYPE", "kubernetes"),
            ("RESOURCE_PREFIX", "openshift.io"),
            (PORT_VARIABLE, &SERVICE_PORT.to_string()),
        ] {
            environment.push((name.to_owned(), value.to_owned()));
        }
        // A replica on the general loopback address represents one that is called from other
        // machines.
        let (webhook_host, ports) = if address == Ipv4Addr::LOCALHOST {
            (Ipv4Addr::UNSPECIFIED, Ports::free()?)
        } else {
            (address, Ports::OWN)
        };
        Ok(Self {
            log: directory.join(format!("{name}.log")),
            name,
            address,
            webhook_host,
            ports,
            kubeconfig,
            environment,
            arguments: Vec::new(),
            skips_waits: false,
            has_run: false,
            process: None,
        })
    }

    /// Sets an environment variable for the next start.
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        self.environment.retain(|(known, _)| known != name);
        self.environment.push((name.to_owned(), value.to_owned()));
    }

    /// Sets the variables of a Deployment for the next start, except those that name its pod.
    pub(crate) fn set_environment_of(&mut self, deployment: &Value) -> Result<()> {
        for (name, value) in environment(&deployment["spec"]["template"]["spec"])? {
            if !["NAMESPACE", "POD_NAME"].contains(&name.as_str()) {
                self.set(&name, &value);
            }
        }
        Ok(())
    }

    /// Sets the images of the metrics exporter for the next start.
    pub(crate) fn set_exporter_images(&mut self) {
        self.set(
            "METRICS_EXPORTER_IMAGE",
            "example.com/metrics-exporter:test",
        );
        self.set(
            "METRICS_EXPORTER_KUBE_RBAC_PROXY_IMAGE",
            "example.com/kube-rbac-proxy:test",
        );
    }

    /// Returns a Deployment with the settings of this replica. Without controllers, it has no pods.
    pub(crate) fn deployment(&self) -> Value {
        let variables = self.environment.iter();
        let variables: Vec<Value> = variables
            .map(|(name, value)| json!({ "name": name, "value": value }))
            .collect();
        let mut arguments = vec!["run".to_owned()];
        arguments.extend(self.arguments.iter().cloned());
        let labels = json!({ "app.kubernetes.io/name": "sriov-operator" });
        let container = json!({
            "name": "operator", "image": "example.com/sriov-operator:test", "args": arguments, "env": variables,
        });
        json!({
            "apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": { "name": "sriov-operator", "namespace": NAMESPACE },
            "spec": {
                "selector": { "matchLabels": labels },
                "template": { "metadata": { "labels": labels }, "spec": { "containers": [container] } },
            },
        })
    }

    /// Adds an argument for the next start. It replaces an earlier value of the same flag.
    pub(crate) fn argument(&mut self, argument: &str) {
        self.arguments.retain(|known| flag(known) != flag(argument));
        self.arguments.push(argument.to_owned());
    }

    /// Skips the waits that only other replicas and earlier backends need: the shutdown delay, and
    /// at the first start the wait for a previous leader.
    pub(crate) fn skip_waits(&mut self) {
        self.skips_waits = true;
    }

    /// Waits as long as in a real cluster.
    pub(crate) fn keep_waits(&mut self) {
        self.skips_waits = false;
    }

    /// Returns the pod for the Services.
    pub(crate) fn pod(&self) -> Pod {
        let label = (
            "app.kubernetes.io/name".to_owned(),
            "sriov-operator".to_owned(),
        );
        Pod {
            ip: self.address,
            labels: [label].into(),
            ports: [("webhook".to_owned(), self.ports.webhook)].into(),
            probe: self.health(),
        }
    }

    /// Starts the process. `PREVIOUS_OPERATOR` can name the program of a release for the first
    /// start, so that a restart is an upgrade.
    pub(crate) fn start(&mut self) -> Result<()> {
        let program = match std::env::var_os("PREVIOUS_OPERATOR") {
            Some(previous) if !self.has_run => previous.into(),
            _ => binary()?,
        };
        self.start_program(&program)
    }

    pub(crate) fn start_program(&mut self, program: &Path) -> Result<()> {
        let mut arguments = vec![
            "run".to_owned(),
            format!("--kubeconfig={}", self.kubeconfig.display()),
            format!(
                "--webhook-bind-address={}:{}",
                self.webhook_host, self.ports.webhook
            ),
            format!(
                "--health-probe-bind-address={}:{}",
                self.address, self.ports.health
            ),
            format!(
                "--metrics-bind-address={}:{}",
                self.address, self.ports.metrics
            ),
        ];
        arguments.extend(self.arguments.iter().cloned());
        let is_first = !std::mem::replace(&mut self.has_run, true);
        for (wait, is_needless) in [
            ("--shutdown-delay=0s", true),
            ("--leader-settle-time=0s", is_first),
        ] {
            let is_set = arguments.iter().any(|known| flag(known) == flag(wait));
            if self.skips_waits && is_needless && !is_set {
                arguments.push(wait.to_owned());
            }
        }
        self.process = Some(Process::start(Launch {
            name: &self.name,
            program,
            arguments,
            environment: self.environment.clone(),
            log: self.log.clone(),
        })?);
        Ok(())
    }

    /// Waits until the readiness probe succeeds. Fails if the process ends.
    pub(crate) async fn ready(&mut self) -> Result<()> {
        self.ready_with_patience(PATIENCE).await
    }

    /// Like [`Self::ready`], but the probe may give the same answer for this time.
    pub(crate) async fn ready_with_patience(&mut self, patience: Duration) -> Result<()> {
        let probe = self.health();
        let process = self
            .process
            .as_mut()
            .context("the operator is not started")?;
        eventually(patience, "the operator to be ready", async || {
            if process.check_running().is_err() {
                return Ok(());
            }
            probe.ready().await
        })
        .await?;
        process.check_running()
    }

    /// Returns a client with the account of the operator.
    #[allow(dead_code, reason = "only the benchmark asks for it")]
    pub(crate) async fn account(&self) -> Result<User> {
        let kubeconfig = std::fs::read_to_string(&self.kubeconfig)?;
        Ok(User::new(super::control_plane::client(&kubeconfig).await?))
    }

    /// Uses the API server of this kubeconfig from the next start on, with the same token.
    pub(crate) fn reach(&mut self, server: &str) -> Result<()> {
        let mut config: serde_json::Value =
            serde_json::from_str(&std::fs::read_to_string(&self.kubeconfig)?)?;
        config["clusters"][0]["cluster"] = json!({ "server": server });
        std::fs::write(&self.kubeconfig, config.to_string())?;
        Ok(())
    }

    /// Uses the account of this kubeconfig from the next start on.
    pub(crate) fn use_kubeconfig(&mut self, path: &Path) {
        path.clone_into(&mut self.kubeconfig);
    }

    /// Reads the token from this file from the next start on.
    pub(crate) fn token_file(&mut self, path: &Path) -> Result<()> {
        let mut config: serde_json::Value =
            serde_json::from_str(&std::fs::read_to_string(&self.kubeconfig)?)?;
        config["users"][0]["user"] = json!({ "tokenFile": path });
        std::fs::write(&self.kubeconfig, config.to_string())?;
        Ok(())
    }

    /// Sends a signal by its short name, such as `TERM`.
    pub(crate) fn signal(&self, signal: &str) -> Result<()> {
        let process = self.process.as_ref();
        process
            .context("the operator is not started")?
            .signal(signal)
    }

    /// Returns the number of open files.
    pub(crate) fn open_files(&self) -> Result<usize> {
        let process = self.process.as_ref();
        let id = process.context("the operator is not started")?.id();
        Ok(std::fs::read_dir(format!("/proc/{id}/fd"))?.count())
    }

    /// Returns the webhook address.
    pub(crate) fn webhook(&self) -> SocketAddr {
        SocketAddr::from((self.address, self.ports.webhook))
    }

    /// Returns the value of a metric by its name with labels.
    pub(crate) async fn metric(&self, name: &str) -> Result<Option<f64>> {
        let (code, text) = Probe::new(self.address, self.ports.metrics)
            .scrape(METRICS_TOKEN)
            .await?;
        ensure!(code == 200, "/metrics answered {code}");
        let value = text.lines().find_map(|line| line.strip_prefix(name));
        Ok(value.map(str::trim).map(str::parse).transpose()?)
    }

    /// Stops the process like a kubelet, and waits for its end.
    pub(crate) async fn stop(&mut self) -> Result<ExitStatus> {
        let mut process = self.process.take().context("the operator is not started")?;
        process.signal("TERM")?;
        process.ended(Duration::from_secs(40)).await
    }

    /// Kills the process.
    pub(crate) fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill();
        }
    }

    /// Waits until the process ends by itself.
    pub(crate) async fn ended(&mut self, within: Duration) -> Result<ExitStatus> {
        let process = self
            .process
            .as_mut()
            .context("the operator is not started")?;
        process.ended(within).await
    }

    /// Returns the last lines of the log.
    pub(crate) fn log(&self, lines: usize) -> String {
        tail(&self.log, lines)
    }

    /// Returns the number of log lines that contain a text.
    pub(crate) fn said(&self, text: &str) -> Result<usize> {
        let log = std::fs::read_to_string(&self.log)?;
        Ok(log.lines().filter(|line| line.contains(text)).count())
    }

    /// Returns the process id.
    #[allow(dead_code, reason = "the demo does not ask for it")]
    pub(crate) fn process_id(&self) -> Result<u32> {
        let process = self
            .process
            .as_ref()
            .context("the operator is not started")?;
        Ok(process.id())
    }

    /// Returns the metrics endpoint.
    pub(crate) fn metrics(&self) -> Probe {
        Probe::new(self.address, self.ports.metrics)
    }

    /// Returns the health endpoint.
    pub(crate) fn health(&self) -> Probe {
        Probe::new(self.address, self.ports.health)
    }
}

/// Returns the flag of an argument such as `--flag=value`.
fn flag(argument: &str) -> &str {
    argument.split_once('=').map_or(argument, |(flag, _)| flag)
}

/// Returns a kubeconfig with the token of a ServiceAccount in the operator's namespace.
pub(crate) async fn account_kubeconfig(
    admin: &User,
    admin_kubeconfig: &str,
    account: &str,
) -> Result<String> {
    let spec = json!({ "expirationSeconds": 86_400 });
    with_token(admin_kubeconfig, &token(admin, account, &spec).await?)
}

/// Returns a kubeconfig with the token that the kubelet gives to a pod in the operator's namespace.
pub(crate) async fn pod_kubeconfig(
    admin: &User,
    admin_kubeconfig: &str,
    pod: &Value,
) -> Result<String> {
    let account = text(pod, "/spec/serviceAccountName");
    let metadata = &pod["metadata"];
    let bound = json!({ "apiVersion": "v1", "kind": "Pod", "name": metadata["name"], "uid": metadata["uid"] });
    let spec = json!({ "boundObjectRef": bound });
    with_token(admin_kubeconfig, &token(admin, account, &spec).await?)
}

/// Returns the kubeconfig with this token as the only credentials.
fn with_token(kubeconfig: &str, token: &str) -> Result<String> {
    let mut config = serde_json::to_value(Kubeconfig::from_yaml(kubeconfig)?)?;
    let contexts = config["contexts"].as_array().cloned().unwrap_or_default();
    config["users"] = contexts
        .iter()
        .map(|context| json!({ "name": context["context"]["user"], "user": { "token": token } }))
        .collect();
    Ok(config.to_string())
}

async fn token(admin: &User, account: &str, spec: &Value) -> Result<String> {
    let path = format!("/api/v1/namespaces/{NAMESPACE}/serviceaccounts/{account}/token");
    let request = json!({
        "apiVersion": "authentication.k8s.io/v1",
        "kind": "TokenRequest",
        "spec": spec,
    });
    let answer = admin
        .call(Method::POST, &path, "application/json", Some(&request))
        .await?
        .object()
        .with_context(|| format!("failed to get a token for ServiceAccount {account}"))?;
    let token = answer["status"]["token"].as_str();
    Ok(token.context("the token is missing")?.to_owned())
}

/// Returns the program that cargo has built. An example finds it in the parent directory.
pub(crate) fn binary() -> Result<PathBuf> {
    if let Some(path) = option_env!("CARGO_BIN_EXE_sriov-operator") {
        return Ok(path.into());
    }
    let own = std::env::current_exe()?;
    for directory in own.ancestors().skip(1).take(2) {
        let path = directory.join("sriov-operator");
        if path.is_file() {
            return Ok(path);
        }
    }
    bail!("sriov-operator is not built: run `cargo build` first")
}
