//! The exit codes of `status` and `rollout status` on a real API server.

use anyhow::Result;
use serde_json::json;

use crate::steps::rollout::{PAUSED, Rollout};
use crate::support::{NAMESPACE, cli};

async fn until_codes(rollout: &mut Rollout, expected: [i32; 2]) -> Result<()> {
    let kubeconfig = rollout.scene.cluster.admin_kubeconfig();
    let what = format!("the exit codes must be {expected:?}");
    let has_codes = async |_: &Rollout| {
        let status = cli::run(&kubeconfig, &["status", "--exit-code"]).await?;
        let progress = cli::run(&kubeconfig, &["rollout", "status", "--watch=false"]).await?;
        println!("{}{}", status.out, progress.out);
        Ok([status.code, progress.code] == expected.map(Some))
    };
    rollout.run_until(&what, has_codes).await
}

/// With `PREVIOUS_OPERATOR`, the commands read the conditions of that release.
#[tokio::test]
async fn a_healthy_cluster_a_pause_and_a_failed_node_have_their_exit_codes() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &["--leader-elect=true"]).await?;
    let nics = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "data": { "Intel": "8086 158b 154c" },
        "metadata": { "name": "supported-nic-ids", "namespace": NAMESPACE },
    });
    rollout.admin.create(&nics).await?;
    until_codes(&mut rollout, [0, 0]).await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout.change(6).await?;
    rollout.is_in_status(&["w-0", "w-1"], "Paused", "").await?;
    until_codes(&mut rollout, [0, 3]).await?;
    rollout.daemons.fail_with(6);
    rollout.annotate(&json!({ PAUSED: null })).await?;
    until_codes(&mut rollout, [1, 1]).await
}
