//! On OpenShift, the operator pauses the MachineConfigPool of a node during the drain, so that the
//! machine config operator does not drain another node or reboot this one.
//!
//! The operator records each pause in the same write, and resumes only the pools that it paused.

use super::IDLE;

/// The value of the annotation if the operator paused the pool.
pub(crate) const PAUSED: &str = "Paused";

/// The parts of a MachineConfigPool that matter for a drain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct MachinePoolView<'a> {
    /// The annotation [`super::STATE`].
    pub(crate) record: Option<&'a str>,
    /// `spec.paused`.
    pub(crate) paused: bool,
    /// `spec.configuration.name`: the desired configuration of the nodes.
    pub target: Option<&'a str>,
    /// `status.configuration.name`: the configuration that all nodes have.
    pub(crate) reached: Option<&'a str>,
}

/// The step before the drain of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PauseStep {
    /// The node may drain.
    Go,
    /// Pause the pool and record the pause.
    Pause,
    /// Wait until the update of the nodes has ended.
    Wait,
}

/// Returns the next step before a node of the pool may drain.
pub(crate) fn step_before_drain(pool: MachinePoolView<'_>) -> PauseStep {
    let is_paused_by_operator = pool.record == Some(PAUSED);
    if is_paused_by_operator && pool.paused {
        PauseStep::Go
    } else if pool.target != pool.reached || (is_paused_by_operator && pool.target.is_none()) {
        PauseStep::Wait
    } else if pool.paused {
        PauseStep::Go
    } else {
        PauseStep::Pause
    }
}

/// Returns whether to resume a pool. `asking` means that the config daemon of one of its nodes
/// still has a request.
pub(crate) fn can_resume(pool: MachinePoolView<'_>, asking: bool) -> bool {
    pool.record == Some(PAUSED) && !asking
}

/// Returns true if the pause of the operator keeps the nodes from a new configuration.
pub(crate) fn holds_update(pool: MachinePoolView<'_>) -> bool {
    pool.record == Some(PAUSED) && pool.paused && pool.target != pool.reached
}

/// Describes such a pool. `nodes` keep it paused, and the first one is furthest in its drain.
pub(crate) fn describe_held_update(pool: &str, nodes: &[Box<str>]) -> Option<String> {
    let node = nodes.first()?;
    Some(format!(
        "MachineConfigPool {pool} cannot update its nodes, because the operator pauses it for the \
         drain of {node}. If that drain is stuck, repair the node or revert the change: `kubectl \
         sriov explain node/{node}`. To let the update pass before the next drain, run `kubectl \
         sriov rollout pause`"
    ))
}

/// Returns the annotation and `spec.paused` with or without a pause.
pub(crate) const fn fields_to_write(pause: bool) -> (&'static str, bool) {
    (if pause { PAUSED } else { IDLE }, pause)
}

/// The state of a node's MachineConfigPool before a drain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PoolPause {
    /// The pool is paused, or the node needs no pause.
    Paused,
    /// The nodes of the pool are being updated. The node is reconciled when the pool changes.
    Updating(String),
    /// The update of the nodes cannot end, because others have paused the pool.
    Blocked(String),
    /// The pool of the node cannot be found, for this reason.
    Unknown(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Option<&str> = Some("rendered-a");
    const B: Option<&str> = Some("rendered-b");

    #[test]
    fn a_pool_is_paused_when_its_nodes_have_the_desired_configuration() {
        for (record, paused, target, reached, expected) in [
            (None, false, None, None, PauseStep::Pause),
            (None, false, A, A, PauseStep::Pause),
            (Some(IDLE), false, A, A, PauseStep::Pause),
            (None, false, A, B, PauseStep::Wait),
            (None, false, A, None, PauseStep::Wait),
            // The operator paused the pool.
            (Some(PAUSED), true, A, A, PauseStep::Go),
            (Some(PAUSED), true, A, B, PauseStep::Go),
            (Some(PAUSED), true, None, None, PauseStep::Go),
            // The annotation says that the operator paused the pool, but others have resumed it.
            (Some(PAUSED), false, A, A, PauseStep::Pause),
            (Some(PAUSED), false, A, B, PauseStep::Wait),
            (Some(PAUSED), false, None, None, PauseStep::Wait),
            // An administrator paused the pool.
            (None, true, A, A, PauseStep::Go),
            (Some(IDLE), true, A, A, PauseStep::Go),
            (None, true, A, B, PauseStep::Wait),
        ] {
            let pool = MachinePoolView {
                record,
                paused,
                target,
                reached,
            };
            assert_eq!(step_before_drain(pool), expected, "{pool:?}");
        }
    }

    #[test]
    fn a_pool_that_the_operator_paused_is_resumed_after_its_last_node() {
        for (record, asking, expected) in [
            (Some(PAUSED), false, true),
            (Some(PAUSED), true, false),
            (Some(IDLE), false, false),
            (None, false, false),
            (Some("else"), false, false),
        ] {
            let pool = MachinePoolView {
                record,
                paused: true,
                ..MachinePoolView::default()
            };
            assert_eq!(can_resume(pool, asking), expected, "{record:?} {asking}");
        }
    }
}
