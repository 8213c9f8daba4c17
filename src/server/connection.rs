//! One HTTP/1.1 connection, with a time limit for each phase.
//!
//! hyper has one timer for a slow request header and for an idle connection, but this server needs
//! two different limits. A slow header is an attack, and an idle connection belongs to an API
//! server. The phase therefore follows from the bytes on the stream.
//!
//! ```text
//! Idle -first byte-> Head -head complete-> Handling -answer ready-> Answering -flushed-> Idle
//! ```

use std::{
    convert::Infallible,
    io,
    pin::{Pin, pin},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::{Router, body::Body};
use futures::FutureExt;
use http::{HeaderValue, header::CONNECTION};
use http_body::Body as _;
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::{Instant, sleep_until},
};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use super::connection_limit::ConnectionPermit;

/// The time for the request of an evicted connection. A working client sends its request
/// immediately, so that the server can respond even if another client opens too many connections.
pub(super) const EVICTED_REQUEST_WITHIN: Duration = Duration::from_millis(100);

/// The most received data that a connection keeps in memory, and thereby the longest header. With
/// hyper's default of 400 KiB, thousands of unfinished headers would take gigabytes.
const MAX_BUFFER: usize = 16 * 1024;

/// The stages of a shutdown, in their order.
#[derive(Clone, Debug)]
pub(super) struct ShutdownStages {
    /// Every response closes its connection.
    pub(super) closing: CancellationToken,
    /// The server closes idle connections.
    pub(super) listener_closed: CancellationToken,
    /// The server closes all connections.
    pub(super) over: CancellationToken,
}

/// The time limits for the phases of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct PhaseTimeouts {
    /// Between requests.
    pub(super) idle: Duration,
    /// From the first byte of a request to the end of its header. Also from a response until its
    /// last byte is sent.
    pub(super) head: Duration,
    /// From the header of a request to the response.
    pub(super) request: Duration,
    /// From an eviction to the end of a request in progress.
    pub(super) eviction: Duration,
    /// Between requests during the shutdown.
    pub(super) linger: Duration,
}

/// The reason why a connection ended, as values of a metric label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CloseReason {
    /// The client closed the connection, or a response had the header `Connection: close`.
    Done,
    /// The client did not send valid HTTP, or the stream failed.
    Broken,
    HandshakeFailed,
    SlowHandshake,
    Idle,
    SlowHead,
    SlowRequest,
    SlowAnswer,
    Evicted,
    /// The server closed the connection at once, because of a flood or because of its link-local
    /// address.
    Refused,
    Shutdown,
}

impl CloseReason {
    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Broken => "broken",
            Self::HandshakeFailed => "handshake_failed",
            Self::SlowHandshake => "slow_handshake",
            Self::Idle => "idle",
            Self::SlowHead => "slow_head",
            Self::SlowRequest => "slow_request",
            Self::SlowAnswer => "slow_answer",
            Self::Evicted => "evicted",
            Self::Refused => "refused",
            Self::Shutdown => "shutdown",
        }
    }
}

/// Serves one connection until it ends.
pub(super) async fn serve<S>(
    stream: S,
    router: Router,
    permit: &ConnectionPermit,
    stages: &ShutdownStages,
    timeouts: PhaseTimeouts,
) -> CloseReason
where
    S: AsyncRead + AsyncWrite + Unpin + Send,
{
    let tracker = PhaseTracker::new();
    let io = TokioIo::new(TrackedStream {
        stream,
        tracker: tracker.clone(),
    });
    let service = service_fn(|mut request: http::Request<Incoming>| {
        tracker.enter(ConnectionPhase::Handling);
        // The router divides its memory and its time between the client addresses.
        request.extensions_mut().insert(permit.address());
        let has_body = !request.body().is_end_stream();
        let answer = router.clone().oneshot(request.map(Body::new));
        let tracker = tracker.clone();
        async move {
            let mut response = answer.await?;
            let is_success = response.status().is_success();
            if is_success {
                permit.record_use();
            }
            // An error can leave a part of the body unread, and hyper then closes the connection.
            // Without the header, an API server would send the next review on this connection, and
            // lose it.
            let is_unusable = has_body && !is_success;
            if is_unusable || stages.closing.is_cancelled() || permit.is_evicted() {
                let headers = response.headers_mut();
                headers.insert(CONNECTION, HeaderValue::from_static("close"));
            }
            tracker.enter(ConnectionPhase::Answering);
            Ok::<_, Infallible>(response)
        }
    });
    let mut http = http1::Builder::new();
    http.header_read_timeout(None).max_buf_size(MAX_BUFFER);
    let mut connection = pin!(http.serve_connection(io, service));
    let mut evicted = pin!(permit.evicted().fuse());
    let mut over = pin!(stages.over.cancelled());
    let mut listener_closed = pin!(stages.listener_closed.cancelled().fuse());
    let mut is_listener_closed = false;
    let mut evicted_at = None;
    // The time limit for the client to close its side of the connection.
    let mut closing_until = None;
    let mut timer = pin!(sleep_until(tracker.deadline(timeouts, is_listener_closed)));

    std::future::poll_fn(|cx| {
        // This comes first, so that a request that has arrived is not lost.
        if let Poll::Ready(result) = connection.as_mut().poll(cx) {
            return Poll::Ready(if result.is_ok() {
                CloseReason::Done
            } else {
                CloseReason::Broken
            });
        }
        if evicted.as_mut().poll(cx).is_ready() {
            evicted_at = Some(Instant::now());
        }
        if over.as_mut().poll(cx).is_ready() {
            return Poll::Ready(CloseReason::Shutdown);
        }
        is_listener_closed |= listener_closed.as_mut().poll(cx).is_ready();
        loop {
            let phase = tracker.phase();
            let due = match (evicted_at, closing_until, phase) {
                (Some(at), _, ConnectionPhase::Idle | ConnectionPhase::Head) => {
                    at + EVICTED_REQUEST_WITHIN
                }
                (Some(at), _, _) => at + timeouts.eviction,
                (None, Some(until), ConnectionPhase::Idle) => until,
                _ => tracker.deadline(timeouts, is_listener_closed),
            };
            // Reset the timer only for an earlier time. If it fires too early, it is set again
            // below. So most requests need no reset.
            if due < timer.deadline() {
                timer.as_mut().reset(due);
            }
            ready!(timer.as_mut().poll(cx));
            if due > Instant::now() {
                timer.as_mut().reset(due);
                continue;
            }
            let reason = match phase {
                _ if evicted_at.is_some() => CloseReason::Evicted,
                // Close the TLS session first, with a time limit.
                ConnectionPhase::Idle if is_listener_closed && closing_until.is_none() => {
                    closing_until = Some(Instant::now() + timeouts.head);
                    connection.as_mut().graceful_shutdown();
                    if connection.as_mut().poll(cx).is_ready() {
                        return Poll::Ready(CloseReason::Done);
                    }
                    continue;
                }
                ConnectionPhase::Idle => CloseReason::Idle,
                ConnectionPhase::Head => CloseReason::SlowHead,
                ConnectionPhase::Handling => CloseReason::SlowRequest,
                ConnectionPhase::Answering => CloseReason::SlowAnswer,
            };
            return Poll::Ready(reason);
        }
    })
    .await
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ConnectionPhase {
    Idle,
    Head,
    Handling,
    Answering,
}

impl ConnectionPhase {
    const ALL: [Self; 4] = [Self::Idle, Self::Head, Self::Handling, Self::Answering];
}

/// The current phase of a connection and its start. Only the task of the connection changes it.
#[derive(Clone, Debug)]
struct PhaseTracker {
    started: Instant,
    /// The milliseconds from `started` to the start of the phase, times four, plus the phase.
    state: Arc<AtomicU64>,
}

impl PhaseTracker {
    fn new() -> Self {
        Self {
            started: Instant::now(),
            state: Arc::default(),
        }
    }

    fn enter(&self, phase: ConnectionPhase) {
        let milliseconds =
            u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX >> 2);
        self.state
            .store(milliseconds << 2 | phase as u64, Ordering::Relaxed);
    }

    fn phase(&self) -> ConnectionPhase {
        let phase = self.state.load(Ordering::Relaxed) & 3;
        ConnectionPhase::ALL
            .into_iter()
            .find(|candidate| *candidate as u64 == phase)
            .unwrap_or(ConnectionPhase::Idle)
    }

    /// Returns the deadline of the current phase.
    fn deadline(&self, timeouts: PhaseTimeouts, is_listener_closed: bool) -> Instant {
        let since = self.started + Duration::from_millis(self.state.load(Ordering::Relaxed) >> 2);
        since
            + match self.phase() {
                ConnectionPhase::Idle if is_listener_closed => timeouts.linger,
                ConnectionPhase::Idle => timeouts.idle,
                ConnectionPhase::Head | ConnectionPhase::Answering => timeouts.head,
                ConnectionPhase::Handling => timeouts.request,
            }
    }
}

/// A stream that updates the phase of its connection.
struct TrackedStream<S> {
    stream: S,
    tracker: PhaseTracker,
}

impl<S: AsyncRead + Unpin> AsyncRead for TrackedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        if buffer.filled().len() > before && self.tracker.phase() == ConnectionPhase::Idle {
            self.tracker.enter(ConnectionPhase::Head);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TrackedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        if self.tracker.phase() == ConnectionPhase::Answering {
            self.tracker.enter(ConnectionPhase::Idle);
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bytes)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}
