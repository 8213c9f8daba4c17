//! The link of an administrator who works over a VPN: 50 ms for each request, and 10 Mbit/s that
//! all answers share.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, stream};
use hyper::body::Bytes;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, sleep_until};

const LATENCY: Duration = Duration::from_millis(50);
const TIME_PER_BYTE: Duration = Duration::from_nanos(800);
/// The bytes of one answer after which the other answers get their turn.
const CHUNK: u32 = 16 * 1024;
/// The time by which a timer can be late without making the link slower.
const TIMER_ERROR: Duration = Duration::from_millis(3);

/// The use of the link.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Traffic {
    /// The bytes of the bodies of the answers.
    pub(crate) bytes: usize,
    pub(crate) requests: usize,
    /// The longest chain of requests of which each begins after the end of the previous one.
    pub(crate) trips: usize,
}

#[derive(Default)]
struct LinkState {
    free_at: Option<Instant>,
    bytes: usize,
    /// The time of each request, in the order of their ends.
    requests: Vec<Range<Instant>>,
}

/// Clones share the link.
#[derive(Clone, Default)]
pub(crate) struct Link(Arc<Mutex<LinkState>>);

impl Link {
    /// Delays a request. Returns the time of its beginning.
    pub(crate) async fn send_request() -> Instant {
        let began = Instant::now();
        sleep(LATENCY).await;
        began
    }

    /// Returns the chunks of an answer, each at the time of its arrival.
    pub(crate) fn send_answer(
        &self,
        began: Instant,
        body: Bytes,
    ) -> impl Stream<Item = Bytes> + use<> {
        stream::unfold((self.clone(), Some(body)), move |(link, body)| async move {
            let mut rest = body?;
            let size = u32::try_from(rest.len()).map_or(CHUNK, |it| it.min(CHUNK));
            let chunk = rest.split_to(size as usize);
            sleep_until(link.reserve(size)).await;
            if rest.is_empty() {
                link.0.lock().requests.push(began..Instant::now());
            }
            Some((chunk, (link, Some(rest).filter(|it| !it.is_empty()))))
        })
    }

    /// Returns the traffic since the last call.
    pub(crate) fn take_traffic(&self) -> Traffic {
        let state = std::mem::take(&mut *self.0.lock());
        let (mut trips, mut end) = (0, None);
        for request in &state.requests {
            if end <= Some(request.start) {
                (trips, end) = (trips + 1, Some(request.end));
            }
        }
        Traffic {
            bytes: state.bytes,
            requests: state.requests.len(),
            trips,
        }
    }

    fn reserve(&self, bytes: u32) -> Instant {
        let mut state = self.0.lock();
        state.bytes += bytes as usize;
        let now = Instant::now() - TIMER_ERROR;
        let end = state.free_at.map_or(now, |it| it.max(now)) + TIME_PER_BYTE * bytes;
        *state.free_at.insert(end)
    }
}
