//! The ports that the chart reserves for the webhooks, and the ports in each NetworkPolicy.

use crate::cluster::install::service_addresses::PORTS_POLICY;
use crate::support::helm::{Objects, RELEASE, everything, render};
use crate::support::manifests;
use anyhow::{Result, ensure};
use serde_json::{Value, json};

/// The operator chooses the port of the dedicated servers, and the chart repeats it.
#[test]
fn the_port_of_the_dedicated_servers_is_reserved() -> Result<()> {
    let deployed = manifests::root().join("tests/data/golden/kubernetes-dedicated.yaml");
    let deployed = Objects(manifests::read_yaml(&deployed)?);
    let admission = json!({ "serving": "dedicated", "port": 9443 });
    let chart = render(&json!({ "operator": { "admissionControllers": admission } }))?;
    let variables =
        chart.get("ValidatingAdmissionPolicy", PORTS_POLICY)?["spec"]["variables"].to_string();
    for server in ["operator-webhook", "network-resources-injector"] {
        let pod = &deployed.get("DaemonSet", server)?["spec"]["template"]["spec"];
        let port = &pod["containers"][0]["ports"][0]["containerPort"];
        let rule = format!("port.port in [9443, {port}]");
        ensure!(variables.contains(&rule), "{server}: {variables}");
    }
    Ok(())
}

/// OVN-Kubernetes drops a rule that has only names, or reads a name as all ports.
#[test]
fn network_policies_have_only_port_numbers() -> Result<()> {
    let mut objects = render(&everything())?;
    for file in std::fs::read_dir(manifests::root().join("tests/data/golden"))? {
        objects.0.extend(manifests::read_yaml(&file?.path())?);
    }
    let items = |list: &Value| list.as_array().cloned().unwrap_or_default();
    ensure!(objects.of("NetworkPolicy").count() >= 3);
    for policy in objects.of("NetworkPolicy") {
        let rules = [
            items(&policy["spec"]["ingress"]),
            items(&policy["spec"]["egress"]),
        ];
        for port in rules
            .iter()
            .flatten()
            .flat_map(|rule| items(&rule["ports"]))
        {
            ensure!(port["port"].is_u64(), "{policy}");
        }
    }
    Ok(())
}

/// Without a cluster, Helm finds no Deployment. So a template in `extraDeploy` passes one to the
/// rule.
#[test]
#[ignore = "slow: make test-all"]
fn the_port_of_the_old_pods_stays_open_while_an_upgrade_changes_it() -> Result<()> {
    let probe = "{ apiVersion: v1, kind: ConfigMap, metadata: { name: ports }, data: { \
        open: '{{ include \"sriov-operator.openWebhookPorts\" (list . .Values.live) }}' } }";
    for (before, open) in [
        (json!({}), "7443 6443"),
        (json!({ "admissionControllers": { "port": 7443 } }), "7443"),
        (json!({ "hostNetwork": true }), "7443"),
        // The new pods serve the metrics on this port, which has other clients.
        (
            json!({ "metricsBindAddress": "0", "admissionControllers": { "port": 8080 } }),
            "7443",
        ),
    ] {
        let live = render(&json!({ "operator": before }))?;
        let objects = render(&json!({
            "operator": { "admissionControllers": { "port": 7443 } },
            "live": live.get("Deployment", RELEASE)?,
            "extraDeploy": [probe],
        }))?;
        let found = &objects.get("ConfigMap", "ports")?["data"]["open"];
        ensure!(found == open, "after {before}: {found}");
    }
    Ok(())
}
