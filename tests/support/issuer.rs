//! Certificates of other issuers, and stand-ins for cert-manager and the service CA of OpenShift.
//! The stand-ins write the same fields as the real components, with their own field managers. That
//! of cert-manager knows no Certificates and renews nothing, so `make test-cert-manager` runs the
//! real one.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose,
};
use serde_json::{Value, json};
use sriov_operator::internals::Bundle;
use time::OffsetDateTime;
use tokio::task::JoinSet;

use super::NAMESPACE;
use super::kinds::{Kind, MUTATING, SECRET, SERVICE, VALIDATING, text};
use super::user::User;
use super::wait::eventually;

/// The Services of the webhooks with their serving Secrets.
pub(crate) const ENDPOINTS: [(&str, &str); 2] = [
    ("operator-webhook-service", "operator-webhook-cert"),
    (
        "network-resources-injector-service",
        "network-resources-injector-cert",
    ),
];
/// The Service of the metrics exporter with its Secret.
pub(crate) const EXPORTER: (&str, &str) = (
    "sriov-network-metrics-exporter-service",
    "metrics-exporter-cert",
);
/// The annotations of a Service in which the service CA counts its failures.
pub(crate) const FAILURE_COUNTERS: [&str; 2] = [
    "service.beta.openshift.io/serving-cert-generation-error-num",
    "service.alpha.openshift.io/serving-cert-generation-error-num",
];
/// The annotations of a Secret with the name and the UID of the Service for which it was issued.
pub(crate) const ORIGINATING_SERVICE: &str = "service.beta.openshift.io/originating-service-name";
pub(crate) const ORIGINATING_UID: &str = "service.beta.openshift.io/originating-service-uid";
/// The webhook configurations.
pub(crate) const CONFIGURATIONS: [(Kind, &str); 3] = [
    (MUTATING, "sriov-operator-webhook-config"),
    (VALIDATING, "sriov-operator-webhook-config"),
    (MUTATING, "network-resources-injector-config"),
];

/// A CA that does not belong to the operator.
pub(crate) struct Issuer {
    ca: CertifiedIssuer<'static, KeyPair>,
}

/// A serving certificate with its key, both as PEM.
#[derive(Clone)]
pub(crate) struct IssuedCertificate {
    pub(crate) certificate: String,
    pub(crate) key: String,
}

impl Issuer {
    /// Creates a new CA.
    pub(crate) fn new(name: &str) -> Result<Self> {
        Self::with_dates(name, in_date)
    }

    /// Creates a CA that has expired. Its certificates outlast it.
    pub(crate) fn expired(name: &str) -> Result<Self> {
        Self::with_dates(name, out_of_date)
    }

    fn with_dates(name: &str, dates: fn(&mut CertificateParams)) -> Result<Self> {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        dates(&mut params);
        let ca = CertifiedIssuer::self_signed(
            params,
            KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?,
        )?;
        Ok(Self { ca })
    }

    /// Returns the CA certificate as PEM.
    pub(crate) fn bundle(&self) -> String {
        self.ca.pem()
    }

    /// Issues a certificate for a Service in the operator's namespace.
    pub(crate) fn issue(&self, service: &str) -> Result<IssuedCertificate> {
        self.issue_for(&format!("{service}.{NAMESPACE}.svc"))
    }

    /// Issues a certificate for any name.
    pub(crate) fn issue_for(&self, name: &str) -> Result<IssuedCertificate> {
        self.sign(name, in_date)
    }

    /// Issues a certificate for a Service that has expired.
    pub(crate) fn issue_expired(&self, service: &str) -> Result<IssuedCertificate> {
        self.sign(&format!("{service}.{NAMESPACE}.svc"), out_of_date)
    }

    fn sign(&self, name: &str, dates: fn(&mut CertificateParams)) -> Result<IssuedCertificate> {
        let mut params = CertificateParams::new(vec![name.to_owned()])?;
        params
            .distinguished_name
            .push(DnType::CommonName, "webhook");
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        dates(&mut params);
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
        Ok(IssuedCertificate {
            certificate: params.signed_by(&key, &self.ca)?.pem(),
            key: key.serialize_pem(),
        })
    }
}

fn in_date(params: &mut CertificateParams) {
    let now = OffsetDateTime::now_utc();
    params.not_before = now - time::Duration::hours(1);
    params.not_after = now + time::Duration::days(1);
}

fn out_of_date(params: &mut CertificateParams) {
    in_date(params);
    params.not_after = params.not_before + time::Duration::minutes(30);
}

/// Creates a Secret with a serving certificate.
pub(crate) fn secret(name: &str, kind: &str, issued: &IssuedCertificate, bundle: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": { "name": name, "namespace": NAMESPACE },
        "type": kind,
        "data": {
            "tls.crt": STANDARD.encode(&issued.certificate),
            "tls.key": STANDARD.encode(&issued.key),
            "ca.crt": STANDARD.encode(bundle),
        },
    })
}

/// Returns the `caBundle` of a webhook configuration as PEM, or an empty text.
pub(crate) async fn live_bundle(admin: &User, kind: Kind, name: &str) -> Result<String> {
    let live = admin.must_get(kind, name).await?;
    let encoded = text(&live, "/webhooks/0/clientConfig/caBundle");
    Ok(String::from_utf8(STANDARD.decode(encoded)?)?)
}

/// Returns the path on which the API server calls the validating webhook.
pub(crate) async fn validating_path(admin: &User) -> Result<String> {
    let live = admin
        .must_get(VALIDATING, "sriov-operator-webhook-config")
        .await?;
    Ok(text(&live, "/webhooks/0/clientConfig/service/path").to_owned())
}

/// Waits until the webhook configurations trust only this CA.
pub(crate) async fn trust_only(admin: &User, ca: &str, patience: Duration) -> Result<()> {
    eventually(patience, "the CA of the new mode alone", async || {
        for (kind, name) in CONFIGURATIONS {
            let live = admin.must_get(kind, name).await?;
            for entry in live["webhooks"].as_array().into_iter().flatten() {
                let bundle = STANDARD.decode(text(entry, "/clientConfig/caBundle"))?;
                ensure!(
                    bundle == ca.as_bytes(),
                    "{} has another CA bundle",
                    entry["name"]
                );
            }
        }
        Ok(())
    })
    .await
}

/// The component that a stand-in represents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// cert-manager with Certificates for the two Secrets. The CA injector follows the annotation
    /// of the webhook configurations, and adds `ca.crt` to the unexpired CAs of each entry.
    CertManager,
    /// The same without the CA injector.
    CertManagerWithoutInjector,
    /// cert-manager before version 1.19, whose CA injector replaces a `caBundle`.
    OldCertManager,
    /// The service CA, which follows the annotations of Services and webhook configurations. As in
    /// OpenShift 4.20, it ignores a Service after ten failures.
    ServiceCa,
}

/// A running stand-in. It stops when it is dropped.
pub(crate) struct StandIn {
    _tasks: JoinSet<()>,
}

impl StandIn {
    /// Starts the stand-in, which reads all objects ten times per second.
    pub(crate) fn start(admin: &User, role: Role, issuer: impl Into<Arc<Issuer>>) -> Self {
        let admin = admin.clone();
        let issuer = issuer.into();
        let mut tasks = JoinSet::new();
        tasks.spawn(async move {
            loop {
                if let Err(error) = work(&admin, role, &issuer).await {
                    println!("{role:?}: {error:#}");
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        });
        Self { _tasks: tasks }
    }
}

async fn work(admin: &User, role: Role, issuer: &Issuer) -> Result<()> {
    let exporter = (role == Role::ServiceCa).then_some(EXPORTER);
    for (service, secret_name) in ENDPOINTS.into_iter().chain(exporter) {
        issue_into(admin, role, issuer, service, secret_name).await?;
    }
    for (kind, name) in CONFIGURATIONS {
        inject(admin, role, issuer, kind, name).await?;
    }
    Ok(())
}

/// Returns true if a Service asks the service CA for a certificate in this Secret.
pub(crate) fn asks_service_ca(service: &Value, secret_name: &str) -> bool {
    ["alpha", "beta"].iter().any(|stage| {
        let key = format!("service.{stage}.openshift.io/serving-cert-secret-name");
        service["metadata"]["annotations"][key] == secret_name
    })
}

/// Returns the metadata of the Secret if the service CA creates it now. Counts a failure if it has
/// not created the existing one for the Service with the present UID.
async fn answer_request(admin: &User, name: &str, secret_name: &str) -> Result<Option<Value>> {
    // The real one also reads the Secret last, so a Secret that was deleted before the request
    // causes no failure.
    let service = admin.get(SERVICE, name).await?.unwrap_or_default();
    let live = admin.get(SECRET, secret_name).await?;
    let live = live.as_ref();
    let uid = &service["metadata"]["uid"];
    // Most tests run no garbage collector, which deletes the Secret after its Service.
    let owner = live.and_then(|live| live.pointer("/metadata/ownerReferences/0"));
    if owner.is_some_and(|owner| owner["kind"] == SERVICE.name && owner["uid"] != *uid) {
        return admin.delete(SECRET, secret_name).await.map(|()| None);
    }
    let annotations = &service["metadata"]["annotations"];
    let counter = FAILURE_COUNTERS
        .iter()
        .find_map(|key| annotations[key].as_str());
    let failures: u8 = counter.unwrap_or("0").parse()?;
    if !asks_service_ca(&service, secret_name) || failures >= 10 {
        return Ok(None);
    }
    if live.is_some_and(|live| live["metadata"]["annotations"][ORIGINATING_UID] != *uid) {
        let mut patch = failure_patch(Some(failures + 1));
        // The real one counts nothing if the Service has changed meanwhile.
        patch["metadata"]["resourceVersion"] = service["metadata"]["resourceVersion"].clone();
        admin.merge(SERVICE, name, &patch).await?;
    }
    Ok(live.is_none().then(|| {
        json!({
            "annotations": { ORIGINATING_SERVICE: name, ORIGINATING_UID: uid },
            "ownerReferences": [{ "apiVersion": "v1", "kind": SERVICE.name, "name": name, "uid": uid }],
        })
    }))
}

/// Writes or removes the counters of the service CA.
pub(crate) async fn set_failures(admin: &User, service: &str, count: Option<u8>) -> Result<()> {
    let patch = failure_patch(count);
    admin.merge(SERVICE, service, &patch).await.map(drop)
}

fn failure_patch(count: Option<u8>) -> Value {
    let counters = FAILURE_COUNTERS.map(|key| (key, count.map(|count| count.to_string())));
    json!({ "metadata": { "annotations": Value::from_iter(counters) } })
}

/// Returns true if a Secret has a key and the CA of this issuer.
async fn has_issued(admin: &User, issuer: &Issuer, secret_name: &str) -> Result<bool> {
    let live = admin.get(SECRET, secret_name).await?.unwrap_or_default();
    let has_ca = text(&live, "/data/ca.crt") == STANDARD.encode(issuer.bundle());
    Ok(has_ca && !text(&live, "/data/tls.key").is_empty())
}

async fn issue_into(
    admin: &User,
    role: Role,
    issuer: &Issuer,
    service: &str,
    secret_name: &str,
) -> Result<()> {
    let metadata = match role {
        Role::ServiceCa => answer_request(admin, service, secret_name).await?,
        _ if has_issued(admin, issuer, secret_name).await? => None,
        _ => Some(json!({ "annotations": { "cert-manager.io/certificate-name": secret_name } })),
    };
    let Some(metadata) = metadata else {
        return Ok(());
    };
    let manager = match role {
        Role::ServiceCa => "service-ca-operator",
        _ => "cert-manager-certificates-issuing",
    };
    let mut content = secret(
        secret_name,
        "kubernetes.io/tls",
        &issuer.issue(service)?,
        &issuer.bundle(),
    );
    json_patch::merge(&mut content["metadata"], &metadata);
    let path = format!(
        "{}/{secret_name}?fieldManager={manager}&force=true",
        SECRET.collection(None)
    );
    let kind = "application/apply-patch+yaml";
    let answer = admin
        .call(Method::PATCH, &path, kind, Some(&content))
        .await?;
    answer.object().context("failed to write the Secret")?;
    Ok(())
}

/// Returns the CA that a component writes into a webhook configuration.
async fn wanted_ca(
    admin: &User,
    role: Role,
    issuer: &Issuer,
    live: &Value,
) -> Result<Option<Bundle>> {
    let annotations = &live["metadata"]["annotations"];
    if role == Role::ServiceCa {
        let is_asked = annotations["service.beta.openshift.io/inject-cabundle"] == "true";
        return Ok(is_asked.then(|| Bundle::from_live(issuer.bundle().as_bytes())));
    }
    let from = text(annotations, "/cert-manager.io~1inject-ca-from");
    let name = from.strip_prefix(&format!("{NAMESPACE}/"));
    let Some(name) = name.filter(|_| role != Role::CertManagerWithoutInjector) else {
        return Ok(None);
    };
    let secret = admin.get(SECRET, name).await?.unwrap_or_default();
    let ca = STANDARD.decode(text(&secret, "/data/ca.crt"))?;
    let is_issued = secret["metadata"]["annotations"]["cert-manager.io/certificate-name"] == name;
    Ok(is_issued.then(|| Bundle::from_live(&ca)))
}

async fn inject(admin: &User, role: Role, issuer: &Issuer, kind: Kind, name: &str) -> Result<()> {
    let Some(live) = admin.get(kind, name).await? else {
        return Ok(());
    };
    let Some(ca) = wanted_ca(admin, role, issuer, &live).await? else {
        return Ok(());
    };
    let manager = match role {
        Role::ServiceCa => "service-ca-operator",
        _ => "cert-manager-cainjector",
    };
    // Even without a change, the component becomes an owner of the field beside the operator.
    let mut managers = live["metadata"]["managedFields"]
        .as_array()
        .into_iter()
        .flatten();
    let mut is_injected = managers.any(|entry| entry["manager"] == manager);
    let mut webhooks = Vec::new();
    for webhook in live["webhooks"].as_array().into_iter().flatten() {
        let before = text(webhook, "/clientConfig/caBundle");
        let mut bundle = Bundle::default();
        if role == Role::CertManager {
            bundle = Bundle::from_live(&STANDARD.decode(before)?);
        }
        bundle.extend(ca.certificates().iter().cloned());
        let after = STANDARD.encode(bundle.unexpired(jiff::Timestamp::now()).to_pem());
        is_injected &= after == before;
        webhooks.push(json!({ "name": webhook["name"], "clientConfig": { "caBundle": after } }));
    }
    if is_injected {
        return Ok(());
    }
    let mut injected = json!({
        "apiVersion": live["apiVersion"],
        "kind": live["kind"],
        "metadata": { "name": name },
        "webhooks": webhooks,
    });
    // The CA injector does not notice a change since its read.
    if role != Role::CertManager {
        injected["metadata"]["resourceVersion"] = live["metadata"]["resourceVersion"].clone();
    }
    let path = format!(
        "{}/{name}?fieldManager={manager}&force=true",
        kind.collection(None)
    );
    let content_type = "application/apply-patch+yaml";
    let answer = admin
        .call(Method::PATCH, &path, content_type, Some(&injected))
        .await?;
    // After a conflict, the next round uses the current object.
    ensure!(
        answer.allowed() || answer.code == 409,
        "failed to inject: {answer:?}"
    );
    Ok(())
}
