//! The nodes whose changes wait, and why. The conditions show the present holds. For a node without
//! conditions, the commands take the hold from the preview.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::Serialize;

use super::cluster_preview::ClusterPreview;
use crate::{
    api::{
        SriovNetworkNodePolicy, SriovNetworkPoolConfig, SriovOperatorConfig,
        condition_reason::POLICY_DOES_NOT_FIT,
    },
    base::time,
    cli::{
        input::cluster::{FactReader, Part, operator_settings},
        output::join_names,
        preview::state::ClusterState,
    },
    rules::{
        model::ParsedPolicy,
        rollout::{
            hold::rollout_settings,
            stored::StoredPool,
            terms::{NodeWait, WaitReason},
        },
    },
    settings::GivenSettings,
};

pub(crate) type HoldsByNode = BTreeMap<String, NodeWait>;

/// Nodes that wait for the same reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct HeldGroup {
    pub(crate) reason: &'static str,
    /// The reason for people.
    pub(crate) text: String,
    /// Sorted by name.
    pub(crate) nodes: Vec<String>,
    #[serde(skip)]
    wait: NodeWait,
}

impl HeldGroup {
    pub(crate) fn summary(&self) -> String {
        let (count, names) = (self.nodes.len(), join_names(&self.nodes, false));
        format!("{count} of them ({names}): {}", self.text)
    }

    pub(crate) fn wait_reason(&self) -> WaitReason {
        self.wait.reason
    }

    /// Returns the object for which the nodes wait, if the wait has this reason.
    pub(crate) fn object_of(&self, reason: WaitReason) -> Option<&str> {
        self.wait
            .object
            .as_deref()
            .filter(|_| self.wait.reason == reason)
    }

    /// Groups nodes by their holds.
    pub(crate) fn all<'a>(nodes: impl IntoIterator<Item = (&'a str, &'a NodeWait)>) -> Vec<Self> {
        let mut groups = BTreeMap::new();
        for (name, wait) in nodes {
            let reason = wait.reason.as_str();
            let group = groups
                .entry((reason, &wait.text, &wait.object))
                .or_insert_with(|| Self {
                    reason,
                    text: wait.text.to_string(),
                    nodes: Vec::new(),
                    wait: wait.clone(),
                });
            let place = group.nodes.partition_point(|it| **it < *name);
            group.nodes.insert(place, name.to_owned());
        }
        groups.into_values().collect()
    }
}

/// The parts that [`read`] uses twice, so that the reader has to keep them.
pub(crate) const PARTS: [Part; 3] = [Part::Config, Part::POOLS, Part::POLICIES];
/// The parts that [`read`] needs only if a node can be held.
const NODE_PARTS: [Part; 6] = [
    Part::SupportedNics,
    Part::Nodes,
    Part::NodeStates,
    Part::ConfigDaemon,
    Part::PluginConfig,
    Part::Trials,
];

/// Decides which nodes wait.
pub(crate) async fn read(reader: &FactReader<'_>) -> Result<HoldsByNode> {
    let preview = read_preview(reader).await?;
    Ok(preview
        .iter()
        .flat_map(ClusterPreview::holds)
        .map(|(name, hold)| (name.to_owned(), hold.clone()))
        .collect())
}

/// Returns the future of the nodes. Reads them only if an annotation or an invalid policy can hold
/// them.
pub(crate) async fn read_preview(reader: &FactReader<'_>) -> Result<Option<ClusterPreview>> {
    let config: Option<SriovOperatorConfig> = reader.one(Part::Config).await.required()?;
    let pools: Vec<SriovNetworkPoolConfig> = reader.all(Part::POOLS).await.required()?;
    let policies: Vec<SriovNetworkNodePolicy> = reader.all(Part::POLICIES).await.required()?;
    let mut pools = pools.into_iter().map(StoredPool::from);
    let can_hold = rollout_settings(config.as_ref()).can_hold()
        || policies
            .iter()
            .any(|policy| ParsedPolicy::new(policy).is_err() || is_refused(policy))
        || pools.any(|pool| pool.nodes.is_some_and(|pool| pool.can_hold()));
    if !can_hold {
        return Ok(None);
    }
    // The default settings are enough, because no setting affects a hold.
    let settings = operator_settings::assume(&reader.cluster.namespace, &GivenSettings::default())?;
    let mut state = ClusterState::new(settings);
    let parts = [NODE_PARTS.as_slice(), &PARTS].concat();
    reader
        .for_each_of(&parts, |object| state.insert(&object))
        .await
        .required()?;
    Ok(Some(ClusterPreview::new(&state, time::now())))
}

/// Returns true if the condition of a policy says that a node does not get it.
fn is_refused(policy: &SriovNetworkNodePolicy) -> bool {
    let mut conditions = policy.conditions().iter();
    conditions.any(|condition| condition.reason == POLICY_DOES_NOT_FIT)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        api::annotations::{CANARY_NODES, CANARY_SINCE},
        rules::rollout::stored::{AWAY_UNTIL, KEEP_UNTIL},
        testing::{custom_resource_in, node, policy_spec},
    };

    /// Returns the held nodes of a cluster in which `a` is a canary that has not finished, and `b`
    /// and `c` have a change.
    fn held(annotations: &Value) -> Vec<HeldGroup> {
        let settings = operator_settings::assume("sriov", &GivenSettings::default());
        let mut state = ClusterState::new(settings.unwrap());
        let object = |kind: &str, name: &str, annotations: &Value, spec: Value| {
            let mut object = custom_resource_in("sriov", kind, name, spec);
            object["metadata"]["annotations"] = annotations.clone();
            object
        };
        let none = json!({});
        let selector = json!({"sriov": "on"});
        let config = json!({"configDaemonNodeSelector": selector});
        let canaries = json!({CANARY_NODES: "1"});
        state.insert(&object("SriovOperatorConfig", "default", &canaries, config));
        let policy = policy_spec("ens1", &json!({"nodeSelector": selector}));
        state.insert(&object("SriovNetworkNodePolicy", "fast", &none, policy));
        let nic = json!({"name": "ens1", "pciAddress": "0000:18:00.0", "totalvfs": 8});
        for (name, annotations, sync_status) in [
            ("a", annotations, "InProgress"),
            ("b", &none, "Succeeded"),
            ("c", &none, "Succeeded"),
        ] {
            let labels = if name == "a" { &none } else { &selector };
            state.insert(&node(name, labels));
            let mut node_state = object("SriovNetworkNodeState", name, annotations, json!({}));
            node_state["status"] = json!({"syncStatus": sync_status, "interfaces": [nic]});
            state.insert(&node_state);
        }
        let now = "2027-01-15T08:01:00Z".parse().unwrap();
        HeldGroup::all(ClusterPreview::new(&state, now).holds())
    }

    #[test]
    fn no_node_waits_for_a_canary_whose_node_state_is_only_kept() {
        let mut annotations = json!({CANARY_SINCE: "2027-01-15T08:00:00Z"});
        let groups = held(&annotations);
        assert_eq!(groups[0].nodes, ["b", "c"]);
        assert!(groups[0].text.ends_with("change: a"), "{groups:?}");

        annotations[KEEP_UNTIL] = "2027-01-15T08:30:00Z".into();
        let groups = held(&annotations);
        assert_eq!(groups[0].nodes, ["c"]);
        assert!(groups[0].text.ends_with("change: b"), "{groups:?}");
    }

    #[test]
    fn nodes_wait_for_a_canary_whose_config_daemon_is_away() {
        let since = "2027-01-15T08:00:00Z";
        let until = "2027-01-15T08:30:00Z";
        let groups = held(&json!({CANARY_SINCE: since, KEEP_UNTIL: until, AWAY_UNTIL: until}));
        assert_eq!(groups[0].nodes, ["b", "c"]);
    }
}
