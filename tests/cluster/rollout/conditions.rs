//! The status of policies, pools and node states during a rollout, with a stand-in for the config
//! daemons.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::steps::reports::{apply, has, report, scene};
use crate::steps::rollout::policy;
use crate::support::assets;
use crate::support::cli;
use crate::support::kinds::{CONFIG_MAP, NODE, NODE_STATE, POLICY, POOL, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;
use crate::support::world::custom;

fn kubectl(scene: &Scene, arguments: &str) -> Result<Command> {
    let mut command = Command::new(assets::binary("kubectl")?);
    command
        .arg("--kubeconfig")
        .arg(scene.cluster.admin_kubeconfig())
        .args(["--namespace", crate::support::NAMESPACE])
        .args(arguments.split(' '))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .kill_on_drop(true);
    Ok(command)
}

#[tokio::test]
async fn a_policy_is_ready_when_all_nodes_have_its_settings() -> Result<()> {
    let mut scene = scene(&["w-1", "w-2"]).await?;
    let admin = &scene.admin().clone();
    let ready = "wait --for=condition=Ready sriovnetworknodepolicy/fast --timeout=90s";
    for vfs in [4, 8] {
        admin.apply(&policy(i64::try_from(vfs)?)).await?;
        let mut waiting = kubectl(&scene, ready)?.spawn()?;
        // The config daemons still report success, but that is about the former spec.
        has(admin, (POLICY, "fast"), ("Ready", "False"), "0 of 2").await?;
        apply(admin, "w-1", vfs).await?;
        let object = has(admin, (POLICY, "fast"), ("Ready", "False"), "1 of 2").await?;
        ensure!(object["status"]["matchedNodeCount"] == 2, "{object}");
        ensure!(object["status"]["readyNodeCount"] == 1, "{object}");
        ensure!(
            waiting.try_wait()?.is_none(),
            "kubectl wait ended too early"
        );
        let difference = format!("-> {vfs}");
        let node = (NODE_STATE, "w-2");
        has(admin, node, ("Progressing", "True"), &difference).await?;
        apply(admin, "w-2", vfs).await?;
        ensure!(waiting.wait().await?.success(), "kubectl wait failed");
        has(admin, node, ("Ready", "True"), "").await?;
    }

    let pool = custom(POOL, "workers", &json!({ "maxUnavailable": 1 }));
    admin.create(&pool).await?;
    has(admin, (POOL, "workers"), ("Ready", "True"), "2 of 2").await?;
    let nowhere = json!({ "spec": { "nodeSelector": { "matchLabels": { "rack": "a" } } } });
    admin.merge(POOL, "workers", &nowhere).await?;
    has(admin, (POOL, "workers"), ("Ready", "False"), "no node").await?;
    let label = json!({ "metadata": { "labels": { "rack": "a" } } });
    admin.merge(NODE, "w-1", &label).await?;
    has(admin, (POOL, "workers"), ("Ready", "True"), "1 of 1").await?;

    let mut get = kubectl(&scene, "get sriovnetworknodepolicy,sriovnetworknodestate")?;
    let printed = String::from_utf8(get.output().await?.stdout)?;
    let columns: Vec<&str> = printed.split_whitespace().collect();
    let columns = columns.join(" ");
    for expected in [
        "NAME MATCHED READY NODES READY PROGRESSING DEGRADED AGE",
        "fast 2 2 True False False",
        "NAME SYNC STATUS READY PROGRESSING DEGRADED DRAINING PHASE REASON AGE IMPAIRED",
        "w-1 Succeeded True False False False Ready NotProgressing",
    ] {
        ensure!(
            columns.contains(expected),
            "{expected:?} is not in\n{printed}"
        );
    }

    // Neither an idle operator nor a new leader writes a status that is as it should be.
    scene.is_quiet("after the rollout").await?;
    scene.operator.stop().await?;
    let before = scene.writes()?.len();
    scene.operator.start()?;
    scene.operator.ready().await?;
    tokio::time::sleep(Duration::from_secs(10)).await;
    let writes = scene.writes()?.split_off(before);
    let status = writes
        .iter()
        .filter(|call| call.uri.contains("sriov-operator-status"));
    let status: Vec<_> = status.collect();
    ensure!(status.is_empty(), "the new leader wrote {status:?}");
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_pool_names_its_nodes_in_order_and_keeps_them_with_a_name_outside_openshift() -> Result<()>
{
    let nodes = ["w-1", "w-2", "w-3", "w-4", "w-5"];
    let scene = scene(&nodes).await?;
    let admin = scene.admin();
    for node in nodes {
        report(admin, node, "Failed", 0).await?;
    }
    let pool = custom(POOL, "all", &json!({ "maxUnavailable": 1 }));
    admin.create(&pool).await?;
    let first = "w-1, w-2, w-3";
    has(admin, (POOL, "all"), ("Degraded", "True"), first).await?;
    // A new leader changes existing conditions only after some seconds, so that these writes can be
    // the last ones.
    for node in nodes {
        has(admin, (NODE_STATE, node), ("Degraded", "True"), "").await?;
    }

    let offload = json!({ "maxUnavailable": null, "ovsHardwareOffloadConfig": { "name": "mcp" } });
    admin
        .merge(POOL, "all", &json!({ "spec": offload }))
        .await?;
    eventually(PATIENCE, "the status of the named pool", async || {
        let pool = admin.must_get(POOL, "all").await?;
        let status = &pool["status"];
        let is_current =
            status["conditions"][0]["observedGeneration"] == pool["metadata"]["generation"];
        ensure!(
            is_current && status["matchedNodeCount"] == nodes.len(),
            "{status}"
        );
        Ok(())
    })
    .await?;
    scene.is_quiet("after the change to hardware offload").await
}

#[tokio::test]
async fn a_policy_that_the_webhook_would_deny_says_why_and_harms_nothing() -> Result<()> {
    let scene = scene(&["w-1"]).await?;
    let admin = scene.admin();
    admin.apply(&policy(4)).await?;
    apply(admin, "w-1", 4).await?;
    let before = admin.must_get(NODE_STATE, "w-1").await?["spec"].take();

    admin.apply(&policy(65)).await?;
    has(
        admin,
        (POLICY, "fast"),
        ("Ready", "False"),
        "supports 64 VFs",
    )
    .await?;
    scene
        .records_events(&[("RolloutHeld", "correct or delete")])
        .await?;
    let after = admin.must_get(NODE_STATE, "w-1").await?["spec"].take();
    ensure!(after == before, "{after}");

    let mut long = policy(8);
    long["spec"]["resourceName"] = "a".repeat(56).into();
    admin.apply(&long).await?;
    has(
        admin,
        (NODE_STATE, "w-1"),
        ("Ready", "False"),
        "at most 55 characters",
    )
    .await?;
    let after = admin.must_get(NODE_STATE, "w-1").await?["spec"].take();
    ensure!(after == before, "{after}");

    // A node without VFs of the policy has nothing to keep.
    admin.apply(&policy(0)).await?;
    eventually(PATIENCE, "an empty spec", async || {
        let state = admin.must_get(NODE_STATE, "w-1").await?;
        ensure!(state["spec"]["interfaces"][0].is_null(), "{state}");
        Ok(())
    })
    .await?;
    admin.apply(&long).await?;
    apply(admin, "w-1", 8).await?;
    has(
        admin,
        (POLICY, "fast"),
        ("Ready", "False"),
        "at most 55 characters",
    )
    .await?;
    eventually(PATIENCE, "no resource", async || {
        let plugins = admin.must_get(CONFIG_MAP, "device-plugin-config").await?;
        ensure!(
            plugins["data"]["w-1"] == r#"{"resourceList":null}"#,
            "{plugins}"
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_policy_waits_for_its_nodes_and_gives_way_on_a_node_that_does_not_fit() -> Result<()> {
    const ANNOTATION: &str = "sriovnetwork.openshift.io/wait-for-nodes";
    let scene = Scene::registered().await?;
    let (admin, early) = (scene.admin(), (POLICY, "early"));
    let mut waiting = policy(8);
    waiting["metadata"]["name"] = "early".into();
    waiting["spec"]["resourceName"] = "early".into();
    waiting["spec"]["nodeSelector"] = json!({ "pool": "gpu" });
    waiting["spec"]["priority"] = 1.into();
    let denied = admin.ask_create(&waiting).await?;
    ensure!(
        !denied.allowed() && denied.message().contains(ANNOTATION),
        "{denied:?}"
    );
    waiting["metadata"]["annotations"] = json!({ ANNOTATION: "true" });
    let warned = admin.ask_create(&waiting).await?;
    ensure!(
        warned.warnings.concat().contains("waits for nodes"),
        "{warned:?}"
    );
    admin.create(&policy(4)).await?;
    admin.create(&waiting).await?;
    has(admin, early, ("Ready", "False"), "waits for nodes").await?;
    has(admin, (POLICY, "fast"), ("Ready", "False"), "0 of 2").await?;
    let status = cli::run(&scene.cluster.admin_kubeconfig(), &["status"]).await?;
    let is_no_problem = status.out.contains("early") && !status.out.contains("early is not ready");
    ensure!(is_no_problem, "{status:?}");

    let in_pool = |pool: Value| json!({ "metadata": { "labels": { "pool": pool } } });
    admin
        .merge(NODE, "worker-0", &in_pool("gpu".into()))
        .await?;
    let conflict =
        "node worker-0: spec.nicSelector.pfNames[0]: Forbidden: overlaps policy \"fast\"";
    has(admin, early, ("Degraded", "True"), conflict).await?;
    let state = admin.must_get(NODE_STATE, "worker-0").await?;
    let owner = text(&state, "/spec/interfaces/0/vfGroups/0/policyName");
    ensure!(owner == "fast", "{state}");

    admin.merge(NODE, "worker-0", &in_pool(Value::Null)).await?;
    has(admin, early, ("Ready", "False"), "waits for nodes").await?;
    let removal = json!({ "metadata": { "annotations": { ANNOTATION: null } } });
    admin.merge(POLICY, "early", &removal).await?;
    has(admin, early, ("Ready", "False"), "no node that runs").await?;
    scene.was_allowed_everything()
}
