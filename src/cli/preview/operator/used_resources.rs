//! Predicts the wait for a resource that is in use after its last policy has gone.

use std::{cell::OnceCell, collections::BTreeMap};

use crate::{
    cli::preview::state::ClusterState,
    rules::{
        inject::Nad,
        model::vf_users::VfUsers,
        network::NetworkRef,
        rollout::{
            change::in_use::{Orphan, ResourceUse, User, orphaned_resources},
            terms::{NodeWait, WaitReason},
        },
    },
};

pub(super) struct UsedResources<'a> {
    state: &'a ClusterState,
    /// The first definition of each resource that stays.
    networks: OnceCell<BTreeMap<&'a str, String>>,
}

impl<'a> UsedResources<'a> {
    pub(super) const fn new(state: &'a ClusterState) -> Self {
        let networks = OnceCell::new();
        Self { state, networks }
    }

    /// Returns the wait of a node. Without the pods or the networks, only a stored wait counts, so
    /// that the preview hides no harm.
    pub(super) fn find_wait(&self, node: &str) -> Option<NodeWait> {
        let uses = self.uses(node);
        let stored = self.state.node_state(node)?.conditions.verdict.wait();
        let doubt = || {
            let was_waiting = stored == Some(WaitReason::ResourceInUse);
            uses.iter()
                .find_map(ResourceUse::doubt)
                .filter(|_| was_waiting)
        };
        let wait = uses.iter().find_map(ResourceUse::wait).or_else(doubt);
        wait.map(|it| it.wait)
    }

    /// Returns a note if a node may wait although the preview shows its change.
    pub(super) fn describe_doubt(&self, node: &str) -> Option<String> {
        self.uses(node).into_iter().find_map(|it| {
            let has_no_network = matches!((&it.network, &it.pod), (User::Absent, User::Found(_)));
            let assumption = if it.doubt().is_some() {
                "no pod does"
            } else if has_no_network && self.state.may_lose_networks {
                "no network does, because the files have none"
            } else {
                return None;
            };
            Some(format!(
                "{}. While a network names it, each node on which \
                 a pod uses it keeps its settings. The plan assumes that {assumption}",
                it.orphan
            ))
        })
    }

    fn uses(&self, node: &str) -> Vec<ResourceUse> {
        let state = self.state;
        let stored = state.node_state(node).into_iter();
        let orphans = stored.flat_map(|it| orphaned_resources(node, it, &state.cluster));
        let find_use = |orphan: Orphan| {
            let resource = &orphan.resource;
            let network = self
                .networks
                .get_or_init(|| self.find_networks())
                .get(&**resource);
            let knows_network = network.is_some() || state.unread_definitions.is_none();
            let find_pod = |pods: &VfUsers| pods.find(node, resource).map(str::to_owned);
            ResourceUse {
                network: User::new(knows_network.then(|| network.cloned())),
                pod: User::new(state.vf_users.as_deref().map(find_pod)),
                orphan,
            }
        };
        orphans.map(find_use).collect()
    }

    fn find_networks(&self) -> BTreeMap<&'a str, String> {
        let mut networks = BTreeMap::new();
        let state = self.state;
        for (namespace, name, definition) in state.definitions.iter() {
            let is_own = |it: &NetworkRef| it.namespace == state.namespace;
            let may_go = state.may_lose_networks && definition.network.as_ref().is_some_and(is_own);
            if definition.is_lost || may_go {
                continue;
            }
            let nad = state.nads.get(namespace, name);
            for resource in nad.into_iter().flat_map(Nad::resources) {
                networks
                    .entry(resource)
                    .or_insert_with(|| format!("{namespace}/{name}"));
            }
        }
        networks
    }
}
