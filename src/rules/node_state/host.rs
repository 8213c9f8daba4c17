//! The host settings of a node, which come from the pool that selects the node.
//!
//! Only a node with a NIC in switchdev mode gets `ovsConfig`. Other nodes keep the field as it is,
//! because each difference reboots a node in systemd mode.

use super::hash_spec;
use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        pool_config::{OtherConfig, default_offload},
    },
    rules::model::{
        Cluster, Node, host_settings::HostSettings, pool::Pool, virtual_nic::is_virtual_machine,
    },
};

/// The parts of a node state on which its next host settings depend.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoredHost {
    pub(crate) settings: HostSettings,
    pub(crate) has_switchdev: bool,
    /// The hash of the spec, if it gets the default of `ovsConfig` only with its next change.
    pub(crate) defers_default: Option<u64>,
}

impl StoredHost {
    pub(crate) fn lacks_default(&self) -> bool {
        self.has_switchdev && self.settings.ovs_config().is_none() && self.defers_default.is_none()
    }
}

/// The desired host settings of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct HostPlan {
    /// The settings of the pool.
    pub(crate) wanted: HostSettings,
    pub(crate) stored: StoredHost,
    /// False on OpenShift, where a MachineConfig has the entries, and with an outdated CRD.
    pub(crate) sets_ovs_config: bool,
}

impl HostPlan {
    /// Sets the host settings of a spec that has its interfaces.
    pub(super) fn apply(&self, spec: &mut SriovNetworkNodeStateSpec) {
        spec.system = Some(self.wanted.to_system());
        let ovs_config = self.ovs_config(spec);
        spec.system.get_or_insert_default().ovs_config = ovs_config;
    }

    fn ovs_config(&self, spec: &SriovNetworkNodeStateSpec) -> Option<OtherConfig> {
        let stored = self.stored.settings.ovs_config();
        if !self.sets_ovs_config {
            return stored.cloned();
        }
        if !spec.has_switchdev() {
            // A node that leaves switchdev mode changes anyway.
            return stored.filter(|_| !self.stored.has_switchdev).cloned();
        }
        if self
            .stored
            .defers_default
            .is_some_and(|hash| hash == hash_spec(spec))
        {
            return stored.cloned();
        }
        Some(
            self.wanted
                .ovs_config()
                .cloned()
                .unwrap_or_else(default_offload),
        )
    }

    /// Returns true if the stored spec needs the default of `ovsConfig` now. No hold delays it,
    /// because the config daemon 1.7 would otherwise reboot the node without hardware offload.
    pub(crate) fn lacks_default(&self) -> bool {
        self.sets_ovs_config && self.stored.lacks_default()
    }

    /// Adds the default of `ovsConfig` to the stored spec, and returns true, if the spec needs it.
    pub(crate) fn add_default(&self, stored: &mut SriovNetworkNodeStateSpec) -> bool {
        let is_needed = self.lacks_default() && stored.ovs_config().is_none();
        if is_needed {
            stored.system.get_or_insert_default().ovs_config = Some(default_offload());
        }
        is_needed
    }
}

/// The host settings that the pools give to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PoolSettings<'a> {
    Desired(&'a HostSettings),
    /// The node keeps its settings for this reason, because a change reboots the node.
    Unchanged(String),
}

/// Returns the host settings of a node. `pools` contains its candidates.
pub(crate) fn find_settings<'a>(
    pools: impl IntoIterator<Item = &'a Pool>,
    cluster: &'a Cluster,
    node: &Node,
) -> PoolSettings<'a> {
    let found = match find_pool(pools, node) {
        Ok(None) => find_pool(named_pools_with_settings(cluster), node),
        found => found,
    };
    match found {
        Ok(Some(pool)) => match pool.host_error() {
            Some(error) => PoolSettings::Unchanged(format!("pool {}: {error}", pool.name())),
            None => PoolSettings::Desired(pool.host()),
        },
        Ok(None) => PoolSettings::Desired(HostSettings::none()),
        Err(why) => PoolSettings::Unchanged(why),
    }
}

pub(crate) fn named_pools_with_settings(cluster: &Cluster) -> impl Iterator<Item = &Pool> {
    cluster.named_pools().filter(|pool| !pool.host().is_empty())
}

/// Returns the one pool that selects a node, or why that is unclear. If no valid pool selects the
/// node, a pool with an invalid selector may be meant for it.
fn find_pool<'a>(
    pools: impl IntoIterator<Item = &'a Pool>,
    node: &Node,
) -> Result<Option<&'a Pool>, String> {
    let mut selecting: Option<&Pool> = None;
    let mut invalid = None;
    for pool in pools {
        if pool.selector_error().is_some() {
            invalid = Some(pool);
        } else if pool.is_match(|key| node.label(key))
            && let Some(other) = selecting.replace(pool)
        {
            let (first, second) = (other.name(), pool.name());
            return Err(format!("pools {first} and {second} both select the node"));
        }
    }
    match (selecting, invalid) {
        (None, Some(pool)) => Err(format!("pool {} has an invalid selector", pool.name())),
        _ => Ok(selecting),
    }
}

/// Returns whether a node has the mode `exclusive` once it has its desired state, if this is known.
pub(crate) fn is_exclusive(cluster: &Cluster, node: &Node) -> Option<bool> {
    let host = cluster.host(node.name());
    let nics = cluster.nics(node.name()).unwrap_or_default();
    // The config daemon of a virtual machine ignores the mode of the pool.
    if is_virtual_machine(nics) {
        return host?.is_exclusive;
    }
    match find_settings(cluster.pool_candidates(&[node]), cluster, node) {
        PoolSettings::Desired(settings) => match settings.rdma_mode() {
            Some(mode) => Some(mode == "exclusive"),
            // The node loses the mode of its former pool, and the default of its host is unknown.
            None if host?.has_managed_mode => None,
            None => host?.is_exclusive,
        },
        PoolSettings::Unchanged(_) => host?.is_exclusive,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{rules::model::installation::Installation, settings::ClusterType};

    fn pool(name: &str, spec: Value) -> Pool {
        Pool::parse(name, &serde_json::from_value(spec).unwrap())
    }

    fn rdma_mode_on(platform: ClusterType, pools: &[Pool]) -> Result<Option<&'static str>, String> {
        let mut cluster = Cluster::default();
        cluster.set_installation(Installation {
            cluster_type: Some(platform),
            ..Installation::default()
        });
        cluster.insert_node("a", [("role", "bm")], "");
        for pool in pools {
            cluster.set_pool(pool.name(), Some(pool.clone()));
        }
        match find_settings(cluster.pools(), &cluster, cluster.nodes().get("a").unwrap()) {
            PoolSettings::Desired(settings) => {
                let mut modes = ["shared", "exclusive"].into_iter();
                Ok(modes.find(|mode| settings.rdma_mode() == Some(mode)))
            }
            PoolSettings::Unchanged(why) => Err(why),
        }
    }

    fn rdma_mode(pools: &[Pool]) -> Result<Option<&'static str>, String> {
        rdma_mode_on(ClusterType::Kubernetes, pools)
    }

    #[test]
    fn a_named_pool_decides_only_for_a_node_without_a_pool_outside_openshift() {
        let named = |name: &str, mode: Option<&str>| {
            pool(
                name,
                json!({"ovsHardwareOffloadConfig": {"name": "w"}, "rdmaMode": mode}),
            )
        };
        let of_role = |role: &str| {
            pool(
                "own",
                json!({"nodeSelector": {"matchLabels": {"role": role}}}),
            )
        };
        let shared = || named("a", Some("shared"));
        for (other, expected) in [
            (of_role("vm"), Ok(Some("shared"))),
            (of_role("bm"), Ok(None)),
            (named("b", None), Ok(Some("shared"))),
            (
                named("b", Some("exclusive")),
                Err("pools a and b both select the node".to_owned()),
            ),
        ] {
            assert_eq!(rdma_mode(&[shared(), other]), expected);
        }
        assert_eq!(rdma_mode_on(ClusterType::OpenShift, &[shared()]), Ok(None));
    }

    #[test]
    fn the_one_pool_that_selects_a_node_decides() {
        let bm = || json!({"matchLabels": {"role": "bm"}});
        let vm = || json!({"matchLabels": {"role": "vm"}});
        let of = |selector: Value, mode: &str| json!({"nodeSelector": selector, "rdmaMode": mode});
        for (pools, expected) in [
            (vec![], Ok(None)),
            (
                vec![pool("a", of(bm(), "exclusive"))],
                Ok(Some("exclusive")),
            ),
            (vec![pool("a", of(vm(), "exclusive"))], Ok(None)),
            (
                vec![pool("a", json!({"rdmaMode": "shared"}))],
                Ok(Some("shared")),
            ),
            (vec![pool("a", json!({"nodeSelector": bm()}))], Ok(None)),
            (
                vec![
                    pool("a", of(vm(), "shared")),
                    pool("b", of(bm(), "exclusive")),
                ],
                Ok(Some("exclusive")),
            ),
        ] {
            assert_eq!(rdma_mode(&pools), expected, "{pools:?}");
        }
    }

    #[test]
    fn a_node_keeps_its_mode_if_the_pools_are_ambiguous() {
        let any = || pool("any", json!({"rdmaMode": "shared"}));
        let other = || pool("other", json!({"rdmaMode": "exclusive"}));
        let broken = || {
            pool(
                "broken",
                json!({"nodeSelector": {"matchExpressions": [{"key": "a", "operator": "Like"}]}}),
            )
        };
        assert_eq!(
            rdma_mode(&[any(), other()]),
            Err("pools any and other both select the node".into())
        );
        assert_eq!(
            rdma_mode(&[broken()]),
            Err("pool broken has an invalid selector".into())
        );
        assert_eq!(rdma_mode(&[broken(), any()]), Ok(Some("shared")));
        assert!(
            broken()
                .selector_error()
                .unwrap()
                .to_string()
                .contains("Like")
        );
    }
}
