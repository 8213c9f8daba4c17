//! The steps that concern a whole installation. The controller of the config and
//! `sriov-operator cleanup` share them, so they use no cache.

mod list;
mod node_release;
mod other;

pub(crate) use self::{
    node_release::{NodeRelease, ReleaseOutcome, list_states},
    other::{OtherInstallation, find_other_installation},
};
