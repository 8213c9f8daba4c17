//! The images that this version deploys.
//!
//! The list is the section `images` of the chart's `values.yaml`, so that the commands and the
//! chart cannot differ.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::{rules::model::image_name::ImageName, settings::Images};

/// The values of the chart.
const VALUES: &str = include_str!("../../../../deploy/chart/values.yaml");
/// The keys below `images`, in the order in which the command prints them.
const NAMES: &[&str] = &[
    OPERATOR,
    "sriovConfigDaemon",
    "sriovCni",
    "ibSriovCni",
    "ovsCni",
    "rdmaCni",
    "sriovDevicePlugin",
    "metricsExporter",
    "metricsExporterKubeRbacProxy",
];
/// The operator's own image. A build from source has a default name.
const OPERATOR: &str = "operator";

/// An image that this version deploys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeployedImage {
    /// The value of the chart below `images`.
    pub name: &'static str,
    /// The complete reference, as Kubernetes uses it.
    pub image: String,
    /// The repository, without tag and digest.
    pub repository: String,
    /// The tag.
    pub tag: Option<String>,
    /// The digest of all platforms together, if it is known.
    pub digest: Option<String>,
}

impl DeployedImage {
    /// Every image that the chart deploys by default.
    pub fn all() -> Result<Vec<Self>> {
        #[derive(Deserialize)]
        struct Values {
            images: BTreeMap<String, String>,
        }
        let mut values: Values =
            serde_saphyr::from_str(VALUES).context("failed to read the values of the chart")?;
        NAMES
            .iter()
            .map(|&name| {
                let image = values
                    .images
                    .remove(name)
                    .with_context(|| format!("the chart has no images.{name}"))?;
                if name == OPERATOR && image.is_empty() {
                    let built = concat!("sriov-operator:", env!("CARGO_PKG_VERSION"));
                    return Ok(Self::new(name, built.to_owned()));
                }
                Ok(Self::new(name, image))
            })
            .collect()
    }

    fn new(name: &'static str, image: String) -> Self {
        let parts = ImageName::parse(&image);
        Self {
            name,
            repository: parts.repository.to_owned(),
            tag: parts.tag.map(str::to_owned),
            digest: parts.digest.map(str::to_owned),
            image,
        }
    }
}

/// Returns the images that this version deploys, as settings.
pub(crate) fn default_images() -> Result<Images> {
    let deployed = DeployedImage::all()?;
    let image = |name: &str| {
        let found = deployed.iter().find(|image| image.name == name);
        found.map_or_default(|found| found.image.clone())
    };
    Ok(Images {
        config_daemon: image("sriovConfigDaemon"),
        sriov_cni: image("sriovCni"),
        infiniband_cni: image("ibSriovCni"),
        ovs_cni: image("ovsCni"),
        rdma_cni: image("rdmaCni"),
        device_plugin: image("sriovDevicePlugin"),
        operator_webhook: image(OPERATOR),
        injector: image(OPERATOR),
        metrics_exporter: image("metricsExporter"),
        kube_rbac_proxy: image("metricsExporterKubeRbacProxy"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_deployed_image_has_a_tag() {
        for image in DeployedImage::all().unwrap() {
            let tag = image.tag.unwrap_or_default();
            assert!(!tag.is_empty() && tag != "latest", "{}", image.image);
            let digest = image.digest.as_deref().unwrap_or("sha256:");
            assert!(digest.starts_with("sha256:"), "{}", image.image);
        }
    }

    #[test]
    fn every_setting_has_a_default_image() {
        let images = serde_json::to_value(default_images().unwrap()).unwrap();
        for (name, image) in images.as_object().unwrap() {
            assert_ne!(image, "", "{name}");
        }
    }

    #[test]
    fn a_reference_has_up_to_three_parts() {
        for (reference, repository, tag, digest) in [
            ("a.example/b", "a.example/b", None, None),
            ("a.example:5000/b", "a.example:5000/b", None, None),
            ("a.example:5000/b:1", "a.example:5000/b", Some("1"), None),
            ("a/b:1@sha256:0", "a/b", Some("1"), Some("sha256:0")),
            ("a/b@sha256:0", "a/b", None, Some("sha256:0")),
        ] {
            let image = DeployedImage::new("sriovCni", reference.to_owned());
            assert_eq!(image.repository, repository);
            assert_eq!(image.tag.as_deref(), tag);
            assert_eq!(image.digest.as_deref(), digest);
            assert_eq!(image.image, reference);
        }
    }
}
