//! The images without which a component cannot be deployed.

use super::Component;
use crate::{
    api::{SriovOperatorConfigSpec, features::Feature},
    settings::{AdmissionServing, Settings},
};

impl Component {
    /// Returns the variables of the images that the component needs, but that are not set.
    pub(crate) fn missing_images(
        self,
        config: &SriovOperatorConfigSpec,
        settings: &Settings,
    ) -> Vec<&'static str> {
        let images = &settings.components.images;
        let is_dedicated = settings.components.serving == AdmissionServing::Dedicated;
        let has_gate = config
            .features()
            .is_enabled(Feature::BlockDevicePluginUntilConfigured);
        let daemon = (&images.config_daemon, "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE");
        let plugin = (&images.device_plugin, "SRIOV_DEVICE_PLUGIN_IMAGE");
        let needed: &[_] = match self {
            _ if !self.is_enabled(config) => &[],
            Self::OperatorWebhook if is_dedicated => {
                &[(&images.operator_webhook, "SRIOV_NETWORK_WEBHOOK_IMAGE")]
            }
            Self::Injector if is_dedicated => {
                &[(&images.injector, "NETWORK_RESOURCES_INJECTOR_IMAGE")]
            }
            Self::ConfigDaemon => &[
                daemon,
                (&images.sriov_cni, "SRIOV_CNI_IMAGE"),
                (&images.infiniband_cni, "SRIOV_INFINIBAND_CNI_IMAGE"),
            ],
            Self::DevicePlugin if has_gate => &[daemon, plugin],
            Self::DevicePlugin => &[plugin],
            Self::MetricsExporter => &[
                (&images.metrics_exporter, "METRICS_EXPORTER_IMAGE"),
                (
                    &images.kube_rbac_proxy,
                    "METRICS_EXPORTER_KUBE_RBAC_PROXY_IMAGE",
                ),
            ],
            Self::OperatorWebhook | Self::Injector | Self::MachineConfig => &[],
        };
        let missing = needed.iter().filter(|(image, _)| image.is_empty());
        missing.map(|(_, variable)| *variable).collect()
    }
}
