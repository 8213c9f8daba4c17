//! A cluster for one test: a control plane, its credentials, and a directory for the files of the
//! test. A cluster from [`Cluster::installed`] or [`Cluster::seeded`] borrows its control plane
//! from the pool. Each other one starts its own.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use kube::config::Kubeconfig;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::assets;
use super::audit::{self, Call};
use super::control_plane::ControlPlane;
pub(crate) use super::control_plane::client;
use super::gateway::{Gateway, Trouble};
use super::operator::Operator;
use super::pki::Pki;
use super::pool::{Content, Loan};
use super::process::{Launch, Process};
use super::user::User;
use super::workload::Workload;

/// A running cluster.
pub(crate) struct Cluster {
    // The fields are dropped in this order: clients before their server, and files last.
    controllers: Option<Process>,
    plane: Loan,
    admin: User,
    /// The size of the audit log before this test.
    audit_start: u64,
    directory: TempDir,
}

impl Cluster {
    /// Starts etcd and kube-apiserver.
    pub(crate) async fn boot() -> Result<Self> {
        Self::boot_with(false, &[]).await
    }

    /// Does the same with an API server that presents a client certificate to webhooks.
    pub(crate) async fn boot_with_client_certificate() -> Result<Self> {
        Self::boot_with(true, &[]).await
    }

    /// Does the same with an API server that encodes a list as a whole, as before Kubernetes 1.33.
    pub(crate) async fn boot_without_streamed_lists() -> Result<Self> {
        let flags: &[&str] = match assets::kubernetes_minor()? {
            ..33 => &[],
            _ => &[
                "--emulated-version=1.33",
                "--feature-gates=StreamingCollectionEncodingToJSON=false",
            ],
        };
        Self::boot_with(false, flags).await
    }

    /// Returns a cluster with the CRDs, accounts, roles and admission policies of the manifests.
    pub(crate) async fn installed() -> Result<Self> {
        Self::on(Loan::take(Content::Installed).await?).await
    }

    /// Returns such a cluster with the nodes, networks and supported NICs of
    /// `tests/data/seed.yaml`.
    pub(crate) async fn seeded() -> Result<Self> {
        Self::on(Loan::take(Content::Seeded).await?).await
    }

    async fn boot_with(known_to_webhooks: bool, flags: &'static [&'static str]) -> Result<Self> {
        Self::on(Loan::own(
            ControlPlane::boot(known_to_webhooks, flags).await?,
        ))
        .await
    }

    async fn on(plane: Loan) -> Result<Self> {
        let directory = tempfile::Builder::new()
            .prefix("sriov-operator-")
            .tempdir()?;
        std::fs::write(
            directory.path().join("admin.kubeconfig"),
            plane.kubeconfig(),
        )?;
        Ok(Self {
            controllers: None,
            admin: plane.admin().await?,
            audit_start: plane.audit_log().metadata().map_or(0, |log| log.len()),
            plane,
            directory,
        })
    }

    /// Kills the API server.
    pub(crate) fn stop_api_server(&mut self) {
        self.plane.keep().stop_api_server();
    }

    /// Starts the API server again with the same data, and waits until it is ready.
    pub(crate) async fn start_api_server(&mut self) -> Result<()> {
        self.plane.keep().start_api_server().await
    }

    /// Stops the control plane, calls `change` with the data directory of etcd, and starts the
    /// control plane again.
    pub(crate) async fn change_etcd(
        &mut self,
        change: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<()> {
        self.plane.keep().change_etcd(change).await
    }

    /// Starts a gateway to the API server that can cause failures.
    pub(crate) async fn gateway(&self, number: u8) -> Result<Gateway> {
        let mut config = self.admin_config()?;
        config["users"][0]["user"] = json!({});
        Gateway::start(&config, self.plane.addresses.replica(number)).await
    }

    /// Starts a gateway with a slow link, and returns the kubeconfig of an administrator behind it.
    /// The gateway has the credentials, because kubectl sends none without TLS.
    pub(crate) async fn slow_link(&self, number: u8) -> Result<(Gateway, PathBuf)> {
        let mut config = self.admin_config()?;
        let gateway = Gateway::start(&config, self.plane.addresses.replica(number)).await?;
        gateway.make(Trouble::SlowLink);
        config["users"][0]["user"] = json!({});
        config["clusters"][0]["cluster"] = json!({ "server": gateway.url() });
        let path = self.directory().join("slow-link.kubeconfig");
        std::fs::write(&path, config.to_string())?;
        Ok((gateway, path))
    }

    fn admin_config(&self) -> Result<Value> {
        let text = std::fs::read_to_string(self.admin_kubeconfig())?;
        Ok(serde_json::to_value(Kubeconfig::from_yaml(&text)?)?)
    }

    /// Returns the process IDs of the API server and etcd.
    #[allow(dead_code, reason = "only the bench measures the control plane")]
    pub(crate) fn process_ids(&self) -> [u32; 2] {
        self.plane.process_ids()
    }

    /// Returns the certificates of the cluster.
    pub(crate) fn pki(&self) -> &Pki {
        &self.plane.pki
    }

    /// Returns the directory for the files of the test.
    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Starts the controllers for garbage collection, namespaces and ServiceAccounts.
    pub(crate) fn with_controller_manager(mut self) -> Result<Self> {
        self.start_controller_manager()?;
        Ok(self)
    }

    /// Does the same for a cluster that is in use.
    pub(crate) fn start_controller_manager(&mut self) -> Result<()> {
        self.start_controllers(
            "garbage-collector-controller,namespace-controller,serviceaccount-controller",
        )
    }

    /// Starts the controller manager with these controllers, which commas separate.
    pub(crate) fn start_controllers(&mut self, names: &str) -> Result<()> {
        let arguments = vec![
            format!("--kubeconfig={}", self.admin_kubeconfig().display()),
            format!("--controllers={names}"),
            "--leader-elect=false".to_owned(),
            "--secure-port=0".to_owned(),
            format!(
                "--service-account-private-key-file={}",
                self.plane.pki.file("service-accounts.key")
            ),
            format!("--root-ca-file={}", self.plane.pki.file("ca.crt")),
            // The garbage collector finds new custom resources in its next discovery.
            "--kube-api-qps=200".to_owned(),
            "--kube-api-burst=400".to_owned(),
        ];
        let process = Process::start(Launch {
            name: "kube-controller-manager",
            program: &assets::binary("kube-controller-manager")?,
            arguments,
            environment: Vec::new(),
            log: self.directory.path().join("kube-controller-manager.log"),
        })?;
        self.controllers = Some(process);
        Ok(())
    }

    /// Starts the scheduler, which runs until the result is dropped.
    #[allow(dead_code, reason = "only the suite schedules pods")]
    pub(crate) fn start_scheduler(&self) -> Result<Process> {
        let config = serde_json::json!({
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": { "kubeconfig": self.admin_kubeconfig() },
            "leaderElection": { "leaderElect": false },
            "podMaxBackoffSeconds": 1,
        });
        let file = self.directory.path().join("scheduler.json");
        std::fs::write(&file, config.to_string())?;
        Process::start(Launch {
            name: "kube-scheduler",
            program: &assets::scheduler()?,
            arguments: vec![
                format!("--config={}", file.display()),
                "--secure-port=0".to_owned(),
            ],
            environment: Vec::new(),
            log: self.directory.path().join("kube-scheduler.log"),
        })
    }

    /// Sends a signal to the controller manager, such as `STOP`.
    pub(crate) fn signal_controller_manager(&self, signal: &str) -> Result<()> {
        let process = self.controllers.as_ref();
        process
            .context("no controller manager runs")?
            .signal(signal)
    }

    /// Returns the cluster administrator.
    pub(crate) fn admin(&self) -> &User {
        &self.admin
    }

    /// Returns the kubeconfig of the administrator.
    pub(crate) fn admin_kubeconfig(&self) -> PathBuf {
        self.directory.path().join("admin.kubeconfig")
    }

    /// Returns a replica that is not started. The first one has number 1.
    pub(crate) async fn operator(&self, number: u8) -> Result<Operator> {
        let kubeconfig = std::fs::read_to_string(self.admin_kubeconfig())?;
        let address = self.plane.addresses.replica(number);
        Operator::new(&self.admin, &kubeconfig, self.directory.path(), address).await
    }

    /// Starts a pod of a rendered DaemonSet. Its number must differ from those of the replicas.
    pub(crate) async fn pod_of(&self, daemon_set: &Value, number: u8) -> Result<Workload> {
        let kubeconfig = std::fs::read_to_string(self.admin_kubeconfig())?;
        let address = self.plane.addresses.replica(number);
        Workload::start(
            &self.admin,
            &kubeconfig,
            self.directory.path(),
            address,
            daemon_set,
        )
        .await
    }

    /// Returns an address for a pod. The replicas have the numbers from 1.
    pub(crate) fn address(&self, number: u8) -> Ipv4Addr {
        self.plane.addresses.replica(number)
    }

    /// Describes the addresses of the API server and the Services.
    pub(crate) fn describe(&self) -> String {
        let (server, services) = (
            self.plane.addresses.api_server(),
            self.plane.addresses.services(),
        );
        format!("https://{server}, Services in {services}")
    }

    /// Returns the requests of the ServiceAccounts in the operator's namespace.
    pub(crate) fn calls(&self) -> Result<Vec<Call>> {
        self.calls_from(&mut 0)
    }

    /// Returns the requests after `offset` in the audit log, and moves `offset` to the end.
    #[allow(
        dead_code,
        reason = "only the bench has logs that are too long to be read again"
    )]
    pub(crate) fn calls_from(&self, offset: &mut u64) -> Result<Vec<Call>> {
        *offset = self.audit_start.max(*offset);
        audit::read(&self.plane.audit_log(), offset)
    }
}
