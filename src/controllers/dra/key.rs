//! The keys of the controller of the DRA driver.

use std::time::Duration;

/// The time for which the controller collects the changes of many nodes.
pub(super) const BATCH_DELAY: Duration = Duration::from_millis(500);

/// The subject of a reconcile.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum DraKey {
    /// The DaemonSet.
    Driver,
    /// The classes and attributes of all resources.
    Resources,
    /// The `SriovResourcePolicy` of a node.
    Policy(Box<str>),
    /// The annotation with the devices of a node.
    Offer(Box<str>),
}
