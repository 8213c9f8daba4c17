//! Decodes the objects of a cluster or a dump, and names those that are malformed.

use std::collections::BTreeMap;

use k8s_openapi::api::{apps::v1::DaemonSet, core::v1::ConfigMap};
use kube::api::ObjectMeta;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{ClusterState, DecodedNodeState, changed_id, resource_id};
use crate::{
    api::SriovNetworkNodeStateStatus,
    base::{
        field_error::decode_field,
        object::{ObjectTexts as _, is_deleted_in_foreground},
    },
    cli::input::files::workload::namespace_of,
    k8s::apply::is_managed,
    process::default_control_switches,
    rules::{
        inject::{CONFIG_KEY, LoadedControlSwitches, Nad},
        model::{NodeSummary, supported_nics::CONFIG_MAP},
        node::config_daemon::ReportedNode,
        render::{
            CONFIG_DAEMON, CONTROL_SWITCHES, DEVICE_PLUGIN,
            plugin_volume::{PLUGIN_MAPS, PluginVolume},
        },
        rollout::{
            change::plugin_map::{has_only_plugin_configs, is_owned_by_config},
            conditions::StoredVerdict,
            hold::{TRIALS, Trials},
        },
        validate::ResourceKind,
    },
};

impl ClusterState {
    /// Returns false for an object that [`Self::insert`] ignores in each cluster.
    pub(crate) fn depends_on(object: &Value) -> bool {
        let name = object.name();
        match object.kind() {
            "Node"
            | "SriovNetworkNodeState"
            | "NetworkAttachmentDefinition"
            | "ResourceClaim"
            | "ResourceClaimTemplate"
            | "DeviceClass" => true,
            "ConfigMap" => {
                [CONTROL_SWITCHES.name, TRIALS, CONFIG_MAP].contains(&name)
                    || PLUGIN_MAPS.contains(&name)
                    // The state names each malformed ConfigMap of its namespace.
                    || Option::<ObjectMeta>::deserialize(&object["metadata"]).is_err()
            }
            "DaemonSet" => [CONFIG_DAEMON, DEVICE_PLUGIN].contains(&name),
            kind => ResourceKind::parse(kind).is_some(),
        }
    }

    /// Adds an object, if admission reads its kind.
    pub(crate) fn insert(&mut self, object: &Value) {
        let (name, namespace) = (object.name(), namespace_of(object));
        let injector = &self.settings.admission.injector;
        if let Some(changed) = changed_id(object).and_then(|id| self.changed.get_mut(&id)) {
            changed.clone_from(object);
        }
        match object.kind() {
            _ if !Self::depends_on(object) => return,
            "Node" | "SriovNetworkNodeState" if !self.has_nodes => return,
            "SriovNetworkNodePolicy" if is_deleted_in_foreground(object) => return,
            "NetworkAttachmentDefinition" => {
                let nad = Nad::new(&injector.resource_name_keys, |key| object.annotation(key));
                self.nads.insert(namespace, name, nad);
                self.definitions.insert(namespace, name, object);
            }
            "ResourceClaim" | "ResourceClaimTemplate" | "DeviceClass" => self.claims.insert(object),
            "Node" => {
                if let Ok(node) = NodeSummary::deserialize(object) {
                    self.nodes.insert(name.to_owned(), node);
                }
            }
            "ConfigMap" if namespace == self.namespace && name == CONTROL_SWITCHES.name => {
                let text = object["data"][CONFIG_KEY].as_str();
                let loaded =
                    LoadedControlSwitches::parse(text, &default_control_switches(injector));
                self.control_switches = loaded.control_switches;
                self.ignored
                    .extend(loaded.ignored.iter().map(ToString::to_string));
            }
            "ConfigMap" if namespace == self.namespace && PLUGIN_MAPS.contains(&name) => {
                self.insert_plugin_map(name, object);
            }
            "ConfigMap" if namespace == self.namespace && name == TRIALS => {
                self.trials = Trials::deserialize(object).unwrap_or_default();
            }
            "DaemonSet" if namespace == self.namespace && name == CONFIG_DAEMON => {
                let selector = &object["spec"]["template"]["spec"]["nodeSelector"];
                self.daemon_selector = BTreeMap::deserialize(selector).ok();
            }
            "DaemonSet" if namespace == self.namespace && name == DEVICE_PLUGIN => {
                self.plugin_volume = PluginVolume::of(DaemonSet::deserialize(object).ok().as_ref());
            }
            "SriovNetworkNodeState" if namespace == self.namespace => {
                let decoded = self.decode_node_state(name, object);
                let is_added = decoded.summary.is_some();
                self.node_states.insert(name.to_owned(), decoded);
                if is_added {
                    return;
                }
            }
            "ConfigMap" if namespace == self.namespace => {}
            kind => match resource_id(kind, object) {
                Some(id) => drop(self.stored.insert(id, object.clone())),
                None if ResourceKind::parse(kind).is_some() => {}
                None => return,
            },
        }
        let ignored = self.cluster.insert_object(object, &self.namespace);
        self.ignored.extend(ignored.iter().map(ToString::to_string));
    }

    /// Decodes a node state, and names its malformed parts. A mistake in a condition hides no NIC.
    fn decode_node_state(&mut self, name: &str, object: &Value) -> DecodedNodeState {
        let status =
            decode_field::<Option<SriovNetworkNodeStateStatus>>("status", &object["status"]);
        let spec = decode_field("spec", &object["spec"]);
        for error in status.as_ref().err().into_iter().chain(spec.as_ref().err()) {
            self.ignored.push(format!(
                "a part of SriovNetworkNodeState {name} is ignored: {error}"
            ));
        }
        let mut repaired = None;
        if status.is_err() || spec.is_err() {
            let object = repaired.insert(object.clone());
            let kept = spec.as_ref().ok().map(|_| object["spec"].take());
            json_patch::merge(
                object,
                &json!({"spec": kept, "status": {"conditions": null}}),
            );
        }
        let object = repaired.as_ref().unwrap_or(object);
        let status = status.unwrap_or_else(|_| Deserialize::deserialize(&object["status"]).ok());
        let generation = object["metadata"]["generation"].as_i64();
        let reported = status.map(|status| {
            let mut reported = ReportedNode::from(&status);
            reported.is_synced &= !has_unanswered_spec(&status, generation);
            reported
        });
        DecodedNodeState {
            spec: spec.unwrap_or_default(),
            reported,
            summary: self.cluster.add_state(name, object),
        }
    }

    fn insert_plugin_map(&mut self, name: &str, object: &Value) {
        let Ok(map) = ConfigMap::deserialize(object) else {
            return;
        };
        if is_managed(&map.metadata) || is_owned_by_config(&map) || has_only_plugin_configs(&map) {
            self.plugins.push(map);
        } else if name == PLUGIN_MAPS[0] {
            self.warnings.push(format!(
                "the ConfigMap {name} belongs to another program, so no node gets new VFs until \
                 you delete or rename it"
            ));
        }
    }
}

/// Returns true if the conditions of a node state say that its spec is not applied yet.
/// `syncStatus` is still that of the previous spec until the config daemon has read the new one.
fn has_unanswered_spec(status: &SriovNetworkNodeStateStatus, generation: Option<i64>) -> bool {
    let stored = StoredVerdict::read(&status.conditions);
    stored.is_progressing() || stored.generation.is_some() && stored.generation < generation
}
