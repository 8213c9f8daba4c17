//! The released JSON fields that the commands print for this cluster. None of them may disappear.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::offline::released_names::{add_paths, ensure_kept};
use crate::support::kinds::{CONFIG, NETWORK, POLICY, POOL};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::{cli, world};

fn policy(name: &str, nic: &str) -> Value {
    let spec = json!({"resourceName": name, "numVfs": 16, "nicSelector": {"pfNames": [nic]}, "nodeSelector": {"rack": "a"}});
    world::custom(POLICY, name, &spec)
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

    let write = |name: &str, objects: &[Value]| -> Result<String> {
        let path = scene.cluster.directory().join(name);
        std::fs::write(&path, json!({"kind": "List", "items": objects}).to_string())?;
        Ok(path.display().to_string())
    };
    let valid = write(
        "valid.json",
        &[
            policy("intel", "ens1f0"),
            network,
            world::pod("app", "fast"),
        ],
    )?;
    let denied = write("denied.json", &[policy("missing", "ens9f9#1-0")])?;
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
    let kubeconfig = scene.cluster.admin_kubeconfig();
    // Some fields appear only after the operator has written a status.
    eventually(PATIENCE, "all released fields", async || {
        let mut paths = BTreeSet::new();
        for command in commands {
            let outcome = cli::run(&kubeconfig, &[command, &["-o=json"]].concat()).await?;
            let report: Value = serde_json::from_str(&outcome.out).context(outcome.err)?;
            add_paths(command[0], &report, &mut paths);
        }
        ensure_kept("json-fields", &paths)
    })
    .await
}
