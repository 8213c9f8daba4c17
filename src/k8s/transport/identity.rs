//! The TLS settings of a kubeconfig, with its client certificate.

use std::{fs, sync::Arc};

use anyhow::{Context, Result, bail};
use base64::{Engine, prelude::BASE64_STANDARD};
use kube::{Config, client::ConfigExt};
use rustls::{
    ClientConfig,
    crypto::aws_lc_rs::{default_provider, sign::any_supported_type},
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
    sign::{CertifiedKey, SingleCertAndKey},
};
use secrecy::ExposeSecret;

/// Returns the TLS settings. rustls does not get to parse the client certificate, because it knows
/// only X.509 v3, and `openssl x509 -req` writes v1.
pub(super) fn tls_settings(config: &Config) -> Result<ClientConfig> {
    // Fails only if the provider is installed already.
    let _ = default_provider().install_default();
    let mut rest = config.clone();
    let user = &mut rest.auth_info;
    let data = user.client_certificate_data.take();
    let path = user.client_certificate.take();
    let certificate = read_pem("client-certificate", data.as_deref(), path.as_deref())?;
    let data = user.client_key_data.take();
    let path = user.client_key.take();
    let data = data.as_ref().map(ExposeSecret::expose_secret);
    let key = read_pem("client-key", data, path.as_deref())?;
    let mut settings = rest.rustls_client_config()?;
    if let Some(certificate) = certificate {
        let key = key.context("client-certificate is set, but client-key is not")?;
        let identity = SingleCertAndKey::from(certified_key(&certificate, &key)?);
        settings.client_auth_cert_resolver = Arc::new(identity);
    }
    Ok(settings)
}

fn certified_key(certificate: &[u8], key: &[u8]) -> Result<CertifiedKey> {
    let chain = parse_certificates("client-certificate", certificate)?;
    let key = PrivateKeyDer::from_pem_slice(key).context("client-key has no private key")?;
    let key = any_supported_type(&key).context("client-key is not supported")?;
    let identity = CertifiedKey::new(chain, key);
    let mismatch = rustls::Error::InconsistentKeys(rustls::InconsistentKeys::KeyMismatch);
    if identity.keys_match() == Err(mismatch) {
        bail!("client-key does not belong to client-certificate");
    }
    Ok(identity)
}

/// Reads a field that a kubeconfig has either as Base64 in `FIELD-data`, or as a path.
fn read_pem(field: &str, data: Option<&str>, path: Option<&str>) -> Result<Option<Vec<u8>>> {
    if let Some(data) = data.filter(|data| !data.is_empty()) {
        let decoded = BASE64_STANDARD.decode(data.replace(['\r', '\n'], ""));
        return decoded
            .map(Some)
            .with_context(|| format!("{field}-data is not Base64"));
    }
    let read = |path| fs::read(path).with_context(|| format!("failed to read {field} {path}"));
    path.filter(|path| !path.is_empty()).map(read).transpose()
}

/// Returns the certificates in the PEM text of a field. There is at least one.
fn parse_certificates(field: &str, pem: &[u8]) -> Result<Vec<CertificateDer<'static>>> {
    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let certificates = certificates.ok().filter(|all| !all.is_empty());
    certificates.with_context(|| format!("{field} has no certificate in PEM format"))
}

/// Returns the certificates of the authorities in a field, as [`Config::root_cert`] takes them.
pub(crate) fn read_authorities(
    field: &str,
    data: Option<&str>,
    path: Option<&str>,
) -> Result<Option<Vec<Vec<u8>>>> {
    let Some(pem) = read_pem(field, data, path)? else {
        return Ok(None);
    };
    let certificates = parse_certificates(field, &pem)?;
    Ok(Some(certificates.iter().map(|der| der.to_vec()).collect()))
}
