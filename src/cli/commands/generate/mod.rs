//! `generate`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct GenerateCommand {}

impl GenerateCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
