//! Writes and reads the parts of condition messages on which the commands depend.
//!
//! The plugin can have another version than the operator. So a reader must keep understanding the
//! words of each release, of which the tests have examples. All other words can change.

use std::fmt::Display;

use super::annotations::PAUSED;
use crate::base::{names::check_dns_subdomain, text::ShortList};

const CANNOT: &str = "the operator cannot ";
const FAILURE: &str = "failure";
const UNREACHABLE_WEBHOOK: &str = "the API server cannot call ";
const NO_DAEMON_NODES: &str = "the config daemon runs on no node";
const UNREADY_PODS: &str = " pods are not ready: ";
const PAUSES: &str = " pauses the rollout";
const POLICY_HOLD: &str = "the rollout waits until you correct or delete SriovNetworkNodePolicy ";

/// Returns an entry about a node or a component. A message separates its entries with `; `.
pub(crate) fn entry(subject: impl Display, text: impl Display) -> String {
    format!("{subject}: {text}")
}

/// Returns true if a message has an [`entry`] about this subject.
pub(crate) fn has_entry(message: &str, subject: &str) -> bool {
    let mut entries = message.split("; ").filter_map(|it| it.split_once(": "));
    entries.any(|(name, _)| name == subject)
}

/// Describes the hold of a node whose policy cannot be applied.
pub(crate) fn policy_hold(policy: &str, error: impl Display) -> String {
    format!("{POLICY_HOLD}{policy}: {error}")
}

/// Returns the policy that a [`policy_hold`] names.
pub(crate) fn holding_policy(message: &str) -> Option<&str> {
    let (policy, _) = message.strip_prefix(POLICY_HOLD)?.split_once(": ")?;
    check_dns_subdomain(policy).is_ok().then_some(policy)
}

/// Describes errors that keep the operator from its duties, such as `drain nodes`.
pub(crate) fn blocked_duties(duties: &str, errors: &str) -> String {
    format!("{CANNOT}{duties}: {errors}")
}

/// Describes the first failed request of a controller, and counts the others. Returns `None`
/// without a failure.
pub(crate) fn failed_requests(
    duty: &str,
    errors: impl IntoIterator<Item = impl Display>,
) -> Option<String> {
    let mut list = ShortList::new(1).with_noun(FAILURE);
    list.extend(errors);
    (!list.is_empty()).then(|| blocked_duties(duty, &list.join(", ")))
}

/// The content of [`blocked_duties`] or [`failed_requests`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct LastingError<'a> {
    /// The duties, separated by commas.
    pub(crate) duties: &'a str,
    /// The node whose Node or node state the first failed request names.
    pub(crate) node: Option<&'a str>,
    /// True if the message counts other failures, which can be about any node.
    pub(crate) has_more: bool,
}

impl<'a> LastingError<'a> {
    pub(crate) fn all(message: &'a str) -> impl Iterator<Item = Self> {
        message.split(CANNOT).skip(1).filter_map(|error| {
            let (duties, cause) = error.split_once(": ")?;
            Some(Self {
                duties,
                node: failed_node(cause),
                has_more: cause.contains(&format!(" more {FAILURE}")),
            })
        })
    }
}

/// Returns the node in the error of a request, such as `failed to write Node a: denied`.
fn failed_node(cause: &str) -> Option<&str> {
    let (request, _) = cause.split_once(": ")?;
    let (_, name) = request
        .split_once(" Node ")
        .or_else(|| request.split_once(" SriovNetworkNodeState "))?;
    name.rsplit('/').next()
}

/// Returns the text of the [`entry`] about a component whose pods fail.
pub(crate) fn unready_pods(failing: usize, total: usize, cause: &str) -> String {
    format!("{failing} of {total}{UNREADY_PODS}{cause}")
}

pub(crate) fn has_unready_pods(message: &str, component: &str, failing: i32) -> bool {
    message.contains(&entry(component, format_args!("{failing} of ")))
}

/// Returns the entries about the [`unready_pods`] of these components, and the other entries.
pub(crate) fn split_unready_pods(message: &str, components: &[&str]) -> (String, String) {
    let mut is_about_pods = false;
    let (pods, others): (Vec<_>, Vec<_>) = message.split("; ").partition(|part| {
        // The error of a pod can contain the separator too.
        if let Some((subject, text)) = part.split_once(": ")
            && !subject.contains(' ')
        {
            is_about_pods = components.contains(&subject) && text.contains(UNREADY_PODS);
        }
        is_about_pods
    });
    (pods.join("; "), others.join("; "))
}

/// Describes the pods that Kubernetes cannot create for a DaemonSet.
pub(crate) fn missing_pods(daemon_set: &str, missing: i32, desired: i32, cause: &str) -> String {
    if missing == desired {
        format!("DaemonSet {daemon_set} has no pods: {cause}")
    } else {
        format!("DaemonSet {daemon_set} has no pods on {missing} of {desired} nodes: {cause}")
    }
}

/// Describes the pods that Kubernetes cannot create beside the old pods of a DaemonSet.
pub(crate) fn missing_successors(daemon_set: &str, old: i32, cause: &str) -> String {
    format!("DaemonSet {daemon_set} has no pods to replace {old} of its old ones: {cause}")
}

/// `workload` has the kind and the name.
pub(crate) fn has_missing_pods(message: &str, workload: &str) -> bool {
    message.contains(&format!("{workload} has no pods"))
}

pub(crate) fn unreachable_webhook(configuration: impl Display, error: &str) -> String {
    format!("{UNREACHABLE_WEBHOOK}{configuration}: {error}")
}

pub(crate) fn has_unreachable_webhook(message: &str) -> bool {
    message.contains(UNREACHABLE_WEBHOOK)
}

/// Describes a selector of the config daemon that selects no node.
pub(crate) fn no_daemon_nodes(labels: &str) -> String {
    format!(
        "spec.configDaemonNodeSelector: {NO_DAEMON_NODES}, because no node has the labels {labels}"
    )
}

pub(crate) fn has_no_daemon_nodes(message: &str) -> bool {
    message.contains(NO_DAEMON_NODES)
}

/// Describes a Secret whose certificate cannot be used.
pub(crate) fn invalid_secret(secret: &str, error: impl Display) -> String {
    format!("Secret {secret}: {error}")
}

pub(crate) fn has_invalid_secret(message: &str, secret: &str) -> bool {
    message.contains(&invalid_secret(secret, ""))
}

/// The object whose annotation pauses a rollout. The reason `Paused` also stands for invalid
/// objects and for errors, which `rollout resume` does not end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pause<'a> {
    Config,
    Pool(&'a str),
}

impl<'a> Pause<'a> {
    pub(crate) fn message(self) -> String {
        match self {
            Self::Config => format!("the annotation {PAUSED} of the SriovOperatorConfig{PAUSES}"),
            Self::Pool(pool) => format!("the annotation {PAUSED} of pool {pool}{PAUSES}"),
        }
    }

    /// Returns the first pause in a message. The name of its pool is safe in a command.
    pub(crate) fn find(message: &'a str) -> Option<Self> {
        let (before, _) = message.split_once(PAUSES)?;
        let (_, owner) = before.rsplit_once(&format!("{PAUSED} of "))?;
        match owner.strip_prefix("pool ") {
            Some(pool) => check_dns_subdomain(pool).ok().map(|()| Self::Pool(pool)),
            None => Some(Self::Config),
        }
    }
}

const BEFORE_LIMIT: &str = ", and the node changes unless it returns within ";

/// Returns the message of a wait for something missing that a time ends.
pub(crate) fn missing_until(text: &str, limit: &str) -> String {
    format!("{text}{BEFORE_LIMIT}{limit}, which can evict its pods")
}

/// Returns the limit in a message of [`missing_until`].
pub(crate) fn find_wait_limit(message: &str) -> Option<&str> {
    Some(message.split_once(BEFORE_LIMIT)?.1.split_once(',')?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Has a message of today, the same one of release 0.3.0, and their reader.
    type Case = (String, &'static str, fn(&str) -> bool);

    fn lasting(message: &str, node: Option<&str>, has_more: bool) -> bool {
        LastingError::all(message).eq([LastingError {
            duties: "drain nodes",
            node,
            has_more,
        }])
    }

    fn cases() -> Vec<Case> {
        let of_node = "failed to patch Node a: denied";
        let of_state = "failed to write SriovNetworkNodeState sriov/b: denied";
        vec![
            (entry("n-1", "x: y"), "n-1: x: y", |it| has_entry(it, "n-1")),
            (entry("n-10", "x"), "n-10: x", |it| has_entry(it, "n-10")),
            (
                failed_requests("drain nodes", [of_node]).unwrap(),
                "the operator cannot drain nodes: failed to patch Node a: denied",
                |it| lasting(it, Some("a"), false),
            ),
            (
                failed_requests("drain nodes", [of_state, of_node]).unwrap(),
                "the operator cannot drain nodes: failed to write SriovNetworkNodeState sriov/b: denied, and 1 more failure",
                |it| lasting(it, Some("b"), true),
            ),
            (
                blocked_duties("drain nodes", "failed to list pods: denied"),
                "the operator cannot drain nodes: failed to list pods: denied",
                |it| lasting(it, None, false),
            ),
            (
                entry("injector", unready_pods(2, 3, "x")),
                "injector: 2 of 3 pods are not ready: x",
                |it| has_unready_pods(it, "injector", 2),
            ),
            (
                missing_pods("a", 3, 3, "x"),
                "DaemonSet a has no pods: x",
                |it| has_missing_pods(it, "DaemonSet a"),
            ),
            (
                missing_pods("b", 1, 3, "x"),
                "DaemonSet b has no pods on 1 of 3 nodes: x",
                |it| has_missing_pods(it, "DaemonSet b"),
            ),
            (
                unreachable_webhook("w", "x"),
                "the API server cannot call w: x",
                has_unreachable_webhook,
            ),
            (
                no_daemon_nodes("a=b"),
                "spec.configDaemonNodeSelector: the config daemon runs on no node, because no node has the labels a=b",
                has_no_daemon_nodes,
            ),
            (invalid_secret("s", "x"), "Secret s: x", |it| {
                has_invalid_secret(it, "s")
            }),
            (
                Pause::Config.message(),
                "the annotation sriovnetwork.openshift.io/rollout-paused of the SriovOperatorConfig pauses the rollout",
                |it| Pause::find(it) == Some(Pause::Config),
            ),
            (
                Pause::Pool("a").message(),
                "the annotation sriovnetwork.openshift.io/rollout-paused of pool a pauses the rollout",
                |it| Pause::find(it) == Some(Pause::Pool("a")),
            ),
        ]
    }

    #[test]
    fn each_reader_finds_its_own_message_of_each_release_and_no_other() {
        for (own, (_, _, is_in)) in cases().into_iter().enumerate() {
            for (index, (current, released, _)) in cases().into_iter().enumerate() {
                for part in [&*current, released] {
                    let message = format!("an earlier entry; {part}; a later one");
                    assert_eq!(is_in(&message), index == own, "reader {own}: {message}");
                }
            }
        }
    }

    #[test]
    fn the_name_of_a_pool_is_no_shell_code() {
        assert_eq!(Pause::find(&Pause::Pool("$(reboot)").message()), None);
    }
}
