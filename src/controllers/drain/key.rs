//! The keys of the controller of drains.

use std::time::Duration;

/// The time for which the controller collects changes before it writes the conditions of the
/// config.
pub(super) const BATCH_DELAY: Duration = Duration::from_secs(1);
/// The subject of a reconcile.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum DrainKey {
    /// A node, by name.
    Node(Box<str>),
    /// The annotations of a pool, by its name.
    Pool(Box<str>),
    /// The MachineConfigPools that the operator paused.
    PausedPools,
    /// The conditions of the config, which are about all nodes.
    Conditions,
    /// The nodes with a request, after a change that can hold or release their drains.
    Held,
    /// The pods of the device plugin that wait for a config daemon.
    DevicePlugins,
}
