//! The status of the certificates. It contains no private key.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use serde::Serialize;

use super::{components::is_enabled, gather::StatusObjects, webhooks::common_name};
use crate::{
    api::CA_SECRET,
    certs::{
        bundle::Bundle,
        entries::WebhookEntries,
        key::{CertificateWithKey, cas_of_secret},
        names::{TlsEndpoint, endpoints},
        published::WebhookConfiguration,
        rotation::state::NEXT_CRT,
        serving_certificate::{CA_CRT, TLS_CRT},
    },
    cli::input::cluster::{Readable, readable::find},
    rules::render::Component,
    settings::OPERATOR_CA_CRT,
};

/// A Secret with a certificate.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct CertificateStatus {
    pub(crate) secret: String,
    pub(crate) certificate: Readable<Option<CertificateDetails>>,
    /// An enabled webhook uses the Secret. `None` for the CA, or if the config cannot be read.
    pub(crate) needed: Option<bool>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct CertificateDetails {
    pub(super) issuer: String,
    /// The end of the certificate, or that of a CA of its chain if it is earlier.
    pub(crate) expires: Option<Timestamp>,
    /// The name of the CA, if it ends the chain.
    #[serde(skip)]
    pub(crate) expiring_ca: Option<String>,
    /// The time when the operator renews the certificate.
    pub(crate) renewal: Option<Timestamp>,
    /// The reason why the API server does not accept the certificate.
    pub(crate) error: Option<String>,
    /// The issuer of cert-manager, if it also signs for other namespaces.
    #[serde(skip)]
    pub(crate) shared_issuer: Option<String>,
    /// True for a new CA that signs nothing until each `caBundle` has contained it for some time.
    #[serde(rename = "waiting", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_waiting: bool,
}

/// Returns the certificate mode, which follows from the annotations of the webhook configurations,
/// the variables of the operator, and the Secrets.
pub(crate) fn mode(gathered: &StatusObjects) -> &'static str {
    let annotated = |key: &str| {
        gathered
            .configurations
            .values()
            .filter_map(|part| part.read()?.as_ref())
            .any(|live| live["metadata"]["annotations"].get(key).is_some())
    };
    // The CA of the self-signed mode exists until the provided certificates are in use.
    let is_provided = || {
        let deployments = gathered.deployments.read().into_iter().flatten();
        let pods = deployments.filter_map(|one| one.spec.as_ref()?.template.spec.as_ref());
        let mut variables = pods
            .flat_map(|pod| &pod.containers)
            .flat_map(|container| container.env.iter().flatten());
        variables.any(|variable| variable.name == OPERATOR_CA_CRT)
    };
    let has_secret = |secret: &Readable<Option<Secret>>| secret.read().is_some_and(Option::is_some);
    if annotated("cert-manager.io/inject-ca-from") {
        "cert-manager"
    } else if annotated("service.beta.openshift.io/inject-cabundle") {
        "service-ca"
    } else if is_provided() {
        "provided"
    } else {
        match gathered.secrets.get(CA_SECRET).and_then(Readable::read) {
            Some(Some(_)) => "self-signed",
            Some(None) if gathered.secrets.values().any(has_secret) => "provided",
            _ => "unknown",
        }
    }
}

/// Returns the serving certificates, and the CA of the operator if there is one.
pub(crate) fn all(gathered: &StatusObjects) -> Vec<CertificateStatus> {
    let names = &gathered.secret_names;
    let [operator, injector] = endpoints(&gathered.namespace, &names.operator, &names.injector);
    let mut certificates = vec![
        serving(gathered, &operator, Component::OperatorWebhook),
        serving(gathered, &injector, Component::Injector),
    ];
    let ca = gathered.secrets.get(CA_SECRET).and_then(Readable::read);
    if let Some(Some(ca)) = ca {
        certificates.push(CertificateStatus {
            secret: CA_SECRET.to_owned(),
            certificate: Readable::Read(ca_details(ca, gathered.now)),
            needed: None,
        });
    }
    certificates
}

fn serving(
    gathered: &StatusObjects,
    endpoint: &TlsEndpoint,
    component: Component,
) -> CertificateStatus {
    let live: Vec<WebhookEntries<'_>> = WebhookConfiguration::ALL
        .iter()
        .filter(|configuration| configuration.component() == component)
        .filter_map(|configuration| gathered.configurations.get(configuration)?.read()?.as_ref())
        .map(|live| WebhookEntries(&live["webhooks"]))
        .collect();
    let mut bundles = WebhookEntries::bundles(live.iter().copied());
    if bundles.is_empty() && !live.is_empty() {
        // The API server accepts no certificate.
        bundles.push(Bundle::default());
    }
    let details = |secret: &Secret| details(secret, endpoint, &bundles, gathered.now);
    let secret = find(&gathered.secrets, &endpoint.secret);
    CertificateStatus {
        secret: endpoint.secret.clone(),
        certificate: secret.map(|secret| secret.as_ref().map(details)),
        needed: is_enabled(gathered, component),
    }
}

fn ca_details(secret: &Secret, now: Timestamp) -> Option<CertificateDetails> {
    let data = secret.data.as_ref()?;
    let pem = data.get(CA_CRT).or_else(|| data.get(NEXT_CRT))?;
    let bundle = Bundle::from_live(&pem.0);
    let ca = bundle.certificates().first()?;
    let validity = ca.validity();
    let is_expired = !validity.is_valid_at(now);
    Some(CertificateDetails {
        issuer: common_name(ca.common_name()),
        expires: Some(validity.not_after),
        is_waiting: !data.contains_key(CA_CRT),
        expiring_ca: None,
        renewal: Some(validity.renew_at()),
        error: is_expired.then(|| "the CA certificate is out of date".to_owned()),
        shared_issuer: None,
    })
}

/// Returns the serving certificate of a Secret, and why the API server does not accept it.
fn details(
    secret: &Secret,
    endpoint: &TlsEndpoint,
    bundles: &[Bundle],
    now: Timestamp,
) -> CertificateDetails {
    let data = secret.data.clone().unwrap_or_default();
    let serving = match CertificateWithKey::from_secret(Some(&data)) {
        Ok(serving) => serving,
        Err(error) => {
            return CertificateDetails {
                error: Some(error.to_string()),
                ..CertificateDetails::default()
            };
        }
    };
    let certificate = serving.certificate();
    let chain = serving.chain();
    let of_secret = cas_of_secret(Some(&data));
    let last = chain.end(bundles, &of_secret, now);
    let verified = chain
        .check_end(bundles, &of_secret, now)
        .and_then(|()| chain.verify_with_each(&endpoint.service, bundles, now));
    CertificateDetails {
        issuer: common_name(certificate.issuer_common_name()),
        expires: Some(last.validity().not_after),
        expiring_ca: (last != certificate).then(|| common_name(last.common_name())),
        renewal: Some(last.validity().renew_at()),
        error: verified.err().map(|error| error.to_string()),
        shared_issuer: find_shared_issuer(secret),
        is_waiting: false,
    }
}

/// Returns the kind and the name of the issuer of a Secret, if users of other namespaces can get
/// certificates from the same CA.
fn find_shared_issuer(secret: &Secret) -> Option<String> {
    let annotations = secret.metadata.annotations.as_ref()?;
    let data = secret.data.as_ref()?;
    let kind = annotations.get("cert-manager.io/issuer-kind")?;
    let name = annotations.get("cert-manager.io/issuer-name")?;
    let is_own_ca = data.get(CA_CRT) == data.get(TLS_CRT);
    // External issuers have kinds such as `StepClusterIssuer`.
    (kind.ends_with("ClusterIssuer") && !is_own_ca).then(|| format!("{kind} {name}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        base::time::after,
        testing::certificates::{self, HOUR, now, outlasting_certificate},
    };

    #[test]
    fn a_certificate_expires_with_its_ca() {
        let (ca, certificate) = outlasting_certificate();
        let secret = Secret {
            data: Some(certificate.to_secret(&ca)),
            ..Secret::default()
        };
        let endpoint = &certificates::endpoints()[0];
        let end = ca.certificates()[0].validity();
        for bundles in [vec![ca.clone()], Vec::new()] {
            let before = details(&secret, endpoint, &bundles, now());
            assert_eq!(before.expires, Some(end.not_after));
            assert_eq!(before.renewal, Some(end.renew_at()));
            assert_eq!(before.expiring_ca.as_deref(), Some("short-lived"));
            assert_eq!(before.error, None);
            let later = details(&secret, endpoint, &bundles, after(end.not_after, HOUR));
            assert!(later.error.unwrap().contains("expired at"));
        }
    }
}
