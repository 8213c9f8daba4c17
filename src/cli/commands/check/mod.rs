//! `sriov-operator check`: the rules of admission on a laptop or in CI, before you apply anything.
//!
//! ```text
//! files, stdin -> input -> documents ------+
//! dump | API server | none -> ClusterState +-> Checker, node_states -> CheckReport
//! ```
//!
//! [`Checker`] calls the functions that answer the API server. Like the API server, it first sets
//! the defaults and validates the schema. The command changes nothing.

mod node_states;
mod read;
mod report;
mod retention;
mod screen;
#[cfg(test)]
mod tests;

use std::{path::PathBuf, process::ExitCode};

use anyhow::{Context, Result, bail};

use self::report::CheckReport;
use crate::{
    cli::{
        input::files::{DirectoryArgs, Document},
        output::{self, ReportArgs},
        preview::{
            api_server::{ApplyArgs, Checker, taken_names},
            source::flags::{SourceArgs, check_dump_has_nodes, kinds},
            state::ClusterState,
        },
    },
    process,
    rules::validate::ResourceKind,
};

/// Check objects with the rules of admission, without applying them.
///
/// The command prints the errors and warnings of SR-IOV custom resources and pods. It also prints
/// the virtual functions that a policy uses, the NetworkAttachmentDefinition of a network, what the
/// injector adds to a pod, and the node states that change.
///
/// The command also checks the pod template of a workload, such as a Deployment, if the template
/// names networks. Mistakes in the template are only warnings, because the API server admits the
/// workload.
///
/// The command changes nothing in the cluster. If an object already exists, the command checks what
/// `kubectl apply` would make of it. It checks the objects in their order, and assumes that the
/// earlier valid ones have been applied. If the files contain Nodes, node states,
/// NetworkAttachmentDefinitions or ConfigMaps, the command assumes that the cluster has them. The
/// command names each file that it cannot use, and checks the others.
///
/// The exit code is 0 if all objects are valid, 1 if an object is denied, 2 if the input is not
/// usable, and 3 for a warning with --fail-on.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov check policy.yaml
  kubectl sriov check --offline policy.yaml")]
pub(crate) struct CheckCommand {
    /// YAML or JSON files with objects or Lists, or directories with such files. - means standard
    /// input. A file may have at most 64 MiB, and about 1.5 million values.
    #[arg(required_unless_present = "filename", value_name = "FILE")]
    files: Vec<PathBuf>,
    /// A file or a directory to check, as with kubectl. You can repeat the flag.
    #[arg(short, long, value_name = "FILE")]
    filename: Vec<PathBuf>,
    /// Check only what needs no cluster. This is the default without a kubeconfig.
    #[arg(long, conflicts_with = "cluster_state")]
    offline: bool,
    /// Print the report, and then exit with 3 if there is a warning.
    #[arg(long, value_enum, value_name = "FINDING")]
    fail_on: Option<CheckFinding>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    directories: DirectoryArgs,
    #[command(flatten)]
    apply: ApplyArgs,
    #[command(flatten)]
    source: Box<SourceArgs>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum CheckFinding {
    Warning,
}

impl CheckCommand {
    /// Runs the command. Prints an error about the input.
    pub(crate) fn run(&self) -> ExitCode {
        match self.check() {
            Ok(report) if report.allowed && self.fail_on.is_some() && report.has_warnings() => {
                ExitCode::from(output::FOUND)
            }
            report => output::exit_code(report.map(|it| it.allowed)),
        }
    }

    /// Prints and returns the report.
    fn check(&self) -> Result<CheckReport> {
        let paths = [&*self.files, &self.filename].concat();
        let mut input = self
            .directories
            .read_retaining(&paths, &retention::rule()?)?;
        let state = self.cluster_state(&mut input.documents)?;
        retention::restore_for_injections(&state, &mut input.documents)?;
        let mut checker = Checker::new(state).applying(&self.apply);
        let report = CheckReport::new(&mut checker, &input.documents).with_files(&input);
        // The text about many workloads needs about as much memory as their documents.
        drop(input.documents);
        checker.nic_list.print();
        let unusable = input.ignored.iter().find(|file| file.unusable);
        if !report.objects.is_empty() {
            self.report.print(&report)?;
        }
        match unusable {
            Some(file) if report.allowed => bail!("{}", file.reason),
            None if report.objects.is_empty() => {
                bail!(
                    "the files contain no SR-IOV custom resource, no pod and no workload with networks"
                )
            }
            _ => Ok(report),
        }
    }

    fn cluster_state(&self, documents: &mut [Document]) -> Result<ClusterState> {
        if let Some(mut state) = self.source.read_dump(documents)? {
            if kinds(documents).contains(ResourceKind::NodePolicy.as_str()) {
                check_dump_has_nodes(&mut state)?;
            }
            return Ok(state);
        }
        let cluster = &self.source.cluster;
        if self.offline || !cluster.is_configured() {
            let settings = self.source.offline_settings(documents)?;
            let state = ClusterState::unknown(settings, documents);
            return Ok(taken_names::expecting(state, documents));
        }
        let read = Box::pin(read::read_cluster(&self.source, documents));
        process::runtime()?.block_on(read).context(
            "failed to read the cluster. Use --offline to check without a cluster, or \
             --cluster-state to check against a dump",
        )
    }
}
