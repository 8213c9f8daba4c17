//! What the administrator wants, as plain data. The checks compute from it what each server should
//! get.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use jiff::{SignedDuration, Timestamp, Unit};

use super::{
    actors::nic::{INTEL, MAX_MTU, Nic},
    objects::RESOURCE_PREFIX,
};
use crate::base::time;

/// The zone of a node without the label. No pool selects such a node.
pub(super) const NO_ZONE: &str = "";

#[derive(Clone, Debug, Default, PartialEq)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "the settings are independent"
)]
pub(super) struct Intent {
    /// The policies by number. A higher number overrides a lower one.
    pub(super) policies: BTreeMap<usize, Policy>,
    /// The number of a policy whose object has a slip. The administrator still wants the settings
    /// in `policies`.
    pub(super) slip: Option<(usize, Slip)>,
    /// The pools by name. A pool selects the zone with its name, and the pool `all` selects every
    /// node.
    pub(super) pools: BTreeMap<&'static str, Pool>,
    /// The annotations of the config.
    pub(super) holds: Holds,
    pub(super) disables_drain: bool,
    pub(super) disables_firmware_plugin: bool,
    /// Only scripts use this mode.
    pub(super) uses_systemd: bool,
    /// The zone of each node.
    pub(super) zones: BTreeMap<String, &'static str>,
    pub(super) cordoned: BTreeSet<String>,
    /// The nodes whose pods a PodDisruptionBudget protects.
    pub(super) protected: BTreeSet<String>,
    pub(super) pauses_machine_pool: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Policy {
    pub(super) nodes: NodeChoice,
    /// The name of the PF. `None` selects all NICs of Intel.
    pub(super) nic: Option<&'static str>,
    pub(super) settings: NicSettings,
}

/// An edit with which a policy cannot work on any server.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Slip {
    /// The field that the messages must name.
    pub(super) field: &'static str,
    /// A JSON merge patch for the spec.
    pub(super) patch: &'static str,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum NodeChoice {
    All,
    Zone(&'static str),
    Node(String),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct NicSettings {
    pub(super) num_vfs: u64,
    pub(super) mtu: Option<u64>,
    pub(super) is_vfio: bool,
    pub(super) resource: String,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Pool {
    pub(super) max_unavailable: Option<usize>,
    pub(super) holds: Holds,
    pub(super) uses_dra: bool,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Holds {
    pub(super) is_paused: bool,
    /// The number of canaries, and the time for which they must be ready.
    pub(super) canaries: Option<(usize, &'static str)>,
    pub(super) window: Option<Window>,
}

/// A daily maintenance window. A seed ends before its next day.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Window {
    pub(super) opens: Timestamp,
    pub(super) closes: Timestamp,
    pub(super) holds_all: bool,
}

/// The nodes that share a budget of drains and their canaries.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum NodeGroup {
    WithoutPool,
    Pool(&'static str),
    SeveralPools,
}

pub(super) fn policy_name(number: usize) -> String {
    format!("p{number}")
}

impl Window {
    pub(super) fn just_closed(holds_all: bool) -> Self {
        let closes = (time::now() - SignedDuration::from_mins(1))
            .round(Unit::Minute)
            .unwrap();
        Self {
            opens: closes - SignedDuration::from_hours(1),
            closes,
            holds_all,
        }
    }
}

impl NodeGroup {
    /// Returns the key of the group in the ConfigMap of the trials.
    pub(super) fn key(self) -> &'static str {
        match self {
            Self::Pool(name) => name,
            Self::WithoutPool | Self::SeveralPools => "_default",
        }
    }
}

impl NicSettings {
    pub(super) fn full_resource(&self) -> String {
        format!("{RESOURCE_PREFIX}/{}", self.resource)
    }

    pub(super) fn are_on(&self, nic: &Nic) -> bool {
        nic.num_vfs() == self.num_vfs
            && nic.mtu >= self.mtu.unwrap_or(0)
            && nic.vfs.iter().all(|vf| vf.is_vfio == self.is_vfio)
    }
}

impl Intent {
    pub(super) fn group_of(&self, node: &str) -> NodeGroup {
        if self.zones[node] == NO_ZONE {
            return NodeGroup::WithoutPool;
        }
        let mut pools = self
            .pools
            .keys()
            .filter(|name| ["all", self.zones[node]].contains(name));
        match (pools.next(), pools.next()) {
            (None, _) => NodeGroup::WithoutPool,
            (Some(name), None) => NodeGroup::Pool(name),
            (Some(_), Some(_)) => NodeGroup::SeveralPools,
        }
    }

    pub(super) fn pool_of(&self, node: &str) -> Option<&Pool> {
        match self.group_of(node) {
            NodeGroup::Pool(name) => self.pools.get(name),
            NodeGroup::WithoutPool | NodeGroup::SeveralPools => None,
        }
    }

    /// Returns the number of nodes of this node's group that may drain at the same time.
    pub(super) fn max_unavailable(&self, node: &str) -> usize {
        match self.group_of(node) {
            NodeGroup::WithoutPool => 1,
            NodeGroup::Pool(name) => self.pools[name].max_unavailable.unwrap_or(1),
            NodeGroup::SeveralPools => 0,
        }
    }

    /// Returns the number of canaries of a group, and the time for which they must be ready.
    pub(super) fn canaries(&self, group: NodeGroup) -> Option<(usize, Duration)> {
        let (count, ready_for) = match group {
            NodeGroup::WithoutPool => self.holds.canaries,
            NodeGroup::Pool(name) => self.pools.get(name)?.holds.canaries,
            NodeGroup::SeveralPools => None,
        }?;
        Some((
            count,
            ready_for.parse::<SignedDuration>().unwrap().unsigned_abs(),
        ))
    }

    /// Returns true if a node has canaries, also in one of several pools.
    pub(super) fn has_canaries(&self, node: &str) -> bool {
        match self.group_of(node) {
            NodeGroup::SeveralPools => self.pools.values().any(|it| it.holds.canaries.is_some()),
            group => self.canaries(group).is_some(),
        }
    }

    pub(super) fn uses_dra(&self, node: &str) -> bool {
        self.pool_of(node).is_some_and(|pool| pool.uses_dra)
    }

    /// Returns true if the objects keep a node from the device allocation of its pool. `runs_dra`
    /// is true if the node uses the DRA driver now.
    pub(super) fn blocks_move(&self, node: &str, runs_dra: bool) -> bool {
        if self.group_of(node) == NodeGroup::SeveralPools {
            let names = ["all", self.zones[node]];
            return names
                .iter()
                .any(|name| self.pools[name].uses_dra != runs_dra);
        }
        // A resource has only one DeviceClass.
        let is_mixed = |own: &NicSettings| {
            let mut all = self.policies.values().map(|it| &it.settings);
            all.any(|it| it.resource == own.resource && it.is_vfio != own.is_vfio)
        };
        let mut own = self.policies.values().filter(|it| self.selects(it, node));
        self.disables_drain && self.uses_dra(node) != runs_dra
            || self.uses_dra(node) && own.any(|it| is_mixed(&it.settings))
    }

    /// Returns the annotations of the config and of each pool that selects a node.
    fn holds_of(&self, node: &str) -> impl Iterator<Item = &Holds> {
        let zone = self.zones[node];
        self.pools
            .iter()
            .filter(move |(name, _)| zone != NO_ZONE && ["all", zone].contains(name))
            .map(|(_, pool)| &pool.holds)
            .chain([&self.holds])
    }

    pub(super) fn is_paused(&self, node: &str) -> bool {
        self.holds_of(node).any(|it| it.is_paused)
    }

    /// Returns true if a pause or a window forbids a new spec, or with `is_drain` a new drain.
    pub(super) fn is_held(&self, node: &str, is_drain: bool, at: Timestamp) -> bool {
        let is_closed =
            |it: &Window| (is_drain || it.holds_all) && !(it.opens..it.closes).contains(&at);
        let holds = |it: &Holds| it.is_paused || it.window.as_ref().is_some_and(is_closed);
        self.holds_of(node).any(holds)
    }

    pub(super) fn selects(&self, policy: &Policy, node: &str) -> bool {
        match &policy.nodes {
            NodeChoice::All => true,
            NodeChoice::Zone(zone) => self.zones[node] == *zone,
            NodeChoice::Node(name) => name == node,
        }
    }

    /// Returns the policies that select a NIC. The last one applies.
    fn policies_of<'a>(
        &'a self,
        node: &str,
        nic: &Nic,
    ) -> impl Iterator<Item = (usize, &'a NicSettings)> {
        let selecting = self.policies.iter().filter(move |(_, policy)| {
            self.selects(policy, node)
                && policy
                    .nic
                    .map_or(nic.vendor == INTEL, |name| name == nic.name)
        });
        selecting.map(|(number, policy)| (*number, &policy.settings))
    }

    /// Returns the number and the settings of the policy that applies to a NIC.
    pub(super) fn wanted(&self, node: &str, nic: &Nic) -> Option<(usize, &NicSettings)> {
        self.policies_of(node, nic).last()
    }

    /// Returns the number of devices that a node should offer of each resource.
    pub(super) fn resources(&self, node: &str, nics: &[Nic]) -> BTreeMap<String, u64> {
        let mut counts = BTreeMap::new();
        for (_, wanted) in nics.iter().filter_map(|nic| self.wanted(node, nic)) {
            *counts.entry(wanted.full_resource()).or_default() += wanted.num_vfs;
        }
        counts
    }

    /// Returns true if the step from one intent to the other gives a node no work.
    pub(super) fn has_same_effect(&self, other: &Self, node: &str, nics: &[Nic]) -> bool {
        let allocation = |it: &Self| {
            let is_unclear = it.disables_drain || it.group_of(node) == NodeGroup::SeveralPools;
            (it.uses_dra(node), is_unclear)
        };
        nics.iter()
            .all(|nic| self.wanted(node, nic) == other.wanted(node, nic))
            && allocation(self) == allocation(other)
            && self.disables_firmware_plugin == other.disables_firmware_plugin
    }

    /// Returns true if a policy requests more VFs than a NIC can get.
    pub(super) fn exceeds(&self, node: &str, nics: &[Nic]) -> bool {
        let exceeds = |nic: &Nic| {
            self.policies_of(node, nic)
                .any(|(_, it)| it.num_vfs > nic.total_vfs)
        };
        self.disables_firmware_plugin && nics.iter().any(exceeds)
    }

    /// Returns true if the objects let a node reach its settings without the help of a person.
    pub(super) fn is_feasible(&self, node: &str, nics: &[Nic]) -> bool {
        let mut settings = nics.iter().filter_map(|nic| self.wanted(node, nic));
        settings.all(|(_, it)| it.mtu.is_none_or(|mtu| mtu <= MAX_MTU))
            && !self.exceeds(node, nics)
            && self.slip.is_none()
            && self.max_unavailable(node) > 0
            && !self.protected.contains(node)
            && !self.pauses_machine_pool
    }
}
