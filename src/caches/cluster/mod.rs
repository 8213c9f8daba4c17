//! Validates custom resources against the cluster: nodes, node states, policies, pools and
//! supported NICs.
//!
//! The caches keep a [`Cluster`] up to date, which has the indexes that make a validation fast in a
//! large cluster.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::{Instrument as _, debug_span};

use super::{
    index::SharedIndex, network_names::NetworkNames, recent::RecentPolicies, shared::Caches,
};
use crate::{
    api::SriovOperatorConfig,
    k8s::{
        cache::{Cache, Subscription},
        call::limit_time,
        shared_call::SharedCall,
    },
    rules::{
        model::{
            Cluster, ClusterView, NodeSummary, ParsedPolicy,
            installation::Installation,
            nics::USABLE_NICS,
            supported_nics::{NicIds, SupportedNics},
        },
        network::NetworkSettings,
        rollout::stored::{NodeStateSummary, StoredPolicy, StoredPool},
        validate::{self, ResourceKind, Validation, ValidationSettings, ValidationSubject},
    },
};

/// The time for which a review waits for a list of the policies.
const LIST_TIMEOUT: Duration = Duration::from_secs(2);

/// No decision is possible at the moment. The API server should ask again.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum StoreUnavailable {
    /// A cache is not filled yet.
    #[error("{0}")]
    NotFilled(String),
    /// The watch of the policies is interrupted, and they cannot be listed.
    #[error("failed to list the policies: {0}")]
    Policies(String),
}

/// The result of the list of the policies for which a review has waited.
pub(crate) type PolicyList = Result<(), StoreUnavailable>;

/// The state of the cluster that custom resources are validated against.
pub(crate) struct ClusterStores {
    nodes: Cache<NodeSummary>,
    states: Cache<NodeStateSummary>,
    policies: Cache<StoredPolicy>,
    nics: Cache<SupportedNics>,
    cluster: SharedIndex<Cluster>,
    recent: Arc<RecentPolicies>,
    /// Makes two reviews of policies at the same time see each other. No watch takes this lock.
    policy_review: Mutex<()>,
    policy_list: SharedCall<Result<(), String>>,
    network_names: OnceLock<NetworkNames>,
    _subscriptions: [Subscription; 6],
}

impl ClusterStores {
    /// Creates the stores, and subscribes them to the caches.
    pub(crate) fn new(caches: &Caches) -> Arc<Self> {
        let cluster: SharedIndex<Cluster> = SharedIndex::default();
        let recent = Arc::new(RecentPolicies::default());
        let nodes = caches.nodes();
        let states = caches.node_states();
        let policies = caches.policies();
        let nics = caches.supported_nics();
        let subscriptions = [
            follow_nodes(&nodes, cluster.clone()),
            follow_states(&states, cluster.clone()),
            follow_policies(&policies, cluster.clone(), Arc::clone(&recent)),
            follow_nics(&nics, cluster.clone()),
            follow_pools(&caches.pools(), cluster.clone()),
            follow_config(&caches.config(), cluster.clone()),
        ];
        let listed = policies.clone();
        let policy_list = SharedCall::new(move || {
            let policies = listed.clone();
            async move {
                let list = policies.health().refresh();
                let list = limit_time(LIST_TIMEOUT, "list", "the policies", list).await;
                list.map_err(|error| error.message().to_owned())
            }
        });
        Arc::new(Self {
            nodes,
            states,
            policies,
            policy_list,
            nics,
            cluster,
            recent,
            policy_review: Mutex::default(),
            network_names: OnceLock::new(),
            _subscriptions: subscriptions,
        })
    }

    /// Validates an object against the stored ones. Returns `None` if this needs a new list of the
    /// policies. Call [`list_policies`](Self::list_policies) then, and this again with its result.
    ///
    /// The watch may not show a policy yet that was created a moment ago. If the decision depends
    /// on a policy that this replica has just admitted, the review waits for a new list. An
    /// admitted policy alone never changes a decision, because everybody who reaches the webhook
    /// can send a review of a policy that is never stored.
    ///
    /// The watch can also still show a policy that was deleted a moment ago, so a conflict needs a
    /// new list too. After the denial of a renamed policy, the nodes would lose their VFs. If
    /// the list fails, the conflict is a temporary error. Without a verdict, the API server would
    /// repeat the review, and then report an unreachable webhook.
    pub(crate) fn validate(
        &self,
        subject: &ValidationSubject<'_>,
        settings: &ValidationSettings,
        dry_run: bool,
        list: Option<&PolicyList>,
    ) -> Result<Option<Validation>, StoreUnavailable> {
        if matches!(
            subject.kind,
            ResourceKind::NodePolicy | ResourceKind::OperatorConfig
        ) {
            self.check_filled().map_err(StoreUnavailable::NotFilled)?;
        }
        let compare = |cluster: &Cluster, admitted: &[Arc<ParsedPolicy>]| {
            validate::validate(subject, ClusterView { cluster, admitted }, settings)
        };
        if subject.namespace != settings.namespace {
            // Tenants, and all clients of the port, get these answers.
            return Ok(Some(compare(
                &self.cluster.read(Cluster::only_settings),
                &[],
            )));
        }
        if subject.kind != ResourceKind::NodePolicy {
            // For these kinds, policies cause only warnings. A network often follows its policy
            // within milliseconds.
            let admitted = self.recent.at(Instant::now());
            return Ok(Some(if self.check_filled().is_ok() {
                compare(&self.cluster.snapshot(), &admitted)
            } else {
                compare(&Cluster::default(), &[])
            }));
        }
        let is_live = self.policies.health().is_live(Instant::now());
        if list.is_none() && !is_live {
            return Ok(None);
        }
        let _only_review = self.policy_review.lock();
        // The admitted policies come first, because the watch adds a policy to the cluster before
        // it removes it from them.
        let admitted = self.recent.at(Instant::now());
        let cluster = self.cluster.snapshot();
        let mut validation = compare(&cluster, &[]);
        let depends_on_admitted = || {
            admitted.iter().any(|other| other.name() != subject.name)
                && compare(&cluster, &admitted).is_allowed() != validation.is_allowed()
        };
        match list {
            None if validation.has_conflict() || depends_on_admitted() => return Ok(None),
            Some(Err(error)) if validation.has_conflict() => validation.mark_unconfirmed(error),
            Some(Err(error)) if !is_live || depends_on_admitted() => return Err(error.clone()),
            _ => {}
        }
        if !dry_run && let Some(policy) = validation.admitted() {
            self.recent.record(Arc::clone(policy), Instant::now());
        }
        Ok(Some(validation))
    }

    /// Returns the warnings about the deletion of an object. There are none while a cache is not
    /// filled.
    pub(crate) fn deletion_warnings(
        &self,
        subject: &ValidationSubject<'_>,
        settings: &ValidationSettings,
    ) -> Vec<String> {
        if self.check_filled().is_err() {
            return Vec::new();
        }
        let cluster = self.cluster.snapshot();
        validate::deletion_warnings(subject, ClusterView::from(&*cluster), settings)
    }

    /// Compares networks with the `NetworkAttachmentDefinition`s from now on. A dedicated webhook
    /// has no permission to read them.
    pub(crate) fn follow_nads(&self, caches: &Caches, settings: NetworkSettings) {
        self.network_names.get_or_init(|| NetworkNames {
            nads: caches.nads(),
            settings,
        });
    }

    /// Returns the warning about a network with this uid whose name is taken.
    pub(crate) fn name_warning(
        &self,
        subject: &ValidationSubject<'_>,
        uid: &str,
    ) -> Option<String> {
        self.network_names.get()?.warning(subject, uid)
    }

    /// Sets the flags of the operator that the rules depend on.
    pub(crate) fn set_installation(&self, installation: Installation) {
        self.cluster
            .update(|cluster| cluster.set_installation(installation));
    }

    /// Waits until the cache has a new list of the policies. Reviews that wait at the same time
    /// share a list.
    pub(crate) async fn list_policies(&self) -> PolicyList {
        let list = self
            .policy_list
            .outcome()
            .instrument(debug_span!("list policies"));
        list.await.map_err(StoreUnavailable::Policies)
    }

    /// Calls `read` with the cluster, which does not change meanwhile.
    pub(crate) fn read<R>(&self, read: impl FnOnce(&Cluster) -> R) -> R {
        self.cluster.read(read)
    }

    /// Checks that every cache has ended its first list.
    pub(crate) fn check_filled(&self) -> Result<(), String> {
        self.nodes.check_filled()?;
        self.states.check_filled()?;
        self.policies.check_filled()?;
        self.nics.check_filled()
    }
}

fn follow_nodes(nodes: &Cache<NodeSummary>, cluster: SharedIndex<Cluster>) -> Subscription {
    nodes.subscribe(move |change| {
        let name = &change.key.name;
        // Most changes of a Node are in its status, and must not cause a copy of the index.
        if !change.has_changed(|node| (&node.labels, &node.provider_id, node.operating_system)) {
            return;
        }
        cluster.update(|cluster| match change.after {
            Some(node) => cluster.set_node(name, node),
            None => cluster.remove_node(name),
        });
    })
}

fn follow_states(states: &Cache<NodeStateSummary>, cluster: SharedIndex<Cluster>) -> Subscription {
    let cache = states.clone();
    states.subscribe(move |change| {
        let name = &change.key.name;
        match change.after {
            Some(state) => {
                cluster.update(|cluster| cluster.set_state(name, state));
                if state.ignored_nics > 0 && change.has_changed(|state| state.ignored_nics) {
                    let ignored = state.ignored_nics;
                    let reason = format!("{ignored} NICs are ignored, because {USABLE_NICS}");
                    cache.report_ignored(change.key, &reason);
                }
            }
            None => cluster.update(|cluster| cluster.remove_state(name)),
        }
    })
}

fn follow_policies(
    policies: &Cache<StoredPolicy>,
    cluster: SharedIndex<Cluster>,
    recent: Arc<RecentPolicies>,
) -> Subscription {
    let cache = policies.clone();
    policies.subscribe(move |change| {
        let name = &change.key.name;
        let Some(policy) = change.after else {
            cluster.update(|cluster| cluster.remove_policy(name));
            return;
        };
        cluster.update(|cluster| cluster.set_policy(name, policy.parsed.clone()));
        // A new status says nothing about an admitted policy. It can belong to a deleted policy
        // with the same name and spec.
        if !change.has_changed(|policy| &policy.parsed) {
            return;
        }
        match &policy.parsed {
            Ok(policy) => recent.forget_if_cached(policy),
            Err(malformed) => cache.report_ignored(change.key, &malformed.to_string()),
        }
    })
}

fn follow_nics(nics: &Cache<SupportedNics>, cluster: SharedIndex<Cluster>) -> Subscription {
    let cache = nics.clone();
    nics.subscribe(move |change| {
        let ids = change
            .after
            .map_or_else(NicIds::default, |nics| nics.ids.clone());
        cluster.update(|cluster| cluster.set_nic_ids(ids));
        if let Some(nics) = change.after
            && !nics.ignored.is_empty()
        {
            cache.report_ignored(change.key, &nics.ignored.join("; "));
        }
    })
}

/// Follows the pools. No review waits for their first list, because they only affect warnings.
fn follow_pools(pools: &Cache<StoredPool>, cluster: SharedIndex<Cluster>) -> Subscription {
    pools.subscribe(move |change| {
        if change.has_changed(StoredPool::parsed) {
            let pool = change.after.and_then(|pool| pool.parsed().cloned());
            cluster.update(|cluster| cluster.set_pool(&change.key.name, pool));
        }
    })
}

/// Follows the settings of the config daemon. No review waits for the first list, because the
/// default settings deny nothing.
fn follow_config(
    config: &Cache<SriovOperatorConfig>,
    cluster: SharedIndex<Cluster>,
) -> Subscription {
    config.subscribe(move |change| {
        let missing = SriovOperatorConfig::default();
        let config = change.after.map_or(&missing, |config| &config.body);
        cluster.update(|cluster| cluster.set_config(config));
    })
}

#[cfg(test)]
mod tests;
