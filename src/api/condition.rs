//! Conditions: `metav1.Condition` with the constraints of the CRDs.

use jiff::{Timestamp, Unit};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::base::text::{escape_control, shorten};

/// The condition that is true if the state of the cluster matches the spec.
pub const READY: &str = "Ready";

/// The condition of the config and of a node state that says if a node drains.
pub(crate) const DRAINING: &str = "Draining";
/// The condition of the config that says if config daemons make no progress.
pub(crate) const NODES_STALLED: &str = "NodesStalled";
/// The condition of the config that says if drains wait for the cordons of others.
pub(crate) const WAITING_FOR_CORDONS: &str = "WaitingForCordons";
/// The config has this condition if a pause for drains holds the update of a MachineConfigPool.
pub(crate) const HOLDING_UPDATE: &str = "HoldingUpdate";

// The condition `Degraded` of the config names these duties of controllers with their lasting
// errors. `explain node` looks for them.
pub(crate) const POLICY_DUTY: &str = "configure nodes for policies";
pub(crate) const DRAIN_DUTY: &str = "drain nodes";
pub(crate) const DRA_DUTY: &str = "configure the DRA driver";
/// The condition of the config that says if the API server fails to call a webhook.
pub(crate) const WEBHOOK_UNREACHABLE: &str = "WebhookUnreachable";

/// The longest message of a condition.
pub(crate) const MAX_MESSAGE_BYTES: usize = 2048;

/// One aspect of the state of an object.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    /// Type of the condition, in CamelCase.
    #[serde(rename = "type")]
    #[schemars(
        length(max = 316),
        regex(
            pattern = r"^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$"
        )
    )]
    pub type_: String,
    /// Status of the condition: True, False or Unknown.
    #[schemars(extend("enum" = ["True", "False", "Unknown"]))]
    pub status: String,
    /// Reason for the last change, as one word in CamelCase.
    #[schemars(
        length(min = 1, max = 1024),
        regex(pattern = r"^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$")
    )]
    pub reason: String,
    /// Explanation of the last change. Can be empty.
    #[schemars(length(max = 32768))]
    pub message: String,
    /// Time of the last change of the status.
    #[schemars(extend("format" = "date-time"))]
    pub last_transition_time: String,
    /// Generation of the object that the condition describes.
    #[schemars(range(min = 0), extend("x-int64" = true))]
    pub observed_generation: Option<i64>,
}

impl Condition {
    /// Creates a condition. It keeps the transition time of the condition in `before` that has the
    /// same type and status.
    pub fn new(
        before: &[Self],
        type_: &str,
        status: &str,
        reason: &str,
        message: &str,
        generation: Option<i64>,
        now: Timestamp,
    ) -> Self {
        let since = before
            .iter()
            .find(|condition| condition.type_ == type_ && condition.status == status)
            .map(|condition| condition.last_transition_time.clone());
        // metav1.Time has whole seconds.
        let now = || now.round(Unit::Second).unwrap_or(now).to_string();
        Self {
            type_: type_.to_owned(),
            status: status.to_owned(),
            reason: reason.to_owned(),
            // The message can contain text of users, and kubectl does not escape it.
            message: shorten(&escape_control(message), MAX_MESSAGE_BYTES).into_owned(),
            last_transition_time: since.unwrap_or_else(now),
            observed_generation: generation,
        }
    }
}

/// Status of a kind that reports only conditions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConditionsStatus {
    /// The latest observations of the object's state.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

/// Status of a kind that configures nodes. The operator writes it.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MatchedNodesStatus {
    /// The latest observations of the object's state.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Number of nodes that the object selects.
    #[schemars(range(min = 0))]
    pub matched_node_count: Option<i64>,
    /// Number of selected nodes that are configured.
    #[schemars(range(min = 0))]
    pub ready_node_count: Option<i64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_in_a_message_are_escaped() {
        let message = "belongs to \u{1b}[2J\nforged";
        let now = Timestamp::UNIX_EPOCH;
        let condition = Condition::new(&[], READY, "False", "Invalid", message, None, now);
        assert_eq!(condition.message, "belongs to \\u001b[2J\\nforged");
    }
}
