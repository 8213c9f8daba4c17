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

use std::{io::stdout, path::PathBuf};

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
            kubectl_apply::warn_about_namespace,
            live,
            source::{SourceArgs, kinds},
        },
    },
    process,
    rules::validate::ResourceKind,
};

/// Show which nodes a change drains or reboots, and why.
///
/// With files, the command shows what happens after a client-side `kubectl apply`, which merges their objects into the stored
/// objects. Without a file or --delete, the command shows what is pending now. It reads the cluster
/// with your permissions and changes nothing.
///
/// `maybe` marks an effect that depends on something that the cluster does not show.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  sriov-operator plan
  sriov-operator plan -f policy.yaml
  sriov-operator plan --delete fast")]
pub(crate) struct PlanCommand {
    /// YAML or JSON file with policies, pools or the SriovOperatorConfig. - means standard input. You can repeat the flag.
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
    source: SourceArgs,
}

impl PlanCommand {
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
        let documents = self
            .directories
            .read(&[&*self.filename, &self.files].concat())?;
        let report = match self.source.read_dump()? {
            Some(state) => plan_rollout(state, &self.deletions, &documents)?,
            None => process::runtime()?.block_on(self.live_report(&documents))?,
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
        let mut report = plan_rollout(state, &self.deletions, documents)?;
        let evictions = report.evictions();
        let pods = protected_pods::find(&cluster.client, &evictions, &resources).await;
        match pods {
            Ok(pods) => report.protected_pods = pods,
            Err(error) => report
                .notes
                .push(format!("PodDisruptionBudgets: {error:#}")),
        }
        match daemon_set_pods::find(&cluster.client, &report.disturbed_nodes(), &resources).await {
            Ok(pods) => report.daemon_set_pods = pods,
            Err(error) => report.notes.push(format!("pods of DaemonSets: {error:#}")),
        }
        Ok(report)
    }
}

/// Returns the plan for these deletions and objects. Fails if admission would deny one of the objects.
fn plan_rollout(
    mut state: ClusterState,
    deletions: &DeletionArgs,
    documents: &[Document],
) -> Result<RolloutReport> {
    let before = Baseline::new(&state);
    deletions.apply(&mut state)?;
    let mut checker = Checker::new(state);
    checker.accept_all(documents)?;
    Ok(RolloutReport::new(&checker.state, &before))
}
