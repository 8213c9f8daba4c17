//! The operator with the variables and the permissions of the OLM bundle.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::offline::chart::bundle::install_spec;
use crate::support::NAMESPACE;
use crate::support::helm::{RELEASE, environment};
use crate::support::kinds::{CONFIG_MAP, ROLE};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::wait::eventually;

const LIST: &str = "supported-nic-ids";

#[tokio::test]
async fn a_nic_of_the_user_outlasts_the_earlier_bundle() -> Result<()> {
    let install = install_spec()?;
    let variables = environment(&install["deployments"][0]["spec"]["template"]["spec"])?;
    let rules: Vec<&Value> = install["permissions"]
        .as_array()
        .context("the bundle has no permissions")?
        .iter()
        .filter(|role| role["serviceAccountName"] == RELEASE)
        .filter_map(|role| role["rules"].as_array())
        .flatten()
        .collect();

    let mut scene = Scene::empty().await?;
    let owner = json!({
        "apiVersion": "operators.coreos.com/v1alpha1", "kind": "ClusterServiceVersion",
        "name": "sriov-operator.v0.2.0", "uid": "earlier",
    });
    let earlier = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": LIST, "namespace": NAMESPACE, "ownerReferences": [owner] },
        "data": { "MyNIC": "8086 1521 1520" },
    });
    scene.admin().create(&earlier).await?;
    scene
        .operator
        .set("BUNDLED_NICS", &variables["BUNDLED_NICS"]);

    // If this replica became ready, OLM would delete the owner of the list.
    scene.operator.start()?;
    ensure!(!scene.operator.ended(PATIENCE).await?.success());
    ensure!(
        scene
            .operator
            .said("failed to read ConfigMap supported-nic-ids")?
            > 0
    );

    scene
        .admin()
        .merge(ROLE, RELEASE, &json!({ "rules": rules }))
        .await?;
    let account = scene.operator.account().await?;
    eventually(PATIENCE, "the permissions of the bundle", async || {
        account.must_get(CONFIG_MAP, LIST).await
    })
    .await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    let mut list = scene.admin().must_get(CONFIG_MAP, LIST).await?;
    ensure!(list["metadata"]["ownerReferences"].is_null(), "{list}");
    ensure!(list["data"]["MyNIC"] == "8086 1521 1520", "{list}");
    ensure!(
        list["data"].to_string().contains("8086 10fb 10ed"),
        "{list}"
    );

    // A new installation has no list.
    scene.operator.stop().await?;
    scene.admin().delete(CONFIG_MAP, LIST).await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    let created = scene.admin().must_get(CONFIG_MAP, LIST).await?;
    list["data"]
        .as_object_mut()
        .context("the list is empty")?
        .remove("MyNIC");
    ensure!(created["data"] == list["data"], "{created}");
    Ok(())
}
