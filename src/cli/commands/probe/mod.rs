//! `probe`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct ProbeCommand {}

impl ProbeCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
