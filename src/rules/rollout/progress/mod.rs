//! How far a rollout is. `judge` gives each node one phase, `selection` and `awaited_nodes` sum up
//! the nodes of a policy or a pool, and `tracker` remembers what waits.

pub(crate) mod awaited_nodes;
pub(crate) mod excuse;
pub(crate) mod judge;
pub(crate) mod selection;
pub(crate) mod tracker;
