//! `sriov-operator crds`: prints the CRDs.

use std::{fs::File, path::PathBuf};

use anyhow::{Context, Result};

use crate::{
    api::crd,
    cli::output::{self, ObjectFormat},
};

/// Print the CRDs.
///
/// Helm does not upgrade CRDs. So before you upgrade the operator, apply the output of this command
/// with kubectl.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Examples:\n  kubectl sriov crds | kubectl apply --server-side --force-conflicts -f -"
)]
pub(crate) struct CrdsCommand {
    /// Format of the CRDs.
    #[arg(short, long, value_enum, default_value_t)]
    output: ObjectFormat,
    /// Write each CRD to a file in this directory.
    #[arg(long, value_name = "DIRECTORY")]
    directory: Option<PathBuf>,
}

impl CrdsCommand {
    pub(crate) fn run(&self) -> Result<()> {
        let Some(directory) = &self.directory else {
            return output::objects(&mut output::stdout(), self.output, &crd::all());
        };
        for crd in crd::all() {
            let plural = crd["spec"]["names"]["plural"].as_str().unwrap_or_default();
            let path = directory.join(format!("sriovnetwork.openshift.io_{plural}.yaml"));
            let mut file = File::create(&path)
                .with_context(|| format!("failed to write {}", path.display()))?;
            output::objects(&mut file, ObjectFormat::Yaml, &[crd])?;
        }
        Ok(())
    }
}
