//! The state and the lookups that several controllers share during one leadership.

pub(crate) mod component_pods;
mod context;
pub(crate) mod hold_lists;
mod kept_pause;
mod new_leader;
mod node_delays;
pub(crate) mod node_table;
pub(crate) mod reboot_events;
pub(crate) mod template_wait;

pub(crate) use self::{
    context::{ControllerContext, SharedState},
    hold_lists::HoldLists,
    kept_pause::KeptPause,
    new_leader::NewLeader,
    node_delays::NodeDelays,
    node_table::NodeTable,
};
