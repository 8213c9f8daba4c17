//! Labels and objects that are missing for a while, lost canaries, and upgrades during a trial.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::steps::rollout::{CANARY_NODES, CANARY_READY_FOR, NODES, PAUSED, Rollout, policy};
use crate::support::{
    cli,
    config_daemons::{COMPLETE, CURRENT, DaemonBehavior, annotation, offer},
    kinds::{CONFIG_MAP, CRD, NAD, NODE, NODE_STATE, POLICY, POOL},
    world::{condition, custom, load, pod, seeds},
};

const POLICY_CRD: &str = "sriovnetworknodepolicies.sriovnetwork.openshift.io";

#[tokio::test]
async fn a_resource_in_use_outlasts_its_last_policy() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &[]).await?;
    let mut crds = seeds()?;
    crds.retain(|it| it["kind"] == CRD.name);
    load(&rollout.admin, &crds).await?;
    rollout.restart().await?;
    let mut network = custom(NAD, "net", &json!({ "config": "{}" }));
    network["metadata"]["namespace"] = "default".into();
    network["metadata"]["annotations"] =
        json!({ "k8s.v1.cni.cncf.io/resourceName": "openshift.io/fast" });
    rollout.admin.create(&network).await?;
    let mut user = pod("user", "net");
    user["spec"]["nodeName"] = NODES[0].into();
    user["spec"]["containers"][0]["resources"] = json!({ "limits": { "openshift.io/fast": 1 } });
    rollout.admin.create(&user).await?;
    let says = "the pod default/user and the network default/net use it";
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    let plan = cli::run(&kubeconfig, &["plan", "--delete", "fast", "-o=json"]).await?;
    let plan: Value = serde_json::from_str(&plan.succeeded()?)?;
    ensure!(plan["held"].to_string().contains(says), "{plan:#}");
    // The drain of the held node follows its wait.
    ensure!(plan["held"][0]["nodes"] == json!([NODES[0]]), "{plan:#}");
    ensure!(plan["summary"]["drain"] == 2, "{plan:#}");

    rollout.admin.delete(POLICY, "fast").await?;
    rollout.until_specs(&[4, 0]).await?;
    rollout.restart().await?;
    rollout.keeps(&[4, 0]).await?;
    rollout
        .is_in_status(&NODES[..1], "ResourceInUse", says)
        .await?;
    rollout.admin.delete(NAD, "default/net").await?;
    rollout.until_specs(&[0; 2]).await?;
    rollout.scene.was_allowed_everything()
}

#[tokio::test]
async fn the_nodes_keep_their_settings_without_the_crd_of_policies() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &[]).await?;
    rollout.until_ready().await?;
    let before = rollout.generations().await?;
    let mut crd = rollout.admin.must_get(CRD, POLICY_CRD).await?;
    // The control plane must not return to the pool with another CRD.
    rollout.scene.cluster.stop_api_server();
    rollout.scene.cluster.start_api_server().await?;
    rollout.restart().await?;
    rollout.admin.delete(CRD, POLICY_CRD).await?;
    rollout
        .run_until("the condition must name the CRD", async |rollout| {
            let state = rollout.admin.must_get(NODE_STATE, "w-0").await?;
            // The API server can stop before the first condition of this node state.
            let progressing = condition(&state, "Progressing").unwrap_or_default();
            let message = progressing["message"].to_string();
            Ok(message.contains("apply the CRDs"))
        })
        .await?;
    rollout.scene.is_deleted(CRD, POLICY_CRD).await?;

    crd["metadata"] = json!({ "name": POLICY_CRD });
    rollout.admin.create(&crd).await?;
    rollout
        .run_until("the kind must return", async |rollout| {
            Ok(rollout.admin.ask_create(&policy(4)).await?.allowed())
        })
        .await?;
    rollout
        .both_wait("NoPolicy", "until you apply a policy")
        .await?;
    rollout.admin.create(&policy(4)).await?;
    rollout.until_ready().await?;
    ensure!(rollout.generations().await? == before);
    Ok(())
}

/// With `PREVIOUS_OPERATOR`, the first restart is an upgrade in the middle of a drain.
#[tokio::test]
async fn a_trial_outlasts_the_leader_and_its_failed_canary() -> Result<()> {
    let mut rollout = Rollout::with_nodes(3, &[]).await?;
    rollout.daemons.fail_with(64);
    let canaries = json!({ CANARY_NODES: "1", CANARY_READY_FOR: "1s" });
    rollout.use_canaries(&canaries).await?;
    rollout.change(64).await?;
    let trial = rollout.trial(1).await?;
    let others = &trial.others();
    rollout
        .is_shown(others, "CanaryFailed", "has failed")
        .await?;
    let before = rollout.generations().await?;

    rollout.restart().await?;
    rollout
        .is_shown(others, "CanaryFailed", "has failed")
        .await?;
    rollout.keeps(&trial.counts(&[64])).await?;
    ensure!(rollout.generations().await? == before);
    let canary = rollout
        .admin
        .must_get(NODE_STATE, &trial.canaries[0])
        .await?;
    ensure!(annotation(&canary, CURRENT) == COMPLETE, "{canary}");

    rollout.admin.delete(NODE, &trial.canaries[0]).await?;
    let advice = "remove the key workers from the ConfigMap sriov-operator-trials";
    rollout.is_shown(others, "CanaryFailed", advice).await?;
    ensure!(rollout.specs().await? == trial.counts(&[64]));
    let removal = json!({ "data": { "workers": null } });
    rollout
        .admin
        .merge(CONFIG_MAP, "sriov-operator-trials", &removal)
        .await?;
    rollout
        .run_until("one more node must change", async |rollout| {
            let mut specs = rollout.specs().await?;
            specs.sort_unstable();
            Ok(specs == [4, 64, 64])
        })
        .await?;
    rollout.scene.was_allowed_everything()
}

/// With `PREVIOUS_OPERATOR`, the restart is an upgrade. One canary is ready, and one is drained.
#[tokio::test]
async fn a_healthy_trial_and_its_drain_outlast_the_leader() -> Result<()> {
    let mut rollout = Rollout::with_nodes(3, &[]).await?;
    let limit = json!({ "spec": { "maxUnavailable": 2 } });
    rollout.admin.merge(POOL, "workers", &limit).await?;
    let canaries = json!({ CANARY_NODES: "2", CANARY_READY_FOR: "1h" });
    rollout.use_canaries(&canaries).await?;
    rollout.change(8).await?;
    let trial = rollout.trial(2).await?;
    let slow = DaemonBehavior::HangWith(8);
    rollout.daemons.set_behavior(&trial.canaries[1], slow);
    rollout.until(&trial.counts(&[8, 4])).await?;
    rollout.until_drained(&[&trial.canaries[1]]).await?;
    let before = rollout.generations().await?;

    rollout.restart().await?;
    rollout
        .is_shown(
            &trial.others(),
            "WaitingForCanary",
            &trial.canaries.join(", "),
        )
        .await?;
    rollout.until_origins_contain("policy/fast").await?;
    rollout
        .run_until("the new leader must record the offers", async |rollout| {
            let states = rollout.admin.list(NODE_STATE).await?;
            for state in &states {
                // The earlier leader can end before the first conditions of a node state.
                let Ok(degraded) = condition(state, "Degraded") else {
                    return Ok(false);
                };
                ensure!(degraded["status"] == "False", "{state}");
            }
            let ready = rollout
                .admin
                .must_get(NODE_STATE, &trial.canaries[0])
                .await?;
            Ok(condition(&ready, "Offered").is_ok())
        })
        .await?;
    rollout.keeps(&trial.counts(&[8, 8])).await?;
    ensure!(rollout.generations().await? == before);
    let usual = DaemonBehavior::Configure;
    rollout.daemons.set_behavior(&trial.canaries[1], usual);
    rollout.until(&trial.counts(&[8, 8])).await?;
    rollout.scene.was_allowed_everything()
}

const CAPABLE: &str = "feature.node.kubernetes.io/network-sriov.capable";

impl Rollout {
    async fn label(&self, value: Option<&str>) -> Result<()> {
        let patch = json!({ "metadata": { "labels": { CAPABLE: value } } });
        for node in &NODES[..2] {
            self.admin.merge(NODE, node, &patch).await?;
        }
        Ok(())
    }
}

#[tokio::test]
async fn a_node_keeps_its_policy_and_its_pause_while_a_label_is_missing() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &["--missing-label-delay=1h"]).await?;
    rollout.label(Some("true")).await?;
    let labels = json!({ CAPABLE: "true" });
    let of_policy = json!({ "spec": { "nodeSelector": labels } });
    let of_pool = json!({ "spec": { "nodeSelector": { "matchLabels": labels } } });
    rollout.admin.merge(POLICY, "fast", &of_policy).await?;
    rollout.admin.merge(POOL, "workers", &of_pool).await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout.until_origins_contain(CAPABLE).await?;
    let before = rollout.generations().await?;

    rollout.scene.operator.kill();
    rollout.label(None).await?;
    rollout.restart().await?;
    for said in [CAPABLE, "which can evict its pods"] {
        rollout.both_wait("LabelMissing", said).await?;
    }
    rollout
        .run_until("the policy must wait", async |rollout| {
            let policy = rollout.admin.must_get(POLICY, "fast").await?;
            Ok(condition(&policy, "Progressing").is_ok_and(|it| it["reason"] == "LabelMissing"))
        })
        .await?;
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    let arguments = ["rollout", "status", "fast", "--watch=false", "-o", "json"];
    let report: Value = serde_json::from_str(&cli::run(&kubeconfig, &arguments).await?.out)?;
    ensure!(report["state"] == "Waiting", "{report}");
    rollout.label(Some("true")).await?;
    rollout.until_ready().await?;
    ensure!(rollout.generations().await? == before);

    // A label that stays missing is an order.
    rollout.scene.operator.argument("--missing-label-delay=1s");
    rollout.restart().await?;
    rollout.label(None).await?;
    rollout.until_specs(&[0; 2]).await?;
    rollout.scene.was_allowed_everything()
}

#[tokio::test]
async fn a_loss_outlasts_the_leader_until_the_node_state_is_deleted() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &["--node-progress-timeout=2s"]).await?;
    rollout
        .run_until("the offer must be recorded", async |rollout| {
            let state = rollout.admin.must_get(NODE_STATE, "w-0").await?;
            Ok(condition(&state, "Offered").is_ok())
        })
        .await?;
    rollout.scene.operator.kill();
    offer(&rollout.admin, "w-0", "fast", 1).await?;
    rollout.scene.operator.start()?;
    let loss = "the node offers 1 of its former 4 VFs of fast";
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    rollout
        .run_until("the policy must name the loss", async |rollout| {
            let policy = rollout.admin.must_get(POLICY, "fast").await?;
            Ok(condition(&policy, "Degraded")?.to_string().contains(loss))
        })
        .await?;
    let series = r#"sriov_operator_nodes{phase="OfferLost"} "#;
    rollout
        .run_until("the metric must count the loss", async |rollout| {
            Ok(rollout.scene.operator.metric(series).await? == Some(1.0))
        })
        .await?;
    for command in [&["status"][..], &["explain", "node/w-0"]] {
        let report = cli::run(&kubeconfig, command).await?.out;
        ensure!(report.contains(loss), "{report}");
    }

    rollout.admin.delete(NODE_STATE, "w-0").await?;
    rollout
        .run_until("the loss must end", async |rollout| {
            let policy = rollout.admin.must_get(POLICY, "fast").await?;
            Ok(condition(&policy, "Degraded")?["status"] == "False")
        })
        .await?;
    rollout.scene.was_allowed_everything()
}
