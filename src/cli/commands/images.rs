//! `sriov-operator images`: prints the images that this version deploys, for mirrors and air-gapped
//! sites.

use anyhow::Result;

use crate::cli::{
    input::files::images::DeployedImage,
    output::{self, ReportFormat},
};

/// Print the images that this version deploys.
///
/// To use a mirror, copy the images, and set images.* of the chart to the copies.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  kubectl sriov images\n  kubectl sriov images --output json")]
pub(crate) struct ImagesCommand {
    /// Format of the list. JSON and YAML contain the repository, the tag and the digest of each
    /// image.
    #[arg(short, long, value_enum, default_value_t)]
    output: ReportFormat,
}

impl ImagesCommand {
    pub(crate) fn run(&self) -> Result<()> {
        let images = DeployedImage::all()?;
        let lines = images.iter().flat_map(|image| [image.image.as_str(), "\n"]);
        let text = || Ok(lines.collect());
        output::report(&mut output::stdout(), self.output, &images, text).map(drop)
    }
}
