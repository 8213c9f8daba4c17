//! The steps of a move.

use serde_json::{Value, json};

use crate::{
    api::{
        PLUGIN_DISABLED,
        annotations::{ALLOCATION_MOVE, DEVICE_ALLOCATION, DRA_DEVICES},
    },
    rules::model::allocation::{AllocationMode, MoveStep, NodeAllocation},
};

/// The facts about a drained node. Those about pods must come from one list that is newer than the
/// Node.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct MoveFacts<'a> {
    pub(crate) label: Option<&'a str>,
    /// A pod has a VF.
    pub(crate) has_users: bool,
    /// A pod of the device plugin or of the driver exists.
    pub(crate) has_program: bool,
    /// The node offers a VF.
    pub(crate) offers_any: bool,
    /// The node offers each of its resources.
    pub(crate) offers_all: bool,
    /// The config daemon has not applied the spec.
    pub(crate) is_daemon_working: bool,
    /// The step has taken longer than the progress timeout.
    pub(crate) is_late: bool,
}

/// The thing for which a move waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MoveWait {
    Users,
    OldProgram,
    OldOffer,
    NewOffer,
}

/// Returns the state after the next step of a drained node, or what it waits for.
pub(crate) fn next_step(
    node: NodeAllocation,
    facts: MoveFacts<'_>,
) -> Result<NodeAllocation, MoveWait> {
    match node.step {
        Some(MoveStep::Drain) if facts.has_users => Err(MoveWait::Users),
        Some(MoveStep::Drain) => Ok(node.at(Some(MoveStep::Stop))),
        // A pod has got a VF since the last list, and cannot end without the old program.
        Some(MoveStep::Stop) if facts.has_users => Ok(node.at(Some(MoveStep::Drain))),
        Some(MoveStep::Stop) if facts.has_program || facts.label != Some(PLUGIN_DISABLED) => {
            Err(MoveWait::OldProgram)
        }
        // Without a driver, a slice gives no pod a VF. If `dra.enabled` of the chart was turned off
        // before the move, nobody removes the annotation `dra-devices`, so the node seems to offer
        // VFs without end.
        Some(MoveStep::Stop)
            if facts.offers_any && !(facts.is_late && node.mode == AllocationMode::Dra) =>
        {
            Err(MoveWait::OldOffer)
        }
        Some(MoveStep::Stop) => Ok(NodeAllocation {
            mode: node.mode.other(),
            step: Some(MoveStep::Start),
        }),
        // A config daemon can use the drain for a new spec. If it is late, the move ends, and the
        // caller hands the drain over to the config daemon.
        Some(MoveStep::Start) if facts.is_daemon_working && !facts.is_late => {
            Err(MoveWait::NewOffer)
        }
        // A late move to the device plugin ends if the node offers any VF, because the device
        // plugin leaves out the resources that it cannot serve. Without any offer, the move keeps
        // its drain, so that the next node does not fail in the same way.
        Some(MoveStep::Start)
            if facts.is_late
                && (facts.is_daemon_working
                    || node.mode == AllocationMode::DevicePlugin && facts.offers_any) =>
        {
            Ok(node.at(None))
        }
        // If the move was reversed in the step `Stop`, the offered VFs can still be those of the
        // stopped program.
        Some(MoveStep::Start)
            if !facts.offers_all || facts.offers_any && facts.label == Some(PLUGIN_DISABLED) =>
        {
            Err(MoveWait::NewOffer)
        }
        Some(MoveStep::Start) | None => Ok(node.at(None)),
    }
}

/// Returns the state of a node whose move must end at `wanted`. No hold delays this, because it
/// undoes a change that has begun.
pub(crate) fn redirect(node: NodeAllocation, wanted: AllocationMode) -> NodeAllocation {
    match node.step {
        _ if node.target() == wanted => node,
        None | Some(MoveStep::Drain) => node.at(None),
        Some(MoveStep::Stop) => node.at(Some(MoveStep::Start)),
        Some(MoveStep::Start) => node.at(Some(MoveStep::Drain)),
    }
}

/// Returns the annotations of a merge patch that takes a Node from `before` to `after`.
pub(crate) fn allocation_patch(before: NodeAllocation, after: NodeAllocation) -> Value {
    let mode = (after.mode != AllocationMode::default()).then(|| after.mode.as_str());
    let mut patch =
        json!({ DEVICE_ALLOCATION: mode, ALLOCATION_MOVE: after.step.map(MoveStep::as_str) });
    if before.mode != after.mode {
        patch[DRA_DEVICES] = Value::Null;
    }
    patch
}
