//! Plain HTTP requests to the health and metrics ports of a replica, like those of kubelet and
//! Prometheus.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

const DEADLINE: Duration = Duration::from_secs(5);
/// The default of the kubelet.
const PROBE_DEADLINE: Duration = Duration::from_secs(1);
/// The default of the kubelet: a pod is unready after this number of probes without an answer.
const UNANSWERED_PROBES: usize = 3;

/// The address for the probes of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Probe {
    address: SocketAddrV4,
}

impl Probe {
    /// The probe at this address.
    pub(crate) fn new(ip: Ipv4Addr, port: u16) -> Self {
        Self {
            address: SocketAddrV4::new(ip, port),
        }
    }

    #[allow(dead_code, reason = "only the suite starts Prometheus")]
    pub(crate) fn address(self) -> SocketAddrV4 {
        self.address
    }

    /// Succeeds if `/readyz` does. The error contains the response. A busy machine can delay a
    /// single answer.
    pub(crate) async fn ready(&self) -> Result<()> {
        let mut answer = timeout(PROBE_DEADLINE, self.get("/readyz")).await;
        for _ in 1..UNANSWERED_PROBES {
            if answer.is_err() {
                answer = timeout(PROBE_DEADLINE, self.get("/readyz")).await;
            }
        }
        let (code, body) = answer.context("/readyz does not answer")??;
        ensure!(code == 200, "/readyz answered {code}: {}", body.trim());
        Ok(())
    }

    /// Returns the status and the body of a path.
    pub(crate) async fn get(&self, path: &str) -> Result<(u16, String)> {
        self.send(path, "").await
    }

    /// Returns the status and the body of a scrape with this token.
    pub(crate) async fn scrape(&self, token: &str) -> Result<(u16, String)> {
        let header = format!("Authorization: Bearer {token}\r\n");
        self.send("/metrics", &header).await
    }

    async fn send(&self, path: &str, headers: &str) -> Result<(u16, String)> {
        let exchange = async {
            let mut stream = TcpStream::connect(self.address).await?;
            let host = self.address;
            let request = format!(
                "GET {path} HTTP/1.1\r\nHost: {host}\r\n{headers}Connection: close\r\n\r\n"
            );
            stream.write_all(request.as_bytes()).await?;
            let mut answer = String::new();
            stream.read_to_string(&mut answer).await?;
            Ok::<_, std::io::Error>(answer)
        };
        let answer = timeout(DEADLINE, exchange)
            .await
            .with_context(|| format!("http://{}{path} does not answer", self.address))?
            .with_context(|| format!("http://{}{path}", self.address))?;
        let (head, body) = answer.split_once("\r\n\r\n").context("no HTTP answer")?;
        let code = head.split(' ').nth(1).context("no HTTP status")?.parse()?;
        Ok((code, body.to_owned()))
    }
}
