//! The names of the objects that the operator deploys. They do not depend on the config and the
//! settings.
//!
//! The operator deletes and watches objects by these names, and its roles contain them. A test
//! compares them with the templates.

use crate::base::object::ObjectName;

pub(super) const fn object(
    api_version: &'static str,
    kind: &'static str,
    name: &'static str,
) -> ObjectName {
    ObjectName {
        api_version,
        kind,
        name,
    }
}

pub(super) const CORE: &str = "v1";
pub(super) const APPS: &str = "apps/v1";
pub(super) const RBAC: &str = "rbac.authorization.k8s.io/v1";
pub(super) const NETWORKING: &str = "networking.k8s.io/v1";
pub(super) const ADMISSION: &str = "admissionregistration.k8s.io/v1";
pub(super) const MONITORING: &str = "monitoring.coreos.com/v1";
pub(super) const MACHINE_CONFIGURATION: &str = "machineconfiguration.openshift.io/v1";

/// The DaemonSet of the config daemon, and the label `app` of its pods.
pub(crate) const CONFIG_DAEMON: &str = "sriov-network-config-daemon";
/// The DaemonSet of the device plugin, and the label `app` of its pods.
pub(crate) const DEVICE_PLUGIN: &str = crate::api::DEVICE_PLUGIN_APP;
/// The Service of the webhooks of the custom resources.
pub(crate) const OPERATOR_SERVICE: &str = "operator-webhook-service";
pub(crate) const INJECTOR_SERVICE: &str = "network-resources-injector-service";
/// The Service of the metrics exporter, which Prometheus calls.
pub(crate) const EXPORTER_SERVICE: &str = "sriov-network-metrics-exporter-service";
/// The mutating and the validating webhook configuration of the custom resources.
pub(crate) const OPERATOR_WEBHOOK_CONFIG: &str = "sriov-operator-webhook-config";
pub(crate) const INJECTOR_WEBHOOK_CONFIG: &str = "network-resources-injector-config";

/// The paths that the webhook configurations name.
pub(crate) const INJECTOR_PATH: &str = "/mutate";
pub(crate) const MUTATING_PATH: &str = "/mutating-custom-resource";
pub(crate) const VALIDATING_PATH: &str = "/validating-custom-resource";

/// The `ConfigMap` that the operator creates with the injector. The operator keeps it if the
/// injector is disabled, and deletes it with the config.
pub const CONTROL_SWITCHES: ObjectName = object(CORE, "ConfigMap", "nri-control-switches");

/// The `ConfigMap` of the device plugins. It has no template, because the controller of the node
/// policies writes it.
pub(crate) const DEVICE_PLUGIN_CONFIG: ObjectName =
    object(CORE, "ConfigMap", "device-plugin-config");
