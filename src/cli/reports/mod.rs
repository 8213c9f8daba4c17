//! The reports that several commands use. They are based on the other folders, and know no
//! command.

pub(crate) mod kept_states;
pub(crate) mod pod_nics;
pub(crate) mod probe;
pub(crate) mod rollout;
pub(crate) mod status;
pub(crate) mod version;
