//! A parsed `SriovNetworkPoolConfig`: which nodes it selects, how many of them may drain at the
//! same time, the settings of their hosts, and what holds their rollout.

use std::{borrow::Borrow, collections::BTreeMap, sync::Arc};

use super::{
    Node, Nodes, allocation::AllocationMode, host_settings::HostSettings,
    label_selector::ParsedLabelSelector, max_unavailable::MaxUnavailable, other_config,
    rollout_settings::RolloutSettings,
};
use crate::{
    api::{SriovNetworkPoolConfigSpec, annotations::DEVICE_ALLOCATION},
    base::field_error::FieldError,
};

/// The number of nodes that may drain at the same time, without a pool or without `maxUnavailable`.
pub(crate) const DEFAULT_LIMIT: usize = 1;
/// The most comparisons of nodes with pools in [`common_drain_limit`].
const MAX_COMPARISONS: usize = 20_000;

/// A pool that selects nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pool {
    name: Arc<str>,
    selector: Result<ParsedLabelSelector, Vec<FieldError>>,
    max_unavailable: Result<Option<MaxUnavailable>, FieldError>,
    host: HostSettings,
    /// True if `otherConfig` spells its default out, which `host` omits.
    pub(crate) names_default_offload: bool,
    /// The first error of `otherConfig`, which only a pool that bypassed the webhook can have.
    host_error: Option<Box<FieldError>>,
    rollout: Arc<RolloutSettings>,
    allocation: Result<AllocationMode, FieldError>,
    is_named: bool,
}

impl Pool {
    /// Parses a pool. Returns `None` for a pool with OVS hardware offload, because its
    /// MachineConfigPool selects the nodes.
    pub fn new(name: &str, spec: &SriovNetworkPoolConfigSpec) -> Option<Self> {
        Some(Self::parse(name, spec)).filter(|pool| !pool.is_named)
    }

    /// Parses any pool. See [`Self::is_named`] for those that [`Self::new`] omits.
    pub(crate) fn parse(name: &str, spec: &SriovNetworkPoolConfigSpec) -> Self {
        let max_unavailable = spec.max_unavailable.as_ref().map(MaxUnavailable::parse);
        Self {
            name: name.into(),
            selector: ParsedLabelSelector::parse("spec.nodeSelector", spec.node_selector.as_ref()),
            max_unavailable: max_unavailable.transpose(),
            host: HostSettings::of_pool(spec),
            names_default_offload: spec.custom_offload().is_none()
                && spec
                    .ovs_hardware_offload_config
                    .iter()
                    .any(|it| it.other_config.is_some()),
            host_error: spec
                .custom_offload()
                .and_then(|it| other_config::errors(it).next())
                .map(Box::new),
            rollout: RolloutSettings::of_pool(name, |_| None).into(),
            allocation: Ok(AllocationMode::default()),
            is_named: spec.offload_pool().is_some(),
        }
    }

    /// Returns true if the pool names a MachineConfigPool. Outside OpenShift, such a pool gives
    /// only its host settings, to the nodes without another pool.
    pub(crate) fn is_named(&self) -> bool {
        self.is_named
    }

    /// Adds the annotations of the pool.
    #[must_use]
    pub(crate) fn with_annotations(mut self, annotations: &BTreeMap<String, String>) -> Self {
        let annotation = |key: &str| annotations.get(key).map(String::as_str);
        self.rollout = RolloutSettings::of_pool(&self.name, annotation).into();
        self.allocation = AllocationMode::parse(annotation(DEVICE_ALLOCATION));
        self
    }

    pub fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// Returns true if the pool selects a node. `label` returns the value of a label of the node. A
    /// pool with an invalid selector selects no node.
    pub(crate) fn is_match<'l>(&self, label: impl Fn(&str) -> Option<&'l str>) -> bool {
        #[cfg(test)]
        super::work::count();
        self.selector
            .as_ref()
            .is_ok_and(|selector| selector.is_match(label))
    }

    /// Returns the keys of the labels that the selector reads.
    pub(crate) fn label_keys(&self) -> impl Iterator<Item = &str> {
        self.selector.iter().flat_map(ParsedLabelSelector::keys)
    }

    /// Returns the keys that each selected node has, with their allowed values. Without values,
    /// each value is allowed.
    pub(crate) fn required_labels(&self) -> impl Iterator<Item = (&str, &[String])> {
        self.selector
            .iter()
            .flat_map(ParsedLabelSelector::required_labels)
    }

    /// Returns the first error of an invalid selector.
    pub(crate) fn selector_error(&self) -> Option<&FieldError> {
        self.selector.as_ref().err()?.first()
    }

    /// Describes an invalid selector, for an Event and a condition.
    pub(crate) fn selector_problem(&self) -> Option<String> {
        let error = self.selector_error()?;
        Some(format!("the pool selects no node: {error}"))
    }

    pub(crate) fn selected_nodes<'n>(&self, nodes: &'n Nodes) -> impl Iterator<Item = &'n Node> {
        nodes
            .with_rarest(self.required_labels())
            .into_iter()
            .filter(|node| self.is_match(|key| node.label(key)))
    }

    /// Returns how many nodes may drain at the same time, or the error of an invalid value.
    /// `size` counts the nodes of the pool, which only a percentage needs.
    pub(crate) fn drain_limit(&self, size: impl FnOnce() -> usize) -> Result<usize, &FieldError> {
        match &self.max_unavailable {
            Ok(None) => Ok(DEFAULT_LIMIT),
            Ok(Some(MaxUnavailable::Nodes(count))) => Ok(*count),
            Ok(Some(percentage)) => Ok(percentage.node_count(size())),
            Err(error) => Err(error),
        }
    }

    /// Returns true if the pool sets `maxUnavailable`.
    pub(crate) fn has_limit(&self) -> bool {
        self.max_unavailable != Ok(None)
    }

    /// Returns the mode that the nodes should have.
    pub(crate) fn allocation(&self) -> Result<AllocationMode, &FieldError> {
        self.allocation.as_ref().copied()
    }

    pub(crate) fn host_error(&self) -> Option<&FieldError> {
        self.host_error.as_deref()
    }

    pub(crate) fn host(&self) -> &HostSettings {
        &self.host
    }

    /// Returns true if the pool can hold the changes of nodes. A pool that allows no drain also
    /// holds them if its selector is invalid, because its nodes would drain as nodes without a
    /// pool.
    pub(crate) fn can_hold(&self) -> bool {
        // With 100 nodes, only 0 and 0% allow no drain.
        let allows_no_drain = || self.drain_limit(|| 100).is_ok_and(|limit| limit == 0);
        self.rollout.can_hold() || (self.selector.is_err() && allows_no_drain())
    }

    /// Returns the annotations that hold the rollout.
    pub fn rollout(&self) -> &Arc<RolloutSettings> {
        &self.rollout
    }
}

/// Returns the indexes of the pools that select a node. `label` returns the value of a label of the
/// node.
pub(crate) fn selecting_pools<'l>(
    pools: &[impl Borrow<Pool>],
    label: impl Fn(&str) -> Option<&'l str>,
) -> Vec<usize> {
    let pools = pools.iter().map(Borrow::borrow).enumerate();
    let selecting = pools.filter(|(_, pool)| pool.is_match(&label));
    selecting.map(|(index, _)| index).collect()
}

/// Returns how many of the `drained` nodes drain at the same time. Returns `None` if the nodes have
/// different limits, if they may not drain, or if the answer takes too long. `nodes` contains all
/// nodes of the cluster.
pub(crate) fn common_drain_limit(
    pools: &[&Pool],
    nodes: &Nodes,
    drained: &[&Node],
) -> Option<usize> {
    if drained.len().saturating_mul(pools.len()) > MAX_COMPARISONS {
        return None;
    }
    let selecting = |node: &&Node| selecting_pools(pools, |key| node.label(key));
    let mut groups = drained.iter().map(selecting);
    let group = groups.next()?;
    if groups.any(|other| other != group) {
        return None;
    }
    let pool = match group[..] {
        [] => return Some(DEFAULT_LIMIT),
        [index] => pools.get(index)?,
        _ => return None,
    };
    let limit = pool.drain_limit(|| pool.selected_nodes(nodes).count());
    limit.ok().filter(|limit| *limit > 0)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::rules::model::Cluster;

    fn pool(rack: &str, max_unavailable: &Value) -> Pool {
        let selector = json!({"matchLabels": {"rack": rack}});
        let spec = json!({"nodeSelector": selector, "maxUnavailable": max_unavailable});
        Pool::new(rack, &serde_json::from_value(spec).unwrap()).unwrap()
    }

    #[test]
    fn nodes_have_a_common_limit_if_they_belong_to_the_same_pool() {
        let mut cluster = Cluster::default();
        for number in 0..10 {
            let rack = ["a", "b"][number % 2];
            cluster.insert_node(&format!("n{number}"), [("rack", rack)], "");
        }
        let limit = |pools: &[Pool], drained: &[&str]| {
            let pools: Vec<&Pool> = pools.iter().collect();
            let drained: Vec<&Node> = drained
                .iter()
                .filter_map(|name| cluster.nodes().get(name))
                .collect();
            common_drain_limit(&pools, cluster.nodes(), &drained)
        };
        let one_rack = &["n0", "n2"][..];
        let both_racks = &["n0", "n1"][..];
        assert_eq!(limit(&[], both_racks), Some(1));
        assert_eq!(limit(&[], &[]), None);
        for (max_unavailable, expected) in [
            (json!(2), Some(2)),
            (json!("60%"), Some(3)),
            (Value::Null, Some(1)),
            (json!("100%"), Some(5)),
            (json!(0), None),
            (json!("x"), None),
        ] {
            let pools = [pool("a", &max_unavailable)];
            assert_eq!(limit(&pools, one_rack), expected, "{max_unavailable}");
            assert_eq!(limit(&pools, both_racks), None, "{max_unavailable}");
        }
        let same = [pool("a", &json!(2)), pool("a", &json!(2))];
        assert_eq!(limit(&same, one_rack), None, "two pools select the nodes");
    }
}
