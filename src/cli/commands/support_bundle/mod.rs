//! `support-bundle`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct SupportBundleCommand {}

impl SupportBundleCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
