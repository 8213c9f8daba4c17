//! The tiers `offline`, `cluster` and `timed` in one binary, so that they share one build. The
//! Makefile runs each tier by its name.

#![allow(clippy::disallowed_methods, reason = "real processes run in real time")]

mod cluster;
mod offline;
mod steps;
mod support;
mod timed;
