//! `rollout`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct RolloutCommand {}

impl RolloutCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
