//! The flags and variables of the operator that decide if an object works.

use std::time::Duration;

use crate::settings::{
    ClusterType, ComponentSettings, DEFAULT_RESOURCE_PREFIX, InstallationSettings,
    MISSING_LABEL_DELAY,
};

/// The settings of the operator that admission and the predictions depend on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Installation {
    /// The prefix of resource names. Empty if it is unknown.
    pub(crate) resource_prefix: Box<str>,
    /// The image of the InfiniBand CNI plugin. Empty if it is unknown.
    pub(crate) infiniband_cni_image: Box<str>,
    /// `None` if the platform is unknown.
    pub(crate) cluster_type: Option<ClusterType>,
    /// False if the operator ignores networks outside its namespace.
    pub(crate) networks_in_all_namespaces: bool,
    /// The minor version of the API server at the start of the operator. `None` if it is unknown.
    pub(crate) kubernetes_minor: Option<u32>,
    /// The time for which a node waits for a missing label.
    pub(crate) missing_label_delay: Duration,
    /// True if the settings are known to leave the drains to another controller.
    pub(crate) has_external_drainer: bool,
}

impl Default for Installation {
    fn default() -> Self {
        Self {
            resource_prefix: DEFAULT_RESOURCE_PREFIX.into(),
            infiniband_cni_image: Box::default(),
            cluster_type: None,
            networks_in_all_namespaces: true,
            has_external_drainer: false,
            kubernetes_minor: None,
            missing_label_delay: MISSING_LABEL_DELAY,
        }
    }
}

impl From<&ComponentSettings> for Installation {
    fn from(settings: &ComponentSettings) -> Self {
        Self {
            resource_prefix: settings.resource_prefix.as_str().into(),
            infiniband_cni_image: settings.images.infiniband_cni.as_str().into(),
            cluster_type: Some(settings.cluster_type),
            has_external_drainer: settings.use_external_drainer,
            networks_in_all_namespaces: settings.networks_in_all_namespaces,
            kubernetes_minor: None,
            missing_label_delay: settings.missing_label_delay,
        }
    }
}

impl From<&InstallationSettings> for Installation {
    fn from(settings: &InstallationSettings) -> Self {
        Self {
            resource_prefix: settings
                .resource_prefix
                .as_deref()
                .unwrap_or_default()
                .into(),
            infiniband_cni_image: Box::default(),
            cluster_type: settings.cluster_type,
            has_external_drainer: false,
            networks_in_all_namespaces: settings.networks_in_all_namespaces,
            kubernetes_minor: None,
            missing_label_delay: MISSING_LABEL_DELAY,
        }
    }
}
