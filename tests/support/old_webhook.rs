//! A webhook server of another program with its own CA. It denies every policy with a message that
//! differs from those of the operator.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::{Context, Result};
use axum::routing::{any, get};
use axum::{Router, response::IntoResponse};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rustls::pki_types::PrivateKeyDer;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::probe::Probe;
use super::proxy::Pod;

/// The message of a denial.
pub(crate) const DENIAL: &str = "denied by the old webhook";
const PORT: u16 = 6443;
const HEALTH_PORT: u16 = 8081;

/// A running server. It stops when it is dropped.
pub(crate) struct OldWebhook {
    /// The CA of the server certificate as PEM.
    pub(crate) ca: String,
    pod: Pod,
    _tasks: JoinSet<()>,
}

impl OldWebhook {
    /// Serves the Service with this DNS name, as a pod with this label `app`.
    pub(crate) async fn start(address: Ipv4Addr, app: &str, service: &str) -> Result<Self> {
        let mut params = CertificateParams::new(Vec::new())?;
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let ca = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
        let key = KeyPair::generate()?;
        let leaf = CertificateParams::new(vec![service.to_owned()])?.signed_by(&key, &ca)?;
        let key = PrivateKeyDer::try_from(key.serialize_der())
            .map_err(|error| anyhow::anyhow!("{error}"))?;
        let tls = rustls::ServerConfig::builder_with_provider(
            rustls::crypto::aws_lc_rs::default_provider().into(),
        )
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![leaf.der().clone()], key)?;

        let mut tasks = JoinSet::new();
        let listener = TcpListener::bind((address, PORT)).await?;
        let router = Router::new().route("/{path}", any(deny));
        tasks.spawn(serve(listener, TlsAcceptor::from(Arc::new(tls)), router));
        let health = TcpListener::bind((address, HEALTH_PORT)).await?;
        tasks.spawn(async move {
            let router = Router::new().route("/readyz", get(|| async { "ok" }));
            // The server ends with the test.
            let _ = axum::serve(health, router).await;
        });
        Ok(Self {
            ca: ca.pem(),
            pod: Pod {
                ip: address,
                labels: [("app".to_owned(), app.to_owned())].into(),
                // As in the DaemonSets of the upstream operator, the ports have no names.
                ports: BTreeMap::new(),
                probe: Probe::new(address, HEALTH_PORT),
            },
            _tasks: tasks,
        })
    }

    /// Returns the pod for the Services.
    pub(crate) fn pod(&self) -> Pod {
        self.pod.clone()
    }
}

/// Serves the routes of a webhook with TLS.
pub(crate) async fn serve(listener: TcpListener, acceptor: TlsAcceptor, router: Router) {
    while let Ok((stream, _)) = listener.accept().await {
        let (acceptor, router) = (acceptor.clone(), router.clone());
        tokio::spawn(async move {
            let stream = acceptor.accept(stream).await.context("no handshake")?;
            auto::Builder::new(TokioExecutor::new())
                .http1_only()
                .serve_connection(TokioIo::new(stream), TowerToHyperService::new(router))
                .await
                .map_err(|error| anyhow::anyhow!("{error}"))
        });
    }
}

async fn deny(review: String) -> impl IntoResponse {
    let review: Value = serde_json::from_str(&review).unwrap_or_default();
    let is_policy = review["request"]["kind"]["kind"] == "SriovNetworkNodePolicy";
    let answer = json!({
        "apiVersion": "admission.k8s.io/v1",
        "kind": "AdmissionReview",
        "response": {
            "uid": review["request"]["uid"],
            "allowed": !is_policy,
            "status": { "code": 403, "message": DENIAL },
        },
    });
    ([("content-type", "application/json")], answer.to_string())
}
