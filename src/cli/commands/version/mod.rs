//! `version`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct VersionCommand {}

impl VersionCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
