//! `sriov-operator webhook`: the admission server of one webhook, for dedicated serving.
//!
//! It reads only what the `ServiceAccount` of that webhook may read, and writes nothing.

use anyhow::Result;

use crate::{
    process::{self, Process, serving::AdmissionServer},
    settings::{InstallationSettings, WebhookSettings},
};

/// Run the admission server of one webhook.
///
/// With dedicated serving, the operator deploys a DaemonSet for each webhook that runs this
/// command. Each setting is a flag and an environment variable. The flag wins.
#[derive(Debug, clap::Args)]
pub(crate) struct WebhookCommand {
    /// The webhook.
    #[arg(long, value_enum)]
    serve: WebhookChoice,
    #[command(flatten)]
    settings: WebhookSettings,
    #[command(flatten)]
    installation: InstallationSettings,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum WebhookChoice {
    /// Sets the defaults of the custom resources and validates them.
    Operator,
    /// Injects network resources into pods.
    Injector,
}

impl WebhookCommand {
    /// Runs until a signal or a failure.
    pub(crate) fn run(self) -> Result<()> {
        let settings = self.settings.checked()?;
        process::runtime()?.block_on(async {
            let mut process =
                Process::start(&settings.process, &settings.admission.injector).await?;
            match self.serve {
                WebhookChoice::Operator => {
                    drop(process.start_cluster_stores((&self.installation).into()));
                }
                WebhookChoice::Injector => {
                    drop(process.start_pod_stores(&settings.admission.injector));
                }
            }
            AdmissionServer::start(&mut process, &settings.admission)?;
            process.run().await
        })
    }
}
