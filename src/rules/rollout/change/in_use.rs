//! A resource in use outlasts its last policy, as a volume claim outlasts its deletion. A node keeps
//! its settings while a network names such a resource, and a pod on the node requests it.

use std::time::Duration;

use super::waits::{Absence, REPLACED_WITHIN};
use crate::rules::{
    model::Cluster,
    node::device_plugin::{rdma_error, rejection},
    node_state::refusal::refused_policies,
    rollout::{stored::NodeStateSummary, terms::WaitReason},
};

/// Returns the resources of a node, with their prefix, that have lost their last policy. An edit of
/// a policy that still selects NICs is a decision, and leaves no such resource.
pub(crate) fn orphaned_resources(
    node: &str,
    state: &NodeStateSummary,
    cluster: &Cluster,
) -> Vec<String> {
    let known = cluster.nodes().get(node);
    let is_gone = |name: &str| match cluster.policy(name) {
        Some(policy) => {
            !known.is_some_and(|node| node.has_labels(policy.node_selector()))
                && !cluster.has_nic_for(name)
        }
        None => !cluster.has_policy(name),
    };
    if !state.origin.versions.policies().any(is_gone) {
        return Vec::new();
    }
    let prefix = &cluster.installation().resource_prefix;
    // A successor with a typo provides nothing. Without the webhook, it is stored.
    let refused = refused_policies(cluster, node, &state.nics);
    let works = |name: &str| {
        let spec = cluster.policy(name).map(|it| it.spec());
        spec.is_some_and(|it| rejection(it, prefix).or_else(|| rdma_error(it)).is_none())
            && refused.iter().all(|it| *it.policy != *name)
    };
    let resources = state.written.resources.iter();
    resources
        .filter(|resource| !cluster.providers(resource).any(works))
        .map(|resource| format!("{prefix}/{resource}"))
        .collect()
}

/// The result of the search for a network or a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum User {
    Found(String),
    Absent,
    Unknown,
}

impl User {
    /// The outer `None` is a search that has no result yet.
    pub(crate) fn new(found: Option<Option<String>>) -> Self {
        found.map_or(Self::Unknown, |it| it.map_or(Self::Absent, Self::Found))
    }
}

/// The users of an orphaned resource on one node.
#[derive(Clone, Debug)]
pub(crate) struct ResourceUse {
    pub(crate) resource: String,
    pub(crate) network: User,
    pub(crate) pod: User,
}

impl ResourceUse {
    /// Returns the wait for a resource that is known to be in use.
    pub(crate) fn wait(&self) -> Option<Absence> {
        let (User::Found(network), User::Found(pod)) = (&self.network, &self.pod) else {
            return None;
        };
        let text = format!(
            "the pod {pod} and the network {network} use it; the change waits until you \
             restore the policy, delete the network or scale the workload down"
        );
        Some(self.absence(&text, None))
    }

    /// Returns the wait for a resource that may be in use.
    pub(crate) fn doubt(&self) -> Option<Absence> {
        let unknown = match (&self.network, &self.pod) {
            (User::Unknown, _) => "networks",
            (User::Found(_), User::Unknown) => "pods",
            _ => return None,
        };
        let text = format!("the change waits until the {unknown} can be listed, which may use it");
        Some(self.absence(&text, None))
    }

    fn absence(&self, cause: &str, limit: Option<Duration>) -> Absence {
        let resource = &self.resource;
        let text = format!("no policy provides the resource {resource}, but {cause}");
        Absence::new(WaitReason::ResourceInUse, text, limit)
    }
}

/// Returns the wait of a node. `has_begun` is true if one of its resources has been in use. The pods
/// must then stay absent for `delay`, so that the gap before a successor does not end the wait.
pub(crate) fn find_wait(uses: &[ResourceUse], has_begun: bool, delay: Duration) -> Option<Absence> {
    let lasting = uses.iter().find_map(ResourceUse::wait);
    let lasting = lasting.or_else(|| uses.iter().find_map(ResourceUse::doubt));
    if lasting.is_some() || !has_begun {
        return lasting;
    }
    Some(match uses.iter().find(|it| it.network != User::Absent) {
        Some(left) => left.absence("a pod has just used it", Some(delay.max(REPLACED_WITHIN))),
        None => uses
            .first()?
            .absence("a network has just named it", Some(REPLACED_WITHIN)),
    })
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::{super::waits::AbsenceTimers, *};

    #[test]
    fn only_a_known_absence_of_the_pods_or_the_network_ends_the_wait() {
        use User::{Absent, Unknown};
        let found = || User::Found("ns/a".to_owned());
        let endless = Some(None);
        let seconds = |count| Some(Some(Duration::from_secs(count)));
        for (users, at_first, later) in [
            (vec![(found(), found())], endless, endless),
            (vec![(found(), Unknown)], endless, endless),
            (vec![(Unknown, Unknown)], endless, endless),
            (vec![(found(), Absent)], None, seconds(120)),
            (vec![(Absent, found())], None, seconds(5)),
            (vec![(Absent, Unknown)], None, seconds(5)),
            (
                vec![(Absent, found()), (found(), Absent)],
                None,
                seconds(120),
            ),
            (
                vec![(found(), Absent), (found(), found())],
                endless,
                endless,
            ),
            (vec![], None, None),
        ] {
            let of_users = |(network, pod)| ResourceUse {
                resource: "a.io/fast".to_owned(),
                network,
                pod,
            };
            let uses: Vec<_> = users.into_iter().map(of_users).collect();
            let length = |has_begun| {
                let now = Instant::now().into_std();
                let wait = find_wait(&uses, has_begun, Duration::from_secs(120));
                let (_, end) = AbsenceTimers::default().record(
                    Vec::from_iter(wait),
                    now,
                    jiff::Timestamp::UNIX_EPOCH,
                )?;
                Some(end.map(|end| end - now))
            };
            assert_eq!([false, true].map(length), [at_first, later], "{uses:?}");
        }
    }
}
