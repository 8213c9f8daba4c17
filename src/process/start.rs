//! The common parts of the commands `run` and `webhook`: logs, clients, caches, and the tasks that
//! run until a signal.

use std::{sync::Arc, time::Duration};

use anyhow::{Context, Result};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::{runtime::Runtime, sync::mpsc};
use tracing::{info, warn};

use crate::{
    api::{DEFAULT_CONFIG_NAME, SriovOperatorConfig},
    caches::{Caches, ClusterStores, PodStores},
    k8s::{connect::Clients, reflectors::Reflectors},
    process::{
        supervisor::{self, ShutdownStage, ShutdownTimes, StopSignal, Supervisor},
        telemetry::{self, LevelHandle, Verbosity},
    },
    rules::inject::ControlSwitches,
    rules::model::installation::Installation,
    settings::{InjectorSettings, ProcessSettings},
};

/// The time limit of one stage of the shutdown.
const TASK_TIMEOUT: Duration = Duration::from_secs(35);

/// A process that runs until a signal or a failure.
pub(crate) struct Process {
    pub(crate) settings: ProcessSettings,
    pub(crate) clients: Clients,
    pub(crate) supervisor: Supervisor,
    pub(crate) stores: AdmissionStores,
    signals: mpsc::Receiver<StopSignal>,
}

/// The stores that answer reviews. A process serves a webhook if it has the stores of that webhook.
#[derive(Clone)]
pub(crate) struct AdmissionStores {
    pub(crate) caches: Caches,
    /// For the webhooks of the custom resources.
    pub(crate) cluster: Option<Arc<ClusterStores>>,
    /// For the webhook of pods.
    pub(crate) pods: Option<Arc<PodStores>>,
}

impl AdmissionStores {
    /// Returns true if each store has its first list.
    pub(super) fn is_filled(&self) -> bool {
        let Self { cluster, pods, .. } = self;
        self.caches.config().check_filled().is_ok()
            && cluster.as_ref().is_none_or(|it| it.check_filled().is_ok())
            && pods.as_ref().is_none_or(|it| it.check_filled().is_ok())
    }
}

impl Process {
    /// Starts the logs and the watches.
    pub(crate) async fn start(
        settings: &ProcessSettings,
        injector: &InjectorSettings,
    ) -> Result<Self> {
        let signals = supervisor::stop_signals()?;
        let level = telemetry::init(settings.log_format).context("failed to start the logs")?;
        raise_descriptor_limit();
        let version = env!("CARGO_PKG_VERSION");
        info!(version, namespace = settings.namespace, "starting");
        let clients = Clients::connect(&settings.kubeconfig).await?;
        let (reflectors, watches) = Reflectors::new(clients.operator.clone());
        let caches = Caches::new(reflectors, &settings.namespace)
            .with_resource_keys(&injector.resource_name_keys);
        let mut process = Self {
            settings: settings.clone(),
            clients,
            supervisor: Supervisor::new(),
            stores: AdmissionStores {
                caches: caches.clone(),
                cluster: None,
                pods: None,
            },
            signals,
        };
        process.spawn_background("watches", watches);
        process.spawn_background("log level", follow_log_level(caches, level));
        Ok(process)
    }

    /// Starts the stores for the webhooks of the custom resources.
    pub(crate) fn start_cluster_stores(
        &mut self,
        installation: Installation,
    ) -> Arc<ClusterStores> {
        let stores = ClusterStores::new(&self.stores.caches);
        stores.set_installation(installation);
        self.stores.cluster = Some(Arc::clone(&stores));
        stores
    }

    /// Starts the stores for the webhook of pods.
    pub(crate) fn start_pod_stores(&mut self, injector: &InjectorSettings) -> Arc<PodStores> {
        let control_switches = default_control_switches(injector);
        let stores = PodStores::new(
            &self.stores.caches,
            &self.clients.reviews,
            &control_switches,
        );
        self.stores.pods = Some(Arc::clone(&stores));
        stores
    }

    /// Runs a task that other tasks need. If it exits before the process stops, the process fails.
    pub(crate) fn spawn_background(
        &mut self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        let stopping = self.supervisor.stop_token(ShutdownStage::Supporting);
        let leaving = self.supervisor.shutdown_token();
        self.supervisor
            .spawn(name, ShutdownStage::Supporting, async move {
                tokio::select! {
                    () = task => anyhow::ensure!(leaving.is_cancelled(), "exited unexpectedly"),
                    () = stopping.cancelled() => {}
                }
                // The supervisor treats an exit before the end of the stage as a failure.
                stopping.cancelled().await;
                Ok(())
            });
    }

    /// Runs the tasks until a signal or a failure.
    pub(crate) async fn run(self) -> Result<()> {
        let stop = ShutdownTimes {
            delay: self.settings.shutdown_delay,
            timeout: TASK_TIMEOUT,
        };
        self.supervisor.run(self.signals, stop).await?;
        info!("stopped");
        Ok(())
    }
}

/// Starts the multi-threaded runtime and installs the crypto provider.
pub(crate) fn runtime() -> Result<Runtime> {
    // This fails only if the same provider is installed already.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("failed to start the runtime")
}

/// Raises the soft limit of open files to the hard limit, because each connection needs a file
/// descriptor.
fn raise_descriptor_limit() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        ..limit
    };
    if let Err(error) = setrlimit(Resource::Nofile, raised) {
        warn!(%error, current = limit.current, "failed to raise the limit of open files");
    }
}

/// Returns the settings of the injector that apply if the ConfigMap `nri-control-switches` does not
/// set them.
pub(crate) fn default_control_switches(injector: &InjectorSettings) -> ControlSwitches {
    ControlSwitches {
        hugepages: injector.inject_hugepage_down_api,
        honor_existing: injector.honor_resources,
        ..ControlSwitches::default()
    }
}

/// Sets the log level to `spec.logLevel` of the config.
async fn follow_log_level(caches: Caches, level: LevelHandle) {
    let set = |config: Option<&SriovOperatorConfig>| {
        let wanted = config.and_then(|config| config.spec.log_level);
        level.set(Verbosity::from_log_level(wanted.unwrap_or_default()));
    };
    let config = caches.config();
    config
        .follow(caches.namespace(), DEFAULT_CONFIG_NAME, set)
        .await;
}
