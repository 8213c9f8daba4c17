//! The ports that the chart reserves for the webhooks.

use crate::cluster::install::service_addresses::PORTS_POLICY;
use crate::support::helm::{Objects, render};
use crate::support::manifests;
use anyhow::{Result, ensure};
use serde_json::json;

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
