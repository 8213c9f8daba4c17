//! The steps that concern a whole installation. They also run in `sriov-operator cleanup` or at the
//! start of the process, so they use no cache.

mod bundled_nics;
mod kept_pause;
mod list;
mod node_release;
mod other;

pub(crate) use self::{
    bundled_nics::add_bundled_nics,
    kept_pause::keep_pause,
    node_release::{NodeRelease, ReleaseOutcome, list_states},
    other::{OtherInstallation, find_other_installation},
};
