//! Proxies and an OIDC provider on the loopback address.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use anyhow::{Context, Result, ensure};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::support::pki::Pki;

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

type Connection = BufReader<Box<dyn Stream>>;

/// What a server does. A proxy leads to this address, whatever a client asks for.
#[derive(Clone)]
pub(super) enum Role {
    Tunnel(SocketAddr),
    Socks(SocketAddr),
    /// Gives this ID token for the refresh token `first`.
    Provider(String),
}

/// A server that records its requests. It stops when it is dropped.
pub(super) struct Server {
    pub(super) address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
    _task: JoinSet<()>,
}

impl Server {
    /// Starts a server. With `pki`, it has the certificate of the API server.
    pub(super) async fn start(role: Role, pki: Option<&Pki>) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let (address, tls) = (listener.local_addr()?, pki.map(acceptor).transpose()?);
        let requests = Arc::new(Mutex::new(Vec::new()));
        let (mut task, log) = (JoinSet::new(), Arc::clone(&requests));
        task.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                let (role, tls, log) = (role.clone(), tls.clone(), Arc::clone(&log));
                connections.spawn(async move {
                    let stream: Box<dyn Stream> = match tls {
                        Some(tls) => Box::new(tls.accept(stream).await?),
                        None => Box::new(stream),
                    };
                    serve(BufReader::new(stream), &role, address, &log).await
                });
            }
        });
        Ok(Self {
            address,
            requests,
            _task: task,
        })
    }

    /// Returns the requests since the last call.
    pub(super) fn take_requests(&self) -> Vec<String> {
        let requests = self.requests.lock();
        requests.map_or_default(|mut all| all.split_off(0))
    }
}

fn acceptor(pki: &Pki) -> Result<TlsAcceptor> {
    let certificate = CertificateDer::from_pem_slice(&std::fs::read(pki.file("apiserver.crt"))?)?;
    let key = PrivateKeyDer::from_pem_slice(&std::fs::read(pki.file("apiserver.key"))?)?;
    let config = rustls::ServerConfig::builder_with_provider(
        rustls::crypto::aws_lc_rs::default_provider().into(),
    )
    .with_safe_default_protocol_versions()?
    .with_no_client_auth();
    Ok(Arc::new(config.with_single_cert(vec![certificate], key)?).into())
}

async fn serve(
    mut client: Connection,
    role: &Role,
    own: SocketAddr,
    log: &Mutex<Vec<String>>,
) -> Result<()> {
    let request = match role {
        Role::Socks(_) => read_socks(&mut client).await?,
        _ => read_http(&mut client).await?,
    };
    log.lock().ok().context("poisoned")?.push(request.clone());
    let (target, answer): (_, &[u8]) = match role {
        Role::Tunnel(target) => (target, b"HTTP/1.1 200 OK\r\n\r\n"),
        Role::Socks(target) => (target, &[5, 0, 0, 1, 0, 0, 0, 0, 0, 0]),
        Role::Provider(token) => {
            let (status, body) = if request.starts_with("GET /.well-known/openid-configuration ") {
                (
                    200,
                    json!({ "token_endpoint": format!("https://{own}/token") }),
                )
            } else if request.ends_with("refresh_token=first&client_id=cli") {
                (200, json!({ "id_token": token, "refresh_token": "second" }))
            } else {
                (400, json!({ "error": "invalid_grant" }))
            };
            let answer = format!("HTTP/1.1 {status} X\r\nConnection: close\r\n\r\n{body}");
            client.write_all(answer.as_bytes()).await?;
            return Ok(client.shutdown().await?);
        }
    };
    client.write_all(answer).await?;
    client.flush().await?;
    tokio::io::copy_bidirectional(&mut client, &mut TcpStream::connect(target).await?).await?;
    Ok(())
}

async fn read_http(client: &mut Connection) -> Result<String> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        ensure!(client.read_line(&mut head).await? > 0);
    }
    let length = head
        .lines()
        .find_map(|it| it.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(Ok(0), str::parse)?];
    client.read_exact(&mut body).await?;
    Ok(head + &String::from_utf8(body)?)
}

/// Reads a request with a password and a host name. Returns `user:password@host:port`.
async fn read_socks(client: &mut Connection) -> Result<String> {
    async fn field(client: &mut Connection, skipped: usize) -> Result<String> {
        client.read_exact(&mut vec![0; skipped]).await?;
        let mut text = vec![0; client.read_u8().await?.into()];
        client.read_exact(&mut text).await?;
        Ok(String::from_utf8(text)?)
    }
    field(client, 1).await?;
    client.write_all(&[5, 2]).await?;
    let (user, password) = (field(client, 1).await?, field(client, 0).await?);
    client.write_all(&[1, 0]).await?;
    let (host, port) = (field(client, 4).await?, client.read_u16().await?);
    Ok(format!("{user}:{password}@{host}:{port}"))
}
