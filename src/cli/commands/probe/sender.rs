//! The probe that sends requests, and measures the largest packet in each direction.

use std::{net::SocketAddr, time::Duration};

use tokio::time::{Instant, sleep, timeout};

use super::{
    packet::{LARGEST, Packet, PacketKind, SMALL},
    socket::ProbeSocket,
};
use crate::cli::reports::probe::{PathSizes, ProbedPath};

/// The time for the first answer. A switch has to learn the addresses, and IPv6 first checks that
/// its address is unique.
const FIRST_ANSWER_WITHIN: Duration = Duration::from_secs(30);
/// The time for a packet with the size of the MTU. Its loss fails the test.
const FULL_SIZE_WITHIN: Duration = Duration::from_secs(10);
/// The time for each step of the search for a smaller size.
const STEP_WITHIN: Duration = Duration::from_secs(1);
const RESEND_AFTER: Duration = Duration::from_millis(200);

pub(super) struct Sender {
    socket: ProbeSocket,
    peer: SocketAddr,
    test_id: u64,
    last_error: Option<String>,
}

impl Sender {
    pub(super) fn new(socket: ProbeSocket, peer: SocketAddr, test_id: u64) -> Self {
        Self {
            socket,
            peer,
            test_id,
            last_error: None,
        }
    }

    /// Tests the path. `mtu` is that of the own interface.
    pub(super) async fn measure(&mut self, mtu: u32) -> ProbedPath {
        let sizes = self.measure_sizes(mtu).await;
        let last_error = self.last_error.take();
        ProbedPath {
            peer: self.peer.ip(),
            error: if sizes.is_none() { last_error } else { None },
            sizes,
        }
    }

    async fn measure_sizes(&mut self, mtu: u32) -> Option<PathSizes> {
        let peer_mtu = self.ask(SMALL, SMALL, FIRST_ANSWER_WITHIN).await?.mtu;
        let tested = mtu.min(peer_mtu).min(LARGEST);
        let outbound = find_largest(tested, async |size, limit| {
            self.ask(size, SMALL, limit).await.is_some()
        });
        let outbound = outbound.await;
        let inbound = find_largest(tested, async |size, limit| {
            self.ask(SMALL, size, limit).await.is_some()
        });
        Some(PathSizes {
            peer_mtu,
            tested,
            outbound,
            inbound: inbound.await,
        })
    }

    /// Tells the responder to end. Sends several packets, because nobody confirms them.
    pub(super) async fn finish(self) {
        for _ in 0..3 {
            let end = self.packet(PacketKind::End, SMALL, SMALL);
            let _ = self.socket.send(end, self.peer).await;
            sleep(RESEND_AFTER).await;
        }
    }

    /// Repeats a request until its answer arrives, or until the time limit.
    async fn ask(&mut self, size: u32, answer_size: u32, limit: Duration) -> Option<Packet> {
        let request = self.packet(PacketKind::Request, size, answer_size);
        let started = Instant::now();
        while started.elapsed() < limit {
            if let Err(error) = self.socket.send(request, self.peer).await {
                self.last_error = Some(error.to_string());
            }
            match timeout(RESEND_AFTER, self.receive_answer(request)).await {
                Ok(Ok(answer)) => return Some(answer),
                Ok(Err(error)) => {
                    self.last_error = Some(error.to_string());
                    sleep(RESEND_AFTER).await;
                }
                Err(_) => {}
            }
        }
        None
    }

    /// Skips late answers to requests of other sizes.
    async fn receive_answer(&self, request: Packet) -> std::io::Result<Packet> {
        let sizes = |packet: Packet| (packet.request_size, packet.answer_size);
        loop {
            let (packet, _) = self.socket.receive(self.test_id).await?;
            if packet.kind == PacketKind::Answer && sizes(packet) == sizes(request) {
                return Ok(packet);
            }
        }
    }

    fn packet(&self, kind: PacketKind, request_size: u32, answer_size: u32) -> Packet {
        Packet {
            kind,
            test_id: self.test_id,
            request_size,
            answer_size,
            mtu: 0,
        }
    }
}

/// Returns the largest size up to `mtu` that arrives. `arrives` gets a size and a time limit.
pub(super) async fn find_largest(
    mtu: u32,
    mut arrives: impl AsyncFnMut(u32, Duration) -> bool,
) -> u32 {
    if arrives(mtu, FULL_SIZE_WITHIN).await {
        return mtu;
    }
    let mut good = SMALL;
    let mut bad = mtu;
    while good + 1 < bad {
        let size = good.midpoint(bad);
        if arrives(size, STEP_WITHIN).await {
            good = size;
        } else {
            bad = size;
        }
    }
    good
}
