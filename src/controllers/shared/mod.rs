//! The state and the lookups that several controllers share during one leadership.

pub(crate) mod component_pods;
pub(crate) mod context;
pub(crate) mod hold_lists;
pub(crate) mod kept_pause;
pub(crate) mod new_leader;
pub(crate) mod node_delays;
pub(crate) mod node_table;
pub(crate) mod template_wait;
