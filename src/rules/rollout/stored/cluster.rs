//! Fills a [`Cluster`] from stored objects. The caches and the commands call the same functions.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::core::ObjectMeta;
use serde::Deserialize;
use serde_json::Value;

use super::{NodeStateSummary, StoredPool};
use crate::{
    api::{DEFAULT_CONFIG_NAME, SriovOperatorConfig},
    base::field_error::{FieldError, decode_field},
    rules::{
        model::{
            Cluster, IgnoredObject,
            supported_nics::{CONFIG_MAP, NicIds},
        },
        rollout::terms::DaemonReport::{Applied, Differing},
    },
};

impl Cluster {
    /// Adds or replaces a node state.
    pub(crate) fn set_state(&mut self, name: &str, state: &NodeStateSummary) {
        // The last report of a config daemon that is gone would deny `disableDrain` forever.
        let has_daemon = state.written.keep_until.is_none() || state.is_daemon_away();
        self.set_nics(name, &state.nics, state.is_in_progress && has_daemon);
        self.set_succeeded(name, matches!(state.report, Applied | Differing(_)));
        self.set_host(name, &state.details.host);
        self.set_kept_spec(name, state.kept_spec());
        self.set_externally_drained(name, state.view().external);
    }

    /// Decodes a node state, and adds it unless it is malformed.
    pub(crate) fn add_state(&mut self, name: &str, object: &Value) -> Option<NodeStateSummary> {
        let share = |nics| self.share_nics(name, nics);
        let state = NodeStateSummary::decode(&object.to_string(), share).ok()?;
        self.set_state(name, &state);
        Some(state)
    }

    /// Adds a node, or an object of the operator's `namespace`: a node state, a policy, a pool, the
    /// config or the ConfigMap with the supported NICs. Ignores other objects. Returns the objects
    /// that are ignored because they are invalid.
    pub fn insert_object(&mut self, object: &Value, namespace: &str) -> Vec<IgnoredObject> {
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        let mut ignored = Vec::new();
        let kind = object["kind"].as_str().unwrap_or("object");
        let metadata = decode_field::<Option<ObjectMeta>>("metadata", &object["metadata"]);
        let result = match kind {
            "object" => Err(FieldError::malformed("kind")),
            _ if metadata.is_err() => metadata.map(drop),
            "Node" => decode_field("", object).map(|node| self.set_node(name, &node)),
            _ if object["metadata"]["namespace"] != namespace => Ok(()),
            "SriovNetworkNodeState" => {
                let state = self.add_state(name, object);
                state.map(drop).ok_or(FieldError::malformed("status"))
            }
            "SriovNetworkNodePolicy" => {
                decode_field("", object).map(|it| ignored.extend(self.insert_policy(&it).err()))
            }
            "SriovNetworkPoolConfig" => {
                let pool = StoredPool::deserialize(object).ok();
                self.set_pool(name, pool.and_then(|pool| pool.parsed().cloned()));
                Ok(())
            }
            "SriovOperatorConfig" if name == DEFAULT_CONFIG_NAME => {
                self.set_config(&SriovOperatorConfig::deserialize(object).unwrap_or_default());
                Ok(())
            }
            "ConfigMap" if name == CONFIG_MAP => decode_field("", object).map(|map: ConfigMap| {
                let (ids, entries) = NicIds::parse(&map.data.unwrap_or_default());
                self.set_nic_ids(ids);
                ignored = entries;
            }),
            _ => Ok(()),
        };
        let (kind, name) = (kind.into(), name.to_owned());
        ignored.extend(
            result
                .err()
                .map(|error| IgnoredObject { kind, name, error }),
        );
        ignored
    }
}
