//! Time limits, load and floods. These tests need an idle machine, so the Makefile runs them alone
//! and one at a time.

mod failover;
mod flood;
mod reactions;
