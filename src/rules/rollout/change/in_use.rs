//! A resource in use outlasts its last policy, as a volume claim outlasts its deletion. It also
//! outlasts the label by which its policy selects a node. A node keeps its settings while a network
//! names such a resource, and a pod on the node requests it.

use std::{fmt, time::Duration};

use super::waits::{Absence, REPLACED_WITHIN};
use crate::rules::{
    model::{Cluster, LabelList, ParsedPolicy},
    node::device_plugin::{rdma_error, rejection},
    node_state::refusal::refused_policies,
    rollout::{
        stored::NodeStateSummary,
        terms::{WaitReason, origin::SpecOrigin},
    },
};

/// A resource that a node would lose without a decision about its pods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Orphan {
    /// The name with its prefix.
    pub(crate) resource: String,
    /// The key of the label that the node has lost. `None` if no policy provides the resource.
    pub(crate) lost_label: Option<String>,
}

/// Returns the resources of a node that have lost their last policy, or the label for it. An edit
/// of a policy that still selects NICs is a decision, and leaves no such resource.
pub(crate) fn orphaned_resources(
    node: &str,
    state: &NodeStateSummary,
    cluster: &Cluster,
) -> Vec<Orphan> {
    let known = cluster.nodes().get(node);
    let selects =
        |policy: &ParsedPolicy| known.is_some_and(|it| it.has_labels(policy.node_selector()));
    let is_gone = |name: &str| match cluster.policy(name) {
        Some(policy) => !selects(policy) && !cluster.has_nic_for(name),
        None => !cluster.has_policy(name),
    };
    let used = || state.origin.versions.policies();
    // Without the delay, a missing key counts as another value.
    let has_delay = !cluster.installation().missing_label_delay.is_zero();
    let lost_labels: Vec<(&str, &str)> = used()
        .filter(|_| has_delay)
        .filter_map(|name| {
            let policy = cluster.policy(name)?;
            let key = find_lost_label(policy, known?.labels(), &state.origin)?;
            Some((&*policy.spec().resource_name, key))
        })
        .collect();
    let has_gone_policy = used().any(is_gone);
    if !has_gone_policy && lost_labels.is_empty() {
        return Vec::new();
    }
    let prefix = &cluster.installation().resource_prefix;
    // A successor with a typo provides nothing. Without the webhook, it is stored.
    let refused = refused_policies(cluster, node, &state.nics);
    let works = |policy: &ParsedPolicy| {
        let spec = policy.spec();
        rejection(spec, prefix)
            .or_else(|| rdma_error(spec))
            .is_none()
            && refused.iter().all(|it| *it.policy != *policy.name())
    };
    let find_orphan = |resource: &str| {
        let providers = cluster
            .providers(resource)
            .filter_map(|it| cluster.policy(it));
        let mut providers = providers.filter(|it| works(it));
        let lost_label = lost_labels.iter().find(|(lost, _)| *lost == resource);
        let is_orphan = match lost_label {
            // The other nodes do not matter, so that the return of their labels drains no node.
            Some(_) => !providers
                .any(|it| selects(it) && state.nics.iter().any(|nic| it.nics().is_match(nic))),
            None => has_gone_policy && providers.next().is_none(),
        };
        is_orphan.then(|| Orphan {
            resource: format!("{prefix}/{resource}"),
            lost_label: lost_label.map(|(_, key)| (*key).to_owned()),
        })
    };
    let resources = state.written.resources.iter();
    resources.filter_map(find_orphan).collect()
}

/// Returns a key of the selector that the node has lost, if the policy would otherwise select it.
fn find_lost_label<'a>(
    policy: &'a ParsedPolicy,
    labels: &LabelList,
    origin: &SpecOrigin,
) -> Option<&'a str> {
    let selector = policy.node_selector();
    let lost = selector.keys().find(|key| labels.get(key).is_none())?;
    let had = |(key, value): (&String, &String)| {
        labels.get(key).or_else(|| origin.former_label(key)) == Some(value)
    };
    selector.iter().all(had).then_some(lost)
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
    pub(crate) orphan: Orphan,
    pub(crate) network: User,
    pub(crate) pod: User,
}

impl ResourceUse {
    /// Returns the wait for a resource that is known to be in use.
    pub(crate) fn wait(&self) -> Option<Absence> {
        let (User::Found(network), User::Found(pod)) = (&self.network, &self.pod) else {
            return None;
        };
        let ways_out = if self.orphan.lost_label.is_some() {
            "label the node again. To evict the pods instead, give the label another value or drain \
             the node"
        } else {
            "restore the policy, scale the workload down, or delete the network, which evicts its pods"
        };
        let text = format!(
            "the pod {pod} and the network {network} use it; the change waits until you {ways_out}"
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
        let text = format!("{}, but {cause}", self.orphan);
        Absence::new(WaitReason::ResourceInUse, text, limit)
    }
}

impl fmt::Display for Orphan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let resource = &self.resource;
        match &self.lost_label {
            Some(key) => write!(
                f,
                "the node has lost the label {key} for the resource {resource}"
            ),
            None => write!(f, "no policy provides the resource {resource}"),
        }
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
                orphan: Orphan {
                    resource: "a.io/fast".to_owned(),
                    lost_label: None,
                },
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
