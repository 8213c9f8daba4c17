//! The metrics exporter, the proxy that controls access to it, and the objects for Prometheus.

use crate::{
    api::features::Feature,
    rules::render::{
        ComponentError, RenderInput, RenderWarning,
        catalog::{APPS, CORE, EXPORTER_SERVICE, MONITORING, RBAC, object},
        definition::{ComponentDefinition, ComponentValues},
    },
};

pub(crate) const DEFINITION: ComponentDefinition = ComponentDefinition {
    name: "metrics-exporter",
    objects: &[
        object(CORE, "ServiceAccount", "metrics-exporter-sa"),
        object(RBAC, "RoleBinding", "sriov-operator-metrics-exporter"),
        object(
            RBAC,
            "ClusterRoleBinding",
            "sriov-operator-metrics-exporter",
        ),
        object(CORE, "Service", EXPORTER_SERVICE),
        object(APPS, "DaemonSet", "sriov-network-metrics-exporter"),
        object(RBAC, "RoleBinding", "sriov-operator-prometheus"),
        object(
            MONITORING,
            "ServiceMonitor",
            "sriov-network-metrics-exporter",
        ),
        object(MONITORING, "PrometheusRule", "sriov-vf-rules"),
    ],
    former_objects: &[
        object(RBAC, "Role", "metrics-exporter-role"),
        object(RBAC, "RoleBinding", "metrics-exporter-rb"),
        object(RBAC, "ClusterRole", "sriov-metrics-kube-rbac-role"),
        object(
            RBAC,
            "ClusterRoleBinding",
            "sriov-metrics-kube-rbac-rolebinding",
        ),
        object(RBAC, "Role", "prometheus-k8s"),
        object(RBAC, "RoleBinding", "prometheus-k8s"),
    ],
    is_enabled: |config| config.features().is_enabled(Feature::MetricsExporter),
    values,
};

fn values(input: &RenderInput<'_>) -> Result<Option<ComponentValues>, ComponentError> {
    let (arguments, warnings) = input.tls().proxy_arguments();
    let values = ComponentValues {
        warnings: warnings.into_iter().map(RenderWarning::ProxyTls).collect(),
        ..ComponentValues::default()
    };
    Ok(Some(values.with("proxy_tls_arguments", arguments)?))
}
