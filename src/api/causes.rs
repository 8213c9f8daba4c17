//! The condition `Causes`, which has the facts behind the messages of the other conditions. The
//! commands read it, and never a message.
//!
//! The plugin can have another version than the operator. So a reason keeps its name, and a reader
//! accepts unknown reasons and fields. Without the condition, it quotes the messages.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Condition;
use crate::base::text::escape_control;

pub(crate) const CAUSES: &str = "Causes";
/// The longest message. It has room for more than a hundred pods with ordinary names.
const MAX_BYTES: usize = 16 << 10;

// The causes of `Ready` of the config. The object is a component.
pub(crate) const NOT_DEPLOYED: &str = "NotDeployed";
pub(crate) const PODS_NOT_READY: &str = "PodsNotReady";
pub(crate) const PODS_NOT_CREATED: &str = "PodsNotCreated";
pub(crate) const OF_READY: [&str; 3] = [NOT_DEPLOYED, PODS_NOT_READY, PODS_NOT_CREATED];
// The causes of `Degraded` of the config. Those of a node state are in the table of waits.
pub(crate) const DUTY_BLOCKED: &str = "DutyBlocked";
pub(crate) const IGNORED_ANNOTATION: &str = "IgnoredAnnotation";
pub(crate) const INVALID_SECRET: &str = "InvalidSecret";
pub(crate) const NO_DAEMON_NODES: &str = "NoDaemonNodes";
pub(crate) const OTHER_WARNING: &str = "OtherWarning";

#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cause {
    pub(crate) reason: Box<str>,
    pub(crate) object: Option<Box<str>>,
    /// Tells the object from a later one with the same name.
    pub(crate) id: Option<u32>,
    /// The only node that the cause affects.
    pub(crate) node: Option<Box<str>>,
    /// The earliest end of a wait.
    pub(crate) end: Option<Timestamp>,
    /// The description of a wait, which the commands quote.
    pub(crate) text: Option<Box<str>>,
}

impl Cause {
    pub(crate) fn new(reason: &str, object: Option<&str>) -> Self {
        Self {
            reason: reason.into(),
            object: object.map(Box::from),
            ..Self::default()
        }
    }

    /// Returns the stored causes.
    pub(crate) fn read_all(conditions: &[Condition]) -> Vec<Self> {
        let stored = conditions.iter().find(|it| it.type_ == CAUSES);
        stored.map_or_else(Vec::new, |it| Self::parse(&it.message))
    }

    /// Reads the message of the condition. A compromised node can write a longer one than the
    /// operator.
    pub(crate) fn parse(message: &str) -> Vec<Self> {
        if message.len() > MAX_BYTES {
            return Vec::new();
        }
        serde_json::from_str(message).unwrap_or_default()
    }

    /// Returns the condition, which exists only with a cause. It has the first causes that fit.
    pub(crate) fn condition(
        causes: &[Self],
        before: &[Condition],
        generation: Option<i64>,
        now: Timestamp,
    ) -> Option<Condition> {
        let mut bytes = "[]".len();
        let items = causes
            .iter()
            .filter_map(|it| serde_json::to_string(it).ok());
        let fitting = items.take_while(|item| {
            bytes += item.len() + 1;
            bytes <= MAX_BYTES
        });
        let message = format!("[{}]", fitting.collect::<Vec<_>>().join(","));
        (!causes.is_empty()).then(|| Condition {
            message: escape_control(&message).into_owned(),
            ..Condition::new(before, CAUSES, "True", "Recorded", "", generation, now)
        })
    }
}
