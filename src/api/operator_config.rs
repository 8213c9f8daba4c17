//! `SriovOperatorConfig`: the components that the operator deploys. The operator reads only the
//! object named `default` in its namespace.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use serde_with::skip_serializing_none;

use super::{
    API_VERSION, DEFAULT_CONFIG_NAME,
    condition::{Condition, HOLDING_UPDATE, WAITING_FOR_CORDONS},
    features::Features,
    resource::custom_resource,
};

custom_resource!(
    /// Configures the components that the operator deploys.
    SriovOperatorConfig,
    "sriovoperatorconfigs",
    SriovOperatorConfigSpec,
    SriovOperatorConfigStatus
);

/// Desired state of the operator's components.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SriovOperatorConfigSpec {
    /// Additional environment variables for the container of the config daemon.
    pub config_daemon_env_vars: Option<BTreeMap<String, String>>,
    /// Labels of the nodes on which config daemon and device plugin run. Default: Linux nodes with the label
    /// node-role.kubernetes.io/worker, or all Linux nodes if no node has it.
    pub config_daemon_node_selector: Option<BTreeMap<String, String>>,
    /// The mode of the config daemon. It configures a node in its pod (daemon, the default), or also in systemd services of the host
    /// (systemd).
    #[schemars(extend("enum" = ["daemon", "systemd"]))]
    pub configuration_mode: Option<String>,
    /// If true, the config daemon changes NICs without a drain, which can interrupt pods that use virtual functions.
    pub disable_drain: Option<bool>,
    /// Disabled vendor plugins of the config daemon.
    #[schemars(extend("items" = {"type": "string", "enum": ["mellanox"]}))]
    pub disable_plugins: Option<Vec<String>>,
    /// Enables the webhook that injects network resources into pods.
    pub enable_injector: Option<bool>,
    /// Enables the webhooks that set defaults in the custom resources of this group and validate them.
    pub enable_operator_webhook: Option<bool>,
    /// Not used. The field exists for old objects.
    pub enable_ovs_offload: Option<bool>,
    /// Feature gates by name. Other feature gates have their defaults.
    pub feature_gates: Option<BTreeMap<String, bool>>,
    /// Verbosity of the logs: 0 is info, 1 debug, 2 trace.
    #[schemars(range(min = 0, max = 2))]
    pub log_level: Option<i64>,
    /// If true, the device plugin uses the Container Device Interface.
    #[serde(rename = "useCDI")]
    pub use_cdi: Option<bool>,
}

/// Observed state of the operator's components.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SriovOperatorConfigStatus {
    /// The latest observations of the operator's state.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Not used. The field exists for old objects.
    pub injector: Option<String>,
    /// Not used. The field exists for old objects.
    pub operator_webhook: Option<String>,
}

impl SriovOperatorConfig {
    /// Returns the condition [`HOLDING_UPDATE`] if it is True.
    pub(crate) fn held_update(&self) -> Option<&Condition> {
        self.condition(HOLDING_UPDATE)
            .filter(|it| it.status == "True")
    }

    /// Returns the condition [`WAITING_FOR_CORDONS`] if it is True.
    pub(crate) fn cordon_wait(&self) -> Option<&Condition> {
        self.condition(WAITING_FOR_CORDONS)
            .filter(|it| it.status == "True")
    }
}

impl SriovOperatorConfigSpec {
    /// Returns the feature gates.
    pub fn features(&self) -> Features {
        Features::new(self.feature_gates.iter().flatten())
    }
}

/// Returns the owner reference to the config with this uid.
pub fn owner_reference(uid: &str) -> Value {
    json!({
        "apiVersion": API_VERSION,
        "kind": "SriovOperatorConfig",
        "name": DEFAULT_CONFIG_NAME,
        "uid": uid,
        "controller": true,
        "blockOwnerDeletion": true,
    })
}
