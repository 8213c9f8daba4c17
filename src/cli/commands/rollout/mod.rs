//! `sriov-operator rollout`: follows, pauses and resumes the rollout of policies.

mod coverage;
mod pause;
mod status;
mod target;

use std::process::ExitCode;

#[cfg(test)]
pub(crate) use self::status::current_report;
use self::{pause::PauseArgs, status::RolloutStatusCommand};
use crate::{cli::output::print_error, process};

/// Exit code if a request fails.
const NO_ACCESS: u8 = 2;

/// Follow, pause or resume the rollout of policies to the nodes.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov rollout status
  kubectl sriov rollout pause --pool workers
  kubectl sriov rollout resume --pool workers")]
#[command(arg_required_else_help = false)]
pub(crate) struct RolloutCommand {
    #[command(subcommand)]
    action: RolloutAction,
}

#[derive(Debug, clap::Subcommand)]
enum RolloutAction {
    Status(RolloutStatusCommand),
    /// Pause the rollout: no node gets new settings, and no drain begins.
    ///
    /// The command sets the annotation sriovnetwork.openshift.io/rollout-paused on the
    /// SriovOperatorConfig or on a pool, and prints the number of paused nodes. A drain that has
    /// begun continues. A pause cannot stop OpenShift from rebooting nodes when a MachineConfig
    /// changes.
    ///
    /// The exit code is 0 if the rollout is paused, and 2 if the command cannot set the annotation.
    #[command(after_help = "Examples:
  kubectl sriov rollout pause
  kubectl sriov rollout pause --pool workers")]
    Pause(PauseArgs),
    /// Resume a paused rollout.
    ///
    /// The command removes the annotation sriovnetwork.openshift.io/rollout-paused from the
    /// SriovOperatorConfig or from a pool. If another pool or the config is still paused, the
    /// command says so.
    ///
    /// The exit code is 0 if the annotation rollout-paused is gone, and 2 if the command cannot
    /// remove it.
    #[command(after_help = "Examples:
  kubectl sriov rollout resume
  kubectl sriov rollout resume --pool workers")]
    Resume(PauseArgs),
}

impl RolloutCommand {
    pub(crate) fn run(&self) -> ExitCode {
        let result = process::runtime().and_then(|runtime| match &self.action {
            RolloutAction::Status(status) => runtime.block_on(Box::pin(status.follow())),
            RolloutAction::Pause(args) => runtime.block_on(Box::pin(args.set_paused(true))),
            RolloutAction::Resume(args) => runtime.block_on(Box::pin(args.set_paused(false))),
        });
        result.unwrap_or_else(|error| {
            print_error(&error);
            ExitCode::from(NO_ACCESS)
        })
    }
}
