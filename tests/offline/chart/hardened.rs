//! The chart in a namespace with a quota, a default denial of egress or a default node selector.

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::support::NAMESPACE;
use crate::support::helm::{everything, render};
use crate::support::kinds::text;

#[test]
fn the_jobs_have_the_resources_of_the_replicas() -> Result<()> {
    let mut values = everything();
    values["operator"]["resources"] = json!({ "limits": { "cpu": "2", "memory": "1Gi" } });
    let objects = render(&values)?;
    let wanted = &objects.pod()?["spec"]["containers"][0]["resources"];
    ensure!(wanted["limits"]["memory"] == "1Gi" && objects.of("Job").count() == 2);
    for job in objects.of("Job") {
        let container = &job["spec"]["template"]["spec"]["containers"][0];
        ensure!(container["resources"] == *wanted, "{job}");
    }
    Ok(())
}

#[test]
fn each_job_reaches_the_api_server_with_a_policy_of_its_own_hook() -> Result<()> {
    let hook = "/metadata/annotations/helm.sh~1hook";
    let weight = "/metadata/annotations/helm.sh~1hook-weight";
    for has_host_network in [false, true] {
        let mut values = everything();
        values["operator"]["hostNetwork"] = has_host_network.into();
        let objects = render(&values)?;
        for job in objects.of("Job") {
            let mut policies = objects.of("NetworkPolicy");
            let policy = policies.find(|it| text(it, hook) == text(job, hook));
            let policy = policy.with_context(|| format!("no policy has the hook of {job}"))?;
            ensure!(text(policy, weight) < text(job, weight), "{policy}");
            let name = "app.kubernetes.io/name";
            let label = &job["spec"]["template"]["metadata"]["labels"][name];
            let ports = [443, 6443].map(|port| json!({ "port": port, "protocol": "TCP" }));
            let expected = json!({
                "podSelector": { "matchLabels": { name: label } },
                "policyTypes": ["Egress"], "egress": [{ "ports": ports }],
            });
            ensure!(policy["spec"] == expected, "{policy}");
        }
    }
    Ok(())
}

#[test]
fn the_namespace_has_no_default_node_selector() -> Result<()> {
    let objects = render(&everything())?;
    let annotations = &objects.get("Namespace", NAMESPACE)?["metadata"]["annotations"];
    ensure!(annotations["openshift.io/node-selector"] == "");
    Ok(())
}
