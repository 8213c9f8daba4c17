//! `sriov-operator preflight`: checks if a cluster is ready for the installation.
//!
//! ```text
//! API server -- facts, permissions --> ClusterFacts -- checks --> PreflightReport
//! ```
//!
//! The command needs no CRD of the operator, and changes nothing.

mod checks;
mod facts;
mod injectors;
mod permissions;
mod report;
mod screen;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use crate::cli::{
    input::cluster::{ClusterArgs, misplaced},
    output::ReportArgs,
};

/// Check if the cluster is ready for the operator, and show how to fix problems.
///
/// The command checks the version of Kubernetes, the nodes and their operating systems, Multus,
/// Whereabouts, Pod Security and your permissions. It also looks for another SR-IOV operator,
/// device plugin or injector. It works before the installation, and changes nothing. --namespace
/// names the namespace into which you install the operator.
///
/// The exit code is 0 if the cluster is ready, even with warnings, 1 if a check has failed or could
/// not run, and 2 if the command cannot reach the cluster.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov preflight
  kubectl sriov preflight --namespace sriov --output json")]
pub(crate) struct PreflightCommand {
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl PreflightCommand {
    pub(crate) fn run(&self) -> ExitCode {
        let report = async {
            // Do not search for the operator, because a check reports one in another namespace.
            let cluster = self
                .cluster
                .connect_to(self.cluster.namespace.as_deref())
                .await?;
            let facts = Box::pin(facts::read(&cluster)).await?;
            if checks::is_installed(&facts) {
                misplaced::warn(&cluster).await;
            }
            Ok(checks::run(&facts))
        };
        self.report.run(report, |report| report.ready)
    }
}
