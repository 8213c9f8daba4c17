//! Follows the networks and the pods of the resources that have lost their last policy, for
//! [`crate::rules::rollout::change::in_use`]. The pods are watched only while a network names such a
//! resource.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
    time::{Duration, Instant},
};

use kube::Client;
use parking_lot::Mutex;

use super::key::{PolicyKey, PolicyQueue};
use crate::{
    base::time,
    caches::PodWatch,
    controllers::ControllerContext,
    k8s::cache::{Cache, CacheChange, Subscription},
    rules::{
        model::vf_users::VfUsers,
        network::StoredNad,
        rollout::{
            change::{
                in_use::{Orphan, ResourceUse, User, find_wait},
                waits::AbsenceTimers,
            },
            terms::NodeWait,
        },
    },
};

pub(super) struct ResourceUsers {
    client: Client,
    prefix: String,
    delay: Duration,
    queue: PolicyQueue,
    /// The controller does not wait for their first list, which only a few changes need.
    nads: Cache<StoredNad>,
    _subscription: Subscription,
    known: Arc<Mutex<Known>>,
}

#[derive(Default)]
struct Known {
    /// The definitions of each resource.
    networks: HashMap<Box<str>, BTreeSet<String>>,
    nodes: BTreeMap<Box<str>, OrphanedNode>,
    /// The nodes for which `pods` runs.
    watched: BTreeSet<Box<str>>,
    pods: Option<PodWatch<VfUsers>>,
}

struct OrphanedNode {
    resources: Vec<Orphan>,
    has_begun: bool,
    timers: AbsenceTimers,
}

impl ResourceUsers {
    pub(super) fn new(context: &ControllerContext, queue: &PolicyQueue) -> Self {
        let known = Arc::new(Mutex::new(Known::default()));
        let nads = context.caches.nads();
        let subscription = nads.subscribe({
            let (known, queue) = (Arc::clone(&known), queue.clone());
            move |change| {
                let nodes = known.lock().record_network(change);
                for node in nodes {
                    queue.add(PolicyKey::Node(node));
                }
            }
        });
        let settings = &context.settings.components;
        Self {
            client: context.client.clone(),
            prefix: settings.resource_prefix.clone(),
            delay: settings.missing_label_delay,
            queue: queue.clone(),
            nads,
            _subscription: subscription,
            known,
        }
    }

    /// Returns the wait of a node with these orphaned resources, with its end if it has one. A new
    /// leader learns from `was_waiting` that the wait has begun.
    pub(super) fn find_wait(
        &self,
        node: &str,
        resources: Vec<Orphan>,
        was_waiting: bool,
    ) -> Option<(NodeWait, Option<Instant>)> {
        if resources.is_empty() {
            self.forget(node);
            return None;
        }
        let now = tokio::time::Instant::now();
        let health = self.nads.health();
        let knows_networks = health.is_fresh(now) || health.is_unknown_kind();
        self.nads.wait_for_subscribers();
        let known = &mut *self.known.lock();
        if resources
            .iter()
            .any(|it| known.networks.contains_key(&*it.resource))
        {
            known.watched.insert(node.into());
            known.pods.get_or_insert_with(|| self.watch_pods());
        } else {
            known.end_watch(node);
        }
        let find_use = |orphan: &Orphan| {
            let resource = &orphan.resource;
            let network = known.networks.get(&**resource).and_then(BTreeSet::first);
            let find_pod = |pods: &VfUsers| pods.find(node, resource).map(str::to_owned);
            ResourceUse {
                orphan: orphan.clone(),
                network: User::new(knows_networks.then(|| network.cloned())),
                pod: User::new(known.pods.as_ref().and_then(|pods| pods.read(find_pod))),
            }
        };
        let uses: Vec<ResourceUse> = resources.iter().map(find_use).collect();
        let orphaned = known
            .nodes
            .entry(node.into())
            .or_insert_with(|| OrphanedNode {
                resources: Vec::new(),
                has_begun: was_waiting,
                timers: AbsenceTimers::default(),
            });
        orphaned.resources = resources;
        orphaned.has_begun |= uses.iter().any(|it| it.wait().is_some());
        let wait = find_wait(&uses, orphaned.has_begun, self.delay);
        orphaned
            .timers
            .record(Vec::from_iter(wait), now.into_std(), time::now())
    }

    pub(super) fn forget(&self, node: &str) {
        let mut known = self.known.lock();
        known.nodes.remove(node);
        known.end_watch(node);
    }

    fn watch_pods(&self) -> PodWatch<VfUsers> {
        let (known, queue) = (Arc::downgrade(&self.known), self.queue.clone());
        PodWatch::start(&self.client, &self.prefix, move |node| {
            let Some(known) = known.upgrade() else {
                return;
            };
            let nodes: Vec<Box<str>> = match node {
                Some(node) => Vec::from_iter(known.lock().watched.get(node).cloned()),
                None => known.lock().watched.iter().cloned().collect(),
            };
            for node in nodes {
                queue.add(PolicyKey::Node(node));
            }
        })
    }
}

impl Known {
    fn end_watch(&mut self, node: &str) {
        self.watched.remove(node);
        if self.watched.is_empty() {
            self.pods = None;
        }
    }

    /// Records the change of a definition. Returns the nodes whose wait names another network now.
    fn record_network(&mut self, change: &CacheChange<'_, StoredNad>) -> Vec<Box<str>> {
        let mut changed = Vec::new();
        if change.has_changed(|stored| &stored.nad) {
            let name = format!("{}/{}", change.key.namespace, change.key.name);
            for (version, exists) in [(change.before, false), (change.after, true)] {
                for resource in version.into_iter().flat_map(|it| it.nad.resources()) {
                    let networks = self.networks.entry(resource.into()).or_default();
                    if networks.first().is_none_or(|first| name <= *first) {
                        changed.push(resource);
                    }
                    if exists {
                        networks.insert(name.clone());
                    } else if networks.remove(&name) && networks.is_empty() {
                        self.networks.remove(resource);
                    }
                }
            }
        }
        if changed.is_empty() {
            return Vec::new();
        }
        let nodes = self.nodes.iter();
        nodes
            .filter(|(_, node)| {
                node.resources
                    .iter()
                    .any(|it| changed.contains(&&*it.resource))
            })
            .map(|(name, _)| name.clone())
            .collect()
    }
}
