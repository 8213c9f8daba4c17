//! A mock API server with the objects of the manifests. The commands reach it on a loopback port.

use std::{
    net::Ipv4Addr,
    path::{Path, PathBuf},
    sync::LazyLock,
    time::Duration,
};

use anyhow::Result;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use kube::client::Body;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{net::TcpListener, task::JoinSet, time::sleep};

use super::{audit::Call, gateway::Gateway, kinds::Kind, manifests, user::User};
use crate::testing::fake_api::{Answer, FakeApi};

/// The minor version of Kubernetes that the mock reports.
const KUBERNETES_MINOR: &str = "34";

/// The objects that an administrator applies, except the Deployment.
pub(super) static SHIPPED: LazyLock<Vec<Value>> = LazyLock::new(|| manifests::shipped().unwrap());

pub(crate) struct Cluster {
    admin: User,
    /// The connection of the operator.
    gateway: Gateway,
    directory: TempDir,
    _tasks: JoinSet<()>,
}

impl Cluster {
    pub(super) async fn start() -> Result<Self> {
        let api = FakeApi::default();
        for object in &*SHIPPED {
            let mut stored = object.clone();
            stored["metadata"]["uid"] = stored["metadata"]["name"].clone();
            api.put(&Kind::of(object)?.collection(None), stored);
        }
        let socket = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let server = format!("http://{}", socket.local_addr()?);
        let kubeconfig = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "mock",
            "clusters": [{ "name": "mock", "cluster": { "server": server } }],
            "contexts": [{ "name": "mock", "context": { "cluster": "mock" } }],
        });
        let mut tasks = JoinSet::new();
        tasks.spawn(accept(socket, api.clone()));
        tasks.spawn(send_bookmarks(api.clone()));
        let cluster = Self {
            admin: User::new(Gateway::new(&api).client("admin", None)),
            gateway: Gateway::new(&api),
            directory: tempfile::tempdir()?,
            _tasks: tasks,
        };
        std::fs::write(cluster.admin_kubeconfig(), kubeconfig.to_string())?;
        Ok(cluster)
    }

    /// Returns the cluster administrator.
    pub(crate) fn admin(&self) -> &User {
        &self.admin
    }

    /// Returns the kubeconfig of the administrator.
    pub(crate) fn admin_kubeconfig(&self) -> PathBuf {
        self.directory().join("admin.kubeconfig")
    }

    /// Returns the directory for the files of the test.
    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Returns the connection of the operator, which can cause failures.
    pub(crate) fn gateway(&self) -> Gateway {
        self.gateway.clone()
    }

    /// Returns the requests of the operator.
    #[expect(clippy::unnecessary_wraps, reason = "a real cluster reads a log")]
    pub(crate) fn calls(&self) -> Result<Vec<Call>> {
        Ok(self.gateway.calls())
    }
}

/// Without bookmarks, the operator would take an idle watch for a broken one.
async fn send_bookmarks(api: FakeApi) {
    loop {
        sleep(Duration::from_mins(1)).await;
        api.send_bookmarks();
    }
}

async fn accept(socket: TcpListener, api: FakeApi) {
    let mut connections = JoinSet::new();
    loop {
        let (stream, _) = socket.accept().await.unwrap();
        stream.set_nodelay(true).unwrap();
        let api = api.clone();
        let service = service_fn(move |request| answer(api.clone(), request));
        connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

async fn answer(api: FakeApi, request: Request<Incoming>) -> Result<Answer> {
    if request.uri().path() == "/version" {
        let version = json!({ "major": "1", "minor": KUBERNETES_MINOR });
        return Ok(Response::new(
            Full::from(version.to_string()).boxed_unsync(),
        ));
    }
    let (parts, body) = request.into_parts();
    let body = Body::from(body.collect().await?.to_bytes());
    Ok(api.serve(Request::from_parts(parts, body)).await?)
}
