//! A shutdown loses no request.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    time::Duration,
};

use tokio::{net::TcpStream, time::timeout};
use tokio_util::sync::CancellationToken;

use super::support::*;
use crate::server::ServerOptions;

#[tokio::test]
async fn requests_in_progress_are_answered() {
    count_only_idle_time();
    let server = start(ServerOptions::default());
    let mut client = server.connect().await;
    client.write(&request("/slow", "")).await.unwrap();
    tokio::time::sleep(Duration::from_millis(50)).await;
    server.shutdown.stop.cancel();
    assert_eq!(client.read().await.unwrap(), ok_and_closes("slow"));
    assert!(client.is_closed().await);
    server.task.await.unwrap().unwrap();
    assert!(TcpStream::connect(server.address).await.is_err());
}

#[tokio::test]
async fn in_the_first_step_every_response_closes_its_connection() {
    count_only_idle_time();
    let server = start(ServerOptions::default());
    let mut known = server.connect().await;
    assert_eq!(known.post("/echo", "1").await.unwrap(), ok("1"));
    server.shutdown.leaving.cancel();
    assert_eq!(known.post("/echo", "2").await.unwrap(), ok_and_closes("2"));
    assert!(known.is_closed().await);
    let mut new = server.connect().await;
    assert_eq!(new.post("/echo", "3").await.unwrap(), ok_and_closes("3"));
    assert!(!server.task.is_finished());
    server.shutdown.stop.cancel();
    server.task.await.unwrap().unwrap();
}

#[tokio::test]
async fn idle_connections_do_not_delay_the_shutdown() {
    count_only_idle_time();
    let server = start(ServerOptions::default());
    let mut idle = server.connect().await;
    let mut used = server.connect().await;
    assert_eq!(used.post("/echo", "1").await.unwrap(), ok("1"));
    tokio::time::sleep(Duration::from_millis(100)).await;
    server.shutdown.stop.cancel();
    timeout(Duration::from_secs(3), server.task)
        .await
        .expect("the server must stop about one second after the last request")
        .unwrap()
        .unwrap();
    assert!(idle.is_closed().await);
    assert!(used.is_closed().await);
}

#[tokio::test]
async fn a_client_that_has_just_connected_gets_a_response() {
    count_only_idle_time();
    let server = start(ServerOptions::default());
    let mut client = server.connect().await;
    server.shutdown.stop.cancel();
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert_eq!(client.post("/echo", "x").await.unwrap(), ok_and_closes("x"));
    server.task.await.unwrap().unwrap();
}

#[tokio::test]
async fn the_server_waits_for_the_rest_of_a_header() {
    count_only_idle_time();
    let server = start(ServerOptions::default());
    let mut client = server.connect().await;
    assert_eq!(client.post("/echo", "1").await.unwrap(), ok("1"));
    let half = "POST /echo HTTP/1.1\r\nHo";
    let rest = "st: x\r\nContent-Length: 1\r\n\r\n2";
    client.write(half).await.unwrap();
    tokio::time::sleep(Duration::from_millis(20)).await;
    server.shutdown.stop.cancel();
    tokio::time::sleep(Duration::from_millis(1200)).await;
    client.write(rest).await.unwrap();
    assert_eq!(client.read().await.unwrap(), ok_and_closes("2"));
    server.task.await.unwrap().unwrap();
}

#[tokio::test]
async fn after_the_shutdown_timeout_handlers_must_respond() {
    count_only_idle_time();
    let options = ServerOptions {
        shutdown_timeout: Duration::from_millis(100),
        ..ServerOptions::default()
    };
    let server = start(options);
    let mut client = server.connect().await;
    client.write(&request("/never", "")).await.unwrap();
    tokio::time::sleep(Duration::from_millis(50)).await;
    server.shutdown.stop.cancel();
    assert_eq!(client.read().await.unwrap(), ok_and_closes("gave up"));
    server.task.await.unwrap().unwrap();
}

#[tokio::test]
async fn requests_without_a_response_are_dropped_at_the_end() {
    count_only_idle_time();
    let options = ServerOptions {
        shutdown_timeout: Duration::from_millis(100),
        ..ServerOptions::default()
    };
    let server = start(options);
    let mut client = server.connect().await;
    client
        .write("POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n")
        .await
        .unwrap();
    tokio::time::sleep(Duration::from_millis(50)).await;
    server.shutdown.stop.cancel();
    timeout(Duration::from_secs(3), server.task)
        .await
        .unwrap()
        .unwrap()
        .unwrap();
    assert!(client.is_closed().await);
    assert_eq!(server.metrics.closed_count("shutdown"), 1);
}

/// The clients behave like an API server: they reuse a connection, and connect to another replica
/// after `Connection: close`.
#[tokio::test]
async fn a_shutdown_under_load_loses_no_request() {
    count_only_idle_time();
    let servers = Arc::new([
        start(ServerOptions::default()),
        start(ServerOptions::default()),
    ]);
    let first_leaves = Arc::new(AtomicBool::new(false));
    let end = CancellationToken::new();
    let answered = Arc::new(AtomicU32::new(0));
    let mut callers = Vec::new();
    for caller in 0..8 {
        let servers = Arc::clone(&servers);
        let first_leaves = Arc::clone(&first_leaves);
        let end = end.clone();
        let answered = Arc::clone(&answered);
        callers.push(tokio::spawn(async move {
            while !end.is_cancelled() {
                let server = &servers[usize::from(first_leaves.load(Ordering::Relaxed))];
                let mut client = server.connect().await;
                loop {
                    let answer = client
                        .post("/echo", "x")
                        .await
                        .unwrap_or_else(|error| panic!("caller {caller} lost a request: {error}"));
                    assert_eq!((answer.code, &*answer.body), (200, "x"));
                    answered.fetch_add(1, Ordering::Relaxed);
                    if answer.closes || end.is_cancelled() {
                        break;
                    }
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }
            }
        }));
    }
    tokio::time::sleep(Duration::from_millis(200)).await;
    first_leaves.store(true, Ordering::Relaxed);
    servers[0].shutdown.leaving.cancel();
    // Clients that have chosen the first server need some time to connect.
    tokio::time::sleep(Duration::from_millis(100)).await;
    servers[0].shutdown.stop.cancel();
    while !servers[0].task.is_finished() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    end.cancel();
    for caller in callers {
        caller.await.unwrap();
    }
    assert!(answered.load(Ordering::Relaxed) > 100);
    assert_eq!(servers[0].metrics.open_count(), 0);
}
