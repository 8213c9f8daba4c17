//! `sriov-operator preflight`: checks if a cluster is ready for the installation.
//!
//! ```text
//! API server -- facts, permissions --> ClusterFacts -- checks --> PreflightReport
//! ```
//!
//! The command needs no CRD of the operator, and changes nothing.

mod checks;
mod facts;
mod permissions;
mod report;
#[cfg(test)]
mod tests;

use std::{io::stdout, process::ExitCode};

use anyhow::Result;

use crate::{
    cli::{
        output::{self, ColorArgs, ReportFormat},
        snapshot::client::ClusterArgs,
    },
    process,
};

/// Check if the cluster is ready for the operator, and show how to fix it.
///
/// The command checks the version of Kubernetes, the nodes, Multus, Whereabouts, Pod Security, your permissions, and if another
/// SR-IOV operator runs. It works before the installation, and changes nothing. --namespace names the namespace into which you
/// install the operator.
///
/// The exit code is 0 if the cluster is ready, even with warnings, 1 if a check has failed or could not run, and 2 if the command
/// cannot reach the cluster.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  sriov-operator preflight
  sriov-operator preflight --namespace sriov --output json")]
pub(crate) struct PreflightCommand {
    /// Format of the report.
    #[arg(short, long, value_enum, default_value_t)]
    output: ReportFormat,
    #[command(flatten)]
    color: ColorArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl PreflightCommand {
    pub(crate) fn run(&self) -> ExitCode {
        output::exit_code(self.check())
    }

    /// Prints the report. Returns true if the cluster is ready.
    fn check(&self) -> Result<bool> {
        let facts = async { Box::pin(facts::read(&self.cluster.connect().await?)).await };
        let report = checks::run(&process::runtime()?.block_on(facts)?);
        let text = || Ok(report.text(self.color.is_enabled())?);
        output::report(&mut stdout().lock(), self.output, &report, text)?;
        Ok(report.ready)
    }
}
