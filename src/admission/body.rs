//! Reads the body of a request. Limits its size, its time, and the memory of all bodies and of all
//! long responses.

use std::{
    collections::{BTreeMap, HashMap},
    net::IpAddr,
    sync::Arc,
};

use axum::body::{Body, Bytes};
use http_body_util::BodyExt;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::http_error::HttpError;

/// The size up to which a response needs no share of a budget. Nearly all responses are shorter.
const SHORT_RESPONSE: usize = 16 * 1024;

/// Limits the memory of all bodies together, or of all long responses. A client address can use
/// only as much memory as it leaves free, so that no client can take all of it. If the memory is
/// full, the requests of the client that uses the most end first. A small body can also evict a
/// large body from the same address, because all users share the address of an API server.
#[derive(Clone)]
pub(super) struct BodyBudget(Arc<Mutex<MemoryUse>>);

struct MemoryUse {
    /// The bytes that nobody uses.
    free: usize,
    by_client: HashMap<IpAddr, ClientMemory>,
    /// The number of the next body.
    next: u64,
}

/// The memory that a client address uses.
#[derive(Default)]
struct ClientMemory {
    bytes: usize,
    /// The bytes of each body, and the signal that ends its request. The first body is the oldest
    /// one.
    bodies: BTreeMap<u64, (usize, CancellationToken)>,
}

/// The bytes that one body or response has reserved in a [`BodyBudget`]. `drop` releases them.
struct MemoryShare {
    budget: BodyBudget,
    client: IpAddr,
    bytes: usize,
    /// The number of the body. `None` for a response, which cannot end early.
    body: Option<u64>,
    /// Canceled when another body gets the memory, which happens only while the budget is locked.
    eviction: CancellationToken,
}

impl BodyBudget {
    pub(super) fn new(bytes: usize) -> Self {
        Self(Arc::new(Mutex::new(MemoryUse {
            free: bytes,
            by_client: HashMap::new(),
            next: 0,
        })))
    }

    fn share(&self, client: IpAddr, body: Option<u64>) -> MemoryShare {
        MemoryShare {
            budget: self.clone(),
            client,
            bytes: 0,
            body,
            eviction: CancellationToken::new(),
        }
    }

    fn body_share(&self, client: IpAddr) -> MemoryShare {
        let number = {
            let mut memory = self.0.lock();
            memory.next += 1;
            memory.next
        };
        self.share(client, Some(number))
    }

    /// Returns the response for the client. A long one keeps its share until the client has
    /// received it, because a client that reads nothing could otherwise fill the memory with its
    /// responses.
    pub(super) fn respond(&self, client: IpAddr, response: Vec<u8>) -> Result<Bytes, HttpError> {
        if response.len() <= SHORT_RESPONSE {
            return Ok(response.into());
        }
        let mut share = self.share(client, None);
        share.extend(response.len())?;
        Ok(Bytes::from_owner(LongResponse {
            text: response,
            _share: share,
        }))
    }
}

impl MemoryUse {
    /// Returns true if at least as much memory stays free as the client already uses.
    fn can_reserve(&self, client: IpAddr, bytes: usize) -> bool {
        let free = self.free.checked_sub(bytes);
        free.is_some_and(|free| self.used(client) <= free)
    }

    /// Reserves bytes for a client. Check [`Self::can_reserve`] first.
    fn reserve(&mut self, client: IpAddr, bytes: usize) {
        self.free -= bytes;
        self.by_client.entry(client).or_default().bytes += bytes;
    }

    /// Returns a body to evict, which is the oldest body of the client that uses the most memory.
    /// Returns `None` if `client` would use at least as much memory after it reserves `bytes`.
    fn find_body_of_others(&self, client: IpAddr, bytes: usize) -> Option<(IpAddr, u64)> {
        let wanted = self.used(client).saturating_add(bytes);
        let largest = self.by_client.iter().max_by_key(|(_, memory)| memory.bytes);
        let (address, largest) = largest.filter(|(_, memory)| memory.bytes > wanted)?;
        Some((*address, *largest.bodies.keys().next()?))
    }

    /// Returns the largest body of `client`, if it has more than `size` bytes.
    fn find_larger_body(&self, client: IpAddr, size: usize) -> Option<(IpAddr, u64)> {
        let (number, (bytes, _)) = self
            .by_client
            .get(&client)?
            .bodies
            .iter()
            .max_by_key(|(_, (bytes, _))| *bytes)?;
        (*bytes > size).then_some((client, *number))
    }

    /// Frees the memory of a body, and ends its request.
    fn evict(&mut self, client: IpAddr, body: u64) {
        let memory = self.by_client.get_mut(&client);
        if let Some((bytes, eviction)) = memory.and_then(|memory| memory.bodies.remove(&body)) {
            self.release(client, bytes);
            eviction.cancel();
        }
    }

    fn release(&mut self, client: IpAddr, bytes: usize) {
        self.free += bytes;
        if let Some(memory) = self.by_client.get_mut(&client) {
            memory.bytes = memory.bytes.saturating_sub(bytes);
            if memory.bytes == 0 {
                self.by_client.remove(&client);
            }
        }
    }

    fn used(&self, client: IpAddr) -> usize {
        self.by_client.get(&client).map_or(0, |memory| memory.bytes)
    }
}

impl MemoryShare {
    /// Increases the share to `size` bytes.
    fn extend(&mut self, size: usize) -> Result<(), HttpError> {
        let missing = size.saturating_sub(self.bytes);
        let mut memory = self.budget.0.lock();
        if self.eviction.is_cancelled() {
            return Err(HttpError::Overloaded);
        }
        while !memory.can_reserve(self.client, missing) {
            let body = memory
                .find_body_of_others(self.client, missing)
                .or_else(|| memory.find_larger_body(self.client, size));
            let (client, body) = body.ok_or(HttpError::Overloaded)?;
            memory.evict(client, body);
        }
        memory.reserve(self.client, missing);
        self.bytes += missing;
        if let Some(number) = self.body {
            let bodies = &mut memory.by_client.entry(self.client).or_default().bodies;
            bodies.insert(number, (self.bytes, self.eviction.clone()));
        }
        Ok(())
    }
}

impl Drop for MemoryShare {
    fn drop(&mut self) {
        let mut memory = self.budget.0.lock();
        if self.eviction.is_cancelled() {
            // `evict` has already released the bytes.
            return;
        }
        if let Some((client, number)) = memory.by_client.get_mut(&self.client).zip(self.body) {
            client.bodies.remove(&number);
        }
        memory.release(self.client, self.bytes);
    }
}

/// A response with its share of the budget.
struct LongResponse {
    text: Vec<u8>,
    _share: MemoryShare,
}

impl AsRef<[u8]> for LongResponse {
    fn as_ref(&self) -> &[u8] {
        &self.text
    }
}

/// A body. If the body is too large, this is only the beginning.
pub(super) struct ReceivedBody {
    pub(super) bytes: Bytes,
    /// The size of the whole body.
    pub(super) size: usize,
    share: MemoryShare,
}

impl ReceivedBody {
    /// Waits until another body needs the memory. The request must end then.
    pub(super) async fn evicted(&self) {
        self.share.eviction.cancelled().await;
    }
}

/// Reads `body` until `deadline`, and keeps at most `limit` bytes.
pub(super) async fn read(
    body: Body,
    limit: usize,
    budget: &BodyBudget,
    client: IpAddr,
    deadline: Instant,
) -> Result<ReceivedBody, HttpError> {
    let share = budget.body_share(client);
    let eviction = share.eviction.clone();
    let received = timeout_at(deadline, read_all(body, limit, share));
    tokio::select! {
        biased;
        received = received => received.map_err(|_| HttpError::SlowBody)?,
        () = eviction.cancelled() => Err(HttpError::Overloaded),
    }
}

async fn read_all(
    mut body: Body,
    limit: usize,
    mut share: MemoryShare,
) -> Result<ReceivedBody, HttpError> {
    let mut first = Bytes::new();
    let mut all = Vec::new();
    let mut size = 0_usize;
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame.map_err(|_| HttpError::IncompleteBody)?.into_data() else {
            continue;
        };
        let kept = data.slice(..data.len().min(limit.saturating_sub(size)));
        let start = size;
        size = size.saturating_add(data.len());
        if kept.is_empty() {
            // Read the rest of the body, because a client reads the response only after it has sent
            // the body.
            continue;
        }
        share.extend(start + kept.len())?;
        if start == 0 {
            // Most bodies arrive in one piece, so that no copy is necessary.
            first = kept;
        } else {
            if all.is_empty() {
                all.extend_from_slice(&first);
            }
            all.extend_from_slice(&kept);
        }
    }
    Ok(ReceivedBody {
        bytes: if all.is_empty() { first } else { all.into() },
        size,
        share,
    })
}
