//! Compares the time in which the operator writes the specs of all nodes with that of a plain
//! client. One directly follows the other, because the speed of a shared machine drifts.

use std::time::Instant;

use anyhow::Result;
use futures::{StreamExt, TryStreamExt, stream};
use kube::{Api, api::Patch};
use serde_json::json;
use sriov_operator::{api::SriovNetworkNodeState, internals::patch_params};

use crate::{
    operator::cpu,
    report::{Limit, Report},
    support::{
        NAMESPACE,
        kinds::{NODE_STATE, POLICY},
        scene::Scene,
    },
    written::Written,
};

/// The number of concurrent requests of the plain client.
const PLAIN_WRITERS: usize = 16;
/// The limit is above the goal. docs/develop/benchmarks.md gives the measured causes.
const MOST_WRITE_RATIO: Limit = Limit::AtMost(1.7);

/// Changes the MTU of all nodes with the idle operator, and then with the plain client. `policy`
/// must select all nodes, and `written` must be a new count. The operator stays stopped, because it
/// would undo the second change.
pub(crate) async fn measure(
    report: &mut Report,
    scene: &mut Scene,
    policy: &str,
    written: Written,
    nodes: usize,
) -> Result<()> {
    let operator = write_with_operator(scene, policy, written, nodes).await?;
    scene.operator.stop().await?;
    let plain = write_with_plain_client(scene).await?;
    operator.add_to(report, "the operator");
    plain.add_to(report, "a plain client");
    let name = "a policy of every node: time compared to the plain client";
    let ratio = operator.elapsed / plain.elapsed;
    report.figure(name, ratio, "times", MOST_WRITE_RATIO);
    Ok(())
}

async fn write_with_operator(
    scene: &Scene,
    policy: &str,
    mut written: Written,
    nodes: usize,
) -> Result<WriteCost> {
    let edit = json!({ "spec": { "mtu": 7000 } });
    let writes = async {
        scene.admin().merge(POLICY, policy, &edit).await?;
        written.wait_for_specs(scene, nodes).await
    };
    WriteCost::measure(scene, scene.operator.process_id()?, writes).await
}

/// Patches the MTU in all node states without any logic. The client has the account of the
/// operator, so that authentication and the audit log cost the same.
async fn write_with_plain_client(scene: &Scene) -> Result<WriteCost> {
    let account = scene.operator.account().await?;
    let mut patches = Vec::new();
    for mut state in account.list(NODE_STATE).await? {
        let mut interfaces = state["spec"]["interfaces"].take();
        for interface in interfaces.as_array_mut().into_iter().flatten() {
            interface["mtu"] = 8000.into();
        }
        let name = state["metadata"]["name"].as_str().unwrap_or_default();
        let patch = json!({ "spec": { "interfaces": interfaces } });
        patches.push((name.to_owned(), Patch::Merge(patch)));
    }
    let states: Api<SriovNetworkNodeState> = Api::namespaced(account.client(), NAMESPACE);
    let params = patch_params();
    let writes = stream::iter(&patches)
        .map(|(name, patch)| states.patch_metadata(name, &params, patch))
        .buffer_unordered(PLAIN_WRITERS)
        .map_err(anyhow::Error::from)
        .try_for_each(async |_| Ok(()));
    WriteCost::measure(scene, std::process::id(), writes).await
}

/// The cost of writing all specs, in seconds. The CPU times show which side causes a difference.
struct WriteCost {
    elapsed: f64,
    writer_cpu: f64,
    /// The CPU time of the API server and etcd.
    control_plane_cpu: f64,
}

impl WriteCost {
    /// Runs `writes`, which the process with the ID `writer` sends.
    async fn measure(
        scene: &Scene,
        writer: u32,
        writes: impl Future<Output = Result<()>>,
    ) -> Result<Self> {
        let [api_server, etcd] = scene.cluster.process_ids();
        let control_plane_cpu = || anyhow::Ok(cpu(api_server)? + cpu(etcd)?);
        let (writer_before, control_plane_before) = (cpu(writer)?, control_plane_cpu()?);
        let began = Instant::now();
        writes.await?;
        Ok(Self {
            elapsed: began.elapsed().as_secs_f64(),
            writer_cpu: (cpu(writer)? - writer_before) / 1e6,
            control_plane_cpu: (control_plane_cpu()? - control_plane_before) / 1e6,
        })
    }

    fn add_to(&self, report: &mut Report, writer: &str) {
        for (what, seconds) in [
            ("", self.elapsed),
            (": its CPU time", self.writer_cpu),
            (": CPU time of the servers", self.control_plane_cpu),
        ] {
            report.add_without_limit(format!("{writer} writes every spec{what}"), seconds, "s");
        }
    }
}
