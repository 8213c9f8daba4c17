//! Settings of the serving certificates: who issues them, and how long they are valid.

use std::time::Duration;

use base64::{Engine, engine::general_purpose::STANDARD};
use clap::ArgAction;
use x509_parser::pem::Pem;

use super::{
    SettingsError,
    components::ClusterType,
    values::{boolean, duration, format_duration, positive_duration},
};

/// The variable with the CA certificates of the operator webhook.
pub(crate) const OPERATOR_CA_CRT: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_CA_CRT";
/// The variable with the CA certificates of the injector.
pub(crate) const INJECTOR_CA_CRT: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_CA_CRT";

/// The party that issues the serving certificates and sets `caBundle`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CertificateMode {
    /// The operator does both.
    SelfSigned,
    /// cert-manager does both.
    CertManager,
    /// The service CA of OpenShift does both.
    ServiceCa,
    /// The administrator provides the serving certificates and these CA bundles.
    Provided(ProvidedBundles),
}

impl CertificateMode {
    /// Returns the name that messages and the documentation use.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::SelfSigned => "self-signed",
            Self::CertManager => "cert-manager",
            Self::ServiceCa => "service-ca",
            Self::Provided(_) => "provided",
        }
    }
}

/// The CA certificates from the settings, in PEM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvidedBundles {
    pub operator: String,
    pub injector: String,
}

#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Certificates")]
pub struct CertificateSettings {
    /// Use the serving certificates of cert-manager. Each Certificate must have the name of its
    /// Secret. OpenShift ignores this setting and uses its service CA.
    #[arg(long, env = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED")]
    #[arg(value_name = "BOOLEAN", action = ArgAction::Set, default_value = "false", value_parser = boolean)]
    cert_manager: bool,
    /// CA certificates for the serving certificate of the operator webhook, if you provide it. The
    /// value is PEM, or PEM in base64. Requires --injector-ca.
    #[arg(long, env = OPERATOR_CA_CRT, value_name = "PEM", value_parser = ca_bundle)]
    operator_ca: Option<String>,
    /// CA certificates for the serving certificate of the injector, if you provide it. The value is
    /// PEM, or PEM in base64. Requires --operator-ca.
    #[arg(long, env = INJECTOR_CA_CRT, value_name = "PEM", value_parser = ca_bundle)]
    injector_ca: Option<String>,
}

impl CertificateSettings {
    pub(super) fn check(&self) -> Result<(), SettingsError> {
        let (set, missing) = match (&self.operator_ca, &self.injector_ca) {
            (Some(_), None) => (OPERATOR_CA_CRT, INJECTOR_CA_CRT),
            (None, Some(_)) => (INJECTOR_CA_CRT, OPERATOR_CA_CRT),
            _ => return Ok(()),
        };
        Err(SettingsError(format!(
            "{set} is set, but {missing} is not set: set both or none"
        )))
    }

    /// Returns the first mode that applies.
    pub(super) fn mode(&self, cluster_type: ClusterType) -> CertificateMode {
        match (&self.operator_ca, &self.injector_ca) {
            _ if cluster_type == ClusterType::OpenShift => CertificateMode::ServiceCa,
            _ if self.cert_manager => CertificateMode::CertManager,
            (Some(operator), Some(injector)) => CertificateMode::Provided(ProvidedBundles {
                operator: operator.clone(),
                injector: injector.clone(),
            }),
            _ => CertificateMode::SelfSigned,
        }
    }
}

/// Parses PEM certificates, which may be in base64, or twice in base64 if they come from the
/// `ca.crt` of a Secret that already contains the text for `caBundle`.
fn ca_bundle(text: &str) -> Result<String, &'static str> {
    const EXPECTED: &str = "must be PEM certificates, as they are or in base64";
    let mut pem = text.to_owned();
    for _ in 0..2 {
        if pem.contains("-----BEGIN ") {
            break;
        }
        let encoded: String = pem.split_whitespace().collect();
        let decoded = STANDARD.decode(encoded).map_err(|_| EXPECTED)?;
        pem = String::from_utf8(decoded).map_err(|_| EXPECTED)?;
    }
    // Two files may be joined without a newline.
    let pem = pem.replace("----------BEGIN ", "-----\n-----BEGIN ");
    let blocks: Vec<Pem> = Pem::iter_from_buffer(pem.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|_| EXPECTED)?;
    let is_certificate = |block: &Pem| block.label == "CERTIFICATE" && block.parse_x509().is_ok();
    if blocks.is_empty() || !blocks.iter().all(is_certificate) {
        return Err(EXPECTED);
    }
    Ok(pem)
}

/// The longest lifetime of a CA, because later dates do not fit into every certificate.
const LONGEST_LIFETIME: Duration = Duration::from_hours(36_500 * 24);

/// The time for which the certificates of the operator are valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Certificates")]
pub(crate) struct Lifetimes {
    /// Lifetime of a CA that the operator creates. The operator renews the CA in the last third.
    #[arg(long = "ca-lifetime", env = "CA_LIFETIME", value_name = "DURATION")]
    #[arg(default_value = "3650d", value_parser = positive_duration)]
    pub ca: Duration,
    /// Lifetime of a serving certificate that the operator creates, at most that of the CA. The
    /// operator renews the certificate in the last third.
    #[arg(
        long = "certificate-lifetime",
        env = "CERTIFICATE_LIFETIME",
        value_name = "DURATION"
    )]
    #[arg(default_value = "365d", value_parser = positive_duration)]
    pub certificate: Duration,
    /// Time that the operator waits after it has added a new CA to every caBundle, before it signs
    /// a serving certificate with that CA. Must be shorter than a third of the lifetime of the
    /// certificate.
    #[arg(
        long = "rotation-settle-time",
        env = "ROTATION_SETTLE_TIME",
        value_name = "DURATION"
    )]
    #[arg(default_value = "60s", value_parser = duration)]
    pub(crate) settle_time: Duration,
}

impl Lifetimes {
    pub(super) fn check(&self) -> Result<(), SettingsError> {
        if self.ca > LONGEST_LIFETIME {
            return Err(SettingsError(format!(
                "--ca-lifetime is {}, but must not be longer than 36500d",
                format_duration(self.ca)
            )));
        }
        // Certificates contain whole seconds, and the operator divides the lifetime by 3.
        if self.certificate < Duration::from_secs(3) {
            return Err(SettingsError(
                "--certificate-lifetime must be 3s or longer".to_owned(),
            ));
        }
        if self.certificate > self.ca {
            let [certificate, ca] = [self.certificate, self.ca].map(format_duration);
            return Err(SettingsError(format!(
                "--certificate-lifetime is {certificate}, but must not be longer than --ca-lifetime, which is {ca}"
            )));
        }
        if self.settle_time >= self.certificate / 3 {
            return Err(SettingsError::too_long(
                "--rotation-settle-time",
                self.settle_time,
                "a third of ",
                "--certificate-lifetime",
                self.certificate,
            ));
        }
        Ok(())
    }
}
