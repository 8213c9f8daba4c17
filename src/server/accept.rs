//! The accept loop of a listener: connection limit, TLS handshake and graceful shutdown.
//!
//! The loop of hyper is not sufficient, because it has one time limit for a slow request and an
//! idle connection.

use std::{io, net::IpAddr, pin::pin, sync::Arc, time::Duration};

use axum::Router;
use futures::FutureExt;
use prometheus_client::metrics::{counter::Counter, gauge::Gauge};
use rustls::server::Acceptor;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy, sink},
    net::{TcpListener, TcpStream},
    time::{Instant, sleep, timeout, timeout_at},
};
use tokio_rustls::{LazyConfigAcceptor, server::TlsStream};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tracing::{Level, debug, enabled, info, warn};

use super::{
    connection::{self, CloseReason, EVICTED_REQUEST_WITHIN, PhaseTimeouts, ShutdownStages},
    connection_limit::{ConnectionLimit, ConnectionPermit},
    tls::SharedTlsConfig,
};
use crate::{
    admission::LineLimit,
    base::text::shorten,
    observe::metrics::{InProgress, LabeledMetric, Metrics},
};

/// The idle connections of one API server for one webhook path and one CA bundle.
const IDLE_PER_PATH: usize = 25;
/// The webhook paths of a process.
const PATHS: usize = 3;
/// The CA bundles of a rotation. An idle connection of an old bundle stays open for 90 s.
const BUNDLES: usize = 4;
/// The API servers of a large control plane, including those that an update replaces.
const API_SERVERS: usize = 10;

/// The limits and timeouts of a listener.
#[derive(Clone, Debug)]
pub struct ServerOptions {
    /// The number of open connections without a successful response.
    pub(crate) new_connections: usize,
    /// The number of open connections with a successful response.
    pub(crate) served_connections: usize,
    pub(crate) handshake_timeout: Duration,
    /// The time from the first byte of a request to the end of its header.
    pub(crate) header_timeout: Duration,
    /// The time from the header of a request to the response.
    pub(crate) request_timeout: Duration,
    /// The time between two requests of a connection.
    pub(crate) idle_timeout: Duration,
    /// The time for a request in progress after the eviction of its connection.
    pub(crate) eviction_timeout: Duration,
    /// The time for requests in progress after the listener has closed.
    pub(crate) shutdown_timeout: Duration,
    /// Canceled after `shutdown_timeout`. The handlers must respond within one second then.
    pub(crate) give_up: CancellationToken,
}

impl Default for ServerOptions {
    /// The options of the webhook listener.
    ///
    /// The API server does not repeat a request that is lost because the server closes the
    /// connection at the same time. The idle timeout is therefore longer than 90 s, after which the
    /// API server closes idle connections. The limit allows all idle connections of the API
    /// servers, even if they have the same address.
    ///
    /// A request takes at most 30 s, which is the longest timeout of a webhook. During a shutdown
    /// it is the default of 10 s.
    fn default() -> Self {
        Self {
            // One address can use three quarters of the connections.
            new_connections: 4000,
            served_connections: IDLE_PER_PATH * PATHS * BUNDLES * API_SERVERS * 4 / 3,
            handshake_timeout: Duration::from_secs(10),
            header_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(35),
            idle_timeout: Duration::from_secs(150),
            eviction_timeout: Duration::from_secs(1),
            shutdown_timeout: Duration::from_secs(10),
            give_up: CancellationToken::new(),
        }
    }
}

impl ServerOptions {
    /// The options of the listeners for probes and metrics, with few connections and short
    /// timeouts.
    pub(crate) fn for_probes() -> Self {
        let short = Duration::from_secs(5);
        Self {
            new_connections: 200,
            served_connections: 200,
            header_timeout: short,
            request_timeout: short,
            idle_timeout: short,
            shutdown_timeout: Duration::from_secs(1),
            ..Self::default()
        }
    }
}

/// The signals for the two steps of a shutdown.
#[derive(Clone, Debug)]
pub struct ServerShutdown {
    /// First step: every response closes its connection, so that clients connect to another
    /// replica. The server still accepts connections.
    pub leaving: CancellationToken,
    /// Second step: the listener closes.
    pub stop: CancellationToken,
}

impl ServerShutdown {
    /// Creates the signals for probes and metrics. Every response closes its connection, because
    /// these clients send only one request.
    pub(crate) fn for_probes(stop: CancellationToken) -> Self {
        let leaving = CancellationToken::new();
        leaving.cancel();
        Self { leaving, stop }
    }
}

/// The metrics of one listener.
#[derive(Clone)]
pub struct ListenerMetrics {
    listener: &'static str,
    open: Gauge,
    ended: LabeledMetric<Counter, 2>,
}

impl ListenerMetrics {
    /// Returns the metrics of the listener with this name.
    pub fn new(metrics: &Metrics, listener: &'static str) -> Self {
        Self {
            listener,
            open: metrics.connections.with([listener]),
            ended: metrics.connections_ended.clone(),
        }
    }

    fn record_end(&self, reason: CloseReason) {
        self.ended.with([self.listener, reason.as_str()]).inc();
    }

    /// Returns how many connections are open.
    #[cfg(test)]
    pub(super) fn open_count(&self) -> i64 {
        self.open.get()
    }

    /// Returns how many connections ended for this reason.
    #[cfg(test)]
    pub(super) fn closed_count(&self, reason: &'static str) -> u64 {
        self.ended.with([self.listener, reason]).get()
    }
}

/// The time for the first request of a new connection during a shutdown.
const LINGER: Duration = Duration::from_secs(1);
/// The time for the last responses after `give_up`.
const GIVE_UP_WITHIN: Duration = Duration::from_secs(1);
/// The time for a client to receive the last response, and to close its side of the connection.
const CLOSE_WITHIN: Duration = Duration::from_secs(2);
/// The same time after an eviction.
const EVICTED_CLOSE_WITHIN: Duration = Duration::from_millis(100);
/// The most bytes that the server reads and discards while it waits.
const MAX_DISCARDED: u64 = 64 * 1024;
/// The backoff after a failed accept. Without a free file descriptor or memory, an immediate retry
/// would fail again.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(20);
/// The longest error of a handshake in the log, in bytes.
const MAX_LOGGED_ERROR: usize = 512;
/// The time between two warnings about failed accepts.
const WARNING_PERIOD: Duration = Duration::from_secs(10);

/// Serves `router` on `listener` until `shutdown`, with TLS if `tls` is set.
///
/// After `shutdown`, the server answers the requests in progress and closes idle connections. This
/// takes at most `shutdown_timeout` and one second. Returns an error only if the listener is
/// unusable from the start.
pub async fn serve(
    listener: TcpListener,
    tls: Option<SharedTlsConfig>,
    router: Router,
    shutdown: ServerShutdown,
    options: ServerOptions,
    metrics: ListenerMetrics,
) -> io::Result<()> {
    let address = listener.local_addr()?;
    let tasks = TaskTracker::new();
    let stages = ShutdownStages {
        closing: shutdown.leaving,
        listener_closed: CancellationToken::new(),
        over: CancellationToken::new(),
    };
    let server = Server {
        tls,
        router,
        stages: stages.clone(),
        limit: ConnectionLimit::new(
            metrics.listener,
            options.new_connections,
            options.served_connections,
        ),
        options: Arc::new(options),
        lines: Arc::new(LineLimit::new()),
        metrics,
    };
    info!(%address, tls = server.tls.is_some(), "listening");

    let mut warned: Option<Instant> = None;
    let mut stop = pin!(shutdown.stop.cancelled());
    loop {
        tokio::select! {
            () = &mut stop => break,
            accepted = listener.accept() => match accepted {
                Ok((stream, client)) => server.start(stream, client.ip(), &tasks),
                Err(error) if is_client_error(&error) => {}
                Err(error) => {
                    // Free a file descriptor, so that idle clients cannot block new ones.
                    server.limit.evict_one();
                    if warned.is_none_or(|at| at.elapsed() >= WARNING_PERIOD) {
                        warned = Some(Instant::now());
                        warn!(%address, %error, "failed to accept connections");
                    }
                    sleep(ACCEPT_BACKOFF).await;
                }
            },
        }
    }
    // The kernel resets connections that are still in the queue when the listener closes.
    while let Some(Ok((stream, client))) = listener.accept().now_or_never() {
        server.start(stream, client.ip(), &tasks);
    }
    drop(listener);
    stages.closing.cancel();
    info!(%address, connections = tasks.len(), "closing the listener");
    stages.listener_closed.cancel();
    tasks.close();
    if timeout(server.options.shutdown_timeout, tasks.wait())
        .await
        .is_err()
    {
        server.options.give_up.cancel();
        let _ = timeout(GIVE_UP_WITHIN, tasks.wait()).await;
        if !tasks.is_empty() {
            warn!(%address, connections = tasks.len(), "closing connections whose requests did not finish");
        }
        stages.over.cancel();
        tasks.wait().await;
    }
    info!(%address, "stopped");
    Ok(())
}

fn is_link_local(address: IpAddr) -> bool {
    matches!(address, IpAddr::V6(address) if address.is_unicast_link_local())
}

/// Returns true if the client closed the connection before the server accepted it, so that the
/// listener still works.
fn is_client_error(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::ConnectionRefused
            | io::ErrorKind::Interrupted
    )
}

#[derive(Clone)]
struct Server {
    tls: Option<SharedTlsConfig>,
    router: Router,
    stages: ShutdownStages,
    limit: ConnectionLimit,
    options: Arc<ServerOptions>,
    lines: Arc<LineLimit>,
    metrics: ListenerMetrics,
}

impl Server {
    /// Starts the task of a new connection.
    fn start(&self, stream: TcpStream, client: IpAddr, tasks: &TaskTracker) {
        // The NetworkPolicies of an IPv4 cluster do not cover the link-local IPv6 address, which
        // the pods of the node can reach.
        let is_forbidden = stream.local_addr().is_ok_and(|own| is_link_local(own.ip()));
        if is_forbidden || self.limit.is_flooding(client) {
            return self.metrics.record_end(CloseReason::Refused);
        }
        let permit = self.limit.admit(client);
        let server = self.clone();
        tasks.spawn(async move {
            let _open = InProgress::enter(&server.metrics.open);
            let connection = pin!(server.run(stream, &permit));
            let give_up = server.wait_for_end(&permit, server.options.eviction_timeout);
            let reason = permit.time_share.run(connection, give_up).await;
            server.metrics.record_end(reason);
        });
    }

    async fn run(&self, mut stream: TcpStream, permit: &ConnectionPermit) -> CloseReason {
        // The server writes a response as a whole, so that Nagle's algorithm would only delay it.
        // An error does not matter.
        let _ = stream.set_nodelay(true);
        let reason = self.serve_stream(&mut stream, permit).await;
        let _ = stream.shutdown().await;
        if reason == CloseReason::Done {
            self.wait_for_close(stream, permit).await;
        }
        reason
    }

    /// Waits until the client closes the connection, because dropping the stream discards the rest
    /// of the last response. The connection keeps its permit in this time, so that this data counts
    /// toward the limits.
    async fn wait_for_close(&self, stream: TcpStream, permit: &ConnectionPermit) {
        let mut rest = stream.take(MAX_DISCARDED);
        let mut nowhere = sink();
        tokio::select! {
            _ = timeout(CLOSE_WITHIN, copy(&mut rest, &mut nowhere)) => {}
            _ = self.wait_for_end(permit, EVICTED_CLOSE_WITHIN) => {}
        }
    }

    async fn serve_stream(&self, stream: &mut TcpStream, permit: &ConnectionPermit) -> CloseReason {
        let Some(tls) = &self.tls else {
            return self.serve_http(stream, permit).await;
        };
        match self.handshake(stream, tls, permit).await {
            Ok(stream) => {
                if stream.get_ref().1.peer_certificates().is_some() {
                    permit.record_use();
                }
                self.serve_http(stream, permit).await
            }
            Err(reason) => reason,
        }
    }

    /// Performs the TLS handshake. After an eviction, a client that has started the handshake gets
    /// more time than a silent client.
    async fn handshake<'a>(
        &self,
        stream: &'a mut TcpStream,
        tls: &SharedTlsConfig,
        permit: &ConnectionPermit,
    ) -> Result<TlsStream<&'a mut TcpStream>, CloseReason> {
        let deadline = Instant::now() + self.options.handshake_timeout;
        let hello = LazyConfigAcceptor::new(Acceptor::default(), stream);
        let begun = self
            .handshake_step(hello, deadline, permit, EVICTED_REQUEST_WITHIN)
            .await?;
        let rest = begun.into_stream(tls.load_full());
        self.handshake_step(rest, deadline, permit, self.options.eviction_timeout)
            .await
    }

    /// Runs a part of the handshake until `deadline`, or for `after_eviction` if the connection is
    /// evicted.
    async fn handshake_step<T>(
        &self,
        step: impl Future<Output = io::Result<T>>,
        deadline: Instant,
        permit: &ConnectionPermit,
        after_eviction: Duration,
    ) -> Result<T, CloseReason> {
        let result = tokio::select! {
            result = timeout_at(deadline, step) => result,
            reason = self.wait_for_end(permit, after_eviction) => return Err(reason),
        };
        match result {
            Ok(Ok(done)) => Ok(done),
            // The client has closed the connection without a request, as port checks do.
            Ok(Err(error)) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Err(CloseReason::Done)
            }
            Ok(Err(error)) => {
                if enabled!(Level::DEBUG) && self.lines.can_log() {
                    debug!(
                        error = &*shorten(&error.to_string(), MAX_LOGGED_ERROR),
                        "failed to complete a TLS handshake"
                    );
                }
                Err(CloseReason::HandshakeFailed)
            }
            Err(_) => Err(CloseReason::SlowHandshake),
        }
    }

    /// Waits until the server stops, or until the connection has been evicted for `after_eviction`.
    async fn wait_for_end(
        &self,
        permit: &ConnectionPermit,
        after_eviction: Duration,
    ) -> CloseReason {
        let evicted = async {
            permit.evicted().await;
            sleep(after_eviction).await;
        };
        tokio::select! {
            () = evicted => CloseReason::Evicted,
            () = self.stages.over.cancelled() => CloseReason::Shutdown,
        }
    }

    async fn serve_http<S>(&self, stream: S, permit: &ConnectionPermit) -> CloseReason
    where
        S: AsyncRead + AsyncWrite + Unpin + Send,
    {
        let timeouts = PhaseTimeouts {
            idle: self.options.idle_timeout,
            head: self.options.header_timeout,
            request: self.options.request_timeout,
            eviction: self.options.eviction_timeout,
            linger: LINGER,
        };
        let router = self.router.clone();
        connection::serve(stream, router, permit, &self.stages, timeouts).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_address_of_a_pod_or_a_node_is_link_local() {
        assert!(is_link_local("fe80::1".parse().unwrap()));
        for address in [
            "::1",
            "fd00::1",
            "2001:db8::1",
            "::ffff:10.0.0.1",
            "169.254.0.2",
        ] {
            assert!(!is_link_local(address.parse().unwrap()), "{address}");
        }
    }
}
