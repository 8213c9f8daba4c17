//! `vfs`

use std::process::ExitCode;

#[derive(Debug, clap::Args)]
pub(crate) struct VfsCommand {}

impl VfsCommand {
    #[allow(clippy::unused_self)]
    pub(crate) fn run(&self) -> ExitCode {
        ExitCode::FAILURE
    }
}
