//! The real cert-manager: its controller, its CA injector and its webhook, each as a process with
//! the permissions of an administrator.

use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use serde_json::json;

use crate::support::cluster::Cluster;
use crate::support::issuer::Issuer;
use crate::support::kinds::{MUTATING, VALIDATING};
use crate::support::manifests::{self, read_yaml, root};
use crate::support::process::{Launch, Process};
use crate::support::wait::{PATIENCE, eventually};

/// The processes of cert-manager. They end when this is dropped.
pub(super) struct CertManager(Vec<Process>);

impl CertManager {
    /// Installs the CRDs and starts all parts. With `owns_secrets`, each Secret is deleted with its
    /// Certificate, as with `--enable-certificate-owner-ref`.
    pub(super) async fn start(cluster: &Cluster, owns_secrets: bool) -> Result<Self> {
        let built = provide()?;
        for file in std::fs::read_dir(built.join("crds"))? {
            manifests::apply(cluster.admin(), &read_yaml(&file?.path())?).await?;
        }
        let directory = cluster.directory();
        let kubeconfig = cluster.admin_kubeconfig().display().to_string();
        let mut environment = vec![("KUBECONFIG".to_owned(), kubeconfig)];
        environment.extend(owns_secrets.then(|| ("OWNER_REF".to_owned(), "true".to_owned())));
        let start = |arguments: Vec<String>| {
            Process::start(Launch {
                name: "cert-manager",
                program: &built.join("cert-manager"),
                log: directory.join(format!("cert-manager-{}.log", arguments[0])),
                environment: environment.clone(),
                arguments,
            })
        };
        let issuer = Issuer::new("webhook of cert-manager")?;
        let port = TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0))?
            .local_addr()?
            .port();
        let mut this = Self(vec![start(webhook_arguments(directory, &issuer, port)?)?]);
        register_webhook(cluster, &issuer, port).await?;
        for part in ["controller", "cainjector"] {
            this.0.push(start(vec![part.to_owned()])?);
        }
        Ok(this)
    }
}

impl Drop for CertManager {
    fn drop(&mut self) {
        for part in &self.0 {
            eprintln!("the end of a log of cert-manager:\n{}", part.log_tail(10));
        }
    }
}

/// Returns the directory with the program and the CRDs.
fn provide() -> Result<PathBuf> {
    let script = root().join("tests/tools/cert-manager/build.sh");
    let output = Command::new(&script).stderr(Stdio::inherit()).output()?;
    ensure!(output.status.success(), "{} failed", script.display());
    Ok(String::from_utf8(output.stdout)?.trim_end().into())
}

fn webhook_arguments(directory: &Path, issuer: &Issuer, port: u16) -> Result<Vec<String>> {
    let issued = issuer.issue_for("127.0.0.1")?;
    let [certificate, key] = ["crt", "key"].map(|it| directory.join(format!("cert-manager.{it}")));
    std::fs::write(&certificate, issued.certificate)?;
    std::fs::write(&key, issued.key)?;
    Ok(vec![
        "webhook".to_owned(),
        format!("--secure-port={port}"),
        "--healthz-port=0".to_owned(),
        "--metrics-listen-address=0".to_owned(),
        format!("--tls-cert-file={}", certificate.display()),
        format!("--tls-private-key-file={}", key.display()),
    ])
}

/// Registers the webhook with the rules of its chart, and waits until it denies an invalid object.
async fn register_webhook(cluster: &Cluster, issuer: &Issuer, port: u16) -> Result<()> {
    let admin = cluster.admin();
    for (kind, path, resource, operations) in [
        (MUTATING, "mutate", "certificaterequests", json!(["CREATE"])),
        (VALIDATING, "validate", "*/*", json!(["CREATE", "UPDATE"])),
    ] {
        let rule = json!({
            "apiGroups": ["cert-manager.io"], "apiVersions": ["v1"],
            "operations": operations, "resources": [resource],
        });
        let client = json!({
            "url": format!("https://127.0.0.1:{port}/{path}"),
            "caBundle": STANDARD.encode(issuer.bundle()),
        });
        let configuration = json!({
            "apiVersion": kind.api_version, "kind": kind.name,
            "metadata": { "name": "cert-manager-webhook" },
            "webhooks": [{
                "name": "webhook.cert-manager.io", "admissionReviewVersions": ["v1"],
                "sideEffects": "None", "rules": [rule], "clientConfig": client,
            }],
        });
        admin.create(&configuration).await?;
    }
    let invalid = json!({
        "apiVersion": "cert-manager.io/v1", "kind": "Issuer", "metadata": { "name": "a" }, "spec": {},
    });
    let path = "/apis/cert-manager.io/v1/namespaces/default/issuers?dryRun=All";
    eventually(PATIENCE, "the webhook of cert-manager", async || {
        let answer = admin.call(Method::POST, path, "application/json", Some(&invalid));
        let answer = answer.await?;
        ensure!(
            answer.message().contains("denied the request"),
            "{answer:?}"
        );
        Ok(())
    })
    .await
}
