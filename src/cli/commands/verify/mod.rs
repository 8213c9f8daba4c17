//! `verify`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct VerifyCommand {}

impl VerifyCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
