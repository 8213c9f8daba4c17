//! The steps that show the certificates of the webhooks, and the repair of a deleted one.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use serde_json::Value;
use x509_parser::extensions::GeneralName;
use x509_parser::pem::parse_x509_pem;

use crate::stage::Stage;
use crate::story::{OPERATOR_WEBHOOK, manifest, ready};
use crate::support::NAMESPACE;
use crate::support::caller::{Caller, creation};
use crate::support::issuer::{live_bundle, validating_path};
use crate::support::kinds::{SECRET, VALIDATING, text};
use crate::support::wait::{PATIENCE, eventually};
use crate::transcript::Transcript;

const OPERATOR_SECRET: &str = "operator-webhook-cert";
const INJECTOR_SECRET: &str = "network-resources-injector-cert";
pub(crate) const POLICIES: [&str; 3] = [
    "sriovnetwork.openshift.io",
    "v1",
    "sriovnetworknodepolicies",
];

pub(crate) async fn show_and_repair(transcript: &Transcript, stage: &Stage) -> Result<()> {
    transcript
        .step(
            "the operator has issued a certificate for each webhook with its own CA",
            async || {
                let mut lines = Vec::new();
                for name in [OPERATOR_SECRET, INJECTOR_SECRET] {
                    lines.push(describe(&stage.admin.must_get(SECRET, name).await?)?);
                }
                Ok(lines)
            },
        )
        .await?;
    transcript
        .step(
            "somebody deletes a certificate: its Secret returns, and the webhook keeps answering",
            async || delete_secret(stage).await,
        )
        .await
}

/// Returns the name for which the operator webhook has its certificate.
pub(crate) fn webhook_host() -> String {
    format!("operator-webhook-service.{NAMESPACE}.svc")
}

/// Returns a client of the operator webhook without credentials.
pub(crate) async fn caller(stage: &Stage) -> Result<Caller> {
    let bundle = live_bundle(&stage.admin, VALIDATING, OPERATOR_WEBHOOK).await?;
    let address = (stage.operator.pod().ip, stage.operator.webhook().port());
    Caller::new(address.into(), &webhook_host(), &bundle)
}

fn describe(secret: &Value) -> Result<String> {
    let (_, pem) = parse_x509_pem(&STANDARD.decode(text(secret, "/data/tls.crt"))?)?;
    let certificate = pem.parse_x509()?;
    let names = certificate
        .subject_alternative_name()?
        .context("the certificate has no names")?;
    let names = names
        .value
        .general_names
        .iter()
        .filter_map(|name| match name {
            GeneralName::DNSName(name) => Some(*name),
            _ => None,
        });
    Ok(format!(
        "Secret {}\n  issuer:      {}\n  valid until: {}\n  names:       {}",
        text(secret, "/metadata/name"),
        certificate.issuer(),
        Timestamp::from_second(certificate.validity().not_after.timestamp())?,
        names.collect::<Vec<_>>().join("\n               ")
    ))
}

async fn delete_secret(stage: &Stage) -> Result<Vec<String>> {
    let admin = &stage.admin;
    // The API server keeps its connection, so only a caller with new ones tests the certificate.
    let caller = caller(stage).await?;
    let path = validating_path(admin).await?;
    let review = creation(POLICIES, &manifest("policy.yaml")?);
    let before = admin.must_get(SECRET, OPERATOR_SECRET).await?;
    let duration = std::cell::Cell::new(None);
    let repair = async {
        admin.delete(SECRET, OPERATOR_SECRET).await?;
        let deleted = Instant::now();
        let exists = async || admin.must_get(SECRET, OPERATOR_SECRET).await;
        let after = eventually(PATIENCE, "the Secret to exist", exists).await?;
        ensure!(
            before["metadata"]["uid"] != after["metadata"]["uid"],
            "it was not deleted"
        );
        duration.set(Some(deleted.elapsed()));
        Ok(())
    };
    let calls = async {
        let mut count = 0;
        loop {
            // The last call begins after the repair.
            let repaired = duration.get();
            let reply = caller.review(&path, &review).await?;
            ensure!(reply.body["response"]["allowed"] == true, "{reply:?}");
            count += 1;
            if let Some(duration) = repaired {
                return Ok((count, duration.as_millis()));
            }
        }
    };
    let ((), (count, milliseconds)) = tokio::try_join!(repair, calls)?;
    ready(stage).await?;
    Ok(vec![
        format!("Secret {OPERATOR_SECRET} is back after {milliseconds} ms"),
        format!("the webhook answered all {count} reviews meanwhile, each on a new TLS connection"),
    ])
}
