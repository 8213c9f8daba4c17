//! The writes that several controllers send, and the detection of changes by others.

pub(crate) mod calls;
pub(crate) mod drift;
pub(crate) mod patcher;
