//! `sriov-operator diff`: shows what the operator would change in the cluster if it started now.
//!
//! ```text
//! Deployment, flags -> settings --+
//! cluster, files -> DiffCluster --+-> components, nodes, networks, pools -> DiffReport -> text
//! ```
//!
//! Each part asks the functions that the controllers use for the desired state, and computes the
//! result of their writes. The command sends read requests only.

mod adopted_specs;
mod cluster;
mod components;
mod daemon_image;
mod downgrades;
mod host_settings;
mod machine_configs;
mod networks;
mod nodes;
mod pools;
mod report;
mod stored_fields;
#[cfg(test)]
mod tests;
mod workloads;

use std::{path::PathBuf, process::ExitCode};

use anyhow::Result;

use self::{
    cluster::DiffCluster,
    report::{DiffFormat, DiffReport},
};
use crate::{
    base::time,
    cli::{
        input::{
            cluster::{
                ClusterArgs, misplaced, operator_deployment::DeploymentChange, operator_settings,
            },
            files::{DirectoryArgs, Document},
        },
        output::{self, ColorArgs},
        preview::{
            api_server::{ApplyArgs, DeletionArgs, FileFindings, kubectl_apply::use_context},
            operator::cluster_preview::ClusterPreview,
        },
    },
    process,
    settings::GivenSettings,
};

/// Show what this version of the operator would change in the cluster.
///
/// The command compares the objects that the operator manages with their desired state, and prints
/// the differences like `kubectl diff`. It changes nothing, needs only read permissions, and also
/// works while the upstream operator runs. So you can test a migration, an upgrade or a change of
/// the operator's flags.
///
/// Breaking changes come first, in lines that begin with `loss:`. They name the fields that your
/// objects would lose with the new CRDs, the nodes and MachineConfigPools that would drain or
/// reboot, and the workloads whose new pods would get no VF. If your files change the list of
/// supported NICs, they also name each NIC in use that the new list lacks. Run the command before
/// you apply CRDs.
///
/// The command reads the operator's flags and variables from its Deployment, or uses this version's
/// defaults if there is no Deployment. To try another value, add the operator's flag to this
/// command.
///
/// The exit code is 0 without a difference, 1 for a difference or a breaking change, and 2 if the
/// command fails or an object is invalid.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov diff
  kubectl sriov diff -f config.yaml
  kubectl sriov diff --delete fast
  helm template sriov-network-operator deploy/chart --kube-version 1.30.0 | kubectl sriov diff -f -")]
pub(crate) struct DiffCommand {
    /// YAML or JSON file, or a directory of them, with objects that you want to apply: the
    /// SriovOperatorConfig, policies, pools, networks, or the Deployment of the operator. Custom
    /// resources are merged into the stored ones, as by `kubectl apply`. - means standard input.
    /// You can repeat the flag.
    #[arg(short, long, value_name = "FILE")]
    filename: Vec<PathBuf>,
    /// Does the same, because users know the arguments from `check`.
    #[arg(value_name = "FILE", hide = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    deletions: DeletionArgs,
    /// Format of the differences.
    #[arg(short, long, value_enum, default_value_t)]
    output: DiffFormat,
    #[command(flatten)]
    color: ColorArgs,
    #[command(flatten)]
    directories: DirectoryArgs,
    #[command(flatten)]
    apply: ApplyArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    settings: GivenSettings,
}

impl DiffCommand {
    /// Runs the command. Prints an error.
    pub(crate) fn run(&self) -> ExitCode {
        output::exit_code(self.diff())
    }

    /// Prints the differences. Returns true if there is none.
    fn diff(&self) -> Result<bool> {
        let documents = self
            .directories
            .read_all(&[&*self.filename, &self.files].concat())?;
        let (report, findings) = process::runtime()?.block_on(self.report(documents))?;
        let losses = report.print_losses(self.color.is_enabled());
        if self.output == DiffFormat::Diff {
            output::print(&mut output::stdout(), &losses)?;
        } else {
            // Programs read the standard output of the other formats.
            for loss in &report.losses {
                output::print_to_stderr(format_args!("loss: {loss}"));
            }
        }
        for warning in &report.warnings {
            output::print_warning(warning);
        }
        let text = report.print(self.output, self.color.is_enabled())?;
        output::print(&mut output::stdout(), &text)?;
        if !report.losses.is_empty() && !report.changes.is_empty() {
            // A long diff moves the losses off the screen.
            output::print_warning("read the breaking changes at the beginning of the output");
        }
        findings.require_valid()?;
        Ok(report.changes.is_empty() && report.losses.is_empty())
    }

    async fn report(&self, mut documents: Vec<Document>) -> Result<(DiffReport, FileFindings)> {
        let connected = self.cluster.connect().await?;
        misplaced::warn_in_preview(&connected, misplaced::ALL_KINDS, &documents).await;
        use_context(&connected, &mut documents);
        let settings = operator_settings::resolve(&connected, &self.settings, &documents).await?;
        let cluster = Box::pin(DiffCluster::read(
            &connected,
            settings,
            &self.deletions,
            &self.apply,
            &documents,
        ))
        .await?;
        let mut report = DiffReport::default();
        cluster.stored_fields.report(&mut report);
        report.losses.extend_from_slice(&cluster.nic_list.losses);
        report
            .warnings
            .extend_from_slice(&cluster.nic_list.warnings);
        if !documents.is_empty()
            && let Ok(stored) = operator_settings::read_deployment(&connected).await
        {
            let change = DeploymentChange::new(stored.as_ref(), &documents);
            report.losses.extend(change.lost_resources);
        }
        let preview = ClusterPreview::new(&cluster.state, time::now());
        daemon_image::compare(&cluster, &preview, &mut report);
        host_settings::compare(&cluster, &preview, &mut report);
        adopted_specs::compare(&cluster, &preview, &mut report);
        workloads::compare(&cluster, &mut report).await;
        components::compare(&cluster, &mut report).await?;
        nodes::compare(&cluster, &preview, &mut report);
        networks::compare(&cluster, &mut report)?;
        pools::compare(&cluster, &mut report).await?;
        machine_configs::add_reboots(&mut report);
        downgrades::add_warnings(&mut report)?;
        Ok((report, cluster.findings))
    }
}
