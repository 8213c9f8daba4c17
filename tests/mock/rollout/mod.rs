//! The variants of the holds and the conditions of a rollout.

mod accidents;
mod conditions;
mod hold;
mod late_watches;
mod previews;
mod reverts;
