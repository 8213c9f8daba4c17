//! Decides if the command may act in a Job of the chart.

use std::env;

use anyhow::{Context, Result};
use k8s_openapi::api::batch::v1::Job;
use kube::Api;

use crate::{
    base::text::quote,
    cli::{
        output,
        snapshot::cluster::{
            cleanup_job::{JOB_NAME_VARIABLE, applying_program},
            client::ConnectedCluster,
        },
    },
    k8s::call::call,
};

/// Returns the name of the Job in which the command runs, if the chart has set it.
pub(super) fn name() -> Option<String> {
    env::var(JOB_NAME_VARIABLE)
        .ok()
        .filter(|name| !name.is_empty())
}

/// Returns false, and says why, if the Job of the command was applied as an ordinary manifest.
pub(super) async fn may_act(cluster: &ConnectedCluster, name: &str) -> Result<bool> {
    let jobs: Api<Job> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
    let job = call("read", format!("Job {name}"), jobs.get(name))
        .await
        .context("nothing was changed, because the uninstallation may have been abandoned")?;
    let Some(program) = applying_program(&job) else {
        return Ok(true);
    };
    output::print_progress(format_args!(
        "nothing was changed, because {} has applied this Job as an ordinary manifest. The Job is \
         only for an uninstallation with Helm or Argo CD. To uninstall the operator, run `kubectl \
         sriov cleanup`",
        quote(program)
    ));
    Ok(false)
}
