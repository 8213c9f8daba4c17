//! A pod waits for a node. Following the advice must start it.

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Findings, VF, create_node, pod_spec};
use crate::support::{
    cluster::Cluster,
    kinds::{NODE, NODE_STATE, POD, POLICY, text},
    manifests,
    user::User,
    wait::{PATIENCE, eventually},
    world,
};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Situation {
    name: String,
    nodes: Vec<TestNode>,
    /// The limits of the pod, and further fields of its spec.
    limits: Value,
    #[serde(default)]
    spec: Value,
    /// True if the pod wants the host port that each running pod has.
    #[serde(default)]
    wants_port: bool,
    said: Vec<String>,
    remedy: Remedy,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TestNode {
    offers: Value,
    /// The VFs in the spec of its node state, and the most that its NIC supports.
    vfs: Option<[u32; 2]>,
    #[serde(default)]
    spec: Value,
    /// The limits of its running pod.
    used: Option<Value>,
}

/// What the advice says. The last node is the one that changes.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Remedy {
    OfferVfs(u32),
    StopPods,
    Uncordon,
    Repair,
    Tolerate,
    None,
}

fn pod(name: &str, limits: &Value, more: &Value, has_port: bool) -> Value {
    let mut spec = pod_spec(limits);
    if !more.is_null() {
        json_patch::merge(&mut spec, more);
    }
    if has_port {
        spec["containers"][0]["ports"] = json!([{ "containerPort": 80, "hostPort": 80 }]);
    }
    json!({ "apiVersion": "v1", "kind": "Pod", "metadata": { "name": name, "namespace": "default" }, "spec": spec })
}

impl TestNode {
    async fn create(&self, admin: &User, name: &str) -> Result<()> {
        let spec = if self.spec.is_null() {
            &json!({})
        } else {
            &self.spec
        };
        create_node(admin, name, &self.offers, spec).await?;
        if let Some([count, most]) = self.vfs {
            let group = json!({ "resourceName": "fast", "policyName": "fast", "vfRange": format!("0-{}", count - 1) });
            let nic = json!({ "name": "ens1", "pciAddress": "0000:18:00.0", "numVfs": count });
            let mut state = world::custom(NODE_STATE, name, &json!({ "interfaces": [nic] }));
            state["spec"]["interfaces"][0]["vfGroups"] = json!([group]);
            state["status"] = json!({ "interfaces": [nic] });
            state["status"]["interfaces"][0]["totalvfs"] = most.into();
            world::load(admin, &[state]).await?;
        }
        if let Some(limits) = &self.used {
            admin
                .create(&pod(name, limits, &json!({ "nodeName": name }), true))
                .await?;
        }
        Ok(())
    }
}

impl Situation {
    /// Returns the message of the scheduler, once it has seen all nodes and pods.
    async fn create(&self, admin: &User) -> Result<String> {
        for (index, node) in self.nodes.iter().enumerate() {
            node.create(admin, &format!("n{index}")).await?;
        }
        let all_nodes = format!("0/{} nodes", self.nodes.len());
        eventually(PATIENCE, &self.name, async || {
            // The caches of the scheduler can be late, so each attempt has a new pod.
            admin.delete(POD, "default/waiting").await?;
            tokio::time::sleep(std::time::Duration::from_millis(300)).await;
            admin
                .create(&pod("waiting", &self.limits, &self.spec, self.wants_port))
                .await?;
            let message = eventually(PATIENCE, "the scheduler", async || {
                let pod = admin.must_get(POD, "default/waiting").await?;
                Ok(text(&world::condition(&pod, "PodScheduled")?, "/message").to_owned())
            })
            .await?;
            let is_current = message.starts_with(&all_nodes) && !message.contains("not-ready");
            ensure!(is_current || message.contains("gates"), "{message}");
            Ok(message)
        })
        .await
    }

    async fn follow_advice(&self, admin: &User) -> Result<()> {
        let node = format!("n{}", self.nodes.len() - 1);
        match self.remedy {
            Remedy::OfferVfs(count) => {
                let vfs = json!({ VF: count.to_string() });
                admin
                    .merge_status(NODE, &node, &json!({ "allocatable": vfs, "capacity": vfs }))
                    .await?;
            }
            Remedy::StopPods => admin.delete(POD, &format!("default/{node}")).await?,
            Remedy::Uncordon | Remedy::Repair => {
                admin
                    .merge(
                        NODE,
                        &node,
                        &json!({ "spec": { "unschedulable": null, "taints": null } }),
                    )
                    .await?;
            }
            Remedy::Tolerate => {
                let spec =
                    json!({ "tolerations": [{ "key": "example.com/ran", "operator": "Exists" }] });
                admin
                    .merge(POD, "default/waiting", &json!({ "spec": spec }))
                    .await?;
            }
            Remedy::None => return Ok(()),
        }
        eventually(
            PATIENCE,
            &format!("a node after {}", self.name),
            async || {
                let pod = admin.must_get(POD, "default/waiting").await?;
                ensure!(pod["spec"]["nodeName"] == node, "{}", pod["status"]);
                Ok(())
            },
        )
        .await
    }

    async fn delete(&self, admin: &User) -> Result<()> {
        admin.delete(POD, "default/waiting").await?;
        for name in (0..self.nodes.len()).map(|index| format!("n{index}")) {
            admin.delete(POD, &format!("default/{name}")).await?;
            admin.delete(NODE_STATE, &name).await?;
            admin.delete(NODE, &name).await?;
        }
        Ok(())
    }
}

#[tokio::test]
async fn following_the_advice_starts_a_waiting_pod() -> Result<()> {
    let cluster = Cluster::boot().await?;
    let admin = cluster.admin();
    manifests::install(admin).await?;
    let _scheduler = cluster.start_scheduler()?;
    let policy = json!({ "resourceName": "fast", "numVfs": 2, "nicSelector": { "pfNames": ["ens1"] }, "nodeSelector": { "sriov": "on" } });
    admin
        .create(&world::custom(POLICY, "fast", &policy))
        .await?;
    let spec = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } });
    let metadata = json!({ "name": "data", "namespace": "default" });
    admin.create(&json!({ "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec })).await?;

    let situations = manifests::read_yaml(&manifests::root().join("tests/data/waiting-pods.yaml"))?;
    let mut findings = Findings::default();
    for situation in situations {
        let situation =
            Situation::deserialize(&situation).with_context(|| situation.to_string())?;
        let message = situation.create(admin).await?;
        findings.messages.insert(situation.name.clone(), message);
        let said: Vec<&str> = situation.said.iter().map(String::as_str).collect();
        findings
            .explain(&cluster, &situation.name, "pod/default/waiting", 1, &said)
            .await?;
        situation.follow_advice(admin).await?;
        situation.delete(admin).await?;
    }
    findings.finish("scheduler")
}
