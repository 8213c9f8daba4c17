//! A UDP socket that uses only one interface, and never fragments a packet.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

use anyhow::{Context, Result};
use socket2::{Domain, Socket, Type};
use tokio::net::UdpSocket;

use super::packet::{LARGEST, Packet};

pub(super) struct ProbeSocket {
    pub(super) udp: UdpSocket,
    /// False if the kernel does not allow the binding to the interface. The routes then choose the
    /// interface.
    pub(super) is_bound: bool,
    is_ipv6: bool,
}

impl ProbeSocket {
    /// Opens a socket. With the port 0, the kernel chooses one.
    pub(super) fn open(interface: &str, is_ipv6: bool, port: u16) -> Result<Self> {
        let open = || {
            let any: IpAddr = if is_ipv6 {
                Ipv6Addr::UNSPECIFIED.into()
            } else {
                Ipv4Addr::UNSPECIFIED.into()
            };
            let address = SocketAddr::new(any, port);
            let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
            if is_ipv6 {
                socket.set_only_v6(true)?;
            }
            socket.set_nonblocking(true)?;
            socket.bind(&address.into())?;
            let udp = UdpSocket::from_std(socket.into())?;
            io::Result::Ok(Self {
                is_bound: restrict(&udp, interface, is_ipv6)?,
                udp,
                is_ipv6,
            })
        };
        let family = if is_ipv6 { "IPv6" } else { "IPv4" };
        open().with_context(|| format!("failed to open a UDP socket for {family} on {interface}"))
    }

    pub(super) async fn send(&self, packet: Packet, to: SocketAddr) -> io::Result<()> {
        let payload = packet.encode(self.is_ipv6);
        self.udp.send_to(&payload, to).await.map(drop)
    }

    /// Returns the next packet of this test, and its source.
    pub(super) async fn receive(&self, test_id: u64) -> io::Result<(Packet, SocketAddr)> {
        let mut buffer = vec![0; LARGEST as usize];
        loop {
            let (length, from) = self.udp.recv_from(&mut buffer).await?;
            if let Some(packet) = Packet::decode(&buffer[..length], test_id, self.is_ipv6) {
                return Ok((packet, from));
            }
        }
    }
}

/// Forbids fragments, and binds the socket to the interface. Returns false if the kernel does not
/// allow the binding.
#[cfg(target_os = "linux")]
fn restrict(udp: &UdpSocket, interface: &str, is_ipv6: bool) -> io::Result<bool> {
    use rustix::net::sockopt::{self, Ipv4PathMtuDiscovery, Ipv6PathMtuDiscovery};

    // `PROBE` ignores the MTU that the kernel has learned for the path, so that each size is really
    // sent.
    if is_ipv6 {
        sockopt::set_ipv6_mtu_discover(udp, Ipv6PathMtuDiscovery::PROBE)?;
    } else {
        sockopt::set_ip_mtu_discover(udp, Ipv4PathMtuDiscovery::PROBE)?;
    }
    match udp.bind_device(Some(interface.as_bytes())) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(false),
        result => result.map(|()| true),
    }
}

#[cfg(not(target_os = "linux"))]
fn restrict(_: &UdpSocket, _: &str, _: bool) -> io::Result<bool> {
    Err(io::Error::other("the probe runs only on Linux"))
}
