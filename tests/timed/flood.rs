//! Untrusted clients at the webhook port.

use crate::cluster::faults::outages::{POLICIES, caller, injects, policy};
use crate::support::caller::creation;
use crate::support::issuer::validating_path;
use crate::support::load::Load;
use crate::support::scene::Scene;
use crate::support::wait::within;
use anyhow::{Context, Result, ensure};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io::ErrorKind;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpSocket;
use tokio::task::JoinSet;

/// The number of connections of untrusted clients.
const UNTRUSTED_CLIENTS: u32 = 10_000;

/// The number of connections without a response that a replica accepts from one address.
const NEW_CONNECTIONS: usize = 3000;

/// Raises the limit of open files, because the test process has the client side of all connections.
/// Only root can exceed the hard limit.
fn raise_file_limit(files: u64) -> Result<()> {
    let limit = getrlimit(Resource::Nofile);
    let maximum = limit.maximum.map(|most| most.max(files));
    let raised = Rlimit {
        current: maximum,
        maximum,
    };
    setrlimit(Resource::Nofile, raised).with_context(|| {
        let most = limit.maximum;
        format!("{files} files have to be open at a time, and `ulimit -Hn` allows {most:?}")
    })
}

#[tokio::test]
async fn untrusted_clients_at_the_webhook_port_do_not_block_others() -> Result<()> {
    raise_file_limit(u64::from(UNTRUSTED_CLIENTS) + 5000)?;
    let scene = Scene::registered().await?;
    injects(&scene, "fast").await?;
    let address = scene.operator.webhook();
    let open = scene.operator.open_files()?;
    let load = Load::start(scene.admin(), 20).await?;

    // Most of the ten thousand connections are silent. Some send no TLS, or only the beginning of a
    // handshake.
    let mut silent = Vec::new();
    let mut noisy = JoinSet::new();
    for number in 0..UNTRUSTED_CLIENTS {
        // A pod has another address than the API server.
        let socket = TcpSocket::new_v4()?;
        socket.bind(([127, 0, 0, 2], 0).into())?;
        let mut stream = match socket.connect(address).await {
            // The server can close the connection before this task learns that it was open.
            Err(error) if error.kind() == ErrorKind::ConnectionReset => continue,
            connected => connected?,
        };
        if number % 20 != 0 {
            silent.push(stream);
            continue;
        }
        noisy.spawn(async move {
            let words: &[u8] = match number % 80 {
                0 => b"GET /mutate HTTP/1.1\r\nHost: x\r\n\r\n",
                20 => &[0x16, 0x03, 0x01, 0x02, 0x00, 0x01],
                40 => &[0xff; 600],
                _ => &[0x15, 0x03, 0x03, 0x00, 0x02, 0x01, 0x00],
            };
            // The server can close the connection at any time.
            let _ = stream.write_all(words).await;
            let _ = stream.read(&mut [0; 64]).await;
        });
    }
    // These clients complete the handshake, and stop in the header or in the body.
    let caller = caller(&scene).await?;
    let mut slow = Vec::new();
    for words in [
        "POST /mutate HTTP/1.1\r\nHost: x\r\nContent-",
        "POST /mutate HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{",
    ] {
        for _ in 0..20 {
            let mut stream = caller.connect().await?;
            stream.write_all(words.as_bytes()).await?;
            slow.push(stream);
        }
    }
    // Evicted connections stay open for a short time.
    within(Duration::from_secs(3), "the evictions", async || {
        let taken = scene.operator.open_files()?;
        ensure!(
            (1000..NEW_CONNECTIONS + 300).contains(&taken),
            "the operator has {taken} open files"
        );
        Ok(())
    })
    .await?;
    scene.operator.health().ready().await?;
    let path = validating_path(scene.admin()).await?;
    for _ in 0..20 {
        let reply = caller
            .review(&path, &creation(POLICIES, &policy(8)))
            .await?;
        ensure!(reply.body["response"]["allowed"] == true, "{reply:?}");
    }
    let dropped = "sriov_operator_connections_ended_total{listener=\"webhook\",reason=\"";
    // The time limits end the connections: 10 s for a handshake and for a header.
    within(
        Duration::from_secs(25),
        "the connections of untrusted clients to be closed",
        async || {
            let now = scene.operator.open_files()?;
            ensure!(now < open + 100, "{now} files are open, {open} were before");
            // The slow clients connected last, and are too few to show in the number of files.
            let name = format!("{dropped}slow_head\"}}");
            let count = scene.operator.metric(&name).await?.unwrap_or_default();
            ensure!(count > 0.0, "no header has reached its time limit");
            Ok(())
        },
    )
    .await?;
    load.stop().await.has_no_failures(100)?;
    drop((silent, slow));
    noisy.shutdown().await;
    for reason in ["evicted", "slow_handshake", "slow_head", "handshake_failed"] {
        let name = format!("{dropped}{reason}\"}}");
        let count = scene.operator.metric(&name).await?.unwrap_or_default();
        ensure!(count > 0.0, "none is counted as {reason}");
    }
    scene.was_allowed_everything()
}
