//! Limits the connections of a listener, so that no client can block the others.
//!
//! A connection is *new* until the server has answered a request, and *served* after that. Both
//! kinds have their own limit, so that thousands of new connections never replace the connections
//! of an API server. At the limit, the server closes the least recently used connection of the
//! client address with the most connections. This also works if all clients share one address, for
//! example behind a NAT, because working clients use their connections.
//!
//! An evicted connection stays open for a moment, so that it can finish a request. If too many are
//! open, the server refuses the new connections of the addresses that they belong to. Behind a NAT,
//! this can also refuse a new connection of an API server.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap, HashSet},
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::info;

use super::time_share::TimeShare;

/// The number of client addresses in the log. Administrators need the addresses of the API servers
/// for a NetworkPolicy.
const MAX_LOGGED_ADDRESSES: usize = 100;

/// The number of evicted connections that can be open before the server refuses connections.
const MAX_CLOSING: usize = 4096;
/// The server never refuses an address with fewer evicted connections that are open.
const FEW_CLOSING: usize = 16;

#[derive(Clone)]
pub(super) struct ConnectionLimit(Arc<LimitState>);

struct LimitState {
    listener: &'static str,
    started: Instant,
    connections: Mutex<Connections>,
}

struct Connections {
    /// The counter that orders the connections by their last use.
    next: u64,
    /// The number of open connections, including the evicted ones.
    open: usize,
    new: ConnectionPool,
    served: ConnectionPool,
    logged_addresses: HashSet<IpAddr>,
    /// The processor time of each address, and the number of its open connections.
    time_shares: HashMap<IpAddr, (Arc<TimeShare>, usize)>,
}

/// The connections of one kind by client address, with the least recently used one first.
struct ConnectionPool {
    limit: usize,
    count: usize,
    by_address: HashMap<IpAddr, BTreeMap<u64, CancellationToken>>,
}

/// Counts an open connection toward the limit. Drop it when the connection ends.
pub(super) struct ConnectionPermit {
    shared: Arc<LimitState>,
    address: IpAddr,
    order: AtomicU64,
    /// The second of the last use, counted from 1. It is 0 for a new connection.
    last_used: AtomicU64,
    eviction: CancellationToken,
    pub(super) time_share: Arc<TimeShare>,
}

impl ConnectionLimit {
    /// Creates the limit for new and served connections. One client address can have three quarters
    /// of the connections.
    pub(super) fn new(listener: &'static str, new: usize, served: usize) -> Self {
        Self(Arc::new(LimitState {
            listener,
            started: Instant::now(),
            connections: Mutex::new(Connections {
                next: 0,
                open: 0,
                new: ConnectionPool::new(new),
                served: ConnectionPool::new(served),
                logged_addresses: HashSet::new(),
                time_shares: HashMap::new(),
            }),
        }))
    }

    /// Returns true if an address opens connections faster than the server closes the evicted ones.
    pub(super) fn is_flooding(&self, address: IpAddr) -> bool {
        let connections = self.0.connections.lock();
        let Connections { new, served, .. } = &*connections;
        if connections.open - new.count - served.count < MAX_CLOSING {
            return false;
        }
        let address = address.to_canonical();
        let open = connections
            .time_shares
            .get(&address)
            .map_or(0, |(_, open)| *open);
        open - new.count_of(address) - served.count_of(address) >= FEW_CLOSING
    }

    /// Adds a new connection. At the limit, another new connection is evicted.
    pub(super) fn admit(&self, address: IpAddr) -> ConnectionPermit {
        // A listener for both address families shows IPv4 clients as `::ffff:a.b.c.d`.
        let address = address.to_canonical();
        let eviction = CancellationToken::new();
        let mut connections = self.0.connections.lock();
        let order = connections.next_order();
        connections.new.insert(address, order, eviction.clone());
        connections.open += 1;
        let (time_share, open) = connections.time_shares.entry(address).or_default();
        *open += 1;
        ConnectionPermit {
            time_share: Arc::clone(time_share),
            shared: Arc::clone(&self.0),
            address,
            order: AtomicU64::new(order),
            last_used: AtomicU64::new(0),
            eviction,
        }
    }

    /// Evicts one connection. Call this if the process has no file descriptor or memory for another
    /// one.
    pub(super) fn evict_one(&self) {
        let mut connections = self.0.connections.lock();
        if connections.new.count > 0 {
            connections.new.evict_from_largest();
        } else {
            connections.served.evict_from_largest();
        }
    }
}

impl Connections {
    fn next_order(&mut self) -> u64 {
        self.next += 1;
        self.next
    }
}

impl ConnectionPool {
    fn new(limit: usize) -> Self {
        Self {
            limit,
            count: 0,
            by_address: HashMap::new(),
        }
    }

    fn count_of(&self, address: IpAddr) -> usize {
        self.by_address.get(&address).map_or(0, BTreeMap::len)
    }

    /// Adds a connection, and evicts another one if the address or the pool has reached its limit.
    fn insert(&mut self, address: IpAddr, order: u64, eviction: CancellationToken) {
        let of_address = self.count_of(address);
        if of_address > 0 && of_address >= self.limit - self.limit / 4 {
            self.evict_from(address);
        } else if self.count >= self.limit {
            self.evict_from_largest();
        }
        self.count += 1;
        self.by_address
            .entry(address)
            .or_default()
            .insert(order, eviction);
    }

    /// Removes a connection. Returns nothing if it was evicted.
    fn remove(&mut self, address: IpAddr, order: u64) -> Option<CancellationToken> {
        let of_address = self.by_address.get_mut(&address)?;
        let eviction = of_address.remove(&order)?;
        if of_address.is_empty() {
            self.by_address.remove(&address);
        }
        self.count -= 1;
        Some(eviction)
    }

    fn evict_from(&mut self, address: IpAddr) {
        let connections = self.by_address.get(&address);
        let first = connections.and_then(|connections| connections.keys().next().copied());
        if let Some(eviction) = first.and_then(|order| self.remove(address, order)) {
            eviction.cancel();
        }
    }

    /// Evicts a connection of the address with the most connections, or of the one with the least
    /// recently used connection.
    fn evict_from_largest(&mut self) {
        let largest = self.by_address.iter().max_by_key(|(_, connections)| {
            (
                connections.len(),
                Reverse(connections.keys().next().copied()),
            )
        });
        if let Some((address, _)) = largest {
            self.evict_from(*address);
        }
    }
}

impl ConnectionPermit {
    /// Marks the connection as served. Call this after a response, or if the client has a valid
    /// certificate.
    pub(super) fn record_use(&self) {
        // One update per second is sufficient for the order, and avoids the lock.
        let second = self.shared.started.elapsed().as_secs() + 1;
        let before = self.last_used.load(Ordering::Relaxed);
        if before == second {
            return;
        }
        let mut connections = self.shared.connections.lock();
        let order = self.order.load(Ordering::Relaxed);
        let pool = if before == 0 {
            &mut connections.new
        } else {
            &mut connections.served
        };
        let eviction = pool.remove(self.address, order);
        self.last_used.store(second, Ordering::Relaxed);
        let Some(eviction) = eviction else {
            return;
        };
        let order = connections.next_order();
        self.order.store(order, Ordering::Relaxed);
        connections.served.insert(self.address, order, eviction);
        let is_first = before == 0
            && connections.logged_addresses.len() < MAX_LOGGED_ADDRESSES
            && !connections.logged_addresses.contains(&self.address);
        if is_first {
            connections.logged_addresses.insert(self.address);
        }
        drop(connections);
        if is_first {
            let listener = self.shared.listener;
            let address = self.address;
            info!(listener, %address, "answered the first request of a client address");
        }
    }

    /// Returns the address of the client.
    pub(super) fn address(&self) -> IpAddr {
        self.address
    }

    /// Waits until the connection is evicted.
    pub(super) async fn evicted(&self) {
        self.eviction.cancelled().await;
    }

    pub(super) fn is_evicted(&self) -> bool {
        self.eviction.is_cancelled()
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let mut connections = self.shared.connections.lock();
        let pool = if *self.last_used.get_mut() == 0 {
            &mut connections.new
        } else {
            &mut connections.served
        };
        pool.remove(self.address, *self.order.get_mut());
        connections.open -= 1;
        match connections.time_shares.get_mut(&self.address) {
            Some((_, open)) if *open > 1 => *open -= 1,
            _ => drop(connections.time_shares.remove(&self.address)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{net::Ipv4Addr, time::Duration};

    use proptest::prelude::*;

    use super::*;

    fn address(last: u8) -> IpAddr {
        Ipv4Addr::new(10, 0, 0, last).into()
    }

    #[test]
    fn a_connection_of_the_address_with_the_most_connections_is_evicted() {
        let limit = ConnectionLimit::new("test", 4, 4);
        let few = limit.admit(address(1));
        let many: Vec<_> = (0..3).map(|_| limit.admit(address(2))).collect();
        let other = limit.admit(address(3));
        assert!(many[0].is_evicted(), "the oldest connection of the address");
        assert!(!many[1].is_evicted() && !few.is_evicted() && !other.is_evicted());
    }

    #[test]
    fn one_address_cannot_use_all_connections() {
        let limit = ConnectionLimit::new("test", 8, 8);
        let many: Vec<_> = (0..20).map(|_| limit.admit(address(1))).collect();
        let open = many.iter().filter(|permit| !permit.is_evicted()).count();
        assert_eq!(open, 6);
        let mapped = Ipv4Addr::new(10, 0, 0, 1).to_ipv6_mapped();
        let _same = limit.admit(mapped.into());
        assert!(many[14].is_evicted(), "an IPv4 client in IPv6 notation");
    }

    #[tokio::test(start_paused = true)]
    async fn new_connections_never_replace_served_ones() {
        let limit = ConnectionLimit::new("test", 4, 4);
        let served: Vec<_> = (0..3).map(|_| limit.admit(address(1))).collect();
        for permit in &served {
            permit.record_use();
        }
        let idle: Vec<_> = (0..100).map(|_| limit.admit(address(1))).collect();
        assert!(served.iter().all(|permit| !permit.is_evicted()));
        // The least recently used connection is evicted first.
        tokio::time::advance(Duration::from_secs(2)).await;
        served[0].record_use();
        idle[99].record_use();
        let evicted: Vec<_> = served.iter().map(ConnectionPermit::is_evicted).collect();
        assert_eq!(evicted, [false, true, false]);
    }

    #[test]
    fn an_address_is_refused_while_too_many_of_its_evicted_connections_are_open() {
        let limit = ConnectionLimit::new("test", 8, 8);
        let _other = limit.admit(address(2));
        let mut flood = Vec::new();
        while !limit.is_flooding(address(1)) && flood.len() < 2 * MAX_CLOSING {
            flood.push(limit.admit(address(1)));
        }
        assert_eq!(flood.len(), MAX_CLOSING + 6);
        assert!(!limit.is_flooding(address(2)) && !limit.is_flooding(address(3)));
        flood.swap_remove(0);
        assert!(!limit.is_flooding(address(1)));
    }

    #[test]
    fn without_file_descriptors_new_connections_are_evicted_first() {
        let limit = ConnectionLimit::new("test", 4, 4);
        let served = limit.admit(address(1));
        let new = limit.admit(address(2));
        served.record_use();
        limit.evict_one();
        assert!(new.is_evicted() && !served.is_evicted());
        limit.evict_one();
        assert!(served.is_evicted());
        limit.evict_one();
    }

    proptest! {
        #[test]
        fn the_counts_are_always_correct(steps in prop::collection::vec((0u8..4, 0usize..8), 1..80)) {
            let limit = ConnectionLimit::new("test", 4, 3);
            let mut held: Vec<ConnectionPermit> = Vec::new();
            for (step, which) in steps {
                match step {
                    0 | 1 => held.push(limit.admit(address(u8::try_from(which).unwrap() / 3))),
                    2 if which < held.len() => held[which].record_use(),
                    3 if which < held.len() => { held.swap_remove(which); }
                    _ => {}
                }
                let open = held.iter().filter(|permit| !permit.is_evicted()).count();
                let connections = limit.0.connections.lock();
                for pool in [&connections.new, &connections.served] {
                    let counted: usize = pool.by_address.values().map(BTreeMap::len).sum();
                    prop_assert_eq!(pool.count, counted);
                    prop_assert!(pool.count <= pool.limit);
                }
                prop_assert_eq!(connections.new.count + connections.served.count, open);
                prop_assert_eq!(connections.open, held.len());
            }
            drop(held);
            let connections = limit.0.connections.lock();
            prop_assert!(connections.new.by_address.is_empty() && connections.served.by_address.is_empty());
        }
    }
}
