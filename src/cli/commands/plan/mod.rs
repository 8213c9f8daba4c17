//! `sriov-operator plan`: shows which nodes a change drains or reboots, and why.
//!
//! ```text
//! files, cluster -> check: ClusterState -> rollout_plan -> RolloutReport -> text
//! PodDisruptionBudgets, pods -> protected_pods ----------------'
//! ```

mod daemon_set_pods;
mod nodes;
mod protected_pods;
mod report;
#[cfg(test)]
mod tests;

use std::{io::stdout, path::PathBuf, process::ExitCode};

use anyhow::{Context, Result};

use self::{nodes::Baseline, report::RolloutReport};
use crate::{
    cli::{
        output::{self, ColorArgs, ReportFormat},
        snapshot::{
            checker::Checker,
            cluster_state::ClusterState,
            deletions::DeletionArgs,
            input::{DirectoryArgs, Document},
            kubectl_apply::{ApplyArgs, warn_about_namespace},
            live,
            source::{SourceArgs, kinds},
        },
    },
    process,
    rules::validate::ResourceKind,
};

/// Exit code if a file is not usable.
const UNUSABLE: u8 = 2;

/// Show which nodes a change drains or reboots, and why.
///
/// With files, the command shows what happens after `kubectl apply`, which merges their objects into the stored objects. Without a file
/// or --delete, the command shows what is pending now. It reads the cluster with your permissions and changes nothing.
///
/// `maybe` marks an effect that depends on something that the cluster does not show.
///
/// The exit code is 0 with a plan, 2 if a file is not usable, and 1 after other errors, such as a denied object.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  sriov-operator plan
  sriov-operator plan -f policy.yaml
  sriov-operator plan --delete fast")]
pub(crate) struct PlanCommand {
    /// YAML or JSON file, or a directory of them, with policies, pools or the SriovOperatorConfig. - means standard input. You can repeat the flag.
    #[arg(short, long, value_name = "FILE")]
    filename: Vec<PathBuf>,
    /// Does the same, because users know the arguments from `check`.
    #[arg(value_name = "FILE", hide = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    deletions: DeletionArgs,
    /// Format of the plan.
    #[arg(short, long, value_enum, default_value_t)]
    output: ReportFormat,
    #[command(flatten)]
    color: ColorArgs,
    #[command(flatten)]
    directories: DirectoryArgs,
    #[command(flatten)]
    apply: ApplyArgs,
    #[command(flatten)]
    source: Box<SourceArgs>,
}

impl PlanCommand {
    /// Runs the command. Prints an error.
    pub(crate) fn run(&self) -> ExitCode {
        let (error, code) = match self.read_files() {
            Ok((documents, dump)) => match self.print_plan(&documents, dump) {
                Ok(()) => return ExitCode::SUCCESS,
                Err(error) => (error, ExitCode::FAILURE),
            },
            Err(error) => (error, ExitCode::from(UNUSABLE)),
        };
        output::print_error(&error);
        code
    }

    fn read_files(&self) -> Result<(Vec<Document>, Option<ClusterState>)> {
        let paths = [&*self.filename, &self.files].concat();
        Ok((self.directories.read(&paths)?, self.source.read_dump()?))
    }

    fn print_plan(&self, documents: &[Document], dump: Option<ClusterState>) -> Result<()> {
        let report = match dump {
            Some(state) => self.plan(state, documents)?,
            None => process::runtime()?.block_on(self.live_report(documents))?,
        };
        let text = || Ok(report.text(self.color.is_enabled())?);
        output::report(&mut stdout().lock(), self.output, &report, text).map(drop)
    }

    async fn live_report(&self, documents: &[Document]) -> Result<RolloutReport> {
        let cluster = self.source.cluster.connect().await?;
        warn_about_namespace(&cluster, documents);
        let mut kinds = kinds(documents);
        // Reads everything that node states depend on.
        kinds.insert(ResourceKind::NodePolicy.as_str());
        let state = live::read(&cluster, &self.source.given_settings(), &kinds).await;
        let state = state.context("failed to read the cluster")?;
        let resources = state.vf_resources();
        let mut report = self.plan(state, documents)?;
        let (evictions, mut notes) = (report.evictions(), Vec::new());
        let pods = protected_pods::find(&cluster.client, &evictions, &resources, &mut notes).await;
        match pods {
            Ok(pods) => report.protected_pods = pods,
            Err(error) => report
                .notes
                .push(format!("PodDisruptionBudgets: {error:#}")),
        }
        match daemon_set_pods::find(
            &cluster.client,
            &report.disturbed_nodes(),
            &resources,
            &mut notes,
        )
        .await
        {
            Ok(pods) => report.daemon_set_pods = pods,
            Err(error) => report.notes.push(format!("pods of DaemonSets: {error:#}")),
        }
        report.notes.append(&mut notes);
        Ok(report)
    }

    /// Returns the plan for the deletions and these objects. Fails if the cluster would deny one of the objects.
    fn plan(&self, mut state: ClusterState, documents: &[Document]) -> Result<RolloutReport> {
        let before = Baseline::new(&state);
        self.deletions.apply(&mut state)?;
        let mut checker = Checker::new(state).applying(&self.apply);
        checker.accept_all(documents)?;
        Ok(RolloutReport::new(&checker.state, &before))
    }
}
