//! The commands, each in its own file or folder. No command imports from another one.

pub(super) mod check;
pub(super) mod cleanup;
pub(super) mod completion;
pub(super) mod crds;
pub(super) mod diff;
pub(crate) mod explain;
pub(super) mod generate;
pub(super) mod images;
pub(super) mod man;
pub(super) mod nics;
pub(crate) mod plan;
pub(super) mod preflight;
pub(super) mod probe;
pub(super) mod render;
pub(crate) mod rollout;
pub(super) mod run;
pub(super) mod status;
pub(super) mod support_bundle;
pub(super) mod verify;
pub(super) mod version;
pub(super) mod vfs;
pub(super) mod webhook;
