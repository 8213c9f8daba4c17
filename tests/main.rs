//! All tests outside of `src`, in one binary, so that the tiers share one build. The Makefile runs
//! each tier by its name.

#![allow(clippy::disallowed_methods, reason = "real processes run in real time")]

mod cluster;
mod offline;
mod support;
mod timed;
