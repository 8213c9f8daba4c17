//! The CA of the cluster, and the certificates of the API server and an administrator. The operator
//! has its own certificates.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose, SigningKey,
};
use time::{Duration, OffsetDateTime};

/// The PEM files of a cluster in its directory.
pub(crate) struct Pki {
    directory: PathBuf,
    /// The certificate of the CA.
    pub(crate) ca: String,
    /// The certificate of the administrator.
    pub(crate) admin_certificate: String,
    /// The key of the administrator.
    pub(crate) admin_key: String,
}

impl Pki {
    /// Creates all files.
    pub(crate) fn create(directory: &Path, api_server: Ipv4Addr) -> Result<Self> {
        let mut params = params("test-cluster-ca", None, Vec::new())?;
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![
            KeyUsagePurpose::KeyCertSign,
            KeyUsagePurpose::DigitalSignature,
        ];
        let ca = CertifiedIssuer::self_signed(
            params,
            KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?,
        )?;

        let names = vec![
            api_server.to_string(),
            "127.0.0.1".to_owned(),
            "localhost".to_owned(),
            "kubernetes.default.svc".to_owned(),
        ];
        let serving = sign(
            &ca,
            self::params("kube-apiserver", None, names)?,
            ExtendedKeyUsagePurpose::ServerAuth,
        )?;
        let admin = sign(
            &ca,
            self::params("admin", Some("system:masters"), Vec::new())?,
            ExtendedKeyUsagePurpose::ClientAuth,
        )?;
        let accounts = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;

        let pki = Self {
            directory: directory.to_owned(),
            ca: ca.pem(),
            admin_certificate: admin.0,
            admin_key: admin.1,
        };
        pki.write("ca.crt", &pki.ca)?;
        pki.write(
            "admin-v1.crt",
            &as_version_1(&pki.admin_certificate, ca.key())?,
        )?;
        pki.write("admin.key", &pki.admin_key)?;
        pki.write("apiserver.crt", &serving.0)?;
        pki.write("apiserver.key", &serving.1)?;
        pki.write("service-accounts.key", &accounts.serialize_pem())?;
        pki.write("service-accounts.pub", &accounts.public_key_pem())?;
        Ok(pki)
    }

    /// Returns the path of a file for a command line.
    pub(crate) fn file(&self, name: &str) -> String {
        self.directory.join(name).display().to_string()
    }

    fn write(&self, name: &str, content: &str) -> Result<()> {
        std::fs::write(self.directory.join(name), content)
            .with_context(|| format!("failed to write {name}"))
    }
}

fn params(
    common_name: &str,
    organization: Option<&str>,
    names: Vec<String>,
) -> Result<CertificateParams> {
    let mut params = CertificateParams::new(names)?;
    let now = OffsetDateTime::now_utc();
    params.not_before = now - Duration::hours(1);
    params.not_after = now + Duration::days(7);
    params.distinguished_name = DistinguishedName::new();
    params
        .distinguished_name
        .push(DnType::CommonName, common_name);
    if let Some(organization) = organization {
        params
            .distinguished_name
            .push(DnType::OrganizationName, organization);
    }
    Ok(params)
}

/// Returns a certificate without its version and its extensions, as `openssl x509 -req` of OpenSSL
/// 3.0 writes it.
fn as_version_1(certificate: &str, ca: &KeyPair) -> Result<String> {
    const VERSION_3: [u8; 5] = [0xa0, 3, 2, 1, 2];
    const ECDSA_SHA256: [u8; 12] = [0x30, 10, 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2];
    let encode = |tag: u8, content: &[u8]| {
        let length = content.len().to_be_bytes();
        let length: Vec<u8> = length.into_iter().skip_while(|byte| *byte == 0).collect();
        let prefix: &[u8] = match content.len() {
            0..0x80 => &[],
            0x80..0x100 => &[0x81],
            _ => &[0x82],
        };
        [&[tag], prefix, &length, content].concat()
    };
    let der = pem::parse(certificate)?.into_contents();
    let (_, parsed) = x509_parser::parse_x509_certificate(&der)?;
    let key = parsed.public_key().raw;
    let find = |part: &[u8]| {
        let start = memchr::memmem::find(&der, part).context("unknown certificate");
        start.map(|start| start + part.len())
    };
    let signed = encode(0x30, &der[find(&VERSION_3)?..find(key)?]);
    let signature = encode(0x03, &[&[0], &ca.sign(&signed)?[..]].concat());
    let der = encode(0x30, &[&signed[..], &ECDSA_SHA256, &signature].concat());
    Ok(pem::encode(&pem::Pem::new("CERTIFICATE", der)))
}

fn sign(
    ca: &CertifiedIssuer<'_, KeyPair>,
    mut params: CertificateParams,
    usage: ExtendedKeyUsagePurpose,
) -> Result<(String, String)> {
    params.extended_key_usages = vec![usage];
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    let certificate = params.signed_by(&key, ca)?;
    Ok((certificate.pem(), key.serialize_pem()))
}
