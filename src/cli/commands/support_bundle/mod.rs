//! `sriov-operator support-bundle`: writes the objects, Events and logs of an installation into one
//! archive.
//!
//! ```text
//! API server -- collect, logs --> redact, secret_text --> archive
//! ```

mod archive;
mod collect;
mod logs;
mod redact;
mod secret_text;
#[cfg(test)]
mod tests;

use std::{
    fs::{self, File},
    io::ErrorKind,
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
    process::ExitCode,
};

use anyhow::{Context, Result, anyhow, bail};
use serde::Serialize;

use self::collect::{BundleContents, Collector};
use crate::{
    base::time,
    cli::{
        input::cluster::ClusterArgs,
        output::{self, ReportFormat},
    },
    process::{self, supervisor::stop_signals},
    settings::{SecretNames, dns_subdomain},
};

const TEMPLATE: &str = "\
Wrote {{ file }} with {{ entries | length }} files.
It contains no Secret, but the names and addresses of your nodes and networks.
The fields ipam and metaPlugins of a network, and logs, can contain secrets.
Read the archive before you publish it.
{% for reason in notRead %}
{% if loop.first %}

Not in the archive:
{% endif %}
- {{ reason }}
{% endfor %}
";

/// Write the objects, Events and logs of the installation and the output of status into one
/// archive.
///
/// The archive leaves out all Secrets, and the configuration of networks that the operator does not
/// manage. It does contain the field ipam of SR-IOV networks. That field can have secrets, so read
/// the archive before you publish it. The archive lists the parts that the command could not read.
/// You can pass the archive to --cluster-state of check and plan. The command changes nothing in
/// the cluster, and never overwrites a file.
///
/// The exit code is 0 if the command has written the archive, even if parts are missing, and 2
/// otherwise.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov support-bundle
  kubectl sriov support-bundle --file case.tar.gz --nodes worker-1,worker-2")]
pub(crate) struct SupportBundleCommand {
    /// Path of the archive. The default is sriov-support-DATE-TIME.tar.gz.
    #[arg(short, long, value_name = "PATH")]
    file: Option<PathBuf>,
    /// Nodes whose logs the archive gets, separated by commas. By default, the command picks 10
    /// nodes, and prefers nodes with problems.
    #[arg(long, alias = "node", value_name = "NAMES", value_delimiter = ',', value_parser = dns_subdomain)]
    nodes: Vec<String>,
    /// Format of the summary.
    #[arg(short, long, value_enum, default_value_t)]
    output: ReportFormat,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    secrets: SecretNames,
}

#[derive(Serialize)]
struct BundleReport {
    file: String,
    #[serde(flatten)]
    contents: BundleContents,
}

impl SupportBundleCommand {
    pub(crate) fn run(&self) -> ExitCode {
        let written = process::runtime().and_then(|it| it.block_on(Box::pin(self.write())));
        output::exit_code(written.map(|()| true))
    }

    async fn write(&self) -> Result<()> {
        let cluster = self.cluster.connect().await?;
        let now = time::now();
        let default = || format!("sriov-support-{}.tar.gz", now.strftime("%Y%m%d-%H%M%S")).into();
        let path = self.file.clone().unwrap_or_else(default);
        let mut signals = stop_signals().context("failed to handle signals")?;
        let collector = Collector::new(&cluster, create(&path)?, now);
        let written = tokio::select! {
            written = Box::pin(collector.collect(&self.secrets, &self.nodes)) => written,
            Some(signal) = signals.recv() => Err(anyhow!("received {signal}")),
        };
        // Remove an incomplete archive, because it would look like a complete one.
        let written = written.inspect_err(|_| drop(fs::remove_file(&path)));
        let report = BundleReport {
            contents: written.with_context(|| format!("failed to write {}", path.display()))?,
            file: path.display().to_string(),
        };
        let text = || Ok(output::render(TEMPLATE, &report)?);
        output::report(&mut output::stdout(), self.output, &report, text).map(drop)
    }
}

/// Creates a file that only the user can read.
fn create(path: &Path) -> Result<File> {
    if path.as_os_str() == "-" {
        bail!("--file must name a file, because the standard output gets the summary");
    }
    let mut options = File::options();
    match options.write(true).create_new(true).mode(0o600).open(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => bail!(
            "{} exists already. Delete it, or name another file with --file",
            path.display()
        ),
        file => file.with_context(|| format!("failed to create {}", path.display())),
    }
}
