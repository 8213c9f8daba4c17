//! `explain` with the real scheduler and the real controllers. The tests play the kubelets.

mod scheduler;
mod workloads;

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::{assets, cli, cluster::Cluster, kinds::NODE, manifests, user::User};

const VF: &str = "openshift.io/fast";

/// The wrong answers and the messages of one test. All situations run, so that a failure shows each
/// wrong answer.
#[derive(Default)]
struct Findings {
    wrong: Vec<String>,
    messages: BTreeMap<String, String>,
}

impl Findings {
    /// Runs `explain`. A text after `!` must not be in the answers.
    async fn explain(
        &mut self,
        cluster: &Cluster,
        name: &str,
        object: &str,
        code: i32,
        said: &[&str],
    ) -> Result<()> {
        let outcome =
            cli::run(&cluster.admin_kubeconfig(), &["explain", object, "-o=json"]).await?;
        let report: Value = serde_json::from_str(&outcome.out)?;
        let answers = report["explanations"].as_array().into_iter().flatten();
        let answers: Vec<_> = answers.map(|it| [&it["text"], &it["next"]]).collect();
        let answers = json!(answers).to_string();
        let is_right = |text: &&str| match text.strip_prefix('!') {
            Some(text) => !answers.contains(text),
            None => answers.contains(text),
        };
        println!("{name}: {answers}");
        if outcome.code != Some(code) || !said.iter().all(is_right) {
            self.wrong
                .push(format!("{name}: {:?} {answers}", outcome.code));
        }
        Ok(())
    }

    fn finish(self, program: &str) -> Result<()> {
        if std::env::var_os("RECORD").is_some() {
            let file = format!(
                "tests/data/messages/{program}-1.{}.json",
                assets::kubernetes_minor()?
            );
            let text = serde_json::to_string_pretty(&self.messages)? + "\n";
            std::fs::write(manifests::root().join(file), text)?;
        }
        ensure!(
            self.wrong.is_empty(),
            "wrong answers:\n{}",
            self.wrong.join("\n")
        );
        Ok(())
    }
}

/// Creates a ready node.
async fn create_node(admin: &User, name: &str, allocatable: &Value, spec: &Value) -> Result<()> {
    let mut all = json!({ "cpu": "8", "memory": "8Gi", "pods": "20" });
    json_patch::merge(&mut all, allocatable);
    let status = json!({ "allocatable": all, "capacity": all, "conditions": [{ "type": "Ready", "status": "True" }] });
    let metadata = json!({ "name": name, "labels": { "sriov": "on" } });
    admin
        .create(
            &json!({ "apiVersion": "v1", "kind": "Node", "metadata": metadata, "status": status }),
        )
        .await?;
    // The API server gives a new node a taint, which the node controller removes.
    let mut patch = json!({ "spec": { "taints": null } });
    json_patch::merge(&mut patch["spec"], spec);
    admin.merge(NODE, name, &patch).await.map(drop)
}

fn pod_spec(limits: &Value) -> Value {
    let container =
        json!({ "name": "app", "image": "example.com/app:1", "resources": { "limits": limits } });
    json!({ "containers": [container], "terminationGracePeriodSeconds": 0 })
}
