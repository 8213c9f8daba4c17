//! The admission part of a process: the webhook listener, the probes, the metrics, and the watches
//! that they need.

use std::{net::SocketAddr, sync::Arc};

use anyhow::{Context, Result};
use arc_swap::ArcSwap;
use axum::Router;
use rustls::ServerConfig;
use tokio::{net::TcpListener, sync::watch, time::Instant};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::{
    liveness,
    readiness::{Readiness, ServedWebhook},
    replica_metrics,
    start::{AdmissionStores, Process},
};
use crate::{
    admission::{
        self, AdmissionWebhook, DefaultingWebhook, PodWebhook, PrivatePath, ReviewLimits,
        ValidatingWebhook,
    },
    base::time,
    certs::{
        names,
        published::{PublishedWebhooks, WebhookConfiguration},
        serving::ServingStore,
    },
    k8s::lease::Standing,
    observe::{
        health::{self, HealthChecks},
        metrics::{self, Metrics},
    },
    process::supervisor::ShutdownStage,
    rules::{render::private_path::main_path, validate::ValidationSettings},
    server::{
        self, ListenerMetrics, ServerOptions, ServerShutdown,
        tls::{self, SharedTlsConfig},
    },
    settings::{AdmissionSettings, BindAddress, CertificateMode, tls::TlsOptions},
};

/// The admission part of a process.
pub(crate) struct AdmissionServer {
    pub(crate) serving_certificates: Arc<ServingStore>,
    pub(crate) published: PublishedWebhooks,
    pub(crate) metrics: Arc<Metrics>,
    /// The TLS configuration of the webhook listener. It is replaced if the TLS profile of the
    /// cluster changes.
    pub(crate) tls: SharedTlsConfig,
    /// The checks of `/readyz`.
    pub(crate) readiness: Arc<HealthChecks>,
    /// The state that these checks read.
    state: Readiness,
}

impl AdmissionServer {
    /// Starts the listeners for the webhooks whose stores the process has, and the watches that
    /// they need.
    pub(crate) fn start(process: &mut Process, admission: &AdmissionSettings) -> Result<Self> {
        let services = services(admission, &process.settings.namespace, &process.stores);
        let endpoints = services.iter().map(|service| service.endpoint.clone());
        let serving_certificates = Arc::new(ServingStore::new(endpoints));
        let published = watch_certificates(process, &services, &serving_certificates);
        let metrics = Arc::new(Metrics::new());
        let tls = Arc::new(ArcSwap::new(tls_config(
            &admission.tls,
            admission,
            &serving_certificates,
        )?));
        let webhooks = webhooks(process, admission, &published);
        let readiness = Readiness {
            stores: process.stores.clone(),
            certificates: Arc::clone(&serving_certificates),
            published: published.clone(),
            services,
            listener: serve_webhooks(process, admission, webhooks, &metrics, Arc::clone(&tls))?,
        };
        let checks = Arc::new(readiness.checks(process.supervisor.shutdown_token()));
        serve_probes(process, &readiness, Arc::clone(&checks), &metrics)?;
        Ok(Self {
            serving_certificates,
            published,
            metrics,
            tls,
            readiness: checks,
            state: readiness,
        })
    }

    /// Returns the function with which the election compares this replica with others.
    pub(crate) fn standing(
        &self,
        mode: CertificateMode,
    ) -> impl Fn() -> Option<Standing> + Send + Sync + use<> {
        let state = self.state.clone();
        move || state.standing(&mode)
    }
}

/// Returns the webhook Services that this process serves.
fn services(
    admission: &AdmissionSettings,
    namespace: &str,
    stores: &AdmissionStores,
) -> Vec<ServedWebhook> {
    let [operator, injector] = names::endpoints(
        namespace,
        &admission.secret_names.operator,
        &admission.secret_names.injector,
    );
    let operator = stores.cluster.as_ref().map(|_| ServedWebhook {
        endpoint: operator,
        configurations: WebhookConfiguration::OF_OPERATOR,
    });
    let injector = stores.pods.as_ref().map(|_| ServedWebhook {
        endpoint: injector,
        configurations: WebhookConfiguration::OF_INJECTOR,
    });
    operator.into_iter().chain(injector).collect()
}

/// Watches the Secrets with the serving certificates and the bundles that have to verify them.
fn watch_certificates(
    process: &mut Process,
    services: &[ServedWebhook],
    serving_certificates: &Arc<ServingStore>,
) -> PublishedWebhooks {
    let caches = process.stores.caches.clone();
    let configurations = services.iter().flat_map(|service| service.configurations);
    let published = PublishedWebhooks::new(&caches, configurations.copied());
    let bundles = follow_bundles(
        Arc::clone(serving_certificates),
        services.to_vec(),
        published.clone(),
    );
    process.spawn_background("bundles", bundles);
    let serving_certificates = Arc::clone(serving_certificates);
    process.spawn_background("watch of serving Secrets", async move {
        serving_certificates.follow_secrets(&caches).await;
    });
    published
}

/// Returns the webhooks whose stores the process has.
fn webhooks(
    process: &mut Process,
    admission: &AdmissionSettings,
    published: &PublishedWebhooks,
) -> Vec<Arc<dyn AdmissionWebhook>> {
    let rules = ValidationSettings {
        namespace: process.settings.namespace.clone(),
        dev_mode: admission.dev_mode.is_enabled(),
    };
    let mut webhooks: Vec<Arc<dyn AdmissionWebhook>> = Vec::new();
    if let Some(cluster) = process.stores.cluster.clone() {
        let private = Arc::new(PrivatePath::new(&rules.namespace));
        let follow = follow_path(Arc::clone(&private), published.clone());
        process.spawn_background("private path", follow);
        webhooks.push(Arc::new(DefaultingWebhook));
        webhooks.push(Arc::new(ValidatingWebhook::new(cluster, rules, private)));
    }
    if let Some(pods) = &process.stores.pods {
        let multus_namespace = admission.injector.multus_namespace.clone();
        let webhook = PodWebhook::new(Arc::clone(pods), multus_namespace);
        webhooks.push(Arc::new(webhook));
    }
    webhooks
}

/// Starts the webhook listener. Returns its address.
fn serve_webhooks(
    process: &mut Process,
    admission: &AdmissionSettings,
    webhooks: Vec<Arc<dyn AdmissionWebhook>>,
    metrics: &Metrics,
    tls: SharedTlsConfig,
) -> Result<SocketAddr> {
    let listener = bind(admission.bind_address, "--webhook-bind-address")?;
    let address = listener
        .local_addr()
        .context("the webhook listener has no address")?;
    let give_up = CancellationToken::new();
    let router = admission::router(webhooks, ReviewLimits::default(), give_up.clone(), metrics);
    let supervisor = &mut process.supervisor;
    let shutdown = ServerShutdown {
        leaving: supervisor.shutdown_token(),
        stop: supervisor.stop_token(ShutdownStage::Serving),
    };
    let options = ServerOptions {
        give_up,
        ..ServerOptions::default()
    };
    let metrics = ListenerMetrics::new(metrics, "webhook");
    let server = server::serve(listener, Some(tls), router, shutdown, options, metrics);
    supervisor.spawn("admission server", ShutdownStage::Serving, server);
    Ok(address)
}

/// Starts the listeners of `/healthz` and `/readyz`, and of `/metrics`.
fn serve_probes(
    process: &mut Process,
    readiness: &Readiness,
    checks: Arc<HealthChecks>,
    metrics: &Arc<Metrics>,
) -> Result<()> {
    let (sender, reaches) = watch::channel(Ok(()));
    let settings = process.settings.clone();
    let config = readiness.stores.caches.config();
    let liveness = liveness::follow(config, settings.kubeconfig, settings.namespace, sender);
    process.spawn_background("liveness", liveness);
    let supervisor = &mut process.supervisor;
    let mut serve = |name: &'static str, address: BindAddress, flag: &str, router: Router| {
        let server = server::serve(
            bind(address, flag)?,
            None,
            router,
            ServerShutdown::for_probes(supervisor.stop_token(ShutdownStage::Supporting)),
            ServerOptions::for_probes(),
            ListenerMetrics::new(metrics, name),
        );
        supervisor.spawn(format!("{name} server"), ShutdownStage::Supporting, server);
        anyhow::Ok(())
    };
    if let Some(address) = settings.health_probe_bind_address {
        let live = HealthChecks::new().with("api-server", move || {
            std::future::ready(reaches.borrow().clone())
        });
        let router = health::router(Arc::new(live), checks);
        serve("health", address, "--health-probe-bind-address", router)?;
    }
    if let Some(address) = settings.metrics_bind_address {
        let readiness = readiness.clone();
        metrics.before_scrape(move |metrics, _| replica_metrics::export(&readiness, metrics));
        let router = metrics::router(Arc::clone(metrics), settings.metrics_token_file);
        serve("metrics", address, "--metrics-bind-address", router)?;
    }
    Ok(())
}

/// Returns the TLS configuration of the webhook listener for these options.
pub(crate) fn tls_config(
    options: &TlsOptions,
    admission: &AdmissionSettings,
    serving_certificates: &Arc<ServingStore>,
) -> Result<Arc<ServerConfig>> {
    let (settings, warnings) = options.served();
    for warning in warnings {
        warn!(%warning, "ignoring a part of the TLS settings");
    }
    let client_ca = admission.client_ca();
    Ok(tls::configure(
        &settings,
        client_ca.as_ref(),
        Arc::clone(serving_certificates) as _,
    )?)
}

/// Opens a listener. The error names the flag that set the address.
fn bind(address: BindAddress, flag: &str) -> Result<TcpListener> {
    server::bind(address.host, address.port)
        .with_context(|| format!("{flag}: failed to listen on {address}"))
}

/// Passes the bundles of the live webhook configurations to the store of the serving certificates.
async fn follow_bundles(
    serving_certificates: Arc<ServingStore>,
    services: Vec<ServedWebhook>,
    published: PublishedWebhooks,
) {
    let update = || {
        for service in &services {
            let bundles = published.bundles(service.configurations);
            let service = &service.endpoint.service;
            serving_certificates.update_live_bundles(service, &bundles, time::now());
        }
    };
    published.follow(update).await;
}

/// Passes the path of the live configuration to the validating webhook.
async fn follow_path(private: Arc<PrivatePath>, published: PublishedWebhooks) {
    let update = || {
        let live = published.object(WebhookConfiguration::OperatorValidating);
        let path = live.as_ref().and_then(|live| main_path(live.webhooks()));
        private.set_live(path, Instant::now());
    };
    published.follow(update).await;
}
