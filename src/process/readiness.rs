//! The checks of `/readyz`. They succeed if this replica can answer the next call of the API
//! server.
//!
//! The freshness of the stores is a metric and no check. If the API server throttles the watches of
//! all replicas, they would all become unready together, and new pods would get no VFs. For the
//! same reason, a replica that has been ready stays so while it can serve one webhook: all replicas
//! read the same Secrets.

use std::{
    future::ready,
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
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
        let has_been_ready = AtomicBool::new(false);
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
            .with("serving", move || {
                ready(this.check_serving(&has_been_ready))
            })
            .with("shutdown", move || {
                ready(if leaving.is_cancelled() {
                    Err("the process is stopping".to_owned())
                } else {
                    Ok(())
                })
            })
    }

    /// Returns the webhooks that the config enables.
    pub(super) fn enabled(&self) -> Vec<&ServedWebhook> {
        let config = self.stores.caches.config().current();
        let is_enabled =
            |it: &&ServedWebhook| config.as_ref().is_some_and(|c| it.is_enabled(&c.spec));
        self.services.iter().filter(is_enabled).collect()
    }

    /// Checks the certificates of the enabled webhooks, and remembers the first readiness.
    fn check_serving(&self, has_been_ready: &AtomicBool) -> CheckResult {
        // Read this first, because a success without the config or the bundles proves nothing.
        let has_read_all = self.stores.is_filled() && self.published.is_complete();
        let webhooks = self.enabled().into_iter().map(|webhook| CheckedWebhook {
            has_bundle: self.published.has_any_bundle(webhook.configurations),
            certificate: self.check_certificate(webhook),
        });
        judge(webhooks, has_been_ready.load(Ordering::Relaxed))?;
        has_been_ready.fetch_or(has_read_all, Ordering::Relaxed);
        Ok(())
    }

    /// Checks that a webhook has a serving certificate that the API server accepts.
    pub(super) fn check_certificate(&self, webhook: &ServedWebhook) -> CheckResult {
        let TlsEndpoint { service, secret } = &webhook.endpoint;
        let certificate = self
            .certificates
            .certificate(service)
            .ok_or_else(|| format!("Secret {secret} {}", self.describe_secret(secret)))?;
        let bundles = self.published.bundles(webhook.configurations);
        certificate
            .chain()
            .verify_with_each(service, &bundles, time::now())
            .map_err(|error| format!("{}: {error}", service.server_name()))
    }

    /// Says why a Secret has given this replica no certificate.
    fn describe_secret(&self, name: &str) -> &'static str {
        let caches = &self.stores.caches;
        let cache = caches.secret(name);
        let health = cache.health();
        if health.error().is_some_and(|error| error.is_forbidden()) {
            "is forbidden, because the Role does not name it"
        } else if !health.is_filled() {
            "is not read yet"
        } else if cache.get(caches.namespace(), name).is_none() {
            "does not exist"
        } else {
            "contains no usable serving certificate"
        }
    }
}

/// An enabled webhook with the result of the check of its certificate.
struct CheckedWebhook {
    /// True if an entry has a `caBundle`, so that another replica may be serving the webhook.
    has_bundle: bool,
    certificate: CheckResult,
}

/// Decides if a replica is ready. It must serve one of the enabled webhooks. A new replica must
/// also serve each one with a `caBundle`, so that it never replaces a replica that serves more.
fn judge(webhooks: impl Iterator<Item = CheckedWebhook>, has_been_ready: bool) -> CheckResult {
    let mut serves_one = false;
    let mut lacks_required = false;
    // The reason names each webhook, because one can fail only as a result of the other.
    let mut errors = Vec::new();
    for webhook in webhooks {
        match webhook.certificate {
            Ok(()) => serves_one = true,
            Err(error) => {
                lacks_required |= webhook.has_bundle && !has_been_ready;
                errors.push(error);
            }
        }
    }
    if errors.is_empty() || (serves_one && !lacks_required) {
        return Ok(());
    }
    Err(errors.join("; "))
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
        k8s::reflectors::Reflectors,
        rules::inject::ControlSwitches,
        testing::fake_api::FakeApi,
    };

    #[test]
    fn one_webhook_does_not_stop_the_other_but_a_new_replica_must_serve_as_much() {
        // Each webhook has a bundle or not, and a certificate or not.
        let [served, broken, unregistered] = [(true, true), (true, false), (false, false)];
        for (webhooks, is_first_ready, stays_ready) in [
            (&[][..], true, true),
            (&[served, served], true, true),
            (&[served, broken], false, true),
            (&[broken, served], false, true),
            (&[served, unregistered], true, true),
            (&[unregistered, (false, true)], true, true),
            (&[broken, broken], false, false),
            (&[unregistered], false, false),
        ] {
            let is_ready = |has_been_ready| {
                let checked = webhooks.iter().map(|&(has_bundle, works)| CheckedWebhook {
                    has_bundle,
                    certificate: works.then_some(()).ok_or_else(String::new),
                });
                judge(checked, has_been_ready).is_ok()
            };
            let found = (is_ready(false), is_ready(true));
            assert_eq!(found, (is_first_ready, stays_ready), "{webhooks:?}");
        }
    }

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
