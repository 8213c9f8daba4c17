//! Fills a [`Cluster`] from whole objects, as `kubectl get -o yaml` prints them.

use k8s_openapi::api::core::v1::{ConfigMap, Node};
use kube::core::ObjectMeta;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;

use super::{
    Cluster, ReportedState,
    daemon_settings::DaemonSettings,
    host_report::HostReport,
    ignored_object::IgnoredObject,
    nic_selector::Nic,
    operating_system::OperatingSystem,
    pool::Pool,
    rollout_settings::RolloutSettings,
    supported_nics::{CONFIG_MAP, NicIds},
};
use crate::{
    api::{
        DAEMON_AWAY_UNTIL, DEFAULT_CONFIG_NAME, KEEP_STATE_UNTIL, SriovNetworkNodePolicy,
        SriovNetworkPoolConfigSpec, SriovOperatorConfigSpec, annotations::EXTERNAL_DRAINER,
    },
    base::field_error::decode_field,
};

#[derive(Default, Deserialize)]
#[serde(default)]
struct ObjectHead {
    kind: String,
    metadata: ObjectMeta,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ReportedNodeState {
    status: ReportedState,
}

/// Returns true if a node state is only kept, so that nobody finishes the work that it reports.
fn is_daemon_gone(state: &Value) -> bool {
    let annotations = &state["metadata"]["annotations"];
    annotations[KEEP_STATE_UNTIL].is_string() && annotations[DAEMON_AWAY_UNTIL].is_null()
}

fn host_report(state: &Value, nics: &[Nic]) -> HostReport {
    let mode = |part: &str| state[part]["system"]["rdmaMode"].as_str();
    let has_managed_mode = mode("spec").is_some_and(|mode| !mode.is_empty());
    HostReport::new(mode("status"), has_managed_mode, nics, || {
        Vec::deserialize(&state["status"]["interfaces"]).unwrap_or_default()
    })
}

impl Cluster {
    /// Adds a node, or an object of the operator's `namespace`: a node state, a policy, a pool, the
    /// config or the ConfigMap with the supported NICs. Ignores other objects. Returns the objects
    /// that are ignored because they are invalid.
    pub fn insert_object(&mut self, object: &Value, namespace: &str) -> Vec<IgnoredObject> {
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        let head: ObjectHead = match decode("object", name, object) {
            Ok(head) => head,
            Err(ignored) => return vec![ignored],
        };
        let is_managed = head.metadata.namespace.as_deref() == Some(namespace);
        let annotations = head.metadata.annotations.unwrap_or_default();
        let annotation = |key: &str| annotations.get(key).map(String::as_str);
        let result = match head.kind.as_str() {
            "Node" => decode("Node", name, object).map(|node: Node| {
                let labels = node
                    .metadata
                    .labels
                    .iter()
                    .flatten()
                    .map(|(key, value)| (key.as_str(), value.as_str()));
                let provider_id = node.spec.and_then(|spec| spec.provider_id);
                self.insert_node(name, labels, &provider_id.unwrap_or_default());
                if let Some(info) = node.status.and_then(|status| status.node_info) {
                    self.set_operating_system(name, OperatingSystem::parse(&info.os_image));
                }
            }),
            "SriovNetworkNodeState" if is_managed => decode("SriovNetworkNodeState", name, object)
                .map(|state: ReportedNodeState| {
                    self.insert_state(name, state.status);
                    let host = host_report(object, self.nics(name).unwrap_or_default());
                    self.set_host(name, &host);
                    self.set_externally_drained(name, annotation(EXTERNAL_DRAINER) == Some("true"));
                    if is_daemon_gone(object) {
                        self.in_progress.remove(name);
                    }
                }),
            "SriovNetworkNodePolicy" if is_managed => {
                match decode_field::<SriovNetworkNodePolicy>("", object) {
                    Ok(policy) => self.insert_policy(&policy),
                    Err(error) => Err(IgnoredObject {
                        kind: "SriovNetworkNodePolicy",
                        name: name.to_owned(),
                        error,
                    }),
                }
            }
            "SriovNetworkPoolConfig" if is_managed => {
                let spec = Option::<SriovNetworkPoolConfigSpec>::deserialize(&object["spec"]);
                let spec = spec.map(Option::unwrap_or_default);
                let pool = spec.ok().and_then(|spec| Pool::new(name, &spec));
                self.set_pool(name, pool.map(|pool| pool.with_annotations(&annotations)));
                Ok(())
            }
            "SriovOperatorConfig" if is_managed && name == DEFAULT_CONFIG_NAME => {
                let spec = SriovOperatorConfigSpec::deserialize(&object["spec"]);
                self.set_daemon_settings(DaemonSettings::from(&spec.unwrap_or_default()));
                self.set_config_canaries(RolloutSettings::of_config(annotation).canary.is_some());
                Ok(())
            }
            "ConfigMap" if is_managed && name == CONFIG_MAP => {
                match decode("ConfigMap", name, object) {
                    Ok(ConfigMap { data, .. }) => {
                        let (ids, ignored) = NicIds::parse(&data.unwrap_or_default());
                        self.set_nic_ids(ids);
                        return ignored;
                    }
                    Err(ignored) => Err(ignored),
                }
            }
            _ => Ok(()),
        };
        result.err().into_iter().collect()
    }
}

fn decode<T: DeserializeOwned>(
    kind: &'static str,
    name: &str,
    object: &Value,
) -> Result<T, IgnoredObject> {
    decode_field("", object).map_err(|error| IgnoredObject {
        kind,
        name: name.to_owned(),
        error,
    })
}
