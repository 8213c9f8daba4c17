//! The steps of the changelog that an upgrade needs.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::release::Release;
use crate::support::cli;
use crate::support::helm::Helm;
use crate::support::kinds::ADMISSION_POLICY;

#[tokio::test]
async fn status_warns_until_the_policy_with_parameters_is_deleted() -> Result<()> {
    let mut release = Release::installed(Helm::Four).await?;
    let kubeconfig = release.cluster.admin_kubeconfig();
    let status = async |format: &str| {
        let arguments = ["status", "--exit-code", "--output", format];
        cli::run(&kubeconfig, &arguments).await?.succeeded()
    };
    let policies = release.admin().list(ADMISSION_POLICY).await?;
    let old = json!({
        "apiVersion": ADMISSION_POLICY.api_version, "kind": ADMISSION_POLICY.name,
        "metadata": { "name": "service-addresses.sriovnetwork.openshift.io" },
        "spec": policies[0]["spec"],
    });
    release.admin().create(&old).await?;
    let command = crate::offline::docs::pages::commands("test:delete-service-addresses")?;
    for format in ["text", "wide", "json"] {
        let screen = status(format).await?;
        ensure!(screen.contains(command.trim()), "{screen}");
    }
    release.run(&command).await?;
    let report: Value = serde_json::from_str(&status("json").await?)?;
    ensure!(report["warnings"] == json!([]), "{report}");
    Ok(())
}
