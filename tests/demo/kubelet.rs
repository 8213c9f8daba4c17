//! A stand-in for the kubelets that serves the logs of pods, because `status` and `explain` read
//! the log of a config daemon that fails.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::support::cluster::Cluster;

/// The logs by the names of their pods. All other pods have an empty log.
type Logs = Arc<Mutex<BTreeMap<String, String>>>;

/// Answers for all nodes until it is dropped.
pub(crate) struct Kubelet {
    address: SocketAddr,
    logs: Logs,
    _task: JoinSet<()>,
}

impl Kubelet {
    pub(crate) async fn start(cluster: &Cluster) -> Result<Self> {
        // The API server has no CA for kubelets, so it accepts any certificate.
        let certificate = CertificateDer::from_pem_file(cluster.pki().file("apiserver.crt"))?;
        let key = PrivateKeyDer::from_pem_file(cluster.pki().file("apiserver.key"))?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(vec![certificate], key)?;
        let tls = TlsAcceptor::from(Arc::new(config));
        let listener = TcpListener::bind((cluster.address(2), 0)).await?;
        let address = listener.local_addr()?;
        let logs = Logs::default();
        let served = Arc::clone(&logs);
        let mut task = JoinSet::new();
        task.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(tls.clone(), stream, Arc::clone(&served)));
            }
        });
        Ok(Self {
            address,
            logs,
            _task: task,
        })
    }

    /// Returns the status with which a Node leads the API server to this kubelet.
    pub(crate) fn node_status(&self) -> Value {
        json!({
            "addresses": [{ "type": "InternalIP", "address": self.address.ip() }],
            "daemonEndpoints": { "kubeletEndpoint": { "Port": self.address.port() } },
        })
    }

    pub(crate) fn set_log(&self, pod: &str, log: String) {
        self.logs.lock().insert(pod.to_owned(), log);
    }
}

async fn serve(tls: TlsAcceptor, stream: TcpStream, logs: Logs) -> Result<()> {
    let answer = service_fn(move |request: Request<hyper::body::Incoming>| {
        // The path is `/containerLogs/NAMESPACE/POD/CONTAINER`.
        let pod = request.uri().path().split('/').nth(3).unwrap_or_default();
        let log = logs.lock().get(pod).cloned().unwrap_or_default();
        std::future::ready(Ok::<_, Infallible>(Response::new(log)))
    });
    let stream = TokioIo::new(tls.accept(stream).await?);
    Ok(http1::Builder::new()
        .serve_connection(stream, answer)
        .await?)
}
