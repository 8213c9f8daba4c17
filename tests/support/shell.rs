//! The shell of an administrator, in which the commands of the pages run.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

use super::assets;
use super::cluster::Cluster;
use super::helm::Helm;
use super::manifests::root;
use super::operator::binary;

/// A home directory with a kubeconfig and the tools. It has links to the folders of the repository,
/// so that a command finds its files, and writes none into the repository.
#[derive(Clone)]
pub(crate) struct Shell(Arc<TempDir>);

impl Shell {
    pub(crate) fn new(cluster: &Cluster, helm: Helm) -> Result<Self> {
        let home = tempfile::tempdir()?;
        for folder in [".kube", "bin"] {
            std::fs::create_dir(home.path().join(folder))?;
        }
        std::fs::copy(cluster.admin_kubeconfig(), home.path().join(".kube/config"))?;
        symlink(assets::binary("kubectl")?, home.path().join("bin/kubectl"))?;
        symlink(helm.program()?, home.path().join("bin/helm"))?;
        for folder in ["certs", "deploy", "examples", "templates", "tests"] {
            symlink(root().join(folder), home.path().join(folder))?;
        }
        Ok(Self(Arc::new(home)))
    }

    /// Returns the directory in which the commands run.
    pub(crate) fn home(&self) -> &Path {
        self.0.path()
    }

    /// Runs a script without any variable except `HOME` and `PATH`. Fails with its output if one of
    /// its commands fails.
    pub(crate) async fn run(&self, script: &str) -> Result<()> {
        let program = binary()?;
        let own = program.parent().context("the program has no directory")?;
        let tools = self.home().join("bin");
        let path = std::env::var("PATH").unwrap_or_default();
        let shell = tokio::process::Command::new("bash")
            .args(["-euo", "pipefail", "-c", script])
            .current_dir(self.home())
            .env_clear()
            .env("HOME", self.home())
            .env(
                "PATH",
                format!("{}:{}:{path}", own.display(), tools.display()),
            )
            .stdin(Stdio::null())
            .kill_on_drop(true)
            .output();
        let output = tokio::time::timeout(Duration::from_secs(180), shell)
            .await
            .with_context(|| format!("it does not end: {script}"))??;
        ensure!(
            output.status.success(),
            "{script}ended with {}\n{}{}",
            output.status,
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(())
    }
}
