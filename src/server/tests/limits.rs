//! Slow, silent, invalid and too many clients do not block others.

use std::{io::ErrorKind, net::SocketAddr, time::Duration};

use rustls::{ClientConfig, crypto::aws_lc_rs};
use tokio::{
    io::AsyncReadExt,
    net::{TcpSocket, TcpStream},
    task::JoinSet,
    time::{Instant, sleep, timeout},
};

use super::support::*;
use crate::{server::ServerOptions, settings::ClientCa};

/// Shorter than the idle timeout of the probe listener, so that a probe fails if it has to wait for
/// the end of an idle connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(4);
/// The number of 100 new connections that can fail during a flood from their own address. If a busy
/// machine delays the request of a client, the server cannot tell it from the silent connections. A
/// replica becomes unready only after three failed probes.
const MAX_LATE_CLIENTS: usize = 2;

/// Returns short timeouts, which differ from each other.
fn short_timeouts() -> ServerOptions {
    ServerOptions {
        header_timeout: Duration::from_millis(450),
        request_timeout: Duration::from_millis(1350),
        idle_timeout: Duration::from_millis(1800),
        ..ServerOptions::default()
    }
}

#[tokio::test]
async fn a_connection_can_send_many_requests() {
    let server = start(ServerOptions::default());
    let mut client = server.connect().await;
    for n in 0..200 {
        let body = n.to_string();
        assert_eq!(client.post("/echo", &body).await.unwrap(), ok(&body));
    }
    let both = request("/echo", "a") + &request("/echo", "b");
    client.write(&both).await.unwrap();
    assert_eq!(client.read().await.unwrap(), ok("a"));
    assert_eq!(client.read().await.unwrap(), ok("b"));
    assert_eq!(server.metrics.open_count(), 1);
}

/// Otherwise, an API server sends the review of another user on the closed connection.
#[tokio::test]
async fn an_error_before_the_end_of_the_body_announces_the_end_of_the_connection() {
    let server = start(ServerOptions::default());
    let mut client = server.connect().await;
    let head = "POST /missing HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n";
    client.write(head).await.unwrap();
    let response = client.read().await.unwrap();
    assert_eq!((response.code, response.closes), (404, true));
}

#[tokio::test]
async fn a_handshake_has_a_time_limit() {
    count_only_idle_time();
    let server = start(ServerOptions {
        handshake_timeout: Duration::from_millis(450),
        ..ServerOptions::default()
    });
    let mut silent = server.connect_plainly().await;
    assert!(silent.is_closed().await);
    server.has_ended("slow_handshake", 1).await;
}

#[tokio::test]
async fn a_header_has_a_shorter_time_limit_than_an_idle_connection() {
    count_only_idle_time();
    let server = start(short_timeouts());
    let mut idle = server.connect().await;
    let mut used = server.connect().await;
    assert_eq!(used.post("/echo", "1").await.unwrap(), ok("1"));
    let mut slow = server.connect().await;
    let begun = Instant::now();
    slow.write("POST /echo HTTP/1.1\r\nHo").await.unwrap();
    assert!(slow.is_closed().await);
    assert!(begun.elapsed() < Duration::from_millis(1500));
    server.has_ended("slow_head", 1).await;
    // This is longer than the time limit for a header.
    sleep(Duration::from_millis(600)).await;
    assert_eq!(used.post("/echo", "2").await.unwrap(), ok("2"));
    assert_eq!(idle.post("/echo", "2").await.unwrap(), ok("2"));
}

#[tokio::test]
async fn a_header_that_arrives_byte_by_byte_has_the_same_time_limit() {
    count_only_idle_time();
    let server = start(short_timeouts());
    let mut client = server.connect().await;
    assert_eq!(client.post("/echo", "1").await.unwrap(), ok("1"));
    for byte in "POST /echo HTTP/1.1\r\nHost: x\r\n".chars() {
        if client.write(&byte.to_string()).await.is_err() {
            break;
        }
        sleep(Duration::from_millis(30)).await;
    }
    assert!(client.is_closed().await);
    server.has_ended("slow_head", 1).await;
}

#[tokio::test]
async fn the_size_of_a_header_is_limited() {
    let server = start(ServerOptions::default());
    let mut client = server.connect().await;
    let unfinished = format!("POST /echo HTTP/1.1\r\nX: {}", "x".repeat(200 * 1024));
    // This fails if the server closes the connection early.
    let _ = client.write(&unfinished).await;
    server.has_ended("broken", 1).await;
}

#[tokio::test]
async fn a_request_has_a_time_limit() {
    count_only_idle_time();
    let server = start(short_timeouts());
    let mut client = server.connect().await;
    assert_eq!(client.post("/slow", "").await.unwrap(), ok("slow"));
    assert!(client.post("/never", "").await.is_err());
    server.has_ended("slow_request", 1).await;
    // The time limit includes the body.
    let mut client = server.connect().await;
    let unfinished = "POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nabc";
    client.write(unfinished).await.unwrap();
    assert!(client.is_closed().await);
    server.has_ended("slow_request", 2).await;
}

#[tokio::test]
async fn idle_connections_are_closed() {
    count_only_idle_time();
    let server = start(short_timeouts());
    let mut client = server.connect().await;
    assert_eq!(client.post("/echo", "1").await.unwrap(), ok("1"));
    assert!(client.is_closed().await);
    server.has_ended("idle", 1).await;
    assert_eq!(server.metrics.open_count(), 0);
}

/// Requests a response that fits into the buffer of the server, but not into that of the client,
/// and the end of the connection.
async fn request_last_response(server: SocketAddr, body: &str) -> Client<TcpStream> {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(4096).unwrap();
    let mut client = Client(socket.connect(server).await.unwrap());
    let request = request("/echo", body).replacen("\r\n", "\r\nConnection: close\r\n", 1);
    client.write(&request).await.unwrap();
    client
}

#[tokio::test]
async fn the_kernel_keeps_no_response_after_the_end_of_its_connection() {
    count_only_idle_time();
    let (address, metrics) = start_without_tls(ServerOptions::default());
    let mut client = request_last_response(address, &"x".repeat(30_000)).await;
    has_ended(&metrics, "done", 1).await;
    let error = client.read().await.map(|it| it.code).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn a_slow_client_gets_the_last_response() {
    count_only_idle_time();
    let (address, _) = start_without_tls(ServerOptions::default());
    let body = "x".repeat(30_000);
    let mut client = request_last_response(address, &body).await;
    client.0.readable().await.unwrap();
    sleep(Duration::from_millis(50)).await;
    assert_eq!(client.read().await.unwrap(), ok_and_closes(&body));
}

#[tokio::test]
async fn invalid_data_does_not_affect_other_clients() {
    let server = start(ServerOptions::default());
    let mut good = server.connect().await;
    for garbage in [
        "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
        "\u{16}\u{3}\u{1}\u{0}\u{5}hello",
        "SSH-2.0-OpenSSH_9.9\r\n",
        "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0",
    ] {
        let mut client = server.connect_plainly().await;
        client.write(garbage).await.unwrap();
        drop(client);
    }
    server.has_ended("handshake_failed", 4).await;
    let mut client = server.connect().await;
    client.write("\r\n\u{1}\u{2}garbage\r\n\r\n").await.unwrap();
    assert_eq!(client.read().await.unwrap().code, 400);
    server.has_ended("broken", 1).await;
    assert_eq!(good.post("/echo", "x").await.unwrap(), ok("x"));
}

/// Returns options with which only an eviction closes a silent connection, however slow the machine
/// is.
fn long_timeouts() -> ServerOptions {
    ServerOptions {
        handshake_timeout: Duration::from_secs(600),
        ..ServerOptions::default()
    }
}

fn at_most(connections: usize) -> ServerOptions {
    ServerOptions {
        new_connections: connections,
        served_connections: connections,
        ..long_timeouts()
    }
}

#[tokio::test]
async fn silent_connections_are_evicted_first() {
    count_only_idle_time();
    let server = start(at_most(8));
    let mut caller = server.connect().await;
    assert_eq!(caller.post("/echo", "1").await.unwrap(), ok("1"));
    let mut crowd = Vec::new();
    for _ in 0..100 {
        crowd.push(server.connect_plainly().await);
    }
    let mut another = server.connect().await;
    assert_eq!(another.post("/echo", "2").await.unwrap(), ok("2"));
    assert_eq!(caller.post("/echo", "3").await.unwrap(), ok("3"));
    server.has_ended("evicted", 94).await;
    assert!(server.metrics.open_count() <= 8);
    assert!(crowd[0].is_closed().await);
}

#[tokio::test]
async fn the_least_recently_used_connection_is_evicted() {
    count_only_idle_time();
    let server = start(at_most(4));
    let mut clients = Vec::new();
    for _ in 0..4 {
        let mut client = server.connect().await;
        assert_eq!(client.post("/echo", "x").await.unwrap(), ok("x"));
        clients.push(client);
    }
    assert!(clients[0].is_closed().await);
    for client in &mut clients[1..] {
        assert_eq!(client.post("/echo", "y").await.unwrap(), ok("y"));
    }
}

#[tokio::test]
async fn a_request_in_progress_is_answered_after_the_eviction_of_its_connection() {
    count_only_idle_time();
    let server = start(at_most(4));
    let mut client = server.connect().await;
    client.write(&request("/slow", "")).await.unwrap();
    sleep(Duration::from_millis(50)).await;
    let mut crowd = Vec::new();
    for _ in 0..10 {
        crowd.push(server.connect_plainly().await);
    }
    server.has_ended("evicted", 7).await;
    assert_eq!(client.read().await.unwrap(), ok_and_closes("slow"));
    // The time limit for the response is one second.
    let mut client = server.connect().await;
    client.write(&request("/never", "")).await.unwrap();
    sleep(Duration::from_millis(50)).await;
    for _ in 0..10 {
        crowd.push(server.connect_plainly().await);
    }
    let answer = timeout(Duration::from_secs(3), client.read()).await;
    assert!(answer.unwrap().is_err());
}

#[tokio::test]
async fn a_client_with_a_valid_certificate_counts_as_served() {
    count_only_idle_time();
    let ca = TestCa::new();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("ca.crt");
    std::fs::write(&file, ca.pem()).unwrap();
    let client_ca = ClientCa {
        file,
        allowed_names: Vec::new(),
    };
    let server = start_with(at_most(4), &usual(), Some(&client_ca), ca);
    let (certificate, key) = server.ca.issue("apiserver");
    let config = ClientConfig::builder_with_provider(aws_lc_rs::default_provider().into())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(server.ca.roots())
        .with_client_auth_cert(vec![certificate], key)
        .unwrap();
    let mut client = server.connect_as(config).await.unwrap();
    let mut crowd = Vec::new();
    sleep(Duration::from_millis(50)).await;
    for _ in 0..20 {
        crowd.push(server.connect_plainly().await);
    }
    server.has_ended("evicted", 17).await;
    assert_eq!(client.post("/echo", "x").await.unwrap(), ok("x"));
}

/// Returns `None` if the server has closed the connection before the client learned that it was
/// open.
fn unless_reset<T>(connected: std::io::Result<T>) -> Option<T> {
    match connected {
        Err(error) if error.kind() == std::io::ErrorKind::ConnectionReset => None,
        connected => Some(connected.unwrap()),
    }
}

/// Opens connections from one address, and sends a request on every second one.
async fn idle_crowd(server: std::net::SocketAddr, size: usize) -> Vec<Client<TcpStream>> {
    let mut crowd = Vec::new();
    for number in 0..size {
        let Some(mut client) = unless_reset(connect_from(2, server).await) else {
            continue;
        };
        if number % 2 == 0 {
            let _ = client.post("/echo", "x").await;
        }
        crowd.push(client);
    }
    crowd
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn thousands_of_idle_connections_do_not_block_probes() {
    raise_descriptor_limit();
    let (server, metrics) = start_without_tls(ServerOptions::for_probes());
    let mut crowd = idle_crowd(server, 3000).await;
    for _ in 0..20 {
        let mut probe = connect_from(1, server).await.unwrap();
        let answer = timeout(PROBE_TIMEOUT, probe.post("/echo", "x")).await;
        assert_eq!(answer.unwrap().unwrap(), ok_and_closes("x"));
        crowd.extend(unless_reset(connect_from(2, server).await));
    }
    // The crowd has 1520 silent connections, and one address can keep 150.
    has_ended(&metrics, "evicted", 1350).await;
    // A connection with a response waits two seconds for its client to close it, which the crowd
    // never does.
    let deadline = Instant::now() + PROBE_TIMEOUT;
    while metrics.open_count() > 200 && Instant::now() < deadline {
        sleep(Duration::from_millis(10)).await;
    }
    assert!(
        metrics.open_count() <= 200,
        "{} are open",
        metrics.open_count()
    );
    // The server closes the other connections after the idle timeout.
    sleep(Duration::from_secs(6)).await;
    assert_eq!(metrics.open_count(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn thousands_of_idle_connections_do_not_block_an_api_server() {
    raise_descriptor_limit();
    let server = start(long_timeouts());
    let mut kept = server.connect().await;
    assert_eq!(kept.post("/echo", "x").await.unwrap(), ok("x"));
    let mut crowd = Vec::new();
    for _ in 0..4000 {
        crowd.extend(unless_reset(connect_from(2, server.address).await));
    }
    for _ in 0..20 {
        let mut new = server.connect().await;
        assert_eq!(new.post("/echo", "x").await.unwrap(), ok("x"));
        assert_eq!(kept.post("/echo", "y").await.unwrap(), ok("y"));
    }
    server.has_ended("evicted", 1000).await;
}

/// Holds silent connections, and replaces each one that the server closes. The flood ends when the
/// result is dropped.
///
/// Only the server closes a connection. Otherwise, a fast client would close its connections before
/// they count as evicted.
fn start_flood(server: std::net::SocketAddr, connections: usize) -> JoinSet<()> {
    let mut flood = JoinSet::new();
    for _ in 0..connections {
        flood.spawn(async move {
            loop {
                if let Some(mut stream) = unless_reset(TcpStream::connect(server).await) {
                    // The result is the end of the stream or a reset.
                    let _ = stream.read_u8().await;
                }
            }
        });
    }
    flood
}

/// A request waits behind all connections of its address. On a busy machine, this takes longer than
/// the default eviction timeout.
fn for_busy_machine(options: ServerOptions) -> ServerOptions {
    ServerOptions {
        eviction_timeout: Duration::from_secs(30),
        ..options
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn probes_are_answered_during_a_connection_flood_from_the_same_address() {
    raise_descriptor_limit();
    // No silent connection ends by itself, so a probe that waits for one fails on each machine.
    let never = Duration::from_secs(3600);
    let (server, metrics) = start_without_tls(ServerOptions {
        header_timeout: never,
        idle_timeout: never,
        ..for_busy_machine(ServerOptions::for_probes())
    });
    let mut flood = start_flood(server, 1000);
    has_ended(&metrics, "evicted", 1000).await;
    let mut failures = Vec::new();
    for _ in 0..100 {
        match timeout(Duration::from_secs(60), post_at_once(server, "/echo", "x")).await {
            Ok(Ok(answer)) => assert_eq!(answer, ok_and_closes("x")),
            other => failures.push(other),
        }
        assert!(failures.len() <= MAX_LATE_CLIENTS, "{failures:?}");
    }
    assert!(flood.try_join_next().is_none());
}

/// All clients have the same address, as behind a NAT. One of them replaces each connection that it
/// loses.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: make test-all"]
async fn an_api_server_is_answered_during_a_connection_flood_from_the_same_address() {
    raise_descriptor_limit();
    let server = start(for_busy_machine(at_most(2000)));
    let mut kept = server.connect().await;
    assert_eq!(kept.post("/echo", "x").await.unwrap(), ok("x"));
    let mut flood = start_flood(server.address, 2000);
    server.has_ended("evicted", 1000).await;
    let call = async || {
        server
            .connect_as(server.ca.client())
            .await?
            .post("/echo", "x")
            .await
    };
    let mut failed = 0;
    for _ in 0..100 {
        match call().await {
            Ok(answer) => assert_eq!(answer, ok("x")),
            Err(_) => failed += 1,
        }
        assert!(failed <= MAX_LATE_CLIENTS);
        assert_eq!(kept.post("/echo", "y").await.unwrap(), ok("y"));
    }
    assert!(flood.try_join_next().is_none());
}

#[tokio::test]
async fn a_client_does_not_wait_for_all_busy_connections_of_another_address() {
    let (server, _metrics) = start_without_tls(ServerOptions::default());
    let mut clients = Vec::new();
    // In the middle, because the runtime can begin with the first or the last connection.
    for address in [2; 60].into_iter().chain([1]).chain([2; 60]) {
        clients.push(connect_from(address, server).await.unwrap());
    }
    for client in &mut clients {
        client.write(&request("/busy", "")).await.unwrap();
    }
    let response = clients.remove(60).read().await.unwrap();
    let earlier_calls: usize = response.body.parse().unwrap();
    assert!(earlier_calls < 30, "{earlier_calls}");
    for client in &mut clients {
        assert_eq!(client.read().await.unwrap().code, 200);
    }
}
