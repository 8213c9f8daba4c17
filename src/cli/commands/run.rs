//! `sriov-operator run`: the operator and the admission server in one process.

use std::sync::Arc;

use anyhow::Result;

use crate::{process, settings::Settings};

/// Run the operator and the admission server.
///
/// Every replica answers admission reviews. The replica that holds the Lease sriov-operator also
/// reconciles the SriovOperatorConfig named default. Each setting is a flag and an environment
/// variable. The flag wins.
#[derive(Debug, clap::Args)]
pub(crate) struct RunCommand {
    #[command(flatten)]
    settings: Settings,
}

impl RunCommand {
    /// Runs until a signal or a failure.
    pub(crate) fn run(self) -> Result<()> {
        let settings = self.settings.checked()?;
        process::runtime()?.block_on(process::operator::run(Arc::new(settings)))
    }
}
