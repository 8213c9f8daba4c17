//! The steps that the tests in `cluster` and in `mock` share. They use only the parts of `support`
//! that both have, so a test can move between the two without a change.

#![allow(dead_code, reason = "each of the two test programs uses only a part")]

pub(crate) mod drain;
mod origins;
pub(crate) mod reports;
pub(crate) mod rollout;
pub(crate) mod seeded;
