//! Joins the admission server, the election and the controllers to one process.

use std::sync::Arc;

use anyhow::Result;
use tokio::sync::watch;
use tracing::warn;

use super::{
    missing,
    serving::{self, AdmissionServer},
    start::Process,
    supervisor::ShutdownStage,
    templates::load_renderer,
};
use crate::{
    base::time,
    caches::Caches,
    certs::serving::ServingStore,
    controllers::{self, NodeDelays},
    installation::add_bundled_nics,
    k8s::{
        connect,
        events::Events,
        lease::{self, Elector, Leadership},
    },
    observe::metrics::Metrics,
    rules::{
        model::{installation::Installation, platform::ApiServerConfig},
        network::NetworkSettings,
    },
    server::tls::SharedTlsConfig,
    settings::{ClusterType, Settings},
};

/// Runs the operator until a signal or a failure.
pub(crate) async fn run(settings: Arc<Settings>) -> Result<()> {
    let renderer = load_renderer(settings.components.templates_dir.as_deref())?;
    let mut process = Process::start(&settings.process, &settings.admission.injector).await?;
    missing::warn_about_images(&settings);
    let client = process.clients.operator.clone();
    let kubernetes_minor = connect::check_version(&client).await?;
    // An API server that does not answer must not delay the start a second time.
    if kubernetes_minor.is_some() {
        missing::warn_about_crds(&client).await;
    }
    add_bundled_nics(
        &client,
        &settings.process.namespace,
        &settings.components.bundled_nics,
    )
    .await?;
    let pods = process.start_pod_stores(&settings.admission.injector);
    let cluster = process.start_cluster_stores(Installation {
        kubernetes_minor,
        ..(&settings.components).into()
    });
    let networks = NetworkSettings::new(&settings, &settings.process.namespace);
    cluster.follow_nads(&process.stores.caches, networks);
    let serving = AdmissionServer::start(&mut process, &settings.admission)?;

    let identity = identity(&settings);
    let elector = if settings.leader_elect {
        let namespace = &settings.process.namespace;
        let durations = settings.leader_election;
        let account = lease::service_account(client.clone(), namespace).await;
        Elector::new(client.clone(), namespace, identity.clone(), durations)
            .owned_by(account)
            .with_standing(serving.standing(settings.certificate_mode()))
    } else {
        Elector::without_election()
    };
    let leadership = elect(&mut process, elector, &serving.metrics);
    let (events, publish) = Events::new(client.clone(), &identity);
    process.spawn_background("Events", publish);
    let AdmissionServer {
        serving_certificates,
        published,
        metrics,
        tls,
        readiness,
        ..
    } = serving;
    let caches = process.stores.caches.clone();
    if settings.components.cluster_type == ClusterType::OpenShift {
        let settings = Arc::clone(&settings);
        let certificates = Arc::clone(&serving_certificates);
        let follow = follow_profile(caches.clone(), settings, certificates, tls);
        process.spawn_background("TLS profile", follow);
    }
    let context = controllers::ControllerContext {
        client,
        client_without_retry: connect::connect_without_retry(&settings.process.kubeconfig).await?,
        settings,
        caches,
        cluster,
        events,
        delays: NodeDelays::default(),
        metrics,
        renderer: Arc::new(renderer),
        serving: serving_certificates,
        published,
        readiness,
        control_switches: pods.watch_control_switches(),
        shared: controllers::SharedState::default(),
    };
    let stopping = process.supervisor.stop_token(ShutdownStage::Writing);
    for (name, controller) in controllers::tasks(&context, &leadership, &stopping) {
        spawn_writer(&mut process, name, controller);
    }
    process.run().await
}

/// Starts the leader election.
fn elect(
    process: &mut Process,
    elector: Elector,
    metrics: &Arc<Metrics>,
) -> watch::Receiver<Leadership> {
    let leadership = elector.leadership();
    let supervisor = &mut process.supervisor;
    let stopping = supervisor.stop_token(ShutdownStage::Electing);
    supervisor.spawn("leader election", ShutdownStage::Electing, async move {
        elector.run(stopping).await;
        Ok::<_, std::convert::Infallible>(())
    });
    let metrics = Arc::clone(metrics);
    let mut changes = leadership.clone();
    process.spawn_background("leadership metric", async move {
        loop {
            let leads = *changes.borrow_and_update() == Leadership::Leading;
            metrics.leader.with(["sriov-operator"]).set(leads.into());
            if changes.changed().await.is_err() {
                // The election stops before this task does, and an early exit would be a failure.
                std::future::pending::<()>().await;
            }
        }
    });
    leadership
}

/// Runs a task that writes while this replica is the leader. If the task exits before its stage
/// stops, the process fails.
fn spawn_writer(
    process: &mut Process,
    name: &'static str,
    task: impl Future<Output = ()> + Send + 'static,
) {
    let stopping = process.supervisor.stop_token(ShutdownStage::Writing);
    process
        .supervisor
        .spawn(name, ShutdownStage::Writing, async move {
            task.await;
            anyhow::ensure!(stopping.is_cancelled(), "exited unexpectedly");
            Ok(())
        });
}

/// Applies the TLS profile of OpenShift to new connections. It replaces the TLS settings of the
/// process.
async fn follow_profile(
    caches: Caches,
    settings: Arc<Settings>,
    certificates: Arc<ServingStore>,
    tls: SharedTlsConfig,
) {
    let apply = |api_server: Option<&ApiServerConfig>| {
        let profile = api_server.and_then(|api_server| api_server.tls_profile.as_ref());
        let options = profile.map_or(&settings.admission.tls, |(options, _)| options);
        match serving::tls_config(options, &settings.admission, &certificates) {
            Ok(config) => tls.store(config),
            Err(error) => {
                warn!(%error, "failed to use the TLS profile of the cluster, keeping the previous one");
            }
        }
    };
    caches.api_server().follow("", "cluster", apply).await;
}

/// Returns the identity of this replica in the Lease: the name of the pod and the start time,
/// because a container can restart.
fn identity(settings: &Settings) -> String {
    let name = settings
        .process
        .pod_name
        .as_deref()
        .unwrap_or("sriov-operator");
    format!(
        "{name}_{}_{:x}",
        std::process::id(),
        time::now().as_nanosecond()
    )
}
