//! `sriov-operator status`: prints the [`StatusReport`] once, after each change, or when the
//! installation is healthy.

use std::{
    io::{IsTerminal, stdout},
    process::ExitCode,
    time::Duration,
};

use anyhow::Result;

use crate::{
    cli::{
        input::cluster::{ClusterArgs, FactReader, polling::Polling},
        output::{
            self, ReportArgs, ReportFormat, print_error, print_to_stderr, progress::ProgressLines,
        },
        reports::status::{StatusReport, StatusVerdict},
    },
    process,
    settings::{SecretNames, duration, format_duration},
};

/// The time between the two healthy reports that end `--wait`.
const CONFIRMATION_DELAY: Duration = Duration::from_secs(2);
/// Exit code if something is wrong.
const PROBLEM: u8 = 1;
/// Exit code if the command cannot tell.
const UNREADABLE: u8 = 2;

/// Show the status of the installation, its problems and how to fix them.
///
/// The first line is the verdict: Healthy, Progressing, Unhealthy, or Unknown if you may not read
/// the main objects, or if a read times out. The command changes nothing, and names the parts that
/// you may not read. --output wide shows all nodes, policies, networks and certificates.
///
/// The exit code is 0 if the command can read the cluster, even if there are problems, and 1
/// otherwise. With --exit-code or --wait, the exit code depends on the verdict. It is then 1 for
/// Unhealthy or a timeout, and 2 for Unknown or a cluster that cannot be read.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov status
  kubectl sriov status --output json
  kubectl sriov status --wait --timeout 5m")]
pub(crate) struct StatusCommand {
    #[command(flatten)]
    report: ReportArgs,
    /// Print the status again after each change, until you interrupt the command.
    #[arg(short, long, conflicts_with_all = ["wait", "exit_code"])]
    watch: bool,
    /// Wait until the verdict is Healthy, and then print the status.
    #[arg(long)]
    wait: bool,
    /// Time limit of --wait. 0s means no limit.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10m", requires = "wait")]
    timeout: Duration,
    /// Exit with 1 if the verdict is Unhealthy, and with 2 if it is Unknown.
    #[arg(long)]
    exit_code: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    secrets: SecretNames,
}

impl StatusCommand {
    pub(crate) fn run(&self) -> ExitCode {
        let has_code = self.exit_code || self.wait;
        let verdict = process::runtime().and_then(|runtime| runtime.block_on(self.show()));
        ExitCode::from(match verdict {
            Ok(StatusVerdict::Unhealthy) if has_code => PROBLEM,
            Ok(StatusVerdict::Progressing) if self.wait => PROBLEM,
            Ok(StatusVerdict::Unknown) if has_code => UNREADABLE,
            Ok(_) => 0,
            Err(error) => {
                print_error(&error);
                if has_code { UNREADABLE } else { 1 }
            }
        })
    }

    /// Returns the last verdict.
    async fn show(&self) -> Result<StatusVerdict> {
        let cluster = self.cluster.connect().await?;
        let reader = FactReader::new(&cluster);
        let mut polling = Polling::start(Duration::ZERO);
        let mut shown = if self.wait {
            self.wait_until_healthy(&reader).await?
        } else {
            StatusReport::read(&reader, &self.secrets).await
        };
        let mut has_reader = self.print(&shown)?;
        while self.watch && has_reader && polling.delay().await {
            let report = StatusReport::read(&reader, &self.secrets).await;
            if !report.is_same(&shown) {
                has_reader = self.print(&report)?;
                shown = report;
            }
        }
        Ok(shown.verdict)
    }

    /// Returns the second healthy report in a row, or the last one. The first can be older than the
    /// reaction to a new label of a node.
    async fn wait_until_healthy(&self, reader: &FactReader<'_>) -> Result<StatusReport> {
        let mut polling = Polling::start(self.timeout);
        let mut progress = ProgressLines::start();
        let mut was_healthy = false;
        loop {
            let report = polling
                .read(StatusReport::read(reader, &self.secrets))
                .await?;
            let lacks_permission =
                report.verdict == StatusVerdict::Unknown && !report.has_failed_read;
            let is_healthy = report.verdict == StatusVerdict::Healthy;
            if is_healthy && was_healthy || lacks_permission {
                return Ok(report);
            }
            was_healthy = is_healthy;
            if is_healthy {
                tokio::time::sleep(CONFIRMATION_DELAY).await;
                continue;
            }
            progress.show(format!("waiting: {}", report.summary));
            if !polling.delay().await {
                drop(progress);
                let limit = format_duration(self.timeout);
                print_to_stderr(format_args!(
                    "the installation is not healthy after {limit}"
                ));
                return Ok(report);
            }
        }
    }

    /// Prints a report. Returns false if the reader has exited.
    fn print(&self, report: &StatusReport) -> Result<bool> {
        let mut args = self.report;
        match args.output {
            ReportFormat::Json if self.watch => args.output = ReportFormat::JsonLine,
            ReportFormat::Text | ReportFormat::Wide if self.watch && stdout().is_terminal() => {
                output::print(&mut output::stdout(), "\x1b[H\x1b[2J")?;
            }
            _ => {}
        }
        args.print(report)
    }
}
