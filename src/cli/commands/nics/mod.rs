//! `nics`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct NicsCommand {}

impl NicsCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
