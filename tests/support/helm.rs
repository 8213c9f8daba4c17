//! Runs Helm and parses the rendered objects.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::OnceLock;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::support::NAMESPACE;
use crate::support::kinds::text;
use crate::support::manifests::root;

/// The release that the tests install. The objects of the operator have its name.
pub(crate) const RELEASE: &str = "sriov-network-operator";

/// A major version of Helm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Helm {
    Three,
    Four,
}

impl Helm {
    pub(crate) const BOTH: [Self; 2] = [Self::Three, Self::Four];

    /// Returns the path of this Helm.
    pub(crate) fn program(self) -> Result<PathBuf> {
        let name = match self {
            Self::Three => "helm3",
            Self::Four => "helm4",
        };
        Ok(directory()?.join(name))
    }

    /// Runs Helm and returns the output, even if the command fails.
    pub(crate) fn attempt(self, arguments: &[&str]) -> Result<Output> {
        // Helm must not use the configuration of the user.
        let home =
            Path::new(option_env!("CARGO_TARGET_TMPDIR").unwrap_or("target/tmp")).join("helm");
        Command::new(self.program()?)
            .args(arguments)
            .envs(
                ["CACHE", "CONFIG", "DATA"].map(|what| (format!("HELM_{what}_HOME"), home.clone())),
            )
            .env_remove("KUBECONFIG")
            .stdin(Stdio::null())
            .output()
            .with_context(|| format!("failed to run Helm {self:?}"))
    }

    /// Runs Helm and returns the output. Fails with the error message of Helm.
    pub(crate) fn run(self, arguments: &[&str]) -> Result<String> {
        let output = self.attempt(arguments)?;
        ensure!(
            output.status.success(),
            "{self:?} {arguments:?}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Renders the chart with these values, including the hooks.
    pub(crate) fn render(self, values: &Value) -> Result<Objects> {
        let file = values_file(values)?;
        let output = self.run(&[
            "template",
            RELEASE,
            &chart(),
            "--namespace",
            NAMESPACE,
            "--values",
            &path(file.path()),
        ])?;
        Objects::parse(&output)
    }

    /// Returns the error message of Helm for invalid values.
    pub(crate) fn error_message(self, values: &Value) -> Result<String> {
        let file = values_file(values)?;
        let output = self.attempt(&[
            "template",
            RELEASE,
            &chart(),
            "--values",
            &path(file.path()),
        ])?;
        ensure!(!output.status.success(), "{self:?} takes {values}");
        Ok(String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

/// Renders the chart with Helm 4.
pub(crate) fn render(values: &Value) -> Result<Objects> {
    Helm::Four.render(values)
}

/// Returns the directory of the chart.
pub(crate) fn chart() -> String {
    path(&root().join("deploy/chart"))
}

/// A temporary file with values.
pub(crate) fn values_file(values: &Value) -> Result<NamedTempFile> {
    let file = NamedTempFile::with_suffix(".json")?;
    std::fs::write(file.path(), values.to_string())?;
    Ok(file)
}

pub(crate) fn path(path: &Path) -> String {
    path.display().to_string()
}

fn directory() -> Result<&'static PathBuf> {
    static DIRECTORY: OnceLock<Result<PathBuf, String>> = OnceLock::new();
    DIRECTORY
        .get_or_init(|| built().map_err(|error| format!("{error:#}")))
        .as_ref()
        .map_err(|error| anyhow!("{error}"))
}

fn built() -> Result<PathBuf> {
    let script = root().join("tests/tools/helm/build.sh");
    let output = Command::new(&script)
        .arg("--download")
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .with_context(|| format!("failed to run {}", script.display()))?;
    ensure!(output.status.success(), "{} failed", script.display());
    let text = String::from_utf8(output.stdout)?;
    Ok(text
        .lines()
        .last()
        .context("build.sh named no directory")?
        .into())
}

/// Rendered objects.
#[derive(Debug, PartialEq)]
pub(crate) struct Objects(pub(crate) Vec<Value>);

impl Objects {
    pub(crate) fn parse(yaml: &str) -> Result<Self> {
        let mut objects: Vec<Value> = serde_saphyr::from_multiple(yaml)?;
        objects.retain(|object| !object.is_null());
        Ok(Self(objects))
    }

    /// Returns `kind name` of each object, sorted.
    pub(crate) fn names(&self) -> Vec<String> {
        let mut names: Vec<String> = self
            .0
            .iter()
            .map(|object| {
                format!(
                    "{} {}",
                    text(object, "/kind"),
                    text(object, "/metadata/name")
                )
            })
            .collect();
        names.sort();
        names
    }

    /// Returns the objects of a kind.
    pub(crate) fn of<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Value> {
        self.0.iter().filter(move |object| object["kind"] == kind)
    }

    /// Returns an object, which must exist.
    pub(crate) fn get(&self, kind: &str, name: &str) -> Result<&Value> {
        self.0
            .iter()
            .find(|object| object["kind"] == kind && object["metadata"]["name"] == name)
            .with_context(|| format!("{kind} {name} is not rendered"))
    }

    /// Returns the pod template of the operator.
    pub(crate) fn pod(&self) -> Result<&Value> {
        Ok(&self.get("Deployment", RELEASE)?["spec"]["template"])
    }

    /// Returns the environment of the operator. Values from a Secret or from the pod are JSON.
    pub(crate) fn environment(&self) -> Result<BTreeMap<String, String>> {
        environment(&self.get("Deployment", RELEASE)?["spec"]["template"]["spec"])
    }
}

/// Returns the environment of the first container of a pod.
pub(crate) fn environment(pod_spec: &Value) -> Result<BTreeMap<String, String>> {
    let variables = pod_spec["containers"][0]["env"]
        .as_array()
        .context("the container has no environment")?;
    let mut environment = BTreeMap::new();
    for variable in variables {
        let name = text(variable, "/name").to_owned();
        let value = match &variable["value"] {
            Value::String(value) => value.clone(),
            _ => variable["valueFrom"].to_string(),
        };
        let before = environment.insert(name.clone(), value);
        ensure!(before.is_none(), "{name} is set twice");
    }
    Ok(environment)
}

/// Returns values that enable all features that can be enabled together.
pub(crate) fn everything() -> Value {
    json!({
        "namespace": { "create": true },
        "imagePullSecrets": ["one", "two"],
        "supportedExtraNICs": ["Acme_nic: \"1234 5678 9abc\""],
        "operator": {
            "nodeSelector": { "node-role.kubernetes.io/infra": "" },
            "extraEnv": { "LOG_FORMAT": "json", "CLUSTER_TYPE": "kubernetes" },
            "metricsExporter": { "prometheusOperator": { "enabled": true, "deployRules": true } },
            "admissionControllers": {
                "enabled": true,
                "serving": "dedicated",
                "certificates": { "certManager": { "enabled": true, "generateSelfSigned": true } },
            },
        },
        "networkPolicy": {
            "apiServerPorts": [443, 6443],
            "webhookClients": [{ "ipBlock": { "cidr": "fd00::/64" } }],
        },
        "sriovOperatorConfig": {
            "deploy": true,
            "configDaemonNodeSelector": { "network": "fast" },
            "disablePlugins": ["mellanox"],
            "featureGates": { "metricsExporter": true },
            "configDaemonEnvVars": { "LEVEL": "7" },
        },
        "monitoring": {
            "serviceMonitor": { "enabled": true, "labels": { "release": "prometheus" } },
            "prometheusRule": { "enabled": true },
            "grafanaDashboard": { "enabled": true },
        },
        "extraDeploy": [{ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "more" } }],
    })
}
