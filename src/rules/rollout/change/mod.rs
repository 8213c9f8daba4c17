//! Decides the next change of one node.
//!
//! The config daemon never withdraws a drain request, so a spec that is wrong for one second can
//! cost a drain. The controller of policies and the preview of the commands both take this path:
//!
//! ```text
//! stored origin, labels, policies, pools --> waits --+
//! stored spec, wanted spec, wanted mode, room -------+--> next_change --> hold::decide
//! ```

pub(crate) mod in_use;
pub(crate) mod moves;
pub(crate) mod next;
pub(crate) mod plugin_map;
pub(crate) mod state_object;
#[cfg(test)]
mod tests;
pub(crate) mod timed_wait;
pub(crate) mod waits;
