//! A test server, and a client that can send incomplete requests.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use axum::{Router, routing::post};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair,
};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustls::{
    ClientConfig, RootCertStore,
    crypto::aws_lc_rs,
    pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName},
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpSocket, TcpStream},
    task::JoinHandle,
};
use tokio_rustls::{TlsConnector, client::TlsStream};
use tokio_util::sync::CancellationToken;

use crate::{
    observe::metrics::Metrics,
    server::{ListenerMetrics, ServerOptions, ServerShutdown, bind, serve, tls},
    settings::{ClientCa, tls::TlsSettings},
};

pub(super) const NAME: &str = "operator-webhook-service.ns.svc";

/// A CA that issues certificates for servers and clients.
pub(super) struct TestCa(CertifiedIssuer<'static, KeyPair>);

impl TestCa {
    pub(super) fn new() -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params
            .distinguished_name
            .push(DnType::CommonName, "test CA");
        let key = KeyPair::generate().unwrap();
        Self(CertifiedIssuer::self_signed(params, key).unwrap())
    }

    pub(super) fn pem(&self) -> String {
        self.0.pem()
    }

    pub(super) fn issue(&self, name: &str) -> (CertificateDer<'static>, PrivateKeyDer<'static>) {
        let mut params = CertificateParams::new([name.to_owned()]).unwrap();
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &self.0).unwrap();
        let key = PrivatePkcs8KeyDer::from(key.serialize_der());
        (certificate.der().clone(), key.into())
    }

    pub(super) fn roots(&self) -> RootCertStore {
        let mut roots = RootCertStore::empty();
        roots.add(self.0.der().clone()).unwrap();
        roots
    }

    /// Returns the configuration of a client that trusts this CA.
    pub(super) fn client(&self) -> ClientConfig {
        ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(self.roots())
            .with_no_client_auth()
    }
}

/// A certificate that can be replaced while the server runs.
#[derive(Debug)]
pub(super) struct ReplaceableCertificate(ArcSwap<CertifiedKey>);

impl ReplaceableCertificate {
    pub(super) fn replace(&self, certificate: (CertificateDer<'static>, PrivateKeyDer<'static>)) {
        self.0.store(certified(certificate));
    }
}

impl ResolvesServerCert for ReplaceableCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.load_full())
    }
}

fn certified((der, key): (CertificateDer<'static>, PrivateKeyDer<'static>)) -> Arc<CertifiedKey> {
    let provider = aws_lc_rs::default_provider();
    Arc::new(CertifiedKey::from_der(vec![der], key, &provider).unwrap())
}

/// A running server.
pub(super) struct TestServer {
    pub(super) address: SocketAddr,
    pub(super) ca: TestCa,
    pub(super) certificate: Arc<ReplaceableCertificate>,
    pub(super) tls: tls::SharedTlsConfig,
    pub(super) shutdown: ServerShutdown,
    pub(super) metrics: ListenerMetrics,
    pub(super) task: JoinHandle<std::io::Result<()>>,
}

/// Creates the routes: `/echo` returns the body, `/slow` needs 700 ms, and `/never` responds after
/// `give_up` is cancelled.
fn routes(give_up: CancellationToken) -> Router {
    let calls = Arc::new(AtomicUsize::new(0));
    Router::new()
        // Blocks the thread, and returns the number of the earlier calls.
        .route(
            "/busy",
            post(|| async move {
                std::thread::sleep(Duration::from_millis(10));
                calls.fetch_add(1, Ordering::Relaxed).to_string()
            }),
        )
        .route("/echo", post(|body: String| async { body }))
        .route(
            "/slow",
            post(|| async {
                tokio::time::sleep(Duration::from_millis(700)).await;
                "slow"
            }),
        )
        .route(
            "/never",
            post(|| async move {
                give_up.cancelled().await;
                "gave up"
            }),
        )
}

/// Lets the clock run only while the test and its server have nothing to do, so that a busy machine
/// exceeds no time limit. The clock is never faster than the real one, which the kernel uses.
pub(super) fn count_only_idle_time() {
    const TICK: Duration = Duration::from_millis(1);
    tokio::time::pause();
    // A paused clock jumps to the next timer, even if a socket is about to get data.
    tokio::spawn(async {
        loop {
            let before = tokio::time::Instant::now();
            tokio::time::sleep(TICK).await;
            std::thread::sleep(before.elapsed());
        }
    });
}

/// Returns the default settings of rustls, with TLS 1.2 and 1.3.
pub(super) fn usual() -> TlsSettings {
    TlsSettings {
        tls12: true,
        cipher_suites: Vec::new(),
        groups: Vec::new(),
    }
}

pub(super) fn start(options: ServerOptions) -> TestServer {
    start_with(options, &usual(), None, TestCa::new())
}

pub(super) fn start_with_tls(settings: &TlsSettings) -> TestServer {
    start_with(ServerOptions::default(), settings, None, TestCa::new())
}

pub(super) fn start_with(
    options: ServerOptions,
    settings: &TlsSettings,
    client_ca: Option<&ClientCa>,
    ca: TestCa,
) -> TestServer {
    let listener = bind(Some([127, 0, 0, 1].into()), 0).unwrap();
    let address = listener.local_addr().unwrap();
    let certificate = Arc::new(ReplaceableCertificate(ArcSwap::new(certified(
        ca.issue(NAME),
    ))));
    let config = tls::configure(settings, client_ca, certificate.clone()).unwrap();
    let tls = Arc::new(ArcSwap::new(config));
    let shutdown = ServerShutdown {
        leaving: CancellationToken::new(),
        stop: CancellationToken::new(),
    };
    let metrics = ListenerMetrics::new(&Metrics::new(), "webhook");
    let router = routes(options.give_up.clone());
    let task = tokio::spawn(serve(
        listener,
        Some(Arc::clone(&tls)),
        router,
        shutdown.clone(),
        options,
        metrics.clone(),
    ));
    TestServer {
        address,
        ca,
        certificate,
        tls,
        shutdown,
        metrics,
        task,
    }
}

/// Starts a server without TLS, as for probes and metrics.
pub(super) fn start_without_tls(options: ServerOptions) -> (SocketAddr, ListenerMetrics) {
    let listener = bind(Some([0, 0, 0, 0].into()), 0).unwrap();
    let port = listener.local_addr().unwrap().port();
    let metrics = ListenerMetrics::new(&Metrics::new(), "health");
    let shutdown = ServerShutdown::for_probes(CancellationToken::new());
    let router = routes(CancellationToken::new());
    let server = serve(listener, None, router, shutdown, options, metrics.clone());
    tokio::spawn(server);
    (([127, 0, 0, 1], port).into(), metrics)
}

/// Raises the limit of open files to the maximum.
pub(super) fn raise_descriptor_limit() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        ..limit
    };
    setrlimit(Resource::Nofile, raised).unwrap();
}

/// Connects from `127.0.0.<client>`.
pub(super) async fn connect_from(
    client: u8,
    server: SocketAddr,
) -> std::io::Result<Client<TcpStream>> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(([127, 0, 0, client], 0).into())?;
    Ok(Client(socket.connect(server).await?))
}

/// Connects and sends a request in a thread of its own. In a task, a busy runtime could delay the
/// request after the connection.
pub(super) async fn post_at_once(
    server: SocketAddr,
    path: &str,
    body: &str,
) -> std::io::Result<TestResponse> {
    let request = request(path, body);
    let sent = tokio::task::spawn_blocking(move || {
        let mut stream = std::net::TcpStream::connect(server)?;
        std::io::Write::write_all(&mut stream, request.as_bytes())?;
        stream.set_nonblocking(true).map(|()| stream)
    });
    Client(TcpStream::from_std(sent.await??)?).read().await
}

impl TestServer {
    pub(super) async fn connect(&self) -> Client<TlsStream<TcpStream>> {
        self.connect_as(self.ca.client()).await.unwrap()
    }

    pub(super) async fn connect_as(
        &self,
        config: ClientConfig,
    ) -> std::io::Result<Client<TlsStream<TcpStream>>> {
        let stream = TcpStream::connect(self.address).await?;
        let name = ServerName::try_from(NAME).unwrap();
        let stream = TlsConnector::from(Arc::new(config))
            .connect(name, stream)
            .await?;
        Ok(Client(stream))
    }

    pub(super) async fn connect_plainly(&self) -> Client<TcpStream> {
        Client(TcpStream::connect(self.address).await.unwrap())
    }

    pub(super) async fn has_ended(&self, reason: &'static str, connections: u64) {
        has_ended(&self.metrics, reason, connections).await;
    }
}

/// Waits until this number of connections has ended for a reason.
pub(super) async fn has_ended(metrics: &ListenerMetrics, reason: &'static str, connections: u64) {
    let deadline = tokio::time::Instant::now() + Duration::from_secs(30);
    while metrics.closed_count(reason) < connections {
        assert!(
            tokio::time::Instant::now() < deadline,
            "{} connections ended as {reason}, not {connections}",
            metrics.closed_count(reason)
        );
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// An HTTP response.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TestResponse {
    pub(super) code: u16,
    pub(super) closes: bool,
    pub(super) body: String,
}

pub(super) fn ok(body: &str) -> TestResponse {
    TestResponse {
        code: 200,
        closes: false,
        body: body.to_owned(),
    }
}

pub(super) fn ok_and_closes(body: &str) -> TestResponse {
    TestResponse {
        closes: true,
        ..ok(body)
    }
}

/// The client side of a connection.
pub(super) struct Client<S>(pub(super) S);

pub(super) fn request(path: &str, body: &str) -> String {
    format!(
        "POST {path} HTTP/1.1\r\nHost: {NAME}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
}

impl<S: AsyncRead + AsyncWrite + Unpin> Client<S> {
    pub(super) async fn write(&mut self, text: &str) -> std::io::Result<()> {
        self.0.write_all(text.as_bytes()).await?;
        self.0.flush().await
    }

    pub(super) async fn post(&mut self, path: &str, body: &str) -> std::io::Result<TestResponse> {
        self.write(&request(path, body)).await?;
        self.read().await
    }

    /// Reads a response.
    pub(super) async fn read(&mut self) -> std::io::Result<TestResponse> {
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            head.push(self.0.read_u8().await?);
        }
        let head = String::from_utf8(head).unwrap().to_lowercase();
        let length = head
            .split("content-length: ")
            .nth(1)
            .map_or(0, |rest| rest.lines().next().unwrap().parse().unwrap());
        let mut body = vec![0; length];
        self.0.read_exact(&mut body).await?;
        Ok(TestResponse {
            code: head[9..12].parse().unwrap(),
            closes: head.contains("connection: close"),
            body: String::from_utf8(body).unwrap(),
        })
    }

    /// Returns true if the server closes the connection within three seconds and sends nothing
    /// before.
    pub(super) async fn is_closed(&mut self) -> bool {
        let mut rest = [0; 1024];
        let read = self.0.read(&mut rest);
        matches!(
            tokio::time::timeout(Duration::from_secs(3), read).await,
            Ok(Ok(0) | Err(_))
        )
    }
}
