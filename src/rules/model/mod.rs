//! The cluster as plain data for admission and the controllers: nodes, node states, policies and
//! the supported NICs.
//!
//! An update costs in proportion to the change, and a query in proportion to its result. The caller
//! reads the cluster and keeps this data up to date.

pub(crate) mod allocation;
mod annotation_reader;
pub(crate) mod cordon;
pub(crate) mod daemon_nodes;
pub(crate) mod daemon_settings;
pub(crate) mod drain_timeout;
pub(crate) mod drainer;
pub(crate) mod host_report;
pub(crate) mod host_settings;
mod ignored_object;
pub(crate) mod image_name;
pub(crate) mod installation;
pub(crate) mod label_selector;
mod labels;
pub(crate) mod maintenance_window;
pub(crate) mod max_unavailable;
mod namespace;
pub(crate) mod net_filter;
mod nic_search;
pub(crate) mod nic_selector;
pub(crate) mod nics;
pub(crate) mod node_policy;
pub(crate) mod node_state_crd;
mod node_summary;
mod nodes;
pub(crate) mod operating_system;
pub(crate) mod other_config;
pub(crate) mod platform;
pub(crate) mod pod_claims;
pub(crate) mod pod_fields;
mod policies;
pub(crate) mod policy_rules;
pub(crate) mod pool;
mod pools;
pub(crate) mod rollout_settings;
pub(crate) mod supported_nics;
pub(crate) mod taint;
pub(crate) mod vf_range;
pub(crate) mod vf_totals;
pub(crate) mod vf_use;
pub(crate) mod vf_users;
pub(crate) mod virtual_nic;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Excluded, Included, Unbounded},
    sync::Arc,
};

#[cfg(test)]
pub(crate) use self::nodes::work;
use self::{
    daemon_settings::DaemonSettings, drainer::Drainer, host_report::HostReport,
    host_settings::HostSettings, installation::Installation, nic_search::NicSearches,
    nic_selector::Nic, policies::Policies, pool::Pool, pools::Pools,
    rollout_settings::RolloutSettings, supported_nics::NicIds,
};
pub(crate) use self::{
    ignored_object::IgnoredObject,
    labels::LabelList,
    namespace::NamespaceSummary,
    node_policy::ParsedPolicy,
    node_summary::{CORDONED_BY_OPERATOR, NodeSummary},
    nodes::{Node, Nodes, SelectionIndex},
};
use crate::{
    api::{SriovNetworkNodePolicy, SriovOperatorConfig, node_policy::DEFAULT_POLICY_NAME},
    base::field_error::FieldError,
    settings::ClusterType,
};
use kube::ResourceExt as _;

/// The spec that a node has applied, and keeps during a wait.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct KeptSpec {
    pub(crate) hash: u64,
    pub(crate) host: HostSettings,
}

/// The parts of the cluster that admission and the controllers need.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// Clones of the cluster share the nodes, because they are its largest part and rarely change.
    nodes: Arc<Nodes>,
    /// The NICs of each node with a node state.
    states: BTreeMap<Box<str>, Arc<[Nic]>>,
    /// Clones share these reports too, because they rarely change.
    hosts: Arc<BTreeMap<Box<str>, HostReport>>,
    in_progress: BTreeSet<Box<str>>,
    /// The nodes whose config daemon has finished, and has found no NIC.
    without_nics: BTreeSet<Box<str>>,
    /// The nodes whose node state names an external drainer.
    externally_drained: Arc<BTreeSet<Box<str>>>,
    /// The specs of the nodes that wait, and so can have other settings than their policies.
    kept_specs: Arc<BTreeMap<Box<str>, KeptSpec>>,
    has_config_canaries: bool,
    policies: Policies,
    invalid_policies: BTreeMap<Box<str>, FieldError>,
    nic_searches: NicSearches,
    pools: Pools,
    named_pools: BTreeMap<Arc<str>, Pool>,
    nic_ids: NicIds,
    daemon_settings: DaemonSettings,
    installation: Installation,
}

impl Cluster {
    /// Returns a copy without the nodes, the node states, the policies and the pools.
    pub(crate) fn only_settings(&self) -> Self {
        Self {
            nic_ids: self.nic_ids.clone(),
            daemon_settings: self.daemon_settings,
            installation: self.installation.clone(),
            ..Self::default()
        }
    }

    /// Adds or replaces a node.
    pub(crate) fn insert_node<'a>(
        &mut self,
        name: &str,
        labels: impl IntoIterator<Item = (&'a str, &'a str)>,
        provider_id: &str,
    ) {
        Arc::make_mut(&mut self.nodes).insert(name, labels.into_iter().collect(), provider_id);
        self.update_searches(name);
    }

    /// Adds or replaces a node, and shares the text of its labels.
    pub(crate) fn set_node(&mut self, name: &str, node: &NodeSummary) {
        let nodes = Arc::make_mut(&mut self.nodes);
        nodes.insert(name, node.labels.clone(), &node.provider_id);
        nodes.set_operating_system(name, node.operating_system);
        self.update_searches(name);
    }

    pub(crate) fn remove_node(&mut self, name: &str) {
        Arc::make_mut(&mut self.nodes).remove(name);
        self.update_searches(name);
    }

    /// Sorts the NICs of a node. Nodes with similar names usually have the same NICs, and a shared
    /// list is cheap to compare.
    pub(crate) fn share_nics(&self, name: &str, nics: Vec<Nic>) -> Arc<[Nic]> {
        let nics = nics::sorted(nics);
        let neighbor = self.states.range::<str, _>((Unbounded, Excluded(name)));
        let equal = neighbor.map(|(_, known)| known).next_back();
        equal.filter(|it| **it == nics).cloned().unwrap_or(nics)
    }

    /// Records if the config daemon of a node reports success. Call this after [`Self::set_nics`].
    pub(crate) fn set_succeeded(&mut self, name: &str, has_succeeded: bool) {
        if has_succeeded && self.nics(name).is_some_and(<[Nic]>::is_empty) {
            self.without_nics.insert(name.into());
        } else {
            self.without_nics.remove(name);
        }
    }

    /// Returns true if the config daemon of a node has reported that there is no NIC. A daemon that
    /// starts also lists none.
    pub(crate) fn has_found_no_nic(&self, name: &str) -> bool {
        self.without_nics.contains(name)
    }

    /// Adds or replaces a node state by its NICs, which are sorted by PCI address.
    pub(crate) fn set_nics(&mut self, name: &str, nics: &Arc<[Nic]>, is_in_progress: bool) {
        if !is_in_progress {
            self.in_progress.remove(name);
        } else if !self.in_progress.contains(name) {
            self.in_progress.insert(name.into());
        }
        match self.states.get_mut(name) {
            Some(known) => *known = Arc::clone(nics),
            None => drop(self.states.insert(name.into(), Arc::clone(nics))),
        }
        self.update_searches(name);
    }

    /// Records the RDMA mode and the links that a node reports.
    pub(crate) fn set_host(&mut self, name: &str, host: &HostReport) {
        let wanted = Some(host).filter(|host| **host != HostReport::default());
        if self.hosts.get(name) == wanted {
            return;
        }
        let hosts = Arc::make_mut(&mut self.hosts);
        match wanted {
            Some(host) => hosts.insert(name.into(), host.clone()),
            None => hosts.remove(name),
        };
    }

    /// Returns `None` if the node reports neither an RDMA mode nor a link that matters.
    pub(crate) fn host(&self, node: &str) -> Option<&HostReport> {
        self.hosts.get(node)
    }

    /// Records if a node state names an external drainer. A dedicated webhook and a dump show it
    /// nowhere else.
    pub(crate) fn set_externally_drained(&mut self, name: &str, is_external: bool) {
        if self.externally_drained.contains(name) == is_external {
            return;
        }
        let names = Arc::make_mut(&mut self.externally_drained);
        if is_external {
            names.insert(name.into());
        } else {
            names.remove(name);
        }
    }

    pub(crate) fn set_kept_spec(&mut self, name: &str, spec: Option<KeptSpec>) {
        if self.kept_specs.get(name) == spec.as_ref() {
            return;
        }
        let specs = Arc::make_mut(&mut self.kept_specs);
        match spec {
            Some(spec) => specs.insert(name.into(), spec),
            None => specs.remove(name),
        };
    }

    pub(crate) fn kept_specs(&self) -> &BTreeMap<Box<str>, KeptSpec> {
        &self.kept_specs
    }

    pub(crate) fn drainer(&self) -> Drainer {
        self.drainer_with(self.daemon_settings)
    }

    /// Returns the program that drains the nodes once the config has these settings.
    pub(crate) fn drainer_with(&self, settings: DaemonSettings) -> Drainer {
        let is_external =
            self.installation.has_external_drainer || !self.externally_drained.is_empty();
        Drainer::new(settings.disables_drain, is_external)
    }

    pub(crate) fn remove_state(&mut self, name: &str) {
        self.set_externally_drained(name, false);
        self.set_kept_spec(name, None);
        self.set_host(name, &HostReport::default());
        self.states.remove(name);
        self.update_searches(name);
        self.without_nics.remove(name);
        self.in_progress.remove(name);
    }

    /// Adds or replaces a policy of the operator's namespace. An invalid policy also replaces its
    /// older version.
    pub(crate) fn insert_policy(
        &mut self,
        policy: &SriovNetworkNodePolicy,
    ) -> Result<(), IgnoredObject> {
        let name = policy.metadata.name.as_deref().unwrap_or_default();
        let parsed = ParsedPolicy::new(policy).map(Arc::new);
        let result = parsed.clone().map(drop).map_err(|error| IgnoredObject {
            kind: "SriovNetworkNodePolicy".into(),
            name: name.into(),
            error,
        });
        self.set_policy(name, parsed);
        result
    }

    /// Adds or replaces a parsed policy, or the error of an invalid one.
    pub(crate) fn set_policy(&mut self, name: &str, policy: Result<Arc<ParsedPolicy>, FieldError>) {
        self.remove_policy(name);
        self.nic_searches.add_policy(name);
        match policy {
            Ok(policy) => self.policies.insert(name, policy),
            Err(error) => drop(self.invalid_policies.insert(name.into(), error)),
        }
    }

    pub(crate) fn remove_policy(&mut self, name: &str) {
        self.policies.remove(name);
        self.invalid_policies.remove(name);
        self.nic_searches.forget_policy(name);
    }

    /// Returns the names of the policies that cannot be parsed, with their errors.
    pub(crate) fn invalid_policies(&self) -> impl Iterator<Item = (&str, &FieldError)> {
        self.invalid_policies
            .iter()
            .map(|(name, error)| (&**name, error))
    }

    #[cfg(test)]
    pub(crate) fn remove_policies(&mut self) {
        self.policies = Policies::default();
    }

    /// Adds or replaces a pool, or removes it.
    pub(crate) fn set_pool(&mut self, name: &str, pool: Option<Pool>) {
        self.pools.remove(name);
        self.named_pools.remove(name);
        match pool {
            Some(pool) if pool.is_named() => {
                self.named_pools.insert(name.into(), pool);
            }
            Some(pool) => self.pools.insert(name, pool),
            None => {}
        }
    }

    /// Replaces the list of supported NICs.
    pub(crate) fn set_nic_ids(&mut self, ids: NicIds) {
        self.nic_ids = ids;
    }

    /// Replaces the settings of the config daemon.
    pub(crate) fn set_daemon_settings(&mut self, settings: DaemonSettings) {
        self.daemon_settings = settings;
    }

    pub(crate) fn set_config(&mut self, config: &SriovOperatorConfig) {
        self.set_daemon_settings((&config.spec).into());
        let annotation = |key: &str| config.annotations().get(key).map(String::as_str);
        self.has_config_canaries = RolloutSettings::of_config(annotation).canary.is_some();
    }

    pub(crate) fn has_config_canaries(&self) -> bool {
        self.has_config_canaries
    }

    pub(crate) fn daemon_settings(&self) -> DaemonSettings {
        DaemonSettings {
            is_openshift: self.installation.cluster_type == Some(ClusterType::OpenShift),
            ..self.daemon_settings
        }
    }

    pub(crate) fn set_installation(&mut self, installation: Installation) {
        self.installation = installation;
    }

    pub(crate) fn installation(&self) -> &Installation {
        &self.installation
    }

    pub fn nodes(&self) -> &Nodes {
        &self.nodes
    }

    /// Returns the NICs of a node, sorted by PCI address. Returns `None` if there is no node state,
    /// and an empty list before the first report of the config daemon.
    pub fn nics(&self, node: &str) -> Option<&[Nic]> {
        self.states.get(node).map(AsRef::as_ref)
    }

    /// Returns each node with its [`Self::nics`]. A node that follows its predecessor by name needs
    /// no search.
    pub(crate) fn with_nics<'a>(
        &'a self,
        nodes: &[&'a Node],
    ) -> impl Iterator<Item = (&'a Node, Option<&'a [Nic]>)> {
        let mut following = self.states.range::<str, _>(..);
        nodes.iter().map(move |&node| {
            let own = |name: &str, nics| (name == node.name()).then_some(nics);
            let found = following
                .next()
                .and_then(|(name, nics)| own(name, nics))
                .or_else(|| {
                    following = self
                        .states
                        .range::<str, _>((Included(node.name()), Unbounded));
                    following.next().and_then(|(name, nics)| own(name, nics))
                });
            (node, found.map(AsRef::as_ref))
        })
    }

    /// Returns the NICs of a node as a shared list, which does not borrow the cluster.
    pub(crate) fn shared_nics(&self, node: &str) -> Arc<[Nic]> {
        self.states.get(node).cloned().unwrap_or_default()
    }

    /// Returns the nodes with a node state, which run the config daemon, sorted by name.
    pub(crate) fn daemon_nodes(&self) -> impl Iterator<Item = &Node> {
        self.states.keys().filter_map(|name| self.nodes.get(name))
    }

    /// Returns the names of the nodes whose `syncStatus` is `InProgress`, sorted.
    pub(crate) fn in_progress(&self) -> impl ExactSizeIterator<Item = &str> {
        self.in_progress.iter().map(AsRef::as_ref)
    }

    /// Returns true if a policy exists, even if it is invalid.
    pub(crate) fn has_policy(&self, name: &str) -> bool {
        self.policy(name).is_some() || self.invalid_policies.contains_key(name)
    }

    /// Returns true if a policy exists, other than the one that the upstream operator creates.
    pub(crate) fn has_any_policy(&self) -> bool {
        self.policies
            .iter()
            .map(|policy| policy.name())
            .chain(self.invalid_policies().map(|(name, _)| name))
            .any(|name| name != DEFAULT_POLICY_NAME)
    }

    /// Returns a valid policy.
    pub(crate) fn policy(&self, name: &str) -> Option<&Arc<ParsedPolicy>> {
        self.policies.get(name)
    }

    /// Returns the valid policies that select a node, sorted by name.
    pub(crate) fn policies_of(&self, node: &Node) -> Vec<&Arc<ParsedPolicy>> {
        self.policies
            .candidates(&[node])
            .into_iter()
            .filter(|policy| node.has_labels(policy.node_selector()))
            .collect()
    }

    /// Returns true if a stored policy matches a reported NIC of a node that it selects.
    pub(crate) fn has_nic_for(&self, policy: &str) -> bool {
        self.nic_searches.has_node(policy, || {
            let selection = self.nodes.selection(self.policy(policy)?.node_selector())?;
            let mut names = self.nodes.selected(&selection).into_iter().map(Node::name);
            names
                .find(|node| self.selects_nic_of(policy, node))
                .map(Box::from)
        })
    }

    /// Returns the policies that give a NIC this resource, or that wait for their nodes.
    pub(crate) fn providers<'a>(&'a self, resource: &'a str) -> impl Iterator<Item = &'a str> {
        let own = self.policies.iter();
        own.filter(move |policy| policy.spec().resource_name == resource)
            .filter(|policy| policy.may_wait_for_nodes() || self.has_nic_for(policy.name()))
            .map(|policy| policy.name())
            .filter(|name| *name != DEFAULT_POLICY_NAME)
    }

    fn selects_nic_of(&self, policy: &str, node: &str) -> bool {
        let mut nics = self.nics(node).unwrap_or_default().iter();
        self.policy(policy)
            .zip(self.nodes.get(node))
            .is_some_and(|(policy, node)| {
                node.has_labels(policy.node_selector())
                    && nics.any(|nic| policy.nics().is_match(nic))
            })
    }

    fn update_searches(&mut self, node: &str) {
        let mut searches = std::mem::take(&mut self.nic_searches);
        searches.follow_node(node, |policy| self.selects_nic_of(policy, node));
        self.nic_searches = searches;
    }

    /// Returns a pool, unless it has OVS hardware offload.
    pub(crate) fn pool(&self, name: &str) -> Option<&Pool> {
        self.pools.get(name)
    }

    /// Returns the pools that select nodes, sorted by name.
    pub fn pools(&self) -> impl Iterator<Item = &Pool> {
        self.pools.iter()
    }

    /// Returns the pools that select one of the nodes, those with an invalid selector, and possibly
    /// others, sorted by name.
    pub(crate) fn pool_candidates(&self, nodes: &[&Node]) -> Vec<&Pool> {
        self.pools.candidates(nodes)
    }

    /// Returns the pools that select a node, sorted by name.
    pub(crate) fn pools_of(&self, node: &Node) -> Vec<&Pool> {
        let mut pools = self.pool_candidates(&[node]);
        pools.retain(|pool| pool.is_match(|key| node.label(key)));
        pools
    }

    /// Returns the pools that give their host settings to the nodes without a pool, sorted by name.
    /// No other function returns these pools.
    pub(crate) fn named_pools(&self) -> impl Iterator<Item = &Pool> {
        let is_openshift = self.daemon_settings().is_openshift;
        self.named_pools.values().filter(move |_| !is_openshift)
    }

    /// Returns the nodes of a pool that have a node state, sorted by name.
    pub(crate) fn members_of(&self, pool: &Pool) -> Vec<&Node> {
        let mut nodes: Vec<&Node> = pool
            .selected_nodes(&self.nodes)
            .filter(|node| self.states.contains_key(node.name()))
            .collect();
        nodes.sort_unstable_by_key(|node| node.name());
        nodes
    }

    /// Returns the nodes that have a node state and no pool, sorted by name.
    pub(crate) fn nodes_without_pool(&self) -> impl Iterator<Item = &Node> {
        self.daemon_nodes()
            .filter(|node| self.pools_of(node).is_empty())
    }

    /// Returns the supported NICs.
    pub fn nic_ids(&self) -> &NicIds {
        &self.nic_ids
    }
}

/// The cluster during a validation: the stored objects, and the policies that the webhook has
/// admitted but the caches do not show yet. An admitted policy replaces the stored policy of the
/// same name.
#[derive(Clone, Copy, Debug)]
pub struct ClusterView<'a> {
    /// The content of the caches.
    pub cluster: &'a Cluster,
    /// The policies that were just admitted, each only once.
    pub admitted: &'a [Arc<ParsedPolicy>],
}

impl<'a> ClusterView<'a> {
    /// Returns all policies except `name`, in no particular order.
    pub(crate) fn policies_except(self, name: &'a str) -> impl Iterator<Item = &'a ParsedPolicy> {
        self.with_admitted(self.cluster.policies.iter(), name)
    }

    /// Returns the policies except `name` that select one of the nodes, and possibly others.
    pub(crate) fn candidates_except(self, name: &'a str, nodes: &[&Node]) -> Vec<&'a ParsedPolicy> {
        let stored = self.cluster.policies.candidates(nodes);
        self.with_admitted(stored.into_iter(), name).collect()
    }

    /// Returns the policies except `name` that may wait for their nodes.
    pub(crate) fn waiting_except(self, name: &'a str) -> impl Iterator<Item = &'a ParsedPolicy> {
        let policies = self.with_admitted(self.cluster.policies.waiting(), name);
        policies.filter(|policy| policy.may_wait_for_nodes())
    }

    fn with_admitted(
        self,
        stored: impl Iterator<Item = &'a Arc<ParsedPolicy>>,
        name: &'a str,
    ) -> impl Iterator<Item = &'a ParsedPolicy> {
        let admitted = self.admitted;
        let is_replaced = move |name: &str| admitted.iter().any(|policy| policy.name() == name);
        stored
            .filter(move |policy| !is_replaced(policy.name()))
            .chain(admitted)
            .map(AsRef::as_ref)
            .filter(move |policy: &&ParsedPolicy| policy.name() != name)
    }
}

impl<'a> From<&'a Cluster> for ClusterView<'a> {
    fn from(cluster: &'a Cluster) -> Self {
        Self {
            cluster,
            admitted: &[],
        }
    }
}

#[cfg(test)]
mod tests;
