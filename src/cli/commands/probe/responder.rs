//! The probe that answers.

use anyhow::{Context, Result};
use futures::future::select_all;

use super::{
    packet::{Packet, PacketKind},
    socket::ProbeSocket,
};

pub(super) struct Responder {
    /// The socket for IPv4 comes first.
    pub(super) sockets: Vec<ProbeSocket>,
    test_id: u64,
    mtu: u32,
}

impl Responder {
    pub(super) fn listen(interface: &str, port: u16, test_id: u64, mtu: u32) -> Result<Self> {
        let mut sockets = vec![ProbeSocket::open(interface, false, port)?];
        // A kernel can lack IPv6. The pod then has no such address.
        sockets.extend(ProbeSocket::open(interface, true, port).ok());
        Ok(Self {
            sockets,
            test_id,
            mtu,
        })
    }

    /// Answers and counts the requests until the sender has finished.
    pub(super) async fn answer(&self, requests: &mut u64) -> Result<()> {
        loop {
            let next = self
                .sockets
                .iter()
                .map(|socket| Box::pin(socket.receive(self.test_id)));
            let (received, index, _) = select_all(next).await;
            let (packet, from) = received.context("failed to receive a packet")?;
            match packet.kind {
                PacketKind::Request => {
                    *requests += 1;
                    let answer = Packet {
                        kind: PacketKind::Answer,
                        mtu: self.mtu,
                        ..packet
                    };
                    // The sender notices the missing answer.
                    let _ = self.sockets[index].send(answer, from).await;
                }
                PacketKind::Answer => {}
                PacketKind::End => return Ok(()),
            }
        }
    }
}
