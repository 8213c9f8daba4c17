//! The script of `make deploy`, with the real kubectl and Helm.

use anyhow::{Result, ensure};
use serde_json::json;

use super::release::Release;
use crate::support::config_daemons::set_ready;
use crate::support::helm::Helm;
use crate::support::kinds::POD;

const DEPLOY: &str = "IMAGE=example.com/sriov-operator:1 deploy/deploy.sh install >output";
const DAEMON: &str = "sriov-network-config-daemon-worker-1";

#[tokio::test]
async fn a_failed_pull_fails_the_installation_but_a_node_that_is_down_does_not() -> Result<()> {
    let mut release = Release::missing(Helm::Four).await?;
    let admin = release.admin().clone();
    let output = release.shell.home().join("output");
    release.run(DEPLOY).await?;

    let waiting = json!({ "reason": "ErrImagePull", "message": "not found" });
    let status = json!({
        "conditions": [{ "type": "Ready", "status": "False" }],
        "initContainerStatuses": [{ "name": "sriov-cni", "state": { "waiting": waiting } }],
    });
    admin.merge_status(POD, DAEMON, &status).await?;
    ensure!(release.run(DEPLOY).await.is_err(), "it has succeeded");
    let said = std::fs::read_to_string(&output)?;
    let cause = "a pod on worker-1 reports ErrImagePull: not found";
    ensure!(said.contains(cause), "{said}");

    set_ready(&admin, "worker-1", false).await?;
    release.run(DEPLOY).await?;
    let said = std::fs::read_to_string(&output)?;
    ensure!(said.contains("the operator is ready"), "{said}");
    Ok(())
}
