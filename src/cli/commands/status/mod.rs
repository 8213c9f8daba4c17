//! `sriov-operator status`: shows the status of an installation, its problems and how to fix them.
//!
//! ```text
//! API server -- gather --> StatusObjects -- one file for each part --> StatusReport -- problems, screen --> text
//! ```
//!
//! [`gather()`] sends the requests, with the rights of the user. Everything else is pure. If the user may not read a part, the
//! screen says so, and shows the others. The command writes nothing and shows no private key.

mod admission_policies;
mod certificates;
mod components;
mod gather;
mod machine_pools;
mod networks;
mod node_findings;
mod nodes;
mod problems;
mod replicas;
mod report;
mod screen;
#[cfg(test)]
mod tests;
mod webhooks;

use std::{
    io::{IsTerminal, stdout},
    time::Duration,
};

use anyhow::Result;

use self::{
    gather::{StatusObjects, gather},
    report::StatusReport,
};
use crate::{
    cli::{
        output::{self, ColorArgs, ReportFormat},
        snapshot::client::ClusterArgs,
    },
    process,
    settings::SecretNames,
};

/// The time between two requests of `--watch`.
const WATCH_PERIOD: Duration = Duration::from_secs(2);

/// Show the status of the installation, its problems and how to fix them.
///
/// The command reads the cluster with your permissions and changes nothing. It names the parts that you may not read. The exit
/// code is 0 if the command can read the cluster, even if there are problems.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  sriov-operator status
  sriov-operator status --output json")]
pub(crate) struct StatusCommand {
    /// Format of the status.
    #[arg(short, long, value_enum, default_value_t)]
    output: ReportFormat,
    /// Print the status again after each change, until you interrupt the command.
    #[arg(short, long)]
    watch: bool,
    #[command(flatten)]
    color: ColorArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    secrets: SecretNames,
}

impl StatusCommand {
    pub(crate) fn run(&self) -> std::process::ExitCode {
        match self.execute() {
            Ok(()) => std::process::ExitCode::SUCCESS,
            Err(error) => {
                output::print_error(&error);
                std::process::ExitCode::FAILURE
            }
        }
    }

    fn execute(&self) -> Result<()> {
        process::runtime()?.block_on(self.show())
    }

    async fn show(&self) -> Result<()> {
        let cluster = self.cluster.connect().await?;
        let mut shown: Option<StatusReport> = None;
        loop {
            let gathered = Box::pin(gather(&cluster, &self.secrets)).await;
            let report = StatusReport::new(&gathered);
            if shown.as_ref().is_none_or(|shown| !report.is_same(shown)) {
                let has_reader = self.print(&report)?;
                if !self.watch || !has_reader {
                    return Ok(());
                }
                shown = Some(report);
            }
            tokio::time::sleep(WATCH_PERIOD).await;
        }
    }

    /// Prints a report. Returns false if the reader has exited.
    fn print(&self, report: &StatusReport) -> Result<bool> {
        let mut out = stdout().lock();
        let format = match self.output {
            ReportFormat::Json if self.watch => ReportFormat::JsonLine,
            format => format,
        };
        let clears = self.watch && out.is_terminal();
        output::report(&mut out, format, report, || {
            let clear = if clears { "\x1b[H\x1b[2J" } else { "" };
            Ok(format!(
                "{clear}{}",
                report.screen(self.color.is_enabled())?
            ))
        })
    }
}

impl StatusReport {
    fn new(gathered: &StatusObjects) -> Self {
        let mut report = Self::without_problems(gathered);
        report.problems = problems::find(&report);
        report
    }
}
