//! The released JSON fields that the commands print. None of them may disappear.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::support::kinds::{CONFIG, NETWORK, NODE, NODE_STATE, POLICY, POOL};
use crate::support::released::{add_paths, ensure_kept};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{cli, world};

fn policy(name: &str, nic: &str) -> Value {
    let spec = json!({"resourceName": name, "numVfs": 16, "nicSelector": {"pfNames": [nic]}, "nodeSelector": {"rack": "a"}});
    world::custom(POLICY, name, &spec)
}

/// Writes a file with these objects, and returns its path.
fn write(scene: &Scene, name: &str, objects: &[Value]) -> Result<String> {
    let path = scene.cluster.directory().join(name);
    std::fs::write(&path, json!({"kind": "List", "items": objects}).to_string())?;
    Ok(path.display().to_string())
}

/// Waits until the commands together print each field of a list in `tests/data/released`.
async fn wait_for_fields(scene: &Scene, list: &str, commands: &[&[&str]]) -> Result<()> {
    let kubeconfig = scene.cluster.admin_kubeconfig();
    // Some fields appear only after the operator has written a status.
    eventually(PATIENCE, "all released fields", async || {
        let mut paths = BTreeSet::new();
        for &command in commands {
            let outcome = cli::run(&kubeconfig, &[command, &["-o=json"]].concat()).await?;
            let report: Value = serde_json::from_str(&outcome.out).context(outcome.err)?;
            add_paths(command[0], &report, &mut paths);
        }
        ensure_kept(list, &paths)
    })
    .await
}

#[tokio::test]
async fn the_json_fields_of_the_release_stay() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let paused =
        json!({"metadata": {"annotations": {"sriovnetwork.openshift.io/rollout-paused": "true"}}});
    admin.merge(CONFIG, "default", &paused).await?;
    let labels = json!({"app": "db"});
    let mut pod = world::pod("db", "fast");
    pod["metadata"]["labels"] = labels.clone();
    pod["spec"]["nodeName"] = "worker-0".into();
    let budget = json!({
        "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "db", "namespace": "default"},
        "spec": {"minAvailable": 1, "selector": {"matchLabels": labels}},
    });
    let network = world::custom(NETWORK, "net", &json!({"resourceName": "mlx"}));
    let pool = world::custom(
        POOL,
        "pool",
        &json!({"maxUnavailable": 1, "nodeSelector": {}}),
    );
    world::load(
        admin,
        &[pod, budget, pool, network.clone(), policy("mlx", "ens2f0")],
    )
    .await?;

    let valid = write(
        &scene,
        "valid.json",
        &[
            policy("intel", "ens1f0"),
            network,
            world::pod("app", "fast"),
        ],
    )?;
    let denied = write(&scene, "denied.json", &[policy("missing", "ens9f9#1-0")])?;
    let commands: [&[&str]; 14] = [
        &["status"],
        &["explain", "node/worker-0"],
        &["explain", "pod/default/db"],
        &["check", &valid],
        &["check", "--offline", &denied],
        &["plan", &valid],
        &["plan", "--prune", &valid],
        &["diff", "--injector-timeout=7s"],
        &["preflight"],
        &["nics"],
        &["vfs"],
        &["rollout", "status", "--watch=false"],
        &["images"],
        &["version"],
    ];
    wait_for_fields(&scene, "json-fields", &commands).await
}

#[tokio::test]
async fn the_json_fields_about_risky_changes_stay() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let mut nics = admin.must_get(NODE_STATE, "worker-0").await?["status"]["interfaces"].take();
    nics[0]["numVfs"] = 16.into();
    let status = json!({"interfaces": nics});
    admin.merge_status(NODE_STATE, "worker-0", &status).await?;
    // With this annotation, a plan shows the MachineConfigs of OpenShift.
    let key = "machineconfiguration.openshift.io/desiredConfig";
    let of_openshift = json!({"metadata": {"annotations": {key: "rendered-worker-0a1b"}}});
    admin.merge(NODE, "worker-1", &of_openshift).await?;
    let mut router = world::pod("router", "fast");
    router["metadata"]["ownerReferences"] = json!([{
        "apiVersion": "apps/v1", "kind": "DaemonSet", "name": "router", "uid": "u",
        "controller": true,
    }]);
    router["spec"]["nodeName"] = "worker-0".into();
    router["spec"]["containers"][0]["resources"] = json!({"limits": {"openshift.io/intel": "1"}});
    let mut app = world::pod("app", "fast");
    app["spec"] = router["spec"].clone();
    let network = world::custom(NETWORK, "net", &json!({"resourceName": "intel"}));
    let offload = json!({"ovsHardwareOffloadConfig": {"name": "worker"}});
    let offload = world::custom(POOL, "offload", &offload);
    let mut intel = policy("intel", "ens1f0");
    world::load(admin, &[intel.clone(), network, router, app, offload]).await?;

    let mut dpdk = intel.clone();
    dpdk["spec"]["deviceType"] = "vfio-pci".into();
    let dpdk = write(&scene, "dpdk.json", &[dpdk])?;
    intel["spec"]["resourceName"] = "renamed".into();
    let renamed = write(&scene, "renamed.json", &[intel])?;
    let pool = json!({"rdmaMode": "exclusive", "maxUnavailable": 0, "nodeSelector": {}});
    let blocked = write(
        &scene,
        "blocked.json",
        &[world::custom(POOL, "pool", &pool)],
    )?;
    let config = world::config(&json!({"disableDrain": true}));
    let unlimited = write(&scene, "unlimited.json", &[config])?;
    let commands: [&[&str]; 9] = [
        &["status"],
        &["vfs"],
        &["check", &renamed],
        &["plan", &renamed],
        &["plan", &dpdk],
        &["plan", "--delete", "intel"],
        &["plan", "--delete", "pool/offload"],
        &["plan", &blocked],
        &["plan", &blocked, &unlimited],
    ];
    wait_for_fields(&scene, "json-fields-of-risky-changes", &commands).await?;
    wait_for_fields(&scene, "json-fields-of-pause", &[&["rollout", "pause"]]).await
}
