//! The MachineConfigPool `workers` of OpenShift, and its two nodes.

use super::*;
use crate::support::kinds::{MACHINE_CONFIG, MACHINE_CONFIG_POOL, POOL};
use crate::support::world;

pub(crate) async fn machine_pool(admin: &User, name: &str) -> Result<()> {
    let object = json!({
        "apiVersion": MACHINE_CONFIG_POOL.api_version,
        "kind": MACHINE_CONFIG_POOL.name,
        "metadata": { "name": name },
        "spec": {
            "paused": false,
            "configuration": { "name": "rendered-1" },
            "nodeSelector": { "matchLabels": { "role": name } },
        },
    });
    admin.create(&object).await?;
    reached(admin, name, "rendered-1").await
}

/// Sets the configuration that all nodes of the pool have.
pub(crate) async fn reached(admin: &User, name: &str, config: &str) -> Result<()> {
    let status = json!({ "configuration": { "name": config } });
    admin
        .merge_status(MACHINE_CONFIG_POOL, name, &status)
        .await
        .map(drop)
}

pub(crate) async fn workers(admin: &User) -> Result<()> {
    machine_pool(admin, "workers").await?;
    let pool = admin.must_get(MACHINE_CONFIG_POOL, "workers").await?;
    let rendered = json!({
        "apiVersion": MACHINE_CONFIG.api_version,
        "kind": MACHINE_CONFIG.name,
        "metadata": { "name": "rendered-1", "ownerReferences": [{
            "apiVersion": MACHINE_CONFIG_POOL.api_version, "kind": MACHINE_CONFIG_POOL.name,
            "name": "workers", "uid": pool["metadata"]["uid"], "controller": true,
        }] },
    });
    admin.create(&rendered).await?;
    for node in ["one", "two"] {
        join(admin, node, &json!({ "role": "workers" })).await?;
        let desired = json!({ "metadata": { "annotations": {
            "machineconfiguration.openshift.io/desiredConfig": "rendered-1",
        } } });
        admin.merge(NODE, node, &desired).await?;
    }
    admin
        .create(&world::custom(POOL, "all", &json!({ "maxUnavailable": 2 })))
        .await
        .map(drop)
}

pub(crate) async fn pool_is(admin: &User, record: &str, paused: bool) -> Result<()> {
    let pool: Value = admin.must_get(MACHINE_CONFIG_POOL, "workers").await?;
    ensure!(annotation(&pool, STATE) == record, "{pool}");
    ensure!((pool["spec"]["paused"] == true) == paused, "{pool}");
    Ok(())
}
