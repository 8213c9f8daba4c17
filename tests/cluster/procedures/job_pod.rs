//! A stand-in for the controller of Jobs and for the kubelet. It runs the real program with the
//! arguments, the variables and the ServiceAccount of a Job.

use std::fmt::Write as _;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::release::Release;
use crate::support::helm::environment;
use crate::support::kinds::{JOB, text};
use crate::support::operator::account_kubeconfig;

/// The pod of a Job. It has its token, but its image is not pulled yet.
pub(super) struct JobPod {
    pub(super) job: Value,
    command: String,
}

impl JobPod {
    /// Waits for the Job and its ServiceAccount.
    pub(super) async fn of(release: &mut Release, name: &str) -> Result<Self> {
        let of_admin = std::fs::read_to_string(release.cluster.admin_kubeconfig())?;
        let (job, kubeconfig) = release
            .until("the Job", async |admin| {
                let job = admin.must_get(JOB, name).await?;
                let account = text(&job, "/spec/template/spec/serviceAccountName");
                let kubeconfig = account_kubeconfig(admin, &of_admin, account).await?;
                Ok((job, kubeconfig))
            })
            .await?;
        let file = format!("{}.kubeconfig", text(&job, "/metadata/uid"));
        std::fs::write(release.shell.home().join(&file), kubeconfig)?;
        let pod = &job["spec"]["template"]["spec"];
        let mut command = format!("KUBECONFIG={file}");
        for (name, value) in environment(pod)? {
            write!(command, " {name}='{value}'")?;
        }
        let arguments: Vec<String> = serde_json::from_value(pod["containers"][0]["args"].clone())?;
        write!(command, " sriov-operator {}", arguments.join(" "))?;
        Ok(Self { job, command })
    }

    /// Runs the program, and returns its output. Fails with the output if the program fails.
    pub(super) async fn run(&self, release: &mut Release) -> Result<String> {
        release.output(&self.command).await
    }

    /// Runs the program, and records its success in the Job.
    pub(super) async fn complete(&self, release: &mut Release) -> Result<String> {
        let output = self.run(release).await?;
        let time = &self.job["metadata"]["creationTimestamp"];
        let conditions =
            ["SuccessCriteriaMet", "Complete"].map(|it| json!({ "type": it, "status": "True" }));
        let status = json!({
            "succeeded": 1, "startTime": time, "completionTime": time, "conditions": conditions,
        });
        let name = text(&self.job, "/metadata/name");
        let written = release.admin().merge_status(JOB, name, &status).await;
        written.context("the Job has deleted itself")?;
        Ok(output)
    }
}
