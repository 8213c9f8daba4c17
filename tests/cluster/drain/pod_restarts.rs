//! The restarts of the pods that no drain removes.

use super::{pods::*, *};

/// Makes the API server deny the deletion of this pod.
async fn deny_deletion(admin: &User, pod: &Value) -> Result<()> {
    let object = |kind: &str, spec: Value| json!({ "apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": { "name": "keep" }, "spec": spec });
    let rule = json!({
        "apiGroups": [""], "apiVersions": ["v1"], "operations": ["DELETE"], "resources": ["pods"],
        "resourceNames": [pod["metadata"]["name"]],
    });
    let policy = json!({ "matchConstraints": { "resourceRules": [rule] }, "validations": [{ "expression": "false" }] });
    let binding = json!({ "policyName": "keep", "validationActions": ["Deny"] });
    admin
        .create(&object("ValidatingAdmissionPolicy", policy))
        .await?;
    admin
        .create(&object("ValidatingAdmissionPolicyBinding", binding))
        .await?;
    eventually(PATIENCE, "the denial", async || {
        ensure!(!admin.ask_delete(pod).await?.allowed());
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_end_of_a_drain_deletes_the_pods_that_ask_for_it_and_a_denial_keeps_no_cordon()
-> Result<()> {
    let scene = scene().await?;
    let admin = scene.admin();
    for node in ["one", "other"] {
        join(admin, node, &json!({})).await?;
    }
    let agent = create_daemon_set(admin).await?;
    let mut slow = pod("slow", "one");
    slow["spec"]["terminationGracePeriodSeconds"] = 600.into();
    for (pod, value) in [
        (pod("asks", "one"), "true"),
        (pod("denied", "one"), "true"),
        (pod("elsewhere", "other"), "true"),
        (plain_pod("plain", "one"), "true"),
        (pod("silent", "one"), "false"),
        (slow, "true"),
    ] {
        let mut pod = of_daemon_set(pod, "agent", text(&agent, "/metadata/uid"));
        pod["metadata"]["annotations"] = json!({ RESTART: value });
        admin.create(&pod).await?;
        let name = format!("default/{}", text(&pod, "/metadata/name"));
        admin
            .merge_status(POD, &name, &json!({ "phase": "Running" }))
            .await?;
    }
    deny_deletion(admin, &pod("denied", "one")).await?;

    let all = ["asks", "denied", "elsewhere", "plain", "silent", "slow"];
    for (request, left) in [(REBOOT, &all[..]), (DRAIN, &all[1..])] {
        set_drain_request(admin, "one", request).await?;
        wait_for_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
        ensure!(remaining(admin, &all).await? == all);
        set_drain_request(admin, "one", IDLE).await?;
        wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
        ensure!(remaining(admin, &all).await? == left, "{request}");
    }
    let slow = admin.must_get(POD, "default/slow").await?;
    ensure!(slow["metadata"]["deletionGracePeriodSeconds"] == 600);
    for (kind, reason, says) in [
        ("Warning", "PodsNotDrained", "VFs: default/silent. "),
        ("Warning", "PodsNotDrained", RESTART),
        ("Normal", "PodsRestarted", "default/asks"),
        ("Warning", "PodsNotRestarted", "default/denied"),
    ] {
        has_event(admin, "one", kind, reason, says).await?;
    }
    Ok(())
}
