//! A backup and its restore into an empty cluster: `docs/operate/backup.md`.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::release::Release;
use crate::offline::docs::pages::commands;
use crate::support::helm::Helm;
use crate::support::kinds::{CONFIG, CONFIG_MAP, Kind, NAD, NETWORK, NODE_STATE, POLICY, POOL};
use crate::support::user::User;
use crate::support::wait::{PATIENCE, eventually};
use crate::support::world;

const WINDOW: &str = "sriovnetwork.openshift.io/rollout-window";
const CANARIES: &str = "sriovnetwork.openshift.io/rollout-canary-nodes";

/// The parts of a cluster that a restore must bring back.
const RESTORED: [(Kind, &str, &str); 9] = [
    (NODE_STATE, "worker-0", "/spec"),
    (NODE_STATE, "worker-1", "/spec"),
    (POLICY, "fast", "/spec"),
    (POOL, "workers", "/metadata/annotations"),
    (CONFIG, "default", "/spec"),
    (CONFIG, "default", "/metadata/annotations"),
    (CONFIG_MAP, "nri-control-switches", "/data"),
    (CONFIG_MAP, "sriov-operator-trials", "/data"),
    (NAD, "default/own", "/spec"),
];

async fn read_parts(admin: &User) -> Result<Vec<Value>> {
    let mut parts = Vec::new();
    for (kind, name, pointer) in RESTORED {
        let object = admin.must_get(kind, name).await?;
        parts.push(object.pointer(pointer).cloned().unwrap_or_default());
    }
    Ok(parts)
}

/// Returns an installation whose nodes have VFs, with each kind of object of a backup.
async fn configured(helm: Helm) -> Result<Release> {
    let mut release = Release::installed(helm).await?;
    let admin = &release.admin().clone();
    let linux = json!({ "kubernetes.io/os": "linux" });
    let policy = json!({
        "resourceName": "fast", "numVfs": 4,
        "nodeSelector": linux, "nicSelector": { "pfNames": ["ens1f0"] },
    });
    admin
        .create(&world::custom(POLICY, "fast", &policy))
        .await?;
    let mut network = world::custom(NETWORK, "own", &json!({ "resourceName": "fast" }));
    network["metadata"]["namespace"] = "default".into();
    admin.create(&network).await?;
    release.run("kubectl sriov rollout status").await?;

    let pool = json!({ "nodeSelector": { "matchLabels": linux } });
    let mut pool = world::custom(POOL, "workers", &pool);
    pool["metadata"]["annotations"] = json!({ CANARIES: "1" });
    admin.create(&pool).await?;
    let switches = json!({ "data": { "config.json": "{}" } });
    admin
        .merge(CONFIG_MAP, "nri-control-switches", &switches)
        .await?;
    // A window that is always open holds nothing, so that it cannot hide a wrong spec.
    let window = json!({ "metadata": { "annotations": { WINDOW: "00:00-24:00" } } });
    admin.merge(CONFIG, "default", &window).await?;
    eventually(PATIENCE, "the stored trials", async || {
        admin.must_get(CONFIG_MAP, "sriov-operator-trials").await
    })
    .await?;
    release.run("kubectl sriov status --wait").await?;
    Ok(release)
}

async fn restore_with(helm: Helm) -> Result<()> {
    let mut lost = configured(helm).await?;
    lost.follow(&["test:back-up"]).await?;
    let again = lost.follow(&["test:back-up"]).await;
    ensure!(again.is_err(), "a second backup has replaced the first one");
    let before = read_parts(lost.admin()).await?;
    ensure!(before[0]["interfaces"][0]["numVfs"] == 4, "{before:?}");

    let mut release = Release::missing(helm).await?;
    let backup = |release: &Release| release.shell.home().join("backup");
    std::fs::rename(backup(&lost), backup(&release))?;
    // The servers still have their VFs.
    release.daemons = std::mem::take(&mut lost.daemons);
    drop(lost);
    let steps = [
        "e2e:create-namespace",
        "test:install-stopped",
        "test:restore-objects",
        "test:start-restored",
    ];
    release.follow(&steps).await?;
    let admin = &release.admin().clone();
    release.run("kubectl sriov rollout status").await?;
    let after = read_parts(admin).await?;
    ensure!(after == before, "{after:?} was {before:?}");
    for state in admin.list(NODE_STATE).await? {
        ensure!(state["metadata"]["generation"] == 1, "{state}");
    }

    // Helm still owns the fields of the config, so that it reports no conflict.
    let change = commands("e2e:change-value")?;
    let change = change.replace(
        "operator.hostNetwork=true",
        "sriovOperatorConfig.logLevel=1",
    );
    release.run(&change).await?;
    ensure!(admin.must_get(CONFIG, "default").await?["spec"]["logLevel"] == 1);
    Ok(())
}

#[tokio::test]
async fn a_restore_with_helm_3_changes_no_spec_of_a_node() -> Result<()> {
    restore_with(Helm::Three).await
}

#[tokio::test]
async fn a_restore_with_helm_4_changes_no_spec_of_a_node() -> Result<()> {
    restore_with(Helm::Four).await
}
