//! Shows that the nodes of a [`Rollout`] keep their specs, and remember where they came from.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::rollout::{NODES, Rollout};
use crate::support::cli;
use crate::support::config_daemons::annotation;
use crate::support::kinds::{CONFIG_MAP, DAEMON_SET, NODE_STATE};

const ORIGIN: &str = "sriovnetwork.openshift.io/spec-origin";

impl Rollout {
    /// Returns values that change with each spec, and with each restart of a node program.
    pub(crate) async fn generations(&self) -> Result<Vec<Value>> {
        let mut objects = self.admin.list(NODE_STATE).await?;
        objects.extend(self.admin.list(DAEMON_SET).await?);
        let mut values: Vec<Value> = objects
            .iter()
            .map(|it| json!([it["metadata"]["uid"], it["metadata"]["generation"]]))
            .collect();
        let plugins = self
            .admin
            .must_get(CONFIG_MAP, "device-plugin-config")
            .await?;
        values.push(plugins["metadata"]["resourceVersion"].clone());
        Ok(values)
    }

    /// Waits until `status` says that both nodes wait for this reason. `explain` must name it too.
    pub(crate) async fn both_wait(&mut self, reason: &str, says: &str) -> Result<()> {
        self.is_in_status(&NODES[..2], reason, says).await?;
        let kubeconfig = self.scene.cluster.admin_kubeconfig();
        let report = cli::run(&kubeconfig, &["explain", "node", NODES[0]])
            .await?
            .out;
        ensure!(report.contains(reason) && report.contains(says), "{report}");
        Ok(())
    }

    pub(crate) async fn until_origins_contain(&mut self, text: &str) -> Result<()> {
        self.run_until("the origins must be stored", async |rollout| {
            let states = rollout.admin.list(NODE_STATE).await?;
            Ok(states
                .iter()
                .all(|it| annotation(it, ORIGIN).contains(text)))
        })
        .await
    }
}
