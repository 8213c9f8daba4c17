//! The protocol between the config daemon and the operator: returns the next step for a node from
//! its annotations.

use super::{DRAIN_COMPLETE, DRAIN_REQUIRED, DRAINING, IDLE, REBOOT_REQUIRED};

/// The request of a config daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DrainRequest {
    /// Evict the pods that use virtual functions.
    Drain,
    /// Evict all pods.
    Reboot,
}

/// The parts of a Node that the protocol uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeDrainView<'a> {
    /// The request of the config daemon.
    pub(crate) wanted: Option<&'a str>,
    /// `spec.unschedulable`.
    pub unschedulable: bool,
    /// True if the operator cordoned the node.
    pub(crate) cordoned_by_operator: bool,
}

/// The parts of a node state that the protocol uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct StateView<'a> {
    /// The progress of the operator.
    pub current: Option<&'a str>,
    /// True if the copy of the request exists.
    pub(crate) has_desired: bool,
    /// True if another controller drains the node.
    pub(crate) external: bool,
    /// True if this operator began the current drain.
    pub(crate) started_by_operator: bool,
    /// True if the request does not count, because the node no longer runs the config daemon. A
    /// config daemon that is only away keeps a drain that has begun.
    pub(crate) is_stale: bool,
}

/// The next step for a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DrainStep<'a> {
    /// Do nothing until an annotation changes.
    Idle,
    /// Set the missing annotations to Idle, because the config daemon waits for them.
    Initialize {
        /// The annotation of the Node is missing.
        wanted: bool,
        /// `current-state` of the node state is missing.
        current: bool,
        /// `desired-state` of the node state is missing.
        desired: bool,
    },
    /// Begin to drain the node when the budget allows it.
    Begin(DrainRequest),
    /// Continue to drain the node.
    Drain(DrainRequest),
    /// End the drain.
    End {
        /// The action for the cordon.
        cordon: CordonAction,
        /// True if the node state has to become Idle.
        report: bool,
    },
    /// Remove the record of the cordon, because another user uncordoned the node.
    Forget,
    /// Do nothing, because the request is unknown.
    Unknown(&'a str),
}

/// The action for the cordon of a node at the end of the drain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CordonAction {
    /// Nothing: the operator did not cordon the node.
    Keep,
    /// Uncordon the node and remove the record.
    Lift,
    /// Remove only the record, because another user uncordoned the node.
    Forget,
}

/// Returns whether the node is draining or drained, so that it counts toward the budget.
pub(crate) fn is_draining_or_drained(current: Option<&str>) -> bool {
    matches!(current, Some(DRAINING | DRAIN_COMPLETE))
}

/// Returns whether the config daemon has a request.
pub(crate) fn has_drain_request(wanted: Option<&str>) -> bool {
    wanted.is_some_and(|wanted| wanted != IDLE)
}

/// Returns the next step for a node. An unknown `current-state` counts as Idle.
pub(crate) fn find_next_step<'a>(
    node: NodeDrainView<'a>,
    state: Option<StateView<'a>>,
) -> DrainStep<'a> {
    let Some(state) = state else {
        // Without a node state, no config daemon can request the end of the drain.
        if !node.cordoned_by_operator {
            return DrainStep::Idle;
        }
        return DrainStep::End {
            cordon: recorded(node),
            report: false,
        };
    };
    let (Some(wanted), Some(current), true) = (node.wanted, state.current, state.has_desired)
    else {
        return DrainStep::Initialize {
            wanted: node.wanted.is_none(),
            current: state.current.is_none(),
            desired: !state.has_desired,
        };
    };
    // The request of a config daemon that has left the node would never end.
    let wanted = if state.is_stale { IDLE } else { wanted };
    let busy = is_draining_or_drained(Some(current));
    let request = match wanted {
        IDLE if !busy && node.cordoned_by_operator => {
            return DrainStep::End {
                cordon: recorded(node),
                report: current != IDLE,
            };
        }
        _ if state.external => return DrainStep::Idle,
        IDLE if current == IDLE => return DrainStep::Idle,
        IDLE => {
            return DrainStep::End {
                cordon: cordon_of(node, state, busy),
                report: true,
            };
        }
        DRAIN_REQUIRED => DrainRequest::Drain,
        REBOOT_REQUIRED => DrainRequest::Reboot,
        other => return DrainStep::Unknown(other),
    };
    match current {
        DRAIN_COMPLETE if node.cordoned_by_operator && !node.unschedulable => DrainStep::Forget,
        DRAIN_COMPLETE => DrainStep::Idle,
        DRAINING => DrainStep::Drain(request),
        _ => DrainStep::Begin(request),
    }
}

/// Returns what to do about the cordon of a node whose drain ends without its config daemon.
pub(crate) fn end_of_own_cordon(node: NodeDrainView<'_>) -> CordonAction {
    if node.cordoned_by_operator {
        recorded(node)
    } else {
        CordonAction::Keep
    }
}

fn recorded(node: NodeDrainView<'_>) -> CordonAction {
    if node.unschedulable {
        CordonAction::Lift
    } else {
        CordonAction::Forget
    }
}

fn cordon_of(node: NodeDrainView<'_>, state: StateView<'_>, busy: bool) -> CordonAction {
    if node.cordoned_by_operator {
        recorded(node)
    } else if busy && !state.started_by_operator && node.unschedulable {
        CordonAction::Lift
    } else {
        CordonAction::Keep
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(wanted: &str) -> NodeDrainView<'_> {
        NodeDrainView {
            wanted: Some(wanted),
            ..NodeDrainView::default()
        }
    }

    fn cordoned_by_operator(wanted: &str) -> NodeDrainView<'_> {
        NodeDrainView {
            unschedulable: true,
            cordoned_by_operator: true,
            ..node(wanted)
        }
    }

    fn cordoned_by_others(wanted: &str) -> NodeDrainView<'_> {
        NodeDrainView {
            unschedulable: true,
            ..node(wanted)
        }
    }

    fn lifted(wanted: &str) -> NodeDrainView<'_> {
        NodeDrainView {
            cordoned_by_operator: true,
            ..node(wanted)
        }
    }

    fn state(current: &str) -> StateView<'_> {
        StateView {
            current: Some(current),
            has_desired: true,
            external: false,
            started_by_operator: is_draining_or_drained(Some(current)),
            is_stale: false,
        }
    }

    const fn end(cordon: CordonAction, report: bool) -> DrainStep<'static> {
        DrainStep::End { cordon, report }
    }

    #[test]
    fn every_pair_of_annotations_has_a_step() {
        use CordonAction::{Forget, Keep, Lift};
        for (node, current, expected) in [
            (node(IDLE), IDLE, DrainStep::Idle),
            (node(IDLE), DRAINING, end(Keep, true)),
            (node(IDLE), DRAIN_COMPLETE, end(Keep, true)),
            (node(IDLE), "", end(Keep, true)),
            (node(IDLE), "Paused", end(Keep, true)),
            (cordoned_by_operator(IDLE), DRAINING, end(Lift, true)),
            (cordoned_by_operator(IDLE), DRAIN_COMPLETE, end(Lift, true)),
            (cordoned_by_operator(IDLE), IDLE, end(Lift, false)),
            (cordoned_by_operator(IDLE), "Paused", end(Lift, true)),
            (lifted(IDLE), DRAIN_COMPLETE, end(Forget, true)),
            (lifted(IDLE), IDLE, end(Forget, false)),
            (cordoned_by_others(IDLE), IDLE, DrainStep::Idle),
            (cordoned_by_others(IDLE), DRAIN_COMPLETE, end(Keep, true)),
            (
                node(DRAIN_REQUIRED),
                IDLE,
                DrainStep::Begin(DrainRequest::Drain),
            ),
            (
                node(DRAIN_REQUIRED),
                "",
                DrainStep::Begin(DrainRequest::Drain),
            ),
            (
                node(DRAIN_REQUIRED),
                "Paused",
                DrainStep::Begin(DrainRequest::Drain),
            ),
            (
                node(DRAIN_REQUIRED),
                DRAINING,
                DrainStep::Drain(DrainRequest::Drain),
            ),
            (node(DRAIN_REQUIRED), DRAIN_COMPLETE, DrainStep::Idle),
            (
                cordoned_by_operator(DRAIN_REQUIRED),
                DRAIN_COMPLETE,
                DrainStep::Idle,
            ),
            (lifted(DRAIN_REQUIRED), DRAIN_COMPLETE, DrainStep::Forget),
            (
                lifted(DRAIN_REQUIRED),
                DRAINING,
                DrainStep::Drain(DrainRequest::Drain),
            ),
            (
                node(REBOOT_REQUIRED),
                IDLE,
                DrainStep::Begin(DrainRequest::Reboot),
            ),
            (
                node(REBOOT_REQUIRED),
                DRAINING,
                DrainStep::Drain(DrainRequest::Reboot),
            ),
            (
                cordoned_by_operator(REBOOT_REQUIRED),
                DRAIN_COMPLETE,
                DrainStep::Idle,
            ),
            (node("Reboot"), IDLE, DrainStep::Unknown("Reboot")),
            (node(""), DRAINING, DrainStep::Unknown("")),
        ] {
            assert_eq!(
                find_next_step(node, Some(state(current))),
                expected,
                "{node:?} {current}"
            );
        }
    }

    #[test]
    fn missing_annotations_become_idle_with_any_drainer() {
        for external in [false, true] {
            let bare = StateView {
                external,
                ..StateView::default()
            };
            let step = |wanted, current, desired| DrainStep::Initialize {
                wanted,
                current,
                desired,
            };
            assert_eq!(
                find_next_step(NodeDrainView::default(), Some(bare)),
                step(true, true, true)
            );
            assert_eq!(
                find_next_step(node(DRAIN_REQUIRED), Some(bare)),
                step(false, true, true)
            );
            let complete = StateView {
                external,
                ..state(IDLE)
            };
            assert_eq!(
                find_next_step(NodeDrainView::default(), Some(complete)),
                step(true, false, false)
            );
            let no_desired = StateView {
                has_desired: false,
                ..complete
            };
            assert_eq!(
                find_next_step(node(IDLE), Some(no_desired)),
                step(false, false, true)
            );
        }
    }

    #[test]
    fn the_operator_ignores_a_node_with_an_external_drainer() {
        for wanted in [IDLE, DRAIN_REQUIRED, REBOOT_REQUIRED, "odd"] {
            for current in [IDLE, DRAINING, DRAIN_COMPLETE, ""] {
                let external = StateView {
                    external: true,
                    ..state(current)
                };
                assert_eq!(
                    find_next_step(node(wanted), Some(external)),
                    DrainStep::Idle,
                    "{wanted} {current}"
                );
            }
        }
        let external = StateView {
            external: true,
            ..state(IDLE)
        };
        assert_eq!(
            find_next_step(cordoned_by_operator(IDLE), Some(external)),
            end(CordonAction::Lift, false),
            "the operator removes its own cordon"
        );
    }

    #[test]
    fn the_operator_uncordons_a_node_without_a_node_state() {
        for wanted in [IDLE, DRAIN_REQUIRED] {
            assert_eq!(
                find_next_step(cordoned_by_operator(wanted), None),
                end(CordonAction::Lift, false)
            );
            assert_eq!(
                find_next_step(lifted(wanted), None),
                end(CordonAction::Forget, false)
            );
            assert_eq!(
                find_next_step(cordoned_by_others(wanted), None),
                DrainStep::Idle
            );
            assert_eq!(find_next_step(node(wanted), None), DrainStep::Idle);
        }
    }

    #[test]
    fn the_request_of_a_config_daemon_that_has_left_the_node_is_ignored() {
        let stale = |current| {
            Some(StateView {
                is_stale: true,
                ..state(current)
            })
        };
        assert_eq!(
            find_next_step(node(DRAIN_REQUIRED), stale(IDLE)),
            DrainStep::Idle
        );
        for current in [DRAINING, DRAIN_COMPLETE] {
            let step = find_next_step(cordoned_by_operator(DRAIN_REQUIRED), stale(current));
            assert_eq!(step, end(CordonAction::Lift, true));
        }
    }

    #[test]
    fn a_drain_of_the_upstream_operator_ends_as_with_that_operator() {
        for current in [DRAINING, DRAIN_COMPLETE] {
            let upstream = StateView {
                started_by_operator: false,
                ..state(current)
            };
            assert_eq!(
                find_next_step(cordoned_by_others(IDLE), Some(upstream)),
                end(CordonAction::Lift, true)
            );
            assert_eq!(
                find_next_step(node(IDLE), Some(upstream)),
                end(CordonAction::Keep, true)
            );
        }
    }
}
