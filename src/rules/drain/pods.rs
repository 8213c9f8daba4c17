//! Decides which pods of a node to evict, and when the node is drained.
//!
//! The operator never evicts a pod of a DaemonSet, because the DaemonSet would create the pod again
//! at once.
//!
//! A finished pod stays too, because it has no VF, and a finalizer can keep it for days. The
//! kubelet reports the final phase only after it has stopped the sandbox and released the claims
//! (`mergePodStatus` and `SyncTerminatingPod`).

use std::collections::BTreeSet;

use super::DrainRequest;

/// The number of rounds in which the operator looks for new pods, because the scheduler can still
/// place a pod that it assigned before the cordon. After these rounds, the operator ignores pods
/// that keep coming back.
const ROUNDS: u32 = 3;

/// The parts of a pod that decide about its eviction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct PodView {
    /// True if the pod is a mirror of a static pod, which an eviction does not stop.
    pub(crate) is_mirror: bool,
    /// True if the phase is Succeeded or Failed.
    pub(crate) is_finished: bool,
    /// True if an existing DaemonSet controls the pod.
    pub(crate) has_daemon_set: bool,
    /// True if a container or an init container requests a resource that a policy defines or
    /// defined, or if a claim has a VF.
    pub(crate) has_virtual_functions: bool,
}

/// Returns whether to evict a pod.
pub(crate) fn should_evict(pod: PodView, request: DrainRequest) -> bool {
    let leaves = !pod.is_mirror && !pod.is_finished && !pod.has_daemon_set;
    leaves
        && match request {
            DrainRequest::Reboot => true,
            DrainRequest::Drain => pod.has_virtual_functions,
        }
}

/// Tracks the pods to evict, by uid.
#[derive(Clone, Debug, Default)]
pub(crate) struct EvictionRounds {
    round: u32,
    waiting: BTreeSet<Box<str>>,
}

impl EvictionRounds {
    /// Returns the pods that still have to stop. `present` contains all pods to evict. If the
    /// result is empty, the node is drained.
    pub(crate) fn remaining(&mut self, present: &BTreeSet<Box<str>>) -> &BTreeSet<Box<str>> {
        self.waiting.retain(|pod| present.contains(pod));
        if self.waiting.is_empty() && self.round < ROUNDS {
            self.round += 1;
            self.waiting.clone_from(present);
        }
        &self.waiting
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drain_evicts_pods_with_virtual_functions_and_a_reboot_all_pods() {
        let vf_pod = PodView {
            has_virtual_functions: true,
            ..PodView::default()
        };
        for (what, pod, drain, reboot) in [
            ("a pod with a virtual function", vf_pod, true, true),
            ("a pod without one", PodView::default(), false, true),
            (
                "a static pod",
                PodView {
                    is_mirror: true,
                    ..vf_pod
                },
                false,
                false,
            ),
            (
                "a pod of a DaemonSet",
                PodView {
                    has_daemon_set: true,
                    ..vf_pod
                },
                false,
                false,
            ),
            (
                "a finished pod",
                PodView {
                    is_finished: true,
                    ..vf_pod
                },
                false,
                false,
            ),
            (
                "a finished pod of a DaemonSet",
                PodView {
                    has_daemon_set: true,
                    is_finished: true,
                    ..vf_pod
                },
                false,
                false,
            ),
            (
                "a finished static pod",
                PodView {
                    is_mirror: true,
                    is_finished: true,
                    ..vf_pod
                },
                false,
                false,
            ),
        ] {
            let evicted = |request| should_evict(pod, request);
            assert_eq!(
                (evicted(DrainRequest::Drain), evicted(DrainRequest::Reboot)),
                (drain, reboot),
                "{what}"
            );
        }
    }

    fn pods(names: &[&str]) -> BTreeSet<Box<str>> {
        names.iter().map(|&name| name.into()).collect()
    }

    #[test]
    fn the_node_is_drained_when_all_first_pods_have_stopped() {
        let mut rounds = EvictionRounds::default();
        assert_eq!(rounds.remaining(&pods(&["a", "b"])), &pods(&["a", "b"]));
        assert_eq!(rounds.remaining(&pods(&["b", "late"])), &pods(&["b"]));
        assert_eq!(rounds.remaining(&pods(&["late"])), &pods(&["late"]));
        assert_eq!(rounds.remaining(&pods(&[])), &pods(&[]));
        assert_eq!(EvictionRounds::default().remaining(&pods(&[])), &pods(&[]));
    }

    #[test]
    fn pods_that_keep_coming_back_do_not_block_a_drain() {
        let mut rounds = EvictionRounds::default();
        let drained = (0..10).find(|time| {
            rounds
                .remaining(&pods(&[&format!("again-{time}")]))
                .is_empty()
        });
        assert_eq!(drained, Some(3));
    }
}
