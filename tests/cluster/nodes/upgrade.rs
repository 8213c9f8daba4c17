//! The upgrade of a cluster whose node states and CRD have no `ovsConfig` yet.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sriov_operator::api::annotations::PAUSED;

use crate::steps::rollout::{Rollout, policy};
use crate::support::cli;
use crate::support::kinds::{CRD, DAEMON_SET, NODE, NODE_STATE, POLICY, text};
use crate::support::scene::PATIENCE;
use crate::support::user::User;
use crate::support::wait::eventually;

const STATE_CRD: &str = "sriovnetworknodestates.sriovnetwork.openshift.io";
const IMAGE: &str = "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE";
const NEW_IMAGE: &str = "example.com/daemon:v1.7.0";

/// Removes the fields of upstream 1.7 from the CRD. Returns the patch that restores them.
async fn downgrade_crd(admin: &User) -> Result<Value> {
    let versions = admin.must_get(CRD, STATE_CRD).await?["spec"]["versions"].take();
    let old = versions
        .to_string()
        .replace(r#""ovsConfig":"#, r#""unused":"#);
    let old: Value = serde_json::from_str(&old.replace(r#""adminMac":"#, r#""unused":"#))?;
    admin
        .merge(CRD, STATE_CRD, &json!({ "spec": { "versions": old } }))
        .await?;
    Ok(json!({ "spec": { "versions": versions } }))
}

async fn specs(admin: &User) -> Result<Vec<(Value, Value)>> {
    let states = admin.list(NODE_STATE).await?.into_iter();
    Ok(states
        .map(|mut it| (it["spec"].take(), it["metadata"]["generation"].take()))
        .collect())
}

async fn daemon_image(admin: &User) -> Result<String> {
    let daemon = admin
        .must_get(DAEMON_SET, "sriov-network-config-daemon")
        .await?;
    Ok(text(&daemon, "/spec/template/spec/containers/0/image").to_owned())
}

#[tokio::test]
async fn an_upgrade_waits_for_the_crd_and_gives_a_paused_switchdev_node_only_its_offload()
-> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &[]).await?;
    let admin = &rollout.admin.clone();
    let upgrade_crd = downgrade_crd(admin).await?;
    let remedy = ["kubectl sriov crds | kubectl apply"];
    rollout
        .scene
        .is_not_ready("OperatorConfigSyncFailed", &remedy)
        .await?;
    let label = json!({ "metadata": { "labels": { "mode": "switchdev" } } });
    admin.merge(NODE, "w-0", &label).await?;
    let mut switchdev = policy(6);
    let fields = json!({ "priority": 1, "eSwitchMode": "switchdev", "nodeSelector": label["metadata"]["labels"] });
    json_patch::merge(
        &mut switchdev,
        &json!({ "metadata": { "name": "offload" }, "spec": fields }),
    );
    admin.create(&switchdev).await?;
    rollout.until(&[6, 4]).await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    // Both nodes have a held change.
    rollout.change(8).await?;
    switchdev["spec"]["numVfs"] = 10.into();
    admin.merge(POLICY, "offload", &switchdev).await?;
    rollout.keeps(&[6, 4]).await?;
    let mut expected = specs(admin).await?;
    ensure!(
        expected[0].0["system"]["ovsConfig"].is_null(),
        "{expected:?}"
    );

    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    let flag = format!("--sriov-network-config-daemon-image={NEW_IMAGE}");
    let diff = cli::run(&kubeconfig, &["diff", &flag]).await?;
    for said in [
        "loss: the new image of the config daemon may reboot w-0 (",
        "+    ovsConfig:",
    ] {
        ensure!(diff.out.matches(said).count() == 1, "{said}: {diff:?}");
    }

    let old_image = daemon_image(admin).await?;
    let flag = format!("--sriov-network-config-daemon-image={old_image}");
    let diff = cli::run(&kubeconfig, &["diff", &flag, "--use-external-drainer=true"]).await?;
    for said in [
        "loss: the default of ovsConfig may reboot w-0 (",
        "cannot hold",
    ] {
        ensure!(diff.out.contains(said), "{said}: {diff:?}");
    }
    rollout.scene.operator.set(IMAGE, NEW_IMAGE);
    rollout.restart().await?;
    rollout.scene.is_quiet("with the old CRD").await?;
    ensure!(daemon_image(admin).await? == old_image);
    ensure!(specs(admin).await? == expected);

    admin.merge(CRD, STATE_CRD, &upgrade_crd).await?;
    expected[0].0["system"]["ovsConfig"] = json!({ "hw-offload": "true" });
    expected[0].1 = expected[0].1.as_i64().map(|it| it + 1).into();
    eventually(PATIENCE, "the upgrade", async || {
        let (image, found) = (daemon_image(admin).await?, specs(admin).await?);
        ensure!(
            image == NEW_IMAGE && found == expected,
            "{image}: {found:?}"
        );
        Ok(())
    })
    .await?;
    rollout.scene.is_ready().await?;
    rollout.keeps(&[6, 4]).await?;
    ensure!(specs(admin).await? == expected);
    rollout.scene.was_allowed_everything()
}
