//! The way of a change to the nodes: [`plan`] sums up its effect, `firmware_risks` warns about
//! the worst ones, [`hold`] permits it, and [`status`] reports its progress.
//!
//! `judge` decides how a node is doing, from the objects in
//! [`stored`]. `selection` sums up the verdicts for a policy or a pool. `tracker` remembers what
//! waits. `plugin_map` and `state_object` are the writes that carry a change to a node. `change`
//! names the next change of a node. `moves` takes a node to the DRA driver and back.
//! `drain_request` decides if a requested drain begins, waits or is canceled. `daemon_update`
//! decides when the config daemons may be replaced, and `young_pods` when a DaemonSet may get a new
//! pod template.

pub(crate) mod change;
pub(crate) mod conditions;
pub(crate) mod drains;
pub(crate) mod hold;
pub(crate) mod progress;
pub(crate) mod stored;
pub(crate) mod terms;
#[cfg(test)]
mod tests;
