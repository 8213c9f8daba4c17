//! A cluster that gets Multus only after the operator.

use anyhow::{Result, ensure};
use serde_json::Value;

use super::{is_provisioned, network, until_reason};
use crate::support::kinds::{NAD, NETWORK, text};
use crate::support::scene::{Scene, both_webhooks};
use crate::support::wait::{PATIENCE, eventually};
use crate::support::{cli, world};

const CRD: &str = "network-attachment-definitions.k8s.cni.cncf.io";

#[tokio::test]
async fn the_operator_becomes_ready_and_each_error_names_multus() -> Result<()> {
    let mut scene = Scene::empty().await?;
    let admin = &scene.admin().clone();
    let (multus, others): (Vec<Value>, Vec<Value>) = world::seeds()?
        .into_iter()
        .partition(|object| object["kind"] == NAD.name || text(object, "/metadata/name") == CRD);
    world::load(admin, &others).await?;
    admin.create(&world::pod("early", "net")).await?;
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    scene.is_ready().await?;
    scene.is_validating().await?;

    admin.create(&network(NETWORK, "net", "default")).await?;
    let message = format!("the CRD {CRD} is not installed. Install Multus");
    let reason = "NetworkAttachmentDefinitionInvalid";
    until_reason(admin, NETWORK, "net", reason, &message).await?;
    for command in [
        &["status"][..],
        &["explain", "pod/default/early"],
        &["verify", "default/net", "--image=a"],
    ] {
        let outcome = cli::run(&scene.cluster.admin_kubeconfig(), command).await?;
        let said = format!("{}{}", outcome.out, outcome.err);
        ensure!(said.contains(CRD) && said.contains("Multus"), "{said}");
    }
    eventually(PATIENCE, "the denial of a pod", async || {
        let answer = admin.ask_create(&world::pod("late", "net")).await?;
        ensure!(answer.message().contains(&message), "{}", answer.message());
        Ok(())
    })
    .await?;
    ensure!(scene.operator.said("page not found")? == 0);

    admin.create(&network(NETWORK, "other", "default")).await?;
    until_reason(admin, NETWORK, "other", reason, &message).await?;
    admin.delete(NETWORK, "other").await?;
    scene.is_deleted(NETWORK, "other").await?;

    world::load(admin, &multus).await?;
    is_provisioned(admin, NETWORK, "net").await?;
    scene.was_allowed_everything()
}
