//! The commands know if the leader lives, although its clock is wrong.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::support::{
    NAMESPACE, cli,
    kinds::LEASE,
    scene::{PATIENCE, Scene},
    wait::eventually,
};

const STOPPED: &str = "no replica of the operator runs";
/// Each command, and its words for a leader that is gone.
const COMMANDS: [(&str, &str); 4] = [
    ("status -o json", "\"inForce\": false"),
    ("plan", STOPPED),
    ("explain node/worker-0", STOPPED),
    ("cleanup --dry-run", "remove Lease"),
];

#[tokio::test]
async fn the_clock_of_the_leader_neither_feigns_nor_hides_an_outage() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({})).await?;
    let kubeconfig = scene.cluster.admin_kubeconfig();
    for (year, seconds, is_gone) in [(2001, 3600, false), (2099, 1, true)] {
        let lease = json!({
            "apiVersion": LEASE.api_version, "kind": LEASE.name,
            "metadata": {"name": "sriov-operator", "namespace": NAMESPACE},
            "spec": {
                "holderIdentity": "leader", "leaseDurationSeconds": seconds,
                "renewTime": format!("{year}-01-01T00:00:00.000000Z"),
            },
        });
        scene.admin().apply(&lease).await?;
        for (line, outage) in COMMANDS {
            eventually(PATIENCE, line, async || {
                let outcome = cli::run(&kubeconfig, &line.split(' ').collect::<Vec<_>>()).await?;
                let output = outcome.out + &outcome.err;
                ensure!(output.contains(outage) == is_gone, "{year}: {output}");
                Ok(())
            })
            .await?;
        }
    }
    Ok(())
}
