//! A rollout that repairs the certificates ends by itself. One that breaks them replaces nothing.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::installation::{Installation, provide};
use super::modes::{Mode, answers, both_answer, delete_serving_secrets, says};
use crate::support::issuer::{ENDPOINTS, Issuer};
use crate::support::kinds::LEASE;
use crate::support::load::Load;
use crate::support::operator::Operator;
use crate::support::scene::{BOTH_WEBHOOKS, Scene};
use crate::support::wait::throughout;

/// Longer than the grace for an unusable certificate and a renewal of the Lease.
pub(super) const HANDOVER_TIME: Duration = Duration::from_secs(8);

async fn start_replica(scene: &Scene, number: u8, mode: Mode, bundle: &str) -> Result<Operator> {
    let mut replica = scene.replica(number).await?;
    mode.set(&mut replica, bundle);
    replica.argument("--rotation-settle-time=1s");
    replica.skip_waits();
    replica.start()?;
    Ok(replica)
}

pub(super) async fn holder(scene: &Scene) -> Result<Value> {
    let lease = scene.admin().must_get(LEASE, "sriov-operator").await?;
    Ok(lease["spec"]["holderIdentity"].clone())
}

#[tokio::test]
async fn the_return_to_self_signed_ends_if_the_secrets_never_existed() -> Result<()> {
    for mistake in [Mode::CertManager, Mode::ServiceCa] {
        let Installation { mut scene, .. } = Installation::prepared(mistake).await?;
        scene.operator.start()?;
        scene.has_webhooks(&BOTH_WEBHOOKS).await?;
        let first = holder(&scene).await?;
        let mut equal = start_replica(&scene, 2, mistake, "").await?;
        throughout(HANDOVER_TIME, "the same leader", async || {
            ensure!(holder(&scene).await? == first, "the Lease has wandered");
            Ok(())
        })
        .await?;

        Mode::SelfSigned.grant(&scene).await?;
        let mut new = start_replica(&scene, 3, Mode::SelfSigned, "").await?;
        new.ready().await?;
        equal.kill();
        scene.operator.stop().await?;
        scene.is_ready().await?;
        both_answer(&scene).await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_return_to_self_signed_loses_no_call_if_the_secrets_have_gone() -> Result<()> {
    let Installation {
        mut scene,
        stand_in,
        ..
    } = Installation::working(Mode::CertManager).await?;
    let load = Load::start(scene.admin(), 10).await?;
    drop(stand_in);
    delete_serving_secrets(&scene).await?;
    let mut new = start_replica(&scene, 2, Mode::SelfSigned, "").await?;
    new.ready().await?;
    scene.is_ready().await?;
    load.stop().await.has_no_failures(1)?;
    scene.operator.stop().await?;
    both_answer(&scene).await
}

#[tokio::test]
async fn the_upgrade_that_replaces_an_expired_ca_ends() -> Result<()> {
    let Installation { mut scene, .. } = Installation::working(Mode::Provided).await?;
    let expired = Issuer::expired("old")?;
    scene.operator.stop().await?;
    provide(&scene, &expired, &ENDPOINTS).await?;
    Mode::Provided.set(&mut scene.operator, &expired.bundle());
    scene.operator.start()?;
    says(&scene, "Degraded", &[ENDPOINTS[0].1, "expired at"]).await?;
    for metric in ["expiry", "renewal_deadline"] {
        let name = format!(
            "sriov_operator_certificate_{metric}_timestamp_seconds{{certificate=\"injector\"}}"
        );
        let time = scene.operator.metric(&name).await?.context(name)?;
        let now = jiff::Timestamp::now().as_duration().as_secs_f64();
        ensure!(time < now, "the {metric} is not that of the CA");
    }

    let issuer = Issuer::new("new")?;
    provide(&scene, &issuer, &ENDPOINTS).await?;
    let mut new = start_replica(&scene, 2, Mode::Provided, &issuer.bundle()).await?;
    new.ready().await?;
    scene.operator.stop().await?;
    scene.is_ready().await?;
    both_answer(&scene).await
}

#[tokio::test]
async fn an_upgrade_that_names_a_wrong_secret_leaves_the_old_replica_serving() -> Result<()> {
    // In this mode, the new replica could issue the certificate if it had the Lease.
    let Installation { scene, .. } = Installation::working(Mode::SelfSigned).await?;
    let first = holder(&scene).await?;
    let mut new = scene.replica(2).await?;
    new.set(
        "ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_SECRET_NAME",
        "wrong",
    );
    new.start()?;
    throughout(HANDOVER_TIME, "the old replica alone", async || {
        ensure!(new.health().ready().await.is_err(), "the new one is ready");
        ensure!(holder(&scene).await? == first, "the Lease has moved");
        answers(&scene).await
    })
    .await?;
    let error = new.health().ready().await.err().context("it is ready")?;
    ensure!(error.to_string().contains("Secret wrong"), "{error}");
    both_answer(&scene).await
}
