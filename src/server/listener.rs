//! Opens listening sockets. An empty host means all addresses of both families, even if the machine
//! has only one family.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

use socket2::{Domain, Protocol, Socket, TcpKeepalive, Type};
use tokio::net::TcpListener;

/// The length of the accept queue. The kernel limits it to `net.core.somaxconn`.
const BACKLOG: i32 = 4096;
/// With this period, the kernel notices after about a minute that a client has disappeared.
const KEEPALIVE: Duration = Duration::from_secs(30);
/// The memory of the kernel for the unread and for the unsent data of a connection. Without these
/// limits, each client that does not read its answers takes megabytes. Linux doubles the value.
const SOCKET_BUFFER: usize = 64 * 1024;

/// Listens on `port` of `host`. Without a host, it listens on `[::]`, which includes IPv4, or on
/// `0.0.0.0` if there is no IPv6. Port 0 selects a free port.
///
/// Dropping an accepted socket resets its connection, and discards the data that the client has not
/// received.
pub fn bind(host: Option<IpAddr>, port: u16) -> io::Result<TcpListener> {
    match host {
        Some(host) => listen(SocketAddr::new(host, port)),
        None => listen((Ipv6Addr::UNSPECIFIED, port).into()).or_else(|v6| {
            if is_ipv6_unsupported(&v6) {
                listen((Ipv4Addr::UNSPECIFIED, port).into())
            } else {
                Err(v6)
            }
        }),
    }
}

/// Returns true if the kernel does not support IPv6.
fn is_ipv6_unsupported(error: &io::Error) -> bool {
    const EAFNOSUPPORT: i32 = 97;
    error.kind() == io::ErrorKind::AddrNotAvailable
        || error.kind() == io::ErrorKind::Unsupported
        || error.raw_os_error() == Some(EAFNOSUPPORT)
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(
        Domain::for_address(address),
        Type::STREAM,
        Some(Protocol::TCP),
    )?;
    if address.is_ipv6() {
        // Set explicitly, because `net.ipv6.bindv6only` changes the default.
        socket.set_only_v6(!address.ip().is_unspecified())?;
    }
    socket.set_reuse_address(true)?;
    // Accepted sockets inherit these options.
    socket.set_send_buffer_size(SOCKET_BUFFER)?;
    socket.set_recv_buffer_size(SOCKET_BUFFER)?;
    // A closed socket would otherwise keep its unsent data for minutes, outside of all limits for
    // connections.
    socket.set_linger(Some(Duration::ZERO))?;
    let keepalive = TcpKeepalive::new()
        .with_time(KEEPALIVE)
        .with_interval(KEEPALIVE / 3);
    socket.set_tcp_keepalive(&keepalive)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

#[cfg(test)]
mod tests {
    use socket2::SockRef;
    use tokio::{
        io::{AsyncReadExt, copy, repeat, sink},
        net::TcpStream,
    };

    use super::*;

    #[tokio::test]
    async fn an_empty_host_means_both_address_families() {
        let listener = bind(None, 0).unwrap();
        let address = listener.local_addr().unwrap();
        TcpStream::connect((Ipv4Addr::LOCALHOST, address.port()))
            .await
            .unwrap();
        if address.is_ipv6() {
            TcpStream::connect((Ipv6Addr::LOCALHOST, address.port()))
                .await
                .unwrap();
        }
    }

    #[tokio::test]
    async fn a_client_that_does_not_read_takes_little_memory() {
        let listener = bind(Some(Ipv4Addr::LOCALHOST.into()), 0).unwrap();
        let _client = TcpStream::connect(listener.local_addr().unwrap()).await;
        let (server, _) = listener.accept().await.unwrap();
        server.writable().await.unwrap();
        let mut sent = 0;
        while let Ok(bytes) = server.try_write(&[0; 4096]) {
            sent += bytes;
        }
        // This includes the buffer of the client.
        assert!(sent < 8 * SOCKET_BUFFER, "{sent}");
    }

    /// Without a limit, the kernel enlarges the buffer of a fast connection. The client can fill it
    /// later.
    #[tokio::test]
    async fn a_large_request_does_not_enlarge_the_receive_buffer() {
        let listener = bind(Some(Ipv4Addr::LOCALHOST.into()), 0).unwrap();
        let address = listener.local_addr().unwrap();
        let mut client = TcpStream::connect(address).await.unwrap();
        let (mut server, _) = listener.accept().await.unwrap();
        let send = async move { copy(&mut repeat(0).take(16 << 20), &mut client).await };
        let receive = async { copy(&mut server, &mut sink()).await };
        tokio::try_join!(send, receive).unwrap();
        let size = SockRef::from(&server).recv_buffer_size().unwrap();
        assert!(size <= 2 * SOCKET_BUFFER, "{size}");
    }

    #[tokio::test]
    async fn a_port_in_use_is_an_error() {
        let first = bind(None, 0).unwrap();
        let port = first.local_addr().unwrap().port();
        let error = bind(None, port).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
    }

    #[tokio::test]
    async fn a_listener_uses_the_given_host() {
        let listener = bind(Some(Ipv4Addr::LOCALHOST.into()), 0).unwrap();
        assert_eq!(listener.local_addr().unwrap().ip(), Ipv4Addr::LOCALHOST);
    }
}
