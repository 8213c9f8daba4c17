//! The addresses of a cluster: a /16 of 127.0.0.0/8, which belongs to this machine. The lower half
//! is the range of the Services. The upper half contains the control plane and the replicas. Each
//! replica has its own address, so that the ports are fixed.

use std::net::{Ipv4Addr, SocketAddrV4, TcpListener};

use anyhow::{Result, bail};

/// The second bytes of the available blocks.
const BLOCKS: std::ops::RangeInclusive<u8> = 65..=126;
/// This port is below the ephemeral range, so that no outgoing connection uses it.
const CLAIM_PORT: u16 = 16_442;

/// A claimed block. It is released when it is dropped.
pub(crate) struct Loopback {
    block: u8,
    /// The bound socket is the claim. It also excludes other processes, and ends with this process.
    _claim: TcpListener,
}

impl Loopback {
    /// Claims the first free block.
    pub(crate) fn claim() -> Result<Self> {
        for block in BLOCKS {
            if let Ok(claim) = TcpListener::bind((control_plane(block), CLAIM_PORT)) {
                return Ok(Self {
                    block,
                    _claim: claim,
                });
            }
        }
        bail!(
            "no free block of addresses in 127.{}.0.0 to 127.{}.0.0",
            BLOCKS.start(),
            BLOCKS.end()
        )
    }

    /// Returns the range of the Services.
    pub(crate) fn services(&self) -> String {
        format!("127.{}.0.0/17", self.block)
    }

    /// Returns the address of etcd and the API server.
    pub(crate) fn control_plane(&self) -> Ipv4Addr {
        control_plane(self.block)
    }

    /// Returns the address and the port of the API server.
    pub(crate) fn api_server(&self) -> SocketAddrV4 {
        SocketAddrV4::new(self.control_plane(), 16_443)
    }

    /// Returns the client address of etcd.
    pub(crate) fn etcd(&self) -> SocketAddrV4 {
        SocketAddrV4::new(self.control_plane(), 12_379)
    }

    /// Returns the peer address of etcd.
    pub(crate) fn etcd_peer(&self) -> SocketAddrV4 {
        SocketAddrV4::new(self.control_plane(), 12_380)
    }

    /// Returns the address of a replica, which represents its pod.
    pub(crate) fn replica(&self, number: u8) -> Ipv4Addr {
        Ipv4Addr::new(127, self.block, 129, number)
    }
}

fn control_plane(block: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, block, 128, 1)
}
