//! Decides if the command may act in a Job of the chart.

use std::env;

use anyhow::{Context, Result};
use k8s_openapi::api::{apps::v1::Deployment, batch::v1::Job};
use kube::Api;

use crate::{
    base::text::quote,
    cli::{
        input::cluster::{
            ConnectedCluster,
            cleanup_job::{
                JOB_NAME_VARIABLE, applying_program, deployment_to_check, is_of_helm_or_argo_cd,
            },
        },
        output,
    },
    k8s::call::{call, found},
};

/// Returns the name of the Job in which the command runs, if the chart has set it.
pub(super) fn name() -> Option<String> {
    env::var(JOB_NAME_VARIABLE)
        .ok()
        .filter(|name| !name.is_empty())
}

/// Returns false, and says why, if the Job of the command was applied as an ordinary manifest.
pub(super) async fn may_act(cluster: &ConnectedCluster, name: &str) -> Result<bool> {
    let obstacle = find_obstacle(cluster, name)
        .await
        .context("nothing was changed, because the uninstallation may have been abandoned")?;
    let Some(obstacle) = obstacle else {
        return Ok(true);
    };
    output::print_progress(format_args!(
        "nothing was changed, because {obstacle}. The Job is only for an uninstallation with Helm \
         or Argo CD. To uninstall the operator, run `kubectl sriov cleanup`"
    ));
    Ok(false)
}

/// Returns the reason why the Job is no hook of an uninstallation.
async fn find_obstacle(cluster: &ConnectedCluster, name: &str) -> Result<Option<String>> {
    let ConnectedCluster { client, namespace } = cluster;
    let jobs: Api<Job> = Api::namespaced(client.clone(), namespace);
    let job = call("read", format!("Job {name}"), jobs.get(name)).await?;
    if let Some(program) = applying_program(&job) {
        let program = quote(program);
        return Ok(Some(format!(
            "{program} has applied this Job as an ordinary manifest"
        )));
    }
    let Some(name) = deployment_to_check(&job) else {
        return Ok(None);
    };
    let deployments: Api<Deployment> = Api::namespaced(client.clone(), namespace);
    let what = format!("Deployment {name}");
    // The last Job of an uninstallation runs after the deletion of the Deployment.
    let deployment = found(call("read", &what, deployments.get(name)).await)?;
    Ok(deployment
        .filter(|deployment| !is_of_helm_or_argo_cd(&deployment.metadata))
        .map(|_| format!("neither Helm nor Argo CD manages the {what}")))
}
