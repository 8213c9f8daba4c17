//! A stand-in for the scheduler, the kubelet and Multus. It runs the container of a pod as a
//! process on the loopback interface.

use std::{collections::BTreeMap, path::PathBuf, process::Stdio, time::Duration};

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use tokio::process::{Child, Command};

use crate::support::{
    kinds::{POD, text},
    operator::binary,
    user::User,
};

const JSON: &str = "application/json";

pub(super) struct Kubelet<'a> {
    admin: &'a User,
    /// The nodes with free VFs.
    nodes: &'a [&'a str],
    directory: tempfile::TempDir,
    running: BTreeMap<String, Child>,
    /// The pods that have started.
    pub(super) started: Vec<Value>,
}

/// Returns the pods in the namespace `default`.
pub(super) async fn list_pods(admin: &User) -> Result<Vec<Value>> {
    let path = POD.collection(Some("default"));
    let list = admin.call(Method::GET, &path, JSON, None).await?.object()?;
    Ok(list["items"].as_array().cloned().unwrap_or_default())
}

impl<'a> Kubelet<'a> {
    pub(super) fn new(admin: &'a User, nodes: &'a [&'a str]) -> Result<Self> {
        Ok(Self {
            admin,
            nodes,
            directory: tempfile::tempdir()?,
            running: BTreeMap::new(),
            started: Vec::new(),
        })
    }

    /// Runs the pods until `work` ends.
    pub(super) async fn run_during<T>(
        &mut self,
        work: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let run = async {
            loop {
                for pod in list_pods(self.admin).await? {
                    // The command can delete a pod at any time.
                    if let Err(error) = self.sync(&pod).await {
                        eprintln!("failed to sync a pod: {error:#}");
                    }
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        };
        tokio::select! {
            result = work => result,
            result = run => result,
        }
    }

    async fn sync(&mut self, pod: &Value) -> Result<()> {
        let name = text(pod, "/metadata/name");
        let path = format!("{}/{name}", POD.collection(Some("default")));
        if pod["metadata"]["deletionTimestamp"].is_string() {
            self.running.remove(name);
            let path = format!("{path}?gracePeriodSeconds=0");
            self.admin.call(Method::DELETE, &path, JSON, None).await?;
        } else if pod["spec"]["nodeName"].is_null() {
            self.schedule(pod, &path).await?;
        } else if pod["status"]["phase"] == "Pending" {
            self.start(pod).await?;
        } else if let Some(child) = self.running.get_mut(name)
            && let Some(exit) = child.try_wait()?
        {
            let message = std::fs::read_to_string(self.report_path(name))?;
            let state = json!({"terminated": {"exitCode": exit.code(), "message": message}});
            self.write_status(pod, "Succeeded", &state).await?;
            self.running.remove(name);
        }
        Ok(())
    }

    async fn schedule(&self, pod: &Value, path: &str) -> Result<()> {
        let name = text(pod, "/metadata/name");
        let required = &pod["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"];
        let rule = &required["nodeSelectorTerms"][0]["matchFields"][0];
        let fits = |node: &&&str| {
            rule.is_null() || (rule["values"][0] == **node) == (rule["operator"] == "In")
        };
        if let Some(node) = self.nodes.iter().find(fits) {
            let binding = json!({"apiVersion": "v1", "kind": "Binding", "metadata": {"name": name}, "target": {"name": node}});
            let path = format!("{path}/binding");
            let answer = self.admin.call(Method::POST, &path, JSON, Some(&binding));
            return answer.await?.object().map(drop);
        }
        let condition = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "no node fits"});
        let (name, status) = (
            format!("default/{name}"),
            json!({"conditions": [condition]}),
        );
        self.admin.merge_status(POD, &name, &status).await.map(drop)
    }

    async fn start(&mut self, pod: &Value) -> Result<()> {
        let name = text(pod, "/metadata/name");
        let address = format!("127.0.0.{}", self.started.len() + 1);
        let attached = json!([{"name": "default/fast", "interface": "net1", "ips": [address]}]);
        let annotations = json!({"k8s.v1.cni.cncf.io/network-status": attached.to_string()});
        let patch = json!({"metadata": {"annotations": annotations}});
        let full_name = format!("default/{name}");
        self.admin.merge(POD, &full_name, &patch).await?;
        let container = &pod["spec"]["containers"][0];
        let report = self.report_path(name).display().to_string();
        let arguments = container["args"].as_array().into_iter().flatten();
        let arguments = arguments.filter_map(Value::as_str).map(|argument| {
            let argument = argument.replace("=net1", "=lo");
            argument.replace(text(container, "/terminationMessagePath"), &report)
        });
        let mut command = Command::new(binary()?);
        command.args(arguments).env_clear().stdout(Stdio::null());
        let child = command.kill_on_drop(true).spawn()?;
        self.running.insert(name.to_owned(), child);
        self.started.push(pod.clone());
        self.write_status(pod, "Running", &json!({"running": {}}))
            .await
    }

    async fn write_status(&self, pod: &Value, phase: &str, state: &Value) -> Result<()> {
        let container = &pod["spec"]["containers"][0];
        let container = json!({
            "name": container["name"], "image": container["image"], "imageID": "", "ready": false, "restartCount": 0, "state": state,
        });
        let status = json!({"phase": phase, "containerStatuses": [container]});
        let name = format!("default/{}", text(pod, "/metadata/name"));
        self.admin.merge_status(POD, &name, &status).await.map(drop)
    }

    fn report_path(&self, pod: &str) -> PathBuf {
        self.directory.path().join(pod)
    }
}
