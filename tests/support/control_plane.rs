//! The processes of a control plane: etcd and kube-apiserver on loopback addresses.
//!
//! Without a proxy, the API server connects to the ClusterIP of a webhook Service. The addresses of
//! the Services belong to this machine, so that the API server calls the webhooks through
//! `clientConfig.service` and `caBundle`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use http::Method;
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::Semaphore;

use super::loopback::Loopback;
use super::pki::Pki;
use super::process::{Launch, Process};
use super::user::User;
use super::wait::eventually;
use super::{assets, audit};

const BOOT_TIME: Duration = Duration::from_secs(120);
/// An API server needs a processor for some seconds while it starts.
static AT_ONCE: Semaphore = Semaphore::const_new(2);
/// Enables an admission plugin that is active on OpenShift. Only the first start has this flag.
/// After a restart, the plugin can miss the CRDs for 30 seconds, and then denies each new object
/// that a custom resource owns.
const CHECK_OWNER_REFERENCES: &str =
    "--enable-admission-plugins=OwnerReferencesPermissionEnforcement";

/// A running control plane. It has no client, because it can outlive the runtime of a test.
pub(super) struct ControlPlane {
    // The fields are dropped in this order: clients before their server, and files last.
    api_server: Process,
    etcd: Process,
    pub(super) addresses: Loopback,
    /// Additional flags of the API server.
    flags: &'static [&'static str],
    pub(super) pki: Pki,
    directory: TempDir,
}

impl ControlPlane {
    /// Starts etcd and kube-apiserver. If `known_to_webhooks` is true, the API server presents a
    /// client certificate to webhooks.
    pub(super) async fn boot(
        known_to_webhooks: bool,
        flags: &'static [&'static str],
    ) -> Result<Self> {
        let _turn = AT_ONCE.acquire().await?;
        let directory = tempfile::Builder::new()
            .prefix("sriov-operator-")
            .tempdir()?;
        let addresses = Loopback::claim()?;
        let pki = Pki::create(directory.path(), addresses.control_plane())?;
        let etcd = start_etcd(&addresses, directory.path())?;
        if known_to_webhooks {
            write_admission_configuration(&pki, directory.path())?;
        }
        let first_flags = [flags, &[CHECK_OWNER_REFERENCES]].concat();
        let api_server = start_api_server(&addresses, &pki, directory.path(), &first_flags)?;
        let mut plane = Self {
            api_server,
            etcd,
            addresses,
            flags,
            pki,
            directory,
        };
        plane.wait_until_ready().await?;
        Ok(plane)
    }

    async fn wait_until_ready(&mut self) -> Result<()> {
        let admin = self.admin().await?;
        eventually(BOOT_TIME, "the API server to be ready", async || {
            if self.check_running().is_err() {
                return Ok(());
            }
            let log = || {
                format!(
                    "the end of the API server's log:\n{}",
                    self.api_server.log_tail(15)
                )
            };
            ready(&admin).await.with_context(log)
        })
        .await?;
        self.check_running()
    }

    fn check_running(&mut self) -> Result<()> {
        self.etcd.check_running()?;
        self.api_server.check_running()
    }

    /// Returns the text of the administrator's kubeconfig.
    pub(super) fn kubeconfig(&self) -> String {
        admin_kubeconfig(&self.addresses, &self.pki)
    }

    /// Returns a new client of the administrator.
    pub(super) async fn admin(&self) -> Result<User> {
        Ok(User::new(client(&self.kubeconfig()).await?))
    }

    pub(super) fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub(super) fn audit_log(&self) -> PathBuf {
        self.directory().join("audit.log")
    }

    pub(super) fn process_ids(&self) -> [u32; 2] {
        [self.api_server.id(), self.etcd.id()]
    }

    /// Kills the API server.
    pub(super) fn stop_api_server(&mut self) {
        self.api_server.kill();
    }

    /// Starts the API server again with the same data, and waits until it is ready.
    pub(super) async fn start_api_server(&mut self) -> Result<()> {
        self.api_server =
            start_api_server(&self.addresses, &self.pki, self.directory(), self.flags)?;
        self.wait_until_ready().await
    }

    /// Stops the control plane, calls `change` with the data directory of etcd, and starts the
    /// control plane again.
    pub(super) async fn change_etcd(
        &mut self,
        change: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<()> {
        self.stop_api_server();
        self.etcd.kill();
        change(&self.directory().join("etcd"))?;
        self.etcd = start_etcd(&self.addresses, self.directory())?;
        self.start_api_server().await
    }
}

/// Creates a client from the text of a kubeconfig.
pub(crate) async fn client(kubeconfig: &str) -> Result<Client> {
    // A second call finds the crypto provider installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let parsed = Kubeconfig::from_yaml(kubeconfig)?;
    let config = Config::from_custom_kubeconfig(parsed, &KubeConfigOptions::default()).await?;
    Ok(Client::try_from(config)?)
}

async fn ready(admin: &User) -> Result<()> {
    let path = "/readyz";
    let answer = admin.call(Method::GET, path, "text/plain", None).await?;
    anyhow::ensure!(answer.allowed(), "{path} answered {}", answer.code);
    // Without this object, nothing can be created in the default namespace.
    let namespace = "/api/v1/namespaces/default";
    let answer = admin
        .call(Method::GET, namespace, "application/json", None)
        .await?;
    anyhow::ensure!(answer.allowed(), "namespace default: {}", answer.message());
    Ok(())
}

/// Returns the environment of a server. If several control planes share the cores, each needs less
/// CPU time with one thread and few garbage collections. Otherwise, it gets the settings `alone`.
fn go_settings(alone: &[(&str, &str)]) -> Vec<(String, String)> {
    let settings = match std::env::var_os("SIDE_BY_SIDE") {
        Some(_) => &[("GOGC", "400"), ("GOMAXPROCS", "1")],
        None => alone,
    };
    let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    settings.iter().map(owned).collect()
}

fn start_etcd(addresses: &Loopback, directory: &Path) -> Result<Process> {
    let (client, peer) = (addresses.etcd(), addresses.etcd_peer());
    let arguments = vec![
        format!("--data-dir={}", directory.join("etcd").display()),
        format!("--listen-client-urls=http://{client}"),
        format!("--advertise-client-urls=http://{client}"),
        format!("--listen-peer-urls=http://{peer}"),
        format!("--initial-advertise-peer-urls=http://{peer}"),
        format!("--initial-cluster=default=http://{peer}"),
        "--unsafe-no-fsync".to_owned(),
        "--log-level=warn".to_owned(),
    ];
    Process::start(Launch {
        name: "etcd",
        program: &assets::binary("etcd")?,
        arguments,
        environment: go_settings(&[]),
        log: directory.join("etcd.log"),
    })
}

fn start_api_server(
    addresses: &Loopback,
    pki: &Pki,
    directory: &Path,
    flags: &[&str],
) -> Result<Process> {
    let address = addresses.api_server();
    let audit_policy = directory.join("audit-policy.json");
    std::fs::write(&audit_policy, audit::policy().to_string())?;
    let mut arguments = vec![
        format!("--etcd-servers=http://{}", addresses.etcd()),
        format!("--bind-address={}", address.ip()),
        format!("--advertise-address={}", address.ip()),
        // From Kubernetes 1.38, the default reconciler rejects a loopback address.
        "--endpoint-reconciler-type=none".to_owned(),
        format!("--secure-port={}", address.port()),
        format!("--service-cluster-ip-range={}", addresses.services()),
        format!("--cert-dir={}", directory.display()),
        format!("--tls-cert-file={}", pki.file("apiserver.crt")),
        format!("--tls-private-key-file={}", pki.file("apiserver.key")),
        format!("--client-ca-file={}", pki.file("ca.crt")),
        "--service-account-issuer=https://kubernetes.default.svc".to_owned(),
        format!(
            "--service-account-key-file={}",
            pki.file("service-accounts.pub")
        ),
        format!(
            "--service-account-signing-key-file={}",
            pki.file("service-accounts.key")
        ),
        "--authorization-mode=RBAC".to_owned(),
        "--allow-privileged=true".to_owned(),
        // These plugins change pods, but the recorded results do not contain their changes.
        "--disable-admission-plugins=ServiceAccount,DefaultTolerationSeconds".to_owned(),
        format!("--audit-policy-file={}", audit_policy.display()),
        format!("--audit-log-path={}", directory.join("audit.log").display()),
        // The size is in MiB. After a rotation of the log, the tests would miss calls.
        "--audit-log-maxsize=10240".to_owned(),
    ];
    arguments.extend(flags.iter().map(|flag| (*flag).to_owned()));
    let admission = directory.join(ADMISSION_CONFIGURATION);
    if admission.is_file() {
        arguments.push(format!(
            "--admission-control-config-file={}",
            admission.display()
        ));
    }
    Process::start(Launch {
        name: "kube-apiserver",
        program: &assets::binary("kube-apiserver")?,
        arguments,
        // Fewer garbage collections save CPU time, which limits the tests.
        environment: go_settings(&[("GOGC", "200")]),
        log: directory.join("kube-apiserver.log"),
    })
}

const ADMISSION_CONFIGURATION: &str = "admission.json";

/// Configures the API server to present a certificate to every webhook.
fn write_admission_configuration(pki: &Pki, directory: &Path) -> Result<()> {
    let kubeconfig = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "users": [{ "name": "*", "user": {
            "client-certificate-data": base64(&pki.admin_certificate),
            "client-key-data": base64(&pki.admin_key),
        } }],
    });
    let path = directory.join("webhooks.kubeconfig");
    std::fs::write(&path, kubeconfig.to_string())?;
    let plugins: Vec<Value> = ["ValidatingAdmissionWebhook", "MutatingAdmissionWebhook"]
        .iter()
        .map(|plugin| {
            json!({ "name": plugin, "configuration": {
                "apiVersion": "apiserver.config.k8s.io/v1",
                "kind": "WebhookAdmissionConfiguration",
                "kubeConfigFile": path,
            } })
        })
        .collect();
    let configuration = json!({
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "AdmissionConfiguration",
        "plugins": plugins,
    });
    std::fs::write(
        directory.join(ADMISSION_CONFIGURATION),
        configuration.to_string(),
    )?;
    Ok(())
}

fn admin_kubeconfig(addresses: &Loopback, pki: &Pki) -> String {
    json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{ "name": "test", "cluster": {
            "server": format!("https://{}", addresses.api_server()),
            "certificate-authority-data": base64(&pki.ca),
        } }],
        "users": [{ "name": "admin", "user": {
            "client-certificate-data": base64(&pki.admin_certificate),
            "client-key-data": base64(&pki.admin_key),
        } }],
        "contexts": [{ "name": "test", "context": { "cluster": "test", "user": "admin" } }],
        "current-context": "test",
    })
    .to_string()
}

fn base64(text: &str) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::STANDARD.encode(text)
}
