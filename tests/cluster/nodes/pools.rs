//! Pools with OVS hardware offload on OpenShift: each MachineConfigPool in a pool gets a
//! MachineConfig.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::cluster::drain::openshift::installed;
use crate::steps::drain::machine_pools::machine_pool;
use crate::support::kinds::{EVENT, MACHINE_CONFIG, MACHINE_CONFIG_POOL, POOL, text};
use crate::support::scene::PATIENCE;
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::world;

const CONFIG: &str = "00-workers-ovs-hw-offload";
const FINALIZER: &str = "poolconfig.finalizers.sriovnetwork.openshift.io";

fn pool(name: &str, machine_pool: &str) -> Value {
    world::custom(
        POOL,
        name,
        &json!({ "ovsHardwareOffloadConfig": { "name": machine_pool } }),
    )
}

/// Returns the MachineConfig if it exists and enables the offload.
async fn has_offload(admin: &User) -> Result<Value> {
    let config = admin.must_get(MACHINE_CONFIG, CONFIG).await?;
    let unit = &config["spec"]["config"]["systemd"]["units"][0];
    ensure!(unit["name"] == "ovs-vswitchd.service", "{config}");
    let contents = text(unit, "/dropins/0/contents");
    ensure!(
        contents.contains("other_config:hw-offload=true"),
        "{config}"
    );
    Ok(config)
}

async fn is_deleted(admin: &User) -> Result<()> {
    eventually(PATIENCE, "the MachineConfig to be deleted", async || {
        let config = admin.get(MACHINE_CONFIG, CONFIG).await?;
        ensure!(config.is_none(), "{config:?}");
        Ok(())
    })
    .await
}

async fn has_finalizer(admin: &User, name: &str, expected: bool) -> Result<()> {
    eventually(
        PATIENCE,
        &format!("the finalizer of {name}: {expected}"),
        async || {
            let pool = admin.must_get(POOL, name).await?;
            let finalizers = pool["metadata"]["finalizers"]
                .as_array()
                .cloned()
                .unwrap_or_default();
            ensure!(finalizers.contains(&json!(FINALIZER)) == expected, "{pool}");
            Ok(())
        },
    )
    .await
}

#[tokio::test]
async fn a_machine_config_exists_while_a_pool_needs_it() -> Result<()> {
    let mut scene = installed().await?;
    let without_webhooks = json!({ "enableInjector": false, "enableOperatorWebhook": false });
    scene.configure(&without_webhooks).await?;
    scene.operator.start()?;
    let admin = scene.admin().clone();
    admin.create(&pool("first", "workers")).await?;
    has_finalizer(&admin, "first", true).await?;
    // For a missing MachineConfigPool, the operator creates nothing and records an Event.
    eventually(PATIENCE, "an Event", async || {
        let events = admin.list(EVENT).await?;
        let event = events
            .iter()
            .find(|event| event["reason"] == "OffloadBlocked");
        let text = text(
            event.context("there is no Event OffloadBlocked")?,
            "/message",
        );
        ensure!(text.contains("no MachineConfigPool workers"), "{text}");
        Ok(())
    })
    .await?;
    ensure!(admin.get(MACHINE_CONFIG, CONFIG).await?.is_none());
    machine_pool(&admin, "workers").await?;
    let created = eventually(PATIENCE, "the MachineConfig", async || {
        has_offload(&admin).await
    })
    .await?;
    ensure!(
        created["metadata"]["labels"]["machineconfiguration.openshift.io/role"] == "workers",
        "{created}"
    );

    scene.settled_writes().await?;
    let events = admin.list(EVENT).await?;
    let repair = events
        .iter()
        .find(|event| event["reason"] == "DriftRepaired");
    ensure!(repair.is_none(), "the creation counts as drift: {repair:?}");

    // The operator repairs a changed or deleted MachineConfig, and does not write a correct one.
    let broken = json!({ "spec": { "config": { "systemd": { "units": [] } } } });
    admin.merge(MACHINE_CONFIG, CONFIG, &broken).await?;
    eventually(PATIENCE, "the repair of the MachineConfig", async || {
        has_offload(&admin).await
    })
    .await?;
    // The operator reads the MachineConfig after a repair. It can record a deletion before this
    // read as a change.
    scene.settled_writes().await?;
    admin.delete(MACHINE_CONFIG, CONFIG).await?;
    let created = eventually(PATIENCE, "the MachineConfig to exist again", async || {
        has_offload(&admin).await
    })
    .await?;
    eventually(PATIENCE, "an Event about the deletion", async || {
        let events = admin.list(EVENT).await?;
        let mut notes = events.iter().map(|event| text(event, "/message"));
        ensure!(notes.any(|note| note.ends_with("was deleted and is repaired")));
        Ok(())
    })
    .await?;

    // Two pools name the MachineConfigPool. The MachineConfig exists until no pool names it. Then
    // the finalizer is removed.
    admin.create(&pool("second", "workers")).await?;
    has_finalizer(&admin, "second", true).await?;
    admin.delete(POOL, "first").await?;
    throughout(Duration::from_secs(1), "the MachineConfig", async || {
        let now = has_offload(&admin).await?;
        ensure!(
            now["metadata"]["resourceVersion"] == created["metadata"]["resourceVersion"],
            "{now}"
        );
        Ok(())
    })
    .await?;
    let cleared = json!({ "spec": { "ovsHardwareOffloadConfig": null } });
    admin.merge(POOL, "second", &cleared).await?;
    is_deleted(&admin).await?;
    has_finalizer(&admin, "second", false).await?;

    // The MachineConfigPool is deleted first. The pool can still be deleted.
    admin.create(&pool("third", "workers")).await?;
    eventually(PATIENCE, "the MachineConfig", async || {
        has_offload(&admin).await
    })
    .await?;
    admin.delete(MACHINE_CONFIG_POOL, "workers").await?;
    admin.delete(POOL, "third").await?;
    is_deleted(&admin).await?;
    eventually(PATIENCE, "the pool to be deleted", async || {
        let pool = admin.get(POOL, "third").await?;
        ensure!(pool.is_none(), "{pool:?}");
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}
