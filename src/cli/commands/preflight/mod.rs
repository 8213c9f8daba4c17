//! `preflight`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct PreflightCommand {}

impl PreflightCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
