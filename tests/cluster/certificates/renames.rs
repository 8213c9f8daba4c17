//! An upgrade gives the serving Secrets other names, and removes the old names from the Role.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;

use super::handover::{HANDOVER_TIME, holder};
use super::installation::{Installation, provide};
use super::modes::{Mode, both_answer, delete_serving_secrets};
use crate::support::gateway::{Gateway, Trouble};
use crate::support::issuer::{ENDPOINTS, Issuer};
use crate::support::load::Load;
use crate::support::operator::Operator;
use crate::support::rights::wait_until_denied;
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::{eventually, throughout};
use crate::support::{NAMESPACE, chart};

/// Returns a working installation whose leader reaches the API server through the gateway.
async fn install(mode: Mode) -> Result<(Scene, Gateway)> {
    let mut installation = Installation::prepared(mode).await?;
    if mode == Mode::Provided {
        provide(&installation.scene, &installation.issuer, &ENDPOINTS).await?;
    }
    let gateway = installation.scene.cluster.gateway(21).await?;
    installation.scene.operator.reach(&gateway.url())?;
    installation.scene.operator.start()?;
    installation.is_working().await?;
    Ok((installation.scene, gateway))
}

/// Applies the roles for these names, and returns a replica with them, which is not started. The
/// name of the injector's Secret must be new.
async fn rename(scene: &Scene, operator: &str, injector: &str) -> Result<Operator> {
    let certificates = json!({ "secretNames": { "operator": operator, "injector": injector } });
    let values =
        json!({ "operator": { "admissionControllers": { "certificates": certificates } } });
    chart::grant_for(scene.admin(), &values).await?;
    let request = json!({ "namespace": NAMESPACE, "verb": "watch", "resource": "secrets", "name": ENDPOINTS[1].1 });
    wait_until_denied(scene.admin(), &request).await?;
    let mut replica = scene.replica(2).await?;
    for (webhook, name) in [("OPERATOR", operator), ("INJECTOR", injector)] {
        let variable = format!("ADMISSION_CONTROLLERS_CERTIFICATES_{webhook}_SECRET_NAME");
        replica.set(&variable, name);
    }
    replica.argument("--rotation-settle-time=1s");
    replica.skip_waits();
    Ok(replica)
}

/// Ends the watches of the leader, as the API server does each minute. Only then does it miss the
/// permission.
async fn renew_watches(scene: &Scene, gateway: &Gateway) -> Result<()> {
    gateway.make(Trouble::Gone);
    tokio::time::sleep(Duration::from_millis(500)).await;
    gateway.make(Trouble::None);
    has_logged(&scene.operator, "is forbidden").await
}

async fn has_logged(replica: &Operator, text: &str) -> Result<()> {
    eventually(PATIENCE, "a line of the log", async || {
        ensure!(replica.said(text)? > 0, "no line has {text:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn new_names_for_self_signed_secrets_lose_no_call() -> Result<()> {
    for operator in [ENDPOINTS[0].1, "new-operator"] {
        let (mut scene, gateway) = install(Mode::SelfSigned).await?;
        let load = Load::start(scene.admin(), 10).await?;
        let mut new = rename(&scene, operator, "new-injector").await?;
        new.start()?;
        renew_watches(&scene, &gateway).await?;
        new.ready().await?;
        scene.operator.health().ready().await?;
        load.stop().await.has_no_failures(1)?;
        scene.operator.stop().await?;
        scene.is_ready().await?;
        both_answer(&scene).await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_old_replica_that_has_restarted_passes_the_lease_on() -> Result<()> {
    let (mut scene, _gateway) = install(Mode::SelfSigned).await?;
    let mut new = rename(&scene, ENDPOINTS[0].1, "new-injector").await?;
    let first = holder(&scene).await?;
    scene.operator.stop().await?;
    scene.operator.start()?;
    eventually(PATIENCE, "the restarted replica to lead", async || {
        let now = holder(&scene).await?;
        ensure!(now != first && now != "", "the holder is {now}");
        Ok(())
    })
    .await?;
    has_logged(&scene.operator, "because the Role does not name it").await?;
    new.start()?;
    new.ready().await?;
    scene.is_ready().await?;
    both_answer(&scene).await
}

/// As the leader, the new replica would remove the old CA of the operator webhook, and never become
/// ready.
#[tokio::test]
async fn a_new_ca_with_only_one_correct_name_leaves_the_old_replica_serving() -> Result<()> {
    for deletes_old_secrets in [false, true] {
        let (scene, gateway) = install(Mode::Provided).await?;
        let first = holder(&scene).await?;
        let issuer = Issuer::new("new")?;
        provide(&scene, &issuer, &[(ENDPOINTS[0].0, "new-operator")]).await?;
        let mut new = rename(&scene, "new-operator", "mistyped").await?;
        Mode::Provided.set(&mut new, &issuer.bundle());
        new.start()?;
        if deletes_old_secrets {
            delete_serving_secrets(&scene).await?;
        } else {
            renew_watches(&scene, &gateway).await?;
        }
        let load = Load::start(scene.admin(), 10).await?;
        has_logged(&new, "Secret mistyped does not exist").await?;
        tokio::time::sleep(HANDOVER_TIME).await;
        // The administrator creates the missing Secret, but with a CA that nobody trusts.
        let untrusted = Issuer::new("untrusted")?;
        provide(&scene, &untrusted, &[(ENDPOINTS[1].0, "mistyped")]).await?;
        throughout(HANDOVER_TIME, "the old replica alone", async || {
            ensure!(holder(&scene).await? == first, "the Lease has moved");
            ensure!(new.health().ready().await.is_err(), "the new one is ready");
            scene.operator.health().ready().await
        })
        .await?;
        load.stop().await.has_no_failures(1)?;
    }
    Ok(())
}

#[tokio::test]
async fn an_unready_replica_logs_each_reason_once() -> Result<()> {
    let (scene, _gateway) = install(Mode::Provided).await?;
    let mut new = rename(&scene, ENDPOINTS[0].1, "late").await?;
    Mode::Provided.set(&mut new, &Issuer::new("other")?.bundle());
    new.start()?;
    let missing = "Secret late does not exist";
    has_logged(&new, missing).await?;
    for _ in 0..3 {
        ensure!(new.health().ready().await.is_err(), "the new one is ready");
    }
    ensure!(new.said(missing)? == 1, "{}", new.log(20));

    let secret = json!({ "apiVersion": "v1", "kind": "Secret", "metadata": { "name": "late", "namespace": NAMESPACE } });
    scene.admin().create(&secret).await?;
    has_logged(&new, "Secret late contains no usable").await
}
