//! The words for the waits that a cordon of a person or of another program causes.

use crate::{api::annotations::CORDONED_BY, rules::model::CORDONED_BY_OPERATOR};

/// Describes the wait of the nodes under a cordon for their reboots, with both ways out. The
/// commands are for `first`.
pub(crate) fn describe_reboot_wait(nodes: &str, first: &str) -> String {
    format!(
        "{}. Run `kubectl uncordon {first}`, or let the operator reboot and uncordon the node: \
         `kubectl annotate node {first} {CORDONED_BY}={CORDONED_BY_OPERATOR}`",
        describe_cordoned_reboot(nodes)
    )
}

/// Describes that wait without a way out.
pub(crate) fn describe_cordoned_reboot(nodes: &str) -> String {
    format!("the reboot of {nodes} waits for the end of a cordon that is not the operator's")
}

/// Describes the wait of other nodes for the cordons of these nodes.
pub(crate) fn describe_counted(nodes: &str) -> String {
    format!(
        "drains wait, because the cordon of {nodes} counts toward maxUnavailable. They continue 2 \
         minutes after the uncordon, or when the cordon is older than the progress timeout"
    )
}
