//! Keeps the settings of NICs that a report omits or shows in a passing state.
//!
//! A config daemon omits a PF whose driver, name or VFs it cannot read. After a boot, it can also
//! report a PF before udev has renamed it, or before another tool has created its VFs. If the spec
//! followed such a report, the config daemon would drain the node and delete the VFs as soon as the
//! PF is back.

use super::{
    ResourceNames,
    comparison::hash_spec,
    desired_state::{NodePlan, NodePlanInput},
    spec_resources::spec_resources,
    unreported_node::selected_interfaces,
    waiting::waiting_nics,
};
use crate::{
    api::{SriovNetworkNodeStateSpec, node_policy::NicSelector, node_state::Interface},
    base::{fingerprint::fingerprint, text::non_empty},
    rules::model::{
        ParsedPolicy,
        nic_selector::{Nic, NicQuery},
    },
};

/// The NICs in the spec of a node state, as far as a report must confirm them. Fingerprints need
/// less memory than the spec.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ConfiguredNics(Box<[ExpectedNic]>);

/// One NIC in a spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ExpectedNic {
    pci_address: u64,
    name: Option<Box<str>>,
    wants_vfs: bool,
    is_switchdev: bool,
    external_vfs: i64,
    /// The fingerprints of its resources.
    resources: Box<[u64]>,
}

impl ExpectedNic {
    fn new(interface: &Interface) -> Self {
        Self {
            pci_address: fingerprint(interface.pci_address.as_str()),
            name: non_empty(interface.name.as_ref()).map(Box::from),
            wants_vfs: interface.num_vfs > Some(0),
            is_switchdev: interface.e_switch_mode.as_deref() == Some("switchdev"),
            external_vfs: external_vfs(interface),
            resources: interface
                .groups()
                .filter_map(|group| group.resource_name.as_deref().map(fingerprint))
                .collect(),
        }
    }

    pub(crate) fn label(&self) -> &str {
        self.name.as_deref().unwrap_or("without a name")
    }

    /// Returns true if a selector lists names or addresses, and those of this NIC are not among them.
    pub(crate) fn is_omitted_by(&self, selector: &NicSelector) -> bool {
        let lacks = |entries: &Option<Vec<String>>, is_own: &dyn Fn(&str) -> bool| {
            let entries = entries.as_deref().unwrap_or_default();
            let mut names = entries.iter().filter_map(|it| it.split('#').next());
            !entries.is_empty() && !names.any(is_own)
        };
        let is_address = |address: &str| fingerprint(address) == self.pci_address;
        lacks(&selector.pf_names, &|name| name == self.label())
            || lacks(&selector.root_devices, &is_address)
    }

    /// Returns the name under which a report has this NIC, if no NIC has the expected name.
    pub(crate) fn new_name<'a>(&self, reported: &'a [Nic]) -> Option<&'a str> {
        let old = self.name.as_deref()?;
        if reported
            .iter()
            .any(|nic| nic.names().any(|name| name == old))
        {
            return None;
        }
        let nic = reported
            .iter()
            .find(|nic| fingerprint(&*nic.pci_address) == self.pci_address)?;
        (!nic.is_virtual() && !nic.name.is_empty()).then_some(&*nic.name)
    }

    /// Returns true if a reported NIC has the address and the name of this one.
    pub(crate) fn is_same(&self, nic: &Nic) -> bool {
        fingerprint(&*nic.pci_address) == self.pci_address
            && (nic.is_virtual() || self.name.as_ref().is_none_or(|name| *nic.name == **name))
    }

    fn is_in(&self, reported: &[Nic]) -> bool {
        reported
            .iter()
            .any(|nic| self.is_same(nic) && nic.num_vfs >= self.external_vfs)
    }
}

impl ConfiguredNics {
    pub(crate) fn new(spec: &SriovNetworkNodeStateSpec) -> Self {
        let nics = spec.interfaces.iter().flatten();
        Self(nics.map(ExpectedNic::new).collect())
    }

    /// Returns the NIC at this position of the spec.
    pub(crate) fn get(&self, position: usize) -> Option<&ExpectedNic> {
        self.0.get(position)
    }

    /// Returns true if a report lacks one of the NICs, its name or its externally managed VFs. Then
    /// a plan needs the stored spec.
    pub(crate) fn has_gaps(&self, reported: &[Nic]) -> bool {
        !self.0.iter().all(|configured| configured.is_in(reported))
    }

    /// Returns the old and the new name of each NIC that a report has under another name.
    pub(crate) fn renamed<'a>(
        &'a self,
        reported: &'a [Nic],
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0
            .iter()
            .filter_map(|nic| Some((nic.label(), nic.new_name(reported)?)))
    }

    /// Returns true if a NIC of this name gives a resource VFs, or if the policy of another resource
    /// has taken it. An externally managed NIC can lack the VFs of only one resource.
    pub(crate) fn has_name(&self, resource: &str, name: &str) -> bool {
        let whole = self.0.iter().filter(|nic| nic.external_vfs == 0);
        let mut nics = self.of_resource(resource).chain(whole);
        nics.any(|nic| nic.label() == name)
    }

    /// Returns true if the spec still has a NIC of a resource, by its name or by its address.
    pub(crate) fn has_nic(&self, resource: &str, nic: &ExpectedNic) -> bool {
        let mut own = self.of_resource(resource);
        self.has_name(resource, nic.label()) || own.any(|it| it.pci_address == nic.pci_address)
    }

    /// Returns true if the spec has the PCI address of this NIC.
    pub(crate) fn contains(&self, nic: &Nic) -> bool {
        let address = fingerprint(&*nic.pci_address);
        self.0.iter().any(|it| it.pci_address == address)
    }

    /// Returns true if the spec has the PCI address and the name of this NIC.
    pub(crate) fn has_same(&self, nic: &Nic) -> bool {
        self.0.iter().any(|it| it.is_same(nic))
    }

    /// Returns true if the spec has this PCI address without switchdev.
    pub(super) fn is_legacy(&self, address: &str) -> bool {
        let address = fingerprint(address);
        let mut nics = self.0.iter();
        nics.any(|it| it.pci_address == address && !it.is_switchdev)
    }

    /// Returns true if the spec gives a NIC at least one VF.
    pub(crate) fn wants_vfs_of(&self, nic: &Nic) -> bool {
        let address = fingerprint(&*nic.pci_address);
        self.0
            .iter()
            .any(|it| it.wants_vfs && it.pci_address == address)
    }

    /// Returns the NICs that give a resource VFs.
    fn of_resource(&self, resource: &str) -> impl Iterator<Item = &ExpectedNic> {
        let resource = fingerprint(resource);
        let nics = self.0.iter();
        nics.filter(move |nic| nic.resources.contains(&resource))
    }

    fn gives(&self, resource: &str, address: u64) -> bool {
        self.of_resource(resource)
            .any(|it| it.pci_address == address)
    }

    /// Returns the former and the new port of each name with which a resource moves in the spec
    /// `next`. The former port must still exist.
    pub(crate) fn moved_names<'a>(
        &self,
        resource: &str,
        next: &Self,
        reported: &'a [Nic],
    ) -> Vec<(&'a Nic, &'a Nic)> {
        let address = |nic: &Nic| fingerprint(&*nic.pci_address);
        let moves = self.of_resource(resource).filter_map(|expected| {
            let from = reported
                .iter()
                .find(|it| address(it) == expected.pci_address)?;
            let to = reported
                .iter()
                .find(|it| Some(&it.name) == expected.name.as_ref())?;
            let follows = !self.gives(resource, address(to)) && next.gives(resource, address(to));
            (follows && !next.gives(resource, expected.pci_address)).then_some((from, to))
        });
        moves.collect()
    }

    /// Returns the NICs of a resource that have a gap in a report.
    pub(crate) fn gaps_of(
        &self,
        resource: &str,
        reported: &[Nic],
    ) -> impl Iterator<Item = &ExpectedNic> {
        self.of_resource(resource)
            .filter(move |nic| !nic.is_in(reported))
    }

    /// Returns true if another program creates the VFs of a NIC.
    pub(crate) fn has_external(&self) -> bool {
        self.0.iter().any(|nic| nic.external_vfs > 0)
    }

    /// Gives the NICs of a virtual machine the names that they have in the stored spec. Such a NIC
    /// has no name while a pod uses it, and each new spec restarts the device plugin. The config
    /// daemon finds these NICs by their addresses.
    pub(super) fn keep_virtual_names(
        &self,
        spec: &mut SriovNetworkNodeStateSpec,
        reported: &[Nic],
    ) {
        for interface in spec.interfaces.iter_mut().flatten() {
            let address = interface.pci_address.as_str();
            let nic = reported.iter().find(|nic| *nic.pci_address == *address);
            if nic.is_some_and(Nic::is_virtual)
                && let Some(stored) = self
                    .0
                    .iter()
                    .find(|it| it.pci_address == fingerprint(address))
            {
                interface.name = stored.name.as_deref().map(str::to_owned);
            }
        }
    }
}

/// A report that lacks parts of the stored spec.
pub(super) struct IncompleteReport<'a> {
    stored: &'a SriovNetworkNodeStateSpec,
    /// The NICs to which the policies apply. An externally managed NIC has at least the VFs of the
    /// stored spec.
    pub(super) nics: Vec<Nic>,
    /// The stored settings of the other NICs.
    kept: Vec<Interface>,
}

impl<'a> IncompleteReport<'a> {
    /// Returns `None` if the report is complete or empty, or if the view has no stored spec.
    pub(super) fn find(view: &NodePlanInput<'a>) -> Option<Self> {
        let stored = view.stored?;
        if view.nics.is_empty() || !ConfiguredNics::new(stored).has_gaps(view.nics) {
            return None;
        }
        let mut nics = view.nics.to_vec();
        let mut kept = Vec::new();
        for interface in selected_interfaces(Some(stored), view.policies) {
            let is_same = |nic: &Nic| *nic.pci_address == *interface.pci_address;
            nics.retain(|nic| !is_same(nic) || !is_lost_by_rename(&interface, nic, view.policies));
            match nics.iter_mut().find(|nic| is_same(nic)) {
                Some(nic) => nic.num_vfs = nic.num_vfs.max(external_vfs(&interface)),
                // If two NICs have exchanged their names, the config daemon would configure one by
                // address and the other by name.
                None if has_moved(&interface, view.nics) => {}
                None if is_given_up(&interface, stored, view) => {}
                None => kept.push(interface),
            }
        }
        Some(Self { stored, nics, kept })
    }

    /// Adds the kept settings to the plan for [`Self::nics`].
    pub(super) fn complete(mut self, mut plan: NodePlan, view: &NodePlanInput<'_>) -> NodePlan {
        self.kept
            .retain(|interface| !is_replaced(interface, self.stored, &plan.spec));
        plan.waiting = waiting_nics(view.nics, view.policies);
        if view.bridges {
            self.keep_bridges(&mut plan.spec);
        }
        let interfaces = plan.spec.interfaces.get_or_insert_default();
        interfaces.extend(self.kept.iter().cloned());
        view.host.apply(&mut plan.spec);
        if self.kept.is_empty() {
            return plan;
        }
        plan.enabled = true;
        if hash_spec(&plan.spec) == hash_spec(self.stored) {
            plan.resources = None;
            return plan;
        }
        let mut kept = spec_resources(&plan.spec, view.nics, view.policies);
        kept.retain(|resource| self.has_resource(&resource.resource_name));
        let resources = plan.resources.get_or_insert_default();
        resources.retain(|resource| !self.has_resource(&resource.resource_name));
        resources.append(&mut kept);
        plan
    }

    fn keep_bridges(&self, spec: &mut SriovNetworkNodeStateSpec) {
        for bridge in self.stored.ovs_bridges() {
            let mut uplinks = bridge.uplinks.iter().flatten();
            if uplinks.any(|uplink| {
                self.kept
                    .iter()
                    .any(|it| it.pci_address == uplink.pci_address)
            }) {
                let bridges = spec.bridges.get_or_insert_default();
                bridges.ovs.get_or_insert_default().push(bridge.clone());
            }
        }
    }

    fn has_resource(&self, name: &str) -> bool {
        let mut groups = self.kept.iter().flat_map(Interface::groups);
        groups.any(|group| group.resource_name.as_deref() == Some(name))
    }
}

/// Returns the number of VFs that another tool has to create.
fn external_vfs(interface: &Interface) -> i64 {
    if interface.externally_managed == Some(true) {
        interface.num_vfs.unwrap_or_default()
    } else {
        0
    }
}

/// Returns true if a user has taken a missing NIC out of all its policies, and the node has all
/// NICs that they ask for. The first part alone is no proof, because a policy can list an
/// alternative name.
fn is_given_up(
    interface: &Interface,
    stored: &SriovNetworkNodeStateSpec,
    view: &NodePlanInput<'_>,
) -> bool {
    let missing = ExpectedNic::new(interface);
    let mut own = view.policies.iter().filter(|it| has_group(interface, it));
    own.all(|policy| {
        let query = policy.nics();
        let matched = || view.nics.iter().filter(|nic| query.is_match(nic));
        let before = stored.interfaces.iter().flatten();
        let is_replaced = matched().count() >= before.filter(|it| has_group(it, policy)).count();
        let is_found = |(name, entry)| matched().any(|nic| NicQuery::is_name_of(name, entry, nic));
        missing.is_omitted_by(&policy.spec().nic_selector)
            && (is_replaced || query.names().all(is_found))
    })
}

/// Returns true if each resource of a missing NIC has its former size in `planned` thanks to
/// another NIC, as after a move of the card to another slot.
fn is_replaced(
    interface: &Interface,
    stored: &SriovNetworkNodeStateSpec,
    planned: &SriovNetworkNodeStateSpec,
) -> bool {
    let sizes = [stored, planned].map(ResourceNames::new);
    let nics = [stored, planned].map(ConfiguredNics::new);
    let is_whole = |resource: &str| {
        let is_new = |nic: &ExpectedNic| !nics[0].gives(resource, nic.pci_address);
        sizes[1].settings(resource).vfs >= sizes[0].settings(resource).vfs
            && nics[1].of_resource(resource).any(is_new)
    };
    let mut resources = interface
        .groups()
        .filter_map(|it| it.resource_name.as_deref())
        .peekable();
    resources.peek().is_some() && resources.all(is_whole)
}

fn has_group(interface: &Interface, policy: &ParsedPolicy) -> bool {
    let mut groups = interface.groups();
    groups.any(|group| group.policy_name.as_deref() == Some(policy.name()))
}

/// Returns true if the report shows the name of a NIC at another address.
fn has_moved(interface: &Interface, reported: &[Nic]) -> bool {
    let name = non_empty(interface.name.as_ref());
    let mut others = reported
        .iter()
        .filter(|nic| *nic.pci_address != *interface.pci_address);
    others.any(|nic| name == Some(&*nic.name))
}

/// Returns true if a NIC has another name, and one of its policies no longer selects it.
fn is_lost_by_rename(interface: &Interface, nic: &Nic, policies: &[&ParsedPolicy]) -> bool {
    non_empty(interface.name.as_ref()).is_some_and(|name| name != &*nic.name)
        && policies
            .iter()
            .any(|policy| has_group(interface, policy) && !policy.nics().is_match(nic))
}
