//! Settings of the components that the operator deploys. Their templates read these structs.

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use clap::ArgAction;
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use serde::Serialize;

use super::{
    admission::{FailurePolicy, deployed_name},
    daemon_sets::{DaemonSetSettings, daemon_sets},
    values::{
        List, PolicyPort, absolute_path, boolean, directory, dns_label, dns_subdomain, duration,
        image, labels, list, minutes, named_nic, network_policy_peers, policy_port, port,
        positive_duration, webhook_timeout,
    },
};

/// The default of `--missing-label-delay`.
pub(crate) const MISSING_LABEL_DELAY: Duration = Duration::from_secs(120);
/// The default of `--kubelet-root-dir`, and of the kubelet's flag `--root-dir`.
pub(crate) const KUBELET_ROOT_DIR: &str = "/var/lib/kubelet";
/// The port of the Services of the webhooks in each installation, and in the templates.
pub(crate) const SERVICE_PORT: u16 = 443;

/// The platform.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
#[value(rename_all = "lower")]
pub enum ClusterType {
    Kubernetes,
    OpenShift,
}

/// The kind of pods that serve the webhooks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
pub enum AdmissionServing {
    /// The pods of the operator serve the webhooks.
    InProcess,
    /// One DaemonSet per webhook runs `sriov-operator webhook`.
    Dedicated,
}

#[derive(Clone, Debug, Serialize, clap::Args)]
#[command(next_help_heading = "Components")]
pub struct ComponentSettings {
    /// Platform of the cluster.
    #[arg(long, env, value_name = "PLATFORM", value_enum)]
    pub cluster_type: ClusterType,
    /// Prefix of the names of SR-IOV resources, such as openshift.io.
    #[arg(long, env, value_name = "PREFIX", value_parser = dns_subdomain)]
    pub(crate) resource_prefix: String,
    /// Pods that serve the webhooks.
    #[arg(long = "admission-serving", env = "ADMISSION_SERVING")]
    #[arg(value_name = "PODS", default_value = "in-process", value_enum)]
    pub serving: AdmissionServing,
    /// Directory of templates that replace the built-in templates.
    #[arg(long, env, value_name = "PATH")]
    #[serde(skip)]
    pub(crate) templates_dir: Option<PathBuf>,
    /// Value of the annotation release.openshift.io/version.
    #[arg(long, env, value_name = "VERSION")]
    releaseversion: Option<String>,
    /// Another name for --releaseversion. If you set both, --releaseversion applies.
    #[arg(long, env, value_name = "VERSION")]
    release_version: Option<String>,
    /// Pull secrets of all pods that the operator deploys, separated by commas.
    #[arg(long, env, value_name = "NAMES", default_value = "", value_parser = list(dns_subdomain))]
    pub(crate) image_pull_secrets: List<String>,
    /// Tolerations, resources and priority classes of the DaemonSets that the operator deploys, as
    /// YAML or JSON.
    #[arg(long, env, value_name = "MAPPING", default_value = "", value_parser = daemon_sets)]
    pub daemon_sets: DaemonSetSettings,
    /// Directory on the nodes for CNI plugins.
    #[arg(long = "sriov-cni-bin-path", env = "SRIOV_CNI_BIN_PATH")]
    #[arg(value_name = "PATH", default_value = "/var/lib/cni/bin", value_parser = absolute_path)]
    pub(crate) cni_bin_path: String,
    /// Create NetworkAttachmentDefinitions for networks outside the namespace of the operator.
    /// Without the ValidatingAdmissionPolicies of the chart, every user who may create a network
    /// then gets root on the nodes.
    #[arg(long, env, value_name = "BOOLEAN", action = ArgAction::Set, default_value = "true", value_parser = boolean)]
    #[serde(skip)]
    pub(crate) networks_in_all_namespaces: bool,
    /// Let another controller drain the nodes.
    #[arg(long, env, value_name = "BOOLEAN", action = ArgAction::Set, default_value = "false", value_parser = boolean)]
    pub(crate) use_external_drainer: bool,
    /// Time in minutes after which the operator deletes the SriovNetworkNodeState of a deleted
    /// node.
    #[arg(long = "stale-node-state-cleanup-delay-minutes")]
    #[arg(env = "STALE_NODE_STATE_CLEANUP_DELAY_MINUTES")]
    #[arg(value_name = "MINUTES", default_value = "30", value_parser = minutes)]
    #[serde(skip)]
    pub(crate) stale_node_state_cleanup_delay: Duration,
    /// Time after which the operator reports a node that makes no progress, for example because its
    /// reboot does not end.
    #[arg(long, env, value_name = "DURATION", default_value = "30m", value_parser = positive_duration)]
    #[serde(skip)]
    pub(crate) node_progress_timeout: Duration,
    /// Image of the DRA driver, for the feature gate draPools. If you set it, the operator needs
    /// the permissions that the chart grants with dra.enabled.
    #[arg(long = "sriov-dra-driver-image", env = "SRIOV_DRA_DRIVER_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    #[serde(skip)]
    pub(crate) dra_driver_image: String,
    /// With true, the API server denies all pods with a network annotation while the injector does
    /// not answer. With false, only the injector's failure policy decides. If you set neither this
    /// flag nor that policy, the API server denies only the pods that would lack their VFs.
    #[arg(long, env, value_name = "BOOLEAN", value_parser = boolean)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(help_heading = "Injector")]
    pub(crate) require_injector: Option<bool>,
    /// Time for which a node keeps its settings, its pool and its holds after you remove one of its
    /// labels. With 0s, removing a label takes effect at once. After a new installation, the
    /// operator waits for your first policy, and then for this time, so that you can create the
    /// other policies and pools.
    #[arg(long, env, value_name = "DURATION", default_value = "2m", value_parser = duration)]
    #[arg(help_heading = "Rollouts")]
    pub(crate) missing_label_delay: Duration,
    /// Directory of the kubelet on the nodes, which is the value of its flag --root-dir.
    #[arg(long, env, value_name = "PATH", default_value = KUBELET_ROOT_DIR)]
    #[arg(value_parser = directory)]
    pub(crate) kubelet_root_dir: String,
    /// NICs that the operator adds once to the ConfigMap supported-nic-ids, separated by commas,
    /// such as "X520=8086 154d 10ed". The OLM bundle sets this list, and has the permissions for
    /// it.
    #[arg(long, env, value_name = "NICS", default_value = "", value_parser = list(named_nic))]
    #[arg(help_heading = "OLM")]
    pub(crate) bundled_nics: List<(String, String)>,
    /// Port of the Services of the webhooks. Only the demo and the tests change it, because an
    /// ordinary user cannot listen on the default port.
    // The name must not end with "port", because the kubelet sets such variables for each Service.
    #[arg(long, env, hide = true, value_name = "PORT", value_parser = port)]
    #[arg(default_value_t = SERVICE_PORT, help_heading = "Injector")]
    pub(crate) port_of_webhook_services: u16,

    /// Port of the API server in the NetworkPolicy of the operator webhook, if a DaemonSet serves
    /// the webhook.
    #[arg(long = "operator-webhook-network-policy-port")]
    #[arg(env = "OPERATOR_WEBHOOK_NETWORK_POLICY_PORT")]
    #[arg(value_name = "PORT", default_value = "6443", value_parser = policy_port)]
    pub(crate) operator_api_server_port: PolicyPort,
    /// Port of the API server in the NetworkPolicy of the injector, if a DaemonSet serves the
    /// injector.
    #[arg(long = "injector-webhook-network-policy-port")]
    #[arg(env = "INJECTOR_WEBHOOK_NETWORK_POLICY_PORT")]
    #[arg(value_name = "PORT", default_value = "6443", value_parser = policy_port)]
    pub(crate) injector_api_server_port: PolicyPort,
    /// Clients that can connect to the DaemonSets of the webhooks: a JSON list, as in ingress.from
    /// of a NetworkPolicy. An empty list means every client.
    #[arg(long, env, value_name = "JSON", default_value = "[]", value_parser = network_policy_peers)]
    pub(crate) webhook_clients: List<NetworkPolicyPeer>,
    /// Clients that can read the metrics of these DaemonSets, in the same form. An empty list means
    /// no client. By default, every client can read them.
    #[arg(long, env, value_name = "JSON", value_parser = network_policy_peers)]
    pub(crate) metrics_clients: Option<List<NetworkPolicyPeer>>,
    #[command(flatten)]
    pub images: Images,
    #[command(flatten)]
    pub(crate) injector_webhook: InjectorWebhook,
    #[command(flatten)]
    pub(crate) metrics_exporter: MetricsExporterSettings,
}

impl ComponentSettings {
    /// Returns the value of the annotation `release.openshift.io/version`, which may be empty.
    pub(crate) fn release_version(&self) -> &str {
        let version = self
            .releaseversion
            .as_deref()
            .or(self.release_version.as_deref());
        version.unwrap_or_default()
    }
}

/// The images of the components. An image may be empty if the component is disabled.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, clap::Args)]
#[command(next_help_heading = "Images")]
pub struct Images {
    /// Config daemon.
    #[arg(long = "sriov-network-config-daemon-image")]
    #[arg(env = "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub config_daemon: String,
    /// SR-IOV CNI plugin.
    #[arg(long = "sriov-cni-image", env = "SRIOV_CNI_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub(crate) sriov_cni: String,
    /// InfiniBand SR-IOV CNI plugin.
    #[arg(
        long = "sriov-infiniband-cni-image",
        env = "SRIOV_INFINIBAND_CNI_IMAGE"
    )]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub(crate) infiniband_cni: String,
    /// OVS CNI plugin. Without an image, the operator does not install the plugin.
    #[arg(long = "ovs-cni-image", env = "OVS_CNI_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub(crate) ovs_cni: String,
    /// RDMA CNI plugin. Without an image, the operator does not install the plugin.
    #[arg(long = "rdma-cni-image", env = "RDMA_CNI_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub(crate) rdma_cni: String,
    /// Device plugin.
    #[arg(long = "sriov-device-plugin-image", env = "SRIOV_DEVICE_PLUGIN_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub(crate) device_plugin: String,
    /// Image of this operator for the DaemonSet of the operator webhook.
    #[arg(long = "sriov-network-webhook-image")]
    #[arg(env = "SRIOV_NETWORK_WEBHOOK_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub(crate) operator_webhook: String,
    /// Image of this operator for the DaemonSet of the injector.
    #[arg(long = "network-resources-injector-image")]
    #[arg(env = "NETWORK_RESOURCES_INJECTOR_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub injector: String,
    /// Metrics exporter.
    #[arg(long = "metrics-exporter-image", env = "METRICS_EXPORTER_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub(crate) metrics_exporter: String,
    /// The kube-rbac-proxy, which controls access to the metrics exporter.
    #[arg(long = "metrics-exporter-kube-rbac-proxy-image")]
    #[arg(env = "METRICS_EXPORTER_KUBE_RBAC_PROXY_IMAGE")]
    #[arg(value_name = "IMAGE", default_value = "", value_parser = image)]
    pub(crate) kube_rbac_proxy: String,
}

/// The webhook configuration of the injector.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, clap::Args)]
#[command(next_help_heading = "Injector")]
pub(crate) struct InjectorWebhook {
    /// Failure policy of the injector. The default is Fail with the feature gate
    /// resourceInjectorMatchCondition, and Ignore without it.
    #[arg(long = "injector-failure-policy", env = "INJECTOR_FAILURE_POLICY")]
    #[arg(value_name = "POLICY", value_enum)]
    pub(crate) failure_policy: Option<FailurePolicy>,
    /// Time for which the API server waits for the injector, from 1s to 30s.
    #[arg(long = "injector-timeout", env = "INJECTOR_TIMEOUT")]
    #[arg(value_name = "DURATION", default_value = "10s", value_parser = webhook_timeout)]
    pub(crate) timeout_seconds: u32,
    /// Namespaces in which the injector changes no pods, separated by commas. It never changes pods
    /// in kube-system and in the namespace of the operator.
    #[arg(
        long = "injector-exempt-namespaces",
        env = "INJECTOR_EXEMPT_NAMESPACES"
    )]
    #[arg(value_name = "NAMES", default_value = "", value_parser = list(dns_label))]
    pub(crate) exempt_namespaces: List<String>,
}

/// The Secret of the metrics exporter, which `sriov-operator cleanup` also needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, clap::Args)]
#[command(next_help_heading = "Metrics exporter")]
pub(crate) struct ExporterSecret {
    /// Secret with the serving certificate of the metrics exporter.
    #[arg(long = "metrics-exporter-secret-name")]
    #[arg(env = EXPORTER_SECRET_NAME)]
    #[arg(value_name = "NAME", default_value = EXPORTER_SECRET, value_parser = dns_subdomain)]
    pub secret_name: String,
}

const EXPORTER_SECRET: &str = "metrics-exporter-cert";
const EXPORTER_SECRET_NAME: &str = "METRICS_EXPORTER_SECRET_NAME";

impl ExporterSecret {
    /// Returns the name. The valid name in a variable of the operator replaces the default.
    pub(crate) fn or_deployed<'a>(&self, variable: impl Fn(&str) -> Option<&'a str>) -> String {
        deployed_name(
            &self.secret_name,
            EXPORTER_SECRET,
            variable(EXPORTER_SECRET_NAME),
        )
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, clap::Args)]
#[command(next_help_heading = "Metrics exporter")]
pub(crate) struct MetricsExporterSettings {
    /// Port of the metrics exporter on each node.
    #[arg(long = "metrics-exporter-port", env = "METRICS_EXPORTER_PORT")]
    #[arg(value_name = "PORT", default_value = "9110", value_parser = port)]
    pub port: u16,
    #[command(flatten)]
    #[serde(flatten)]
    pub secret: ExporterSecret,
    /// SELinux type of the exporter's container, such as spc_t.
    #[expect(clippy::doc_markdown, reason = "the comment is a text of the help")]
    #[arg(
        long = "metrics-exporter-selinux-type",
        env = "METRICS_EXPORTER_SELINUX_TYPE"
    )]
    #[arg(value_name = "TYPE")]
    pub(crate) selinux_type: Option<String>,
    /// Create a ServiceMonitor for the Prometheus operator.
    #[arg(long = "metrics-exporter-prometheus-operator-enabled")]
    #[arg(env = "METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED")]
    #[arg(value_name = "BOOLEAN", action = ArgAction::Set, default_value = "false", value_parser = boolean)]
    pub(crate) prometheus_operator: bool,
    /// Create a PrometheusRule too.
    #[arg(long = "metrics-exporter-prometheus-deploy-rules")]
    #[arg(env = "METRICS_EXPORTER_PROMETHEUS_DEPLOY_RULES")]
    #[arg(value_name = "BOOLEAN", action = ArgAction::Set, default_value = "false", value_parser = boolean)]
    pub(crate) prometheus_rules: bool,
    /// Labels by which your Prometheus selects the ServiceMonitor, such as
    /// {"release":"prometheus"}.
    #[arg(long = "metrics-exporter-service-monitor-labels")]
    #[arg(env = "METRICS_EXPORTER_SERVICE_MONITOR_LABELS")]
    #[arg(value_name = "JSON", default_value = "{}", value_parser = labels)]
    pub(crate) service_monitor_labels: BTreeMap<String, String>,
    /// Labels by which your Prometheus selects the PrometheusRule, in the same form.
    #[arg(long = "metrics-exporter-prometheus-rule-labels")]
    #[arg(env = "METRICS_EXPORTER_PROMETHEUS_RULE_LABELS")]
    #[arg(value_name = "JSON", default_value = "{}", value_parser = labels)]
    pub(crate) prometheus_rule_labels: BTreeMap<String, String>,
    /// ServiceAccount of Prometheus.
    #[arg(long = "metrics-exporter-prometheus-operator-service-account")]
    #[arg(env = "METRICS_EXPORTER_PROMETHEUS_OPERATOR_SERVICE_ACCOUNT")]
    #[arg(value_name = "NAME", default_value = "prometheus-k8s", value_parser = dns_subdomain)]
    pub(crate) prometheus_service_account: String,
    /// Namespace of Prometheus.
    #[arg(long = "metrics-exporter-prometheus-operator-namespace")]
    #[arg(env = "METRICS_EXPORTER_PROMETHEUS_OPERATOR_NAMESPACE")]
    #[arg(value_name = "NAMESPACE", default_value = "monitoring", value_parser = dns_label)]
    pub(crate) prometheus_namespace: String,
}
