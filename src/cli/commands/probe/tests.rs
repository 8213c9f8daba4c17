//! Tests the probe on the loopback interface.

use std::fs;

use super::{
    interface::SysfsInterface,
    packet::{Packet, PacketKind},
    sender::find_largest,
};

#[test]
fn a_packet_has_the_size_of_the_mtu_with_its_headers() {
    let packet = Packet {
        kind: PacketKind::Request,
        test_id: 7,
        request_size: 1500,
        answer_size: 100,
        mtu: 0,
    };
    for (is_ipv6, length) in [(false, 1472), (true, 1452)] {
        let payload = packet.encode(is_ipv6);
        assert_eq!(payload.len(), length);
        assert_eq!(Packet::decode(&payload, 7, is_ipv6), Some(packet));
        assert_eq!(Packet::decode(&payload, 8, is_ipv6), None, "another test");
        for cut in [0, 5, 20, length - 1] {
            assert_eq!(Packet::decode(&payload[..cut], 7, is_ipv6), None);
        }
    }
}

#[tokio::test]
async fn the_largest_size_that_a_path_carries_is_found() {
    for path in [100, 1280, 1500, 8999, 9000, 9216] {
        let found = find_largest(9000, async |size, _| size <= path).await;
        assert_eq!(found, path.min(9000));
    }
}

#[tokio::test(start_paused = true)]
async fn an_interface_without_a_carrier_ends_the_probe() {
    let root = tempfile::tempdir().unwrap();
    let interface = SysfsInterface::new(root.path(), "net1");
    assert_eq!(interface.wait_for_carrier().await, None);
    let directory = root.path().join("net1");
    fs::create_dir(&directory).unwrap();
    fs::write(directory.join("mtu"), "9000\n").unwrap();
    fs::write(directory.join("carrier"), "0\n").unwrap();
    std::os::unix::fs::symlink("../../0000:01:10.2", directory.join("device")).unwrap();
    interface.wait_for_lost_carrier().await;
    let state = interface.read().unwrap();
    assert!(!state.has_carrier);
    assert_eq!(state.pci_address.as_deref(), Some("0000:01:10.2"));

    fs::write(directory.join("carrier"), "1\n").unwrap();
    assert_eq!(interface.wait_for_carrier().await, Some(9000));
    let minute = std::time::Duration::from_secs(60);
    let lost = tokio::time::timeout(minute, interface.wait_for_lost_carrier());
    assert!(lost.await.is_err());
}

#[cfg(target_os = "linux")]
mod on_loopback {
    use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

    use rustix::net::sockopt::{Ipv4PathMtuDiscovery, ip_mtu_discover};

    use super::super::{responder::Responder, sender::Sender, socket::ProbeSocket};
    use crate::cli::reports::probe::PathSizes;

    #[tokio::test]
    async fn two_probes_exchange_packets_of_the_smaller_mtu() {
        let mut addresses: Vec<IpAddr> = vec![Ipv4Addr::LOCALHOST.into()];
        // Some containers have no IPv6.
        if std::net::UdpSocket::bind((Ipv6Addr::LOCALHOST, 0)).is_ok() {
            addresses.push(Ipv6Addr::LOCALHOST.into());
        }
        for (index, address) in addresses.into_iter().enumerate() {
            let responder = Responder::listen("lo", 0, 7, 9000).unwrap();
            let port = responder.sockets[index].udp.local_addr().unwrap().port();
            let socket = ProbeSocket::open("lo", address.is_ipv6(), 0).unwrap();
            let mut sender = Sender::new(socket, SocketAddr::new(address, port), 7);
            let mut requests = 0;
            let (ended, path) = tokio::join!(responder.answer(&mut requests), async {
                let path = sender.measure(1500).await;
                sender.finish().await;
                path
            });
            ended.unwrap();
            let expected = PathSizes {
                peer_mtu: 9000,
                tested: 1500,
                outbound: 1500,
                inbound: 1500,
            };
            assert_eq!((path.sizes, path.error), (Some(expected), None));
            assert!(requests >= 3, "{requests}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_peer_gives_no_sizes() {
        let silent = std::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let socket = ProbeSocket::open("lo", false, 0).unwrap();
        let discovery = ip_mtu_discover(&socket.udp).unwrap();
        assert_eq!(discovery, Ipv4PathMtuDiscovery::PROBE);
        let mut sender = Sender::new(socket, silent.local_addr().unwrap(), 7);
        assert_eq!(sender.measure(1500).await.sizes, None);
    }
}
