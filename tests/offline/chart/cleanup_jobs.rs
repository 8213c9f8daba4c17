//! The limits that keep the Jobs of an uninstallation from acting later.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::support::helm::{Helm, environment, everything, render};
use crate::support::kinds::text;

#[test]
fn each_job_knows_its_name_and_may_read_itself_and_the_deployment() -> Result<()> {
    let objects = render(&everything())?;
    ensure!(objects.of("Job").count() == 2);
    for job in objects.of("Job") {
        let (name, pod) = (
            text(job, "/metadata/name"),
            &job["spec"]["template"]["spec"],
        );
        ensure!(environment(pod)?["CLEANUP_JOB_NAME"] == name);
        let role = objects.get("Role", text(pod, "/serviceAccountName"))?;
        let rules = role["rules"].as_array().into_iter().flatten();
        let rules: Vec<_> = rules.filter(|it| it["apiGroups"][0] == "batch").collect();
        let own = json!({
            "apiGroups": ["batch"], "resources": ["jobs"], "resourceNames": [name], "verbs": ["get"],
        });
        ensure!(rules == [&own], "{role}");
        let variables = environment(pod)?;
        let deployment = objects.get("Deployment", &variables["CLEANUP_DEPLOYMENT_NAME"])?;
        let rule = json!({
            "apiGroups": ["apps"], "resources": ["deployments"], "verbs": ["get"],
            "resourceNames": [deployment["metadata"]["name"]],
        });
        let mut rules = role["rules"].as_array().into_iter().flatten();
        ensure!(rules.any(|it| *it == rule), "{role}");
    }
    Ok(())
}

#[test]
fn argo_cd_finds_the_account_of_each_job_without_reading_a_list() -> Result<()> {
    let objects = render(&everything())?;
    for (name, hook) in [("cleanup", "PreDelete"), ("cleanup-secrets", "PostDelete")] {
        let account = objects.get("ServiceAccount", &format!("sriov-network-operator-{name}"))?;
        ensure!(account["metadata"]["annotations"]["argocd.argoproj.io/hook"] == hook);
    }
    Ok(())
}

#[test]
fn the_deadline_covers_the_pull_and_both_waits() -> Result<()> {
    for (helm, timeout, seconds) in [(Helm::Three, "5m", 300), (Helm::Four, "1h08m9s", 4089)] {
        let mut values = everything();
        values["cleanup"] = json!({ "timeout": timeout });
        for job in helm.render(&values)?.of("Job") {
            let deadline = &job["spec"]["activeDeadlineSeconds"];
            ensure!(*deadline == 300 + 2 * seconds, "{timeout}: {deadline}");
        }
    }
    Ok(())
}
