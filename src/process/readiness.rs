//! The checks of `/readyz`. They succeed if this replica can answer the next call of the API
//! server.
//!
//! The freshness of the stores is a metric and no check. If the API server throttles the watches of
//! all replicas, they would all become unready together, and pods would start without their virtual
//! functions.

use std::{
    future::ready,
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use tokio::{net::TcpStream, time::timeout};
use tokio_util::sync::CancellationToken;

use super::start::AdmissionStores;
use crate::{
    api::SriovOperatorConfigSpec,
    base::time,
    certs::{
        names::TlsEndpoint,
        published::{PublishedWebhooks, WebhookConfiguration},
        serving::ServingStore,
    },
    observe::health::{CheckResult, HealthChecks},
};

/// The time for which the check of the webhook listener waits. If nothing listens, the kernel
/// refuses the connection at once.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(100);

/// A Service that this process serves, and the webhook configurations that call it.
#[derive(Clone, Debug)]
pub(crate) struct ServedWebhook {
    pub(crate) endpoint: TlsEndpoint,
    pub(crate) configurations: &'static [WebhookConfiguration],
}

impl ServedWebhook {
    pub(super) fn is_enabled(&self, config: &SriovOperatorConfigSpec) -> bool {
        self.configurations
            .iter()
            .any(|configuration| configuration.component().is_enabled(config))
    }
}

/// The state that the checks read.
#[derive(Clone)]
pub(crate) struct Readiness {
    pub(crate) stores: AdmissionStores,
    pub(crate) certificates: Arc<ServingStore>,
    pub(crate) published: PublishedWebhooks,
    pub(crate) services: Vec<ServedWebhook>,
    /// The address of the webhook listener.
    pub(crate) listener: SocketAddr,
}

impl Readiness {
    /// Returns the checks of `/readyz`.
    pub(crate) fn checks(&self, leaving: CancellationToken) -> HealthChecks {
        let published = self.published.clone();
        let this = self.clone();
        let AdmissionStores {
            caches,
            cluster,
            pods,
        } = self.stores.clone();
        let config = caches.config();
        let mut checks =
            HealthChecks::new().with("config-store", move || ready(config.check_filled()));
        if let Some(cluster) = cluster {
            checks = checks.with("cluster-stores", move || ready(cluster.check_filled()));
        }
        if let Some(pods) = pods {
            checks = checks.with("pod-stores", move || ready(pods.check_filled()));
        }
        let listener = self.listener;
        checks
            .with("listener", move || check_listener(listener))
            .with("webhook-configurations", move || {
                ready(if published.is_complete() {
                    Ok(())
                } else {
                    Err("not read yet".to_owned())
                })
            })
            .with("serving", move || ready(this.check_certificates()))
            .with("shutdown", move || {
                ready(if leaving.is_cancelled() {
                    Err("the process is stopping".to_owned())
                } else {
                    Ok(())
                })
            })
    }

    /// Checks that each enabled webhook has a serving certificate that the API server accepts.
    fn check_certificates(&self) -> CheckResult {
        let Some(config) = self.stores.caches.config().current() else {
            return Ok(());
        };
        let now = time::now();
        for service in &self.services {
            if !service.is_enabled(&config.spec) {
                continue;
            }
            let endpoint = &service.endpoint;
            let certificate = self.certificates.certificate(&endpoint.service);
            let certificate = certificate.ok_or_else(|| {
                let secret = &endpoint.secret;
                format!("Secret {secret} contains no usable serving certificate")
            })?;
            let bundle = self.published.common_bundle(service.configurations);
            certificate
                .verify(&endpoint.service, bundle.as_ref(), now)
                .map_err(|error| format!("{}: {error}", endpoint.service.server_name()))?;
        }
        Ok(())
    }
}

/// Checks that the webhook server listens. A slow connection or a lack of resources is no failure,
/// because an unready replica would leave even more calls to the other busy replicas.
async fn check_listener(address: SocketAddr) -> CheckResult {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    let connect = TcpStream::connect((ip, address.port()));
    match timeout(CONNECT_TIMEOUT, connect).await {
        Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused => {
            Err(format!("the webhook listener is closed: {error}"))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use tokio::{net::TcpListener, time::sleep};

    use super::*;
    use crate::{
        caches::{Caches, ClusterStores, PodStores},
        k8s::{fake_api::FakeApi, reflectors::Reflectors},
        rules::inject::ControlSwitches,
    };

    #[tokio::test(start_paused = true)]
    async fn a_replica_stays_ready_without_the_api_server() {
        let api = FakeApi::default();
        let (reflectors, run) = Reflectors::new(api.client());
        let caches = Caches::new(reflectors, "sriov");
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let readiness = Readiness {
            stores: AdmissionStores {
                cluster: Some(ClusterStores::new(&caches)),
                pods: Some(PodStores::new(
                    &caches,
                    &api.client(),
                    &ControlSwitches::default(),
                )),
                caches: caches.clone(),
            },
            certificates: Arc::new(ServingStore::new([])),
            published: PublishedWebhooks::new(&caches, []),
            services: Vec::new(),
            listener: socket.local_addr().unwrap(),
        };
        let checks = readiness.checks(CancellationToken::new());
        assert!(!checks.run().await.is_ok(), "nothing is listed yet");

        tokio::spawn(run);
        sleep(Duration::from_secs(1)).await;
        api.fail("GET", Some(StatusCode::TOO_MANY_REQUESTS));
        api.end_watches();
        sleep(Duration::from_secs(600)).await;
        let report = checks.run().await;
        assert!(report.is_ok(), "{report:?}");

        drop(socket);
        let closed = checks.run().await;
        assert!(!closed.is_ok(), "{closed:?}");
    }
}
