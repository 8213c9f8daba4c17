//! The holds and the conditions of a rollout.

mod conditions;
mod hold;
