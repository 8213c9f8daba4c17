//! `sriov-operator plan`: shows which nodes a change drains or reboots, and why.
//!
//! ```text
//! files, cluster -> ClusterState -> Draft -> ClusterPreview -> PlanReport -> text
//! PodDisruptionBudgets, pods -> ListedPods -----------------------'
//! ```

mod alternatives;
mod budgets;
mod daemon_set_pods;
mod draft;
mod evicted_pods;
mod fail_on;
mod listed_pods;
mod machine_configs;
mod nodes;
mod other_outcome;
mod pace;
mod pending;
mod pod_warnings;
mod protected_pods;
mod protections;
mod report;
mod requests;
mod resources;
mod screen;
#[cfg(test)]
mod tests;

use std::{path::PathBuf, process::ExitCode};

use anyhow::{Context, Result, ensure};

use self::{
    draft::{ChangeFlags, Draft},
    fail_on::PlanFinding,
    report::PlanReport,
};
use crate::{
    cli::{
        input::{
            cluster::{ConnectedCluster, FactReader, misplaced, platform::read_platform},
            files::{DirectoryArgs, Document},
        },
        output::{self, ReportArgs},
        preview::{
            api_server::{ApplyArgs, DeletionArgs, kubectl_apply::use_context},
            source::{
                flags::{SourceArgs, check_dump_has_nodes, kinds},
                live,
            },
            state::ClusterState,
        },
    },
    process,
    rules::validate::ResourceKind,
};

/// Exit code if a file is not usable.
const UNUSABLE: u8 = 2;

/// Show which nodes a change drains or reboots, and why.
///
/// With files, the command shows what would happen if you applied them with `kubectl apply`.
/// Without a file or --delete, the command shows the changes that have not reached the nodes yet.
/// It changes nothing.
///
/// If the command cannot tell whether an effect will occur, it marks the effect with `maybe`.
///
/// The exit code is 0 on success, 3 for a finding that --fail-on names, 2 if a file is not usable,
/// and 1 after other errors, such as an invalid object. If an object is invalid but the cluster
/// would accept it, for example because the operator webhook is off, the command still prints the
/// plan.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov plan
  kubectl sriov plan -f policy.yaml
  kubectl sriov plan --delete fast
  kubectl sriov plan --prune -f policy.yaml")]
pub(crate) struct PlanCommand {
    /// YAML or JSON file, or a directory of them, with policies, pools or the
    /// SriovOperatorConfig. - means standard input. You can repeat the flag. A file may have at
    /// most 64 MiB, and about 1.5 million values.
    #[arg(short, long, value_name = "FILE")]
    filename: Vec<PathBuf>,
    /// Does the same, because users know the arguments from `check`.
    #[arg(value_name = "FILE", hide = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    deletions: DeletionArgs,
    /// Assume that you also delete each policy and pool that is not in the files, as Argo CD does
    /// with pruning. The same applies to the networks of the operator's namespace, if the files
    /// contain at least one of them.
    #[arg(long, conflicts_with = "delete")]
    prune: bool,
    /// Print the plan, and then exit with 3 if your files or deletions add this finding. Without
    /// them, each pending change counts. A reboot also counts as a drain. Effects marked `maybe`
    /// count too. You can repeat the flag or use commas.
    #[arg(long, value_enum, value_name = "FINDING", value_delimiter = ',')]
    fail_on: Vec<PlanFinding>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    directories: DirectoryArgs,
    #[command(flatten)]
    apply: ApplyArgs,
    #[command(flatten)]
    source: Box<SourceArgs>,
}

impl PlanCommand {
    /// Runs the command, and prints the error if the command fails.
    pub(crate) fn run(&self) -> ExitCode {
        let (error, code) = match self.read_files() {
            Ok((mut documents, dump)) => match self.print_plan(&mut documents, dump) {
                Ok(report) if self.fail_on.iter().any(|it| it.is_in(&report)) => {
                    return ExitCode::from(output::FOUND);
                }
                Ok(_) => return ExitCode::SUCCESS,
                Err(error) => (error, ExitCode::FAILURE),
            },
            Err(error) => (error, ExitCode::from(UNUSABLE)),
        };
        output::print_error(&error);
        code
    }

    fn read_files(&self) -> Result<(Vec<Document>, Option<ClusterState>)> {
        let paths = [&*self.filename, &self.files].concat();
        ensure!(
            !self.prune || !paths.is_empty(),
            "--prune needs the files of all policies and pools: name them with --filename"
        );
        let documents = self.directories.read_all(&paths)?;
        let mut dump = self.source.read_dump(&documents)?;
        if let Some(dump) = &mut dump {
            check_dump_has_nodes(dump)?;
        }
        Ok((documents, dump))
    }

    fn print_plan(
        &self,
        documents: &mut [Document],
        dump: Option<ClusterState>,
    ) -> Result<PlanReport> {
        let report = match dump {
            Some(state) => self.plan(state, documents)?,
            None => process::runtime()?.block_on(self.live_report(documents))?,
        };
        report.findings.print_warnings();
        self.report.print(&report)?;
        report.findings.require_valid()?;
        Ok(report)
    }

    async fn live_report(&self, documents: &mut [Document]) -> Result<PlanReport> {
        let cluster = self.source.cluster.connect_to_installation().await?;
        misplaced::warn_in_preview(&cluster, misplaced::KINDS_WITHOUT_POOLS, documents).await;
        use_context(&cluster, documents);
        Box::pin(self.report_for(&cluster, documents)).await
    }

    pub(crate) async fn report_for(
        &self,
        cluster: &ConnectedCluster,
        documents: &[Document],
    ) -> Result<PlanReport> {
        let mut kinds = kinds(documents);
        // Reads everything that node states depend on.
        kinds.insert(ResourceKind::NodePolicy.as_str());
        let state = live::read(cluster, &self.source.given_settings(), &kinds, documents).await;
        let mut state = state.context("failed to read the cluster")?;
        if !documents.is_empty() || !self.deletions.is_empty() {
            live::read_networks(cluster, &kinds, &mut state).await;
        }
        if state.cluster.daemon_settings().is_openshift {
            // Without the permission, the plan assumes that MachineConfigs reboot nodes.
            let platform = read_platform(&FactReader::new(cluster)).await;
            state.is_hosted = platform.is_ok_and(|it| it.is_hosted);
        }
        protections::read_misplaced_pools(cluster, &mut state).await;
        let draft = Draft::new(&self.flags(), state, documents)?;
        Ok(Box::pin(draft.with_pods(&FactReader::new(cluster))).await)
    }

    /// Returns the plan for the deletions and these objects. Fails if the cluster would deny one of
    /// the objects.
    fn plan(&self, state: ClusterState, documents: &[Document]) -> Result<PlanReport> {
        Ok(Draft::new(&self.flags(), state, documents)?.without_pods())
    }

    fn flags(&self) -> ChangeFlags<'_> {
        ChangeFlags {
            deletions: &self.deletions,
            prune: self.prune,
            apply: &self.apply,
        }
    }
}

#[cfg(test)]
impl PlanCommand {
    pub(crate) fn with_flags(flags: &[&str]) -> Result<Self> {
        use clap::Parser;

        #[derive(Parser)]
        struct Line {
            #[command(flatten)]
            plan: PlanCommand,
        }
        Ok(Line::try_parse_from(["plan"].iter().chain(flags).copied())?.plan)
    }
}
