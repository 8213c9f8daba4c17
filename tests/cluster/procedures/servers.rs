//! The life of a server: `docs/operate/servers.md`.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::release::Release;
use crate::offline::docs::pages::commands;
use crate::support::config_daemons::{ConfigDaemons, set_ready};
use crate::support::helm::Helm;
use crate::support::kinds::{NODE, NODE_STATE, POLICY};
use crate::support::user::User;
use crate::support::world;

const SERVER: &str = "worker-2";

/// Returns the node state of the server if its NIC has the VFs of the policy.
async fn configured_state(admin: &User) -> Result<Value> {
    let state = admin.must_get(NODE_STATE, SERVER).await?;
    ensure!(state["status"]["interfaces"][0]["numVfs"] == 4, "{state}");
    Ok(state)
}

async fn is_cordoned(admin: &User) -> Result<bool> {
    Ok(admin.must_get(NODE, SERVER).await?["spec"]["unschedulable"] == true)
}

async fn add(release: &mut Release) -> Result<()> {
    let labels = json!({ "kubernetes.io/os": "linux" });
    let metadata = json!({ "name": SERVER, "labels": labels });
    let node = json!({ "apiVersion": "v1", "kind": "Node", "metadata": metadata });
    release.admin().create(&node).await?;
    set_ready(release.admin(), SERVER, true).await?;
    release.follow(&["test:label-server"]).await?;
    release.until("the new VFs", configured_state).await?;
    let nics = commands("test:list-server-nics")?;
    let nics = release.output(nics.trim()).await?;
    ensure!(nics.contains("fast"), "{nics}");
    let vfs = commands("test:wait-for-server")?;
    let vfs = release.output(vfs.trim()).await?;
    ensure!(vfs.contains("0/4"), "{vfs}");
    Ok(())
}

async fn repair(release: &mut Release) -> Result<()> {
    let admin = &release.admin().clone();
    let before = configured_state(admin).await?;
    release.follow(&["test:begin-repair"]).await?;
    ensure!(is_cordoned(admin).await?);
    set_ready(admin, SERVER, false).await?;
    release
        .until("the phase Down", async |admin| {
            let phase = world::condition(&configured_state(admin).await?, "Phase")?;
            ensure!(phase["reason"] == "Down", "{phase}");
            Ok(())
        })
        .await?;
    set_ready(admin, SERVER, true).await?;
    release
        .follow(&["test:check-repair", "test:end-repair"])
        .await?;
    ensure!(!is_cordoned(admin).await?);
    let after = configured_state(admin).await?;
    ensure!(after["metadata"]["generation"] == before["metadata"]["generation"]);

    release
        .follow(&["test:begin-repair", "test:hand-over"])
        .await?;
    ensure!(!is_cordoned(admin).await?);
    Ok(())
}

#[tokio::test]
async fn a_server_is_added_repaired_and_retired() -> Result<()> {
    let mut release = Release::installed(Helm::Four).await?;
    let admin = &release.admin().clone();
    let policy = json!({
        "resourceName": "fast", "numVfs": 4,
        "nodeSelector": { "rack": "a" }, "nicSelector": { "pfNames": ["ens1f0"] },
    });
    admin
        .create(&world::custom(POLICY, "fast", &policy))
        .await?;
    release.run("kubectl sriov rollout status").await?;
    add(&mut release).await?;
    repair(&mut release).await?;

    release.follow(&["test:accept-fewer-vfs"]).await?;
    // The mock remembers a generation, which starts again in the new node state.
    release.daemons = ConfigDaemons::default();
    release.until("a new node state", configured_state).await?;
    release.follow(&["test:wait-for-server"]).await?;

    release.follow(&["test:drain-server"]).await?;
    set_ready(admin, SERVER, false).await?;
    // The mock fails if it writes to a node that a command deletes at that moment.
    release.shell.run(&commands("test:delete-server")?).await?;
    release.run("kubectl sriov status --wait").await?;
    ensure!(admin.get(NODE_STATE, SERVER).await?.is_none());
    Ok(())
}
