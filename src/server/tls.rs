//! The TLS configuration of a listener: rustls types from settings, with HTTP/1.1 as the only
//! protocol.
//!
//! [`TlsSettings`] contains only versions, cipher suites and groups that rustls supports.

use std::sync::Arc;

use arc_swap::ArcSwap;
use rustls::{
    ServerConfig, SupportedProtocolVersion,
    crypto::{CryptoProvider, aws_lc_rs},
    server::{NoServerSessionStorage, ResolvesServerCert},
    version,
};

use super::client_auth::{self, ClientCaError};
use crate::settings::{ClientCa, tls::TlsSettings};

/// The TLS configuration of a listener. It can be replaced, and new connections use the new one.
pub(crate) type SharedTlsConfig = Arc<ArcSwap<ServerConfig>>;

/// The reason why there is no TLS configuration.
#[derive(Debug, thiserror::Error)]
pub enum TlsConfigError {
    #[error("the TLS settings are incompatible: {0}")]
    Settings(#[from] rustls::Error),
    #[error(transparent)]
    ClientCa(#[from] ClientCaError),
}

/// Returns the TLS configuration of a listener that asks `resolver` for the certificate of each
/// handshake.
///
/// With `client_ca`, clients need a certificate.
pub fn configure(
    settings: &TlsSettings,
    client_ca: Option<&ClientCa>,
    resolver: Arc<dyn ResolvesServerCert>,
) -> Result<Arc<ServerConfig>, TlsConfigError> {
    let provider = Arc::new(provider(settings));
    let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_protocol_versions(versions(settings.tls12))?;
    let builder = match client_ca {
        None => builder.with_no_client_auth(),
        Some(ca) => builder.with_client_cert_verifier(client_auth::verifier(ca, provider)?),
    };
    let mut config = builder.with_cert_resolver(resolver);
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    // The API server never resumes a session.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

static FROM_TLS12: [&SupportedProtocolVersion; 2] = [&version::TLS13, &version::TLS12];
static FROM_TLS13: [&SupportedProtocolVersion; 1] = [&version::TLS13];

fn versions(tls12: bool) -> &'static [&'static SupportedProtocolVersion] {
    if tls12 { &FROM_TLS12 } else { &FROM_TLS13 }
}

fn provider(settings: &TlsSettings) -> CryptoProvider {
    let mut provider = aws_lc_rs::default_provider();
    if !settings.cipher_suites.is_empty() {
        provider.cipher_suites.clone_from(&settings.cipher_suites);
    }
    if !settings.groups.is_empty() {
        provider.kx_groups.clone_from(&settings.groups);
    }
    provider
}
