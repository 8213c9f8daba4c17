//! The action for a node, with its reason.

use std::{sync::Arc, time::Duration};

use serde_json::Value;

use super::facts::Inquiry;
use crate::{
    api::event_reason::Reason,
    rules::{
        drain::{CordonAction, reboot_stop::RebootStop},
        rollout::{drain_decision::drain_request::RequestWait, terms::NodeWait},
    },
};

/// The decision of a guard, `None` if the guard does not apply, or the fact that it lacks.
pub(super) type Guarded = Result<Option<DrainDecision>, Inquiry>;

/// The writes for a node.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum DrainAction {
    Nothing,
    /// Tries again after a backoff.
    Retry,
    /// Frees the share of the budget, because the node has no next step.
    Rest {
        forgets_given_up: bool,
    },
    /// Sets the missing annotations to Idle.
    Initialize {
        /// A late watch of the Nodes makes a new request look like an old one.
        confirms_node: bool,
        /// `current-state` and `desired-state` of the node state, if one of them is missing.
        state: Option<(bool, bool)>,
        node: bool,
    },
    RecordLeftPool(Arc<str>),
    /// Removes `cordoned-by`, and leaves the cordon as it is.
    ForgetCordon,
    Wait(RequestWait),
    /// Records that the report confirms the request.
    EndDoubt,
    /// Restarts the config daemon, and then resets its request.
    Cancel,
    Begin,
    /// Lets the request wait again, so that it no longer counts toward `maxUnavailable`.
    Withdraw,
    Cordon,
    /// Keeps the share of the budget without evicting pods.
    Suspend {
        forgets_cordon: bool,
        stops_clock: bool,
    },
    /// Starts or stops the time limit.
    SetClock(bool),
    Complete,
    GiveUp(CordonAction),
    DrainAllPods,
    /// Takes `DrainComplete` back from a config daemon that may be at work.
    Reopen(Option<RebootStop>),
    /// Takes `DrainComplete` back from a config daemon that is not at work.
    Revoke,
    /// Drains a moving node again.
    Repeat,
    /// Writes these annotations of the next step of a move into the Node.
    Move {
        annotations: Value,
        keeps_drain: bool,
    },
    End {
        cordon: CordonAction,
        report: bool,
    },
}

/// The reason of an action, for the Events and the conditions.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum DrainNote {
    /// Describes the action after it has succeeded.
    Step(Reason, String),
    /// Says why the node makes no progress.
    Cause(Reason, String),
    Wait(NodeWait),
    /// Clears an earlier cause.
    Unblocked,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DrainDecision {
    pub(crate) action: DrainAction,
    pub(crate) note: Option<DrainNote>,
    /// The delay after which the decision can change without a change of an object.
    pub(crate) again: Option<Duration>,
}

impl From<DrainAction> for DrainDecision {
    fn from(action: DrainAction) -> Self {
        Self {
            action,
            note: None,
            again: None,
        }
    }
}

impl DrainAction {
    pub(super) fn with(self, note: DrainNote) -> DrainDecision {
        DrainDecision {
            note: Some(note),
            ..self.into()
        }
    }

    pub(super) fn step(self, reason: Reason, text: impl Into<String>) -> DrainDecision {
        self.with(DrainNote::Step(reason, text.into()))
    }

    pub(super) fn because(self, reason: Reason, text: impl Into<String>) -> DrainDecision {
        self.with(DrainNote::Cause(reason, text.into()))
    }

    pub(super) fn again(self, delay: impl Into<Option<Duration>>) -> DrainDecision {
        DrainDecision::from(self).again(delay)
    }
}

impl DrainDecision {
    #[must_use]
    pub(super) fn again(mut self, delay: impl Into<Option<Duration>>) -> Self {
        self.again = self.again.into_iter().chain(delay.into()).min();
        self
    }
}
