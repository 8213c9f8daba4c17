//! The nodes whose changes wait, and why. The conditions show the present holds. A prediction, and
//! a node without conditions, need the decision of the operator, which the commands compute with
//! its functions.

use std::collections::BTreeMap;

use anyhow::Result;
use jiff::Timestamp;
use serde::Serialize;

use super::planner::NodeStatePlanner;
use crate::{
    api::{
        SriovNetworkNodePolicy, SriovNetworkNodeStateSpec, SriovNetworkPoolConfig,
        SriovOperatorConfig, condition_reason::POLICY_DOES_NOT_FIT,
    },
    base::time,
    cli::snapshot::{
        cluster_state::ClusterState,
        judged_node::{NodeContext, stored_verdict},
        operator_settings,
        part::Part,
        reader::FactReader,
    },
    rules::{
        model::{
            ParsedPolicy,
            pool::{Pool, selecting_pools},
        },
        node_state::hash_spec,
        rollout::{
            change::next::{ComparedNode, NextChange, SpecEffect},
            hold::{
                HoldDecision, NodeWait, RolloutInput, RolloutMember, decide_rollout,
                rollout_settings,
            },
            plugin_map::{PluginEdit, PluginMaps},
            stored::{NodeStateSummary, StoredPool},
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
}

impl HeldGroup {
    pub(crate) fn has_node(&self, node: &str) -> bool {
        self.nodes
            .binary_search_by(|held| (**held).cmp(node))
            .is_ok()
    }

    /// Groups nodes by their holds.
    pub(crate) fn all<'a>(nodes: impl IntoIterator<Item = (&'a str, &'a NodeWait)>) -> Vec<Self> {
        let mut groups: BTreeMap<(&str, &str), Vec<String>> = BTreeMap::new();
        for (name, hold) in nodes {
            let group = groups.entry((hold.reason.as_str(), &*hold.text));
            group.or_default().push(name.to_owned());
        }
        groups
            .into_iter()
            .map(|((reason, text), mut nodes)| {
                nodes.sort_unstable();
                Self {
                    reason,
                    text: text.to_owned(),
                    nodes,
                }
            })
            .collect()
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

/// Decides which nodes wait. Reads the nodes only if an annotation or an invalid policy can hold
/// them.
pub(crate) async fn read(reader: &FactReader<'_>) -> Result<HoldsByNode> {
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
        return Ok(HoldsByNode::new());
    }
    // The default settings are enough, because no setting affects a hold.
    let settings = operator_settings::assume(&reader.cluster.namespace, &GivenSettings::default())?;
    let mut state = ClusterState::new(settings);
    let parts = [NODE_PARTS.as_slice(), &PARTS].concat();
    reader
        .for_each_of(&parts, |object| state.insert(&object))
        .await
        .required()?;
    Ok(decide_holds(&state, time::now()))
}

/// Returns true if the condition of a policy says that a node does not get it.
fn is_refused(policy: &SriovNetworkNodePolicy) -> bool {
    let mut conditions = policy.status.iter().flat_map(|status| &status.conditions);
    conditions.any(|condition| condition.reason == POLICY_DOES_NOT_FIT)
}

/// Predicts which nodes wait, by reason.
pub(crate) fn find(state: &ClusterState, now: Timestamp) -> Vec<HeldGroup> {
    let holds = decide_holds(state, now);
    HeldGroup::all(holds.iter().map(|(name, hold)| (&**name, hold)))
}

fn decide_holds(state: &ClusterState, now: Timestamp) -> HoldsByNode {
    let pools = state.pools();
    let planner = NodeStatePlanner::new(state);
    let mut names: Vec<&str> = state.cluster.nodes().names().collect();
    names.sort_unstable();
    let members: Vec<RolloutMember<'_>> = names
        .into_iter()
        .filter_map(|name| member(state, &planner, &pools, name, now))
        .collect();
    let input = RolloutInput {
        pools: &pools,
        config: &rollout_settings(Some(&state.config())),
        members: &members,
        is_complete: true,
        now,
    };
    decide_rollout(&input, &mut state.trials.clone())
        .nodes
        .into_iter()
        .filter_map(|(name, decision)| match decision {
            HoldDecision::Hold { hold, .. } => Some((name.to_owned(), hold.into())),
            HoldDecision::Release { .. } => None,
        })
        .collect()
}

/// Returns a node with its next change, as it is after the waits for everything that is missing.
fn member<'a>(
    state: &ClusterState,
    planner: &NodeStatePlanner<'_>,
    pools: &[Pool],
    name: &'a str,
    now: Timestamp,
) -> Option<RolloutMember<'a>> {
    let node = state.nodes.get(name)?;
    let stored = state.node_state(name);
    let unknown = NodeStateSummary::unknown();
    let known = stored.unwrap_or(&unknown);
    let own_pools = selecting_pools(pools, |key| node.labels.get(key));
    let mut member = stored_verdict(node, known, NodeContext::default(), now).rollout_member(
        name,
        node,
        known,
        Some(own_pools),
        &state.cluster,
    );
    let Some(selected) = planner.selected(name) else {
        return stored.map(|_| member);
    };
    let stored_spec = state.node_state_spec(name);
    let plan = selected.plan(stored_spec);
    let plugin_config = PluginMaps::new(&state.plugins).get(name);
    let plugin_edit = plan.resources.as_ref().and_then(|resources| {
        PluginEdit::of_resources(name, resources, Some(plugin_config?), false)
    });
    let compared = ComparedNode {
        node,
        stored,
        selected: &selected,
        spec: &plan.spec,
        spec_hash: hash_spec(&plan.spec),
        is_drifted: false,
        has_other_plugin_config: stored.is_some() && plugin_edit.is_some(),
        lack_of_room: None,
        can_be_held: true,
        mode: planner.mode(name, &plan.spec).map(|choice| choice.mode),
        wait: None,
    };
    let next = compared.next_change();
    member.node.change = next.pending();
    member.content = compared.content(&next, &state.cluster);
    if next != NextChange::Spec {
        member.origin = compared
            .new_origin(None, pools, !known.nics.is_empty())
            .into();
    } else if let (Some(change), Some(reported)) = (&mut member.node.change, state.reported(name)) {
        let empty = SriovNetworkNodeStateSpec::default();
        let effect = SpecEffect {
            state: known,
            reported,
            stored: stored_spec.unwrap_or(&empty),
            new: &plan.spec,
            is_restoration: member.content.is_restoration,
        };
        change.needs_drain = Some(effect.needs_drain(state.cluster.daemon_settings()));
    }
    Some(member)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        rules::{
            model::rollout_settings::CANARY_NODES,
            rollout::{
                hold::CANARY_SINCE,
                stored::{AWAY_UNTIL, KEEP_UNTIL},
            },
        },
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
        find(&state, "2027-01-15T08:01:00Z".parse().unwrap())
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
