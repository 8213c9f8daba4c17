//! Node states, policies and pools as they are stored in the cluster, cut down to the fields that
//! the rules use.

mod cluster;
mod drain_annotations;
mod node_state;
mod node_state_decoding;
mod policy;
mod pool;
mod reported_status;
mod status;
mod write_times;

pub(crate) use node_state::{AWAY_UNTIL, KEEP_UNTIL, NodeStateSummary, WrittenState};
pub(crate) use policy::StoredPolicy;
pub(crate) use pool::{StoredPool, to_offload_pool};
pub(crate) use status::StoredStatus;
