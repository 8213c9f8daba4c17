//! The holds and the conditions of a rollout.

mod accidents;
mod conditions;
mod exit_codes;
mod harness;
mod hold;
mod late_watches;
mod lost_daemons;
mod monitoring;
mod plugin_maps;
mod previews;
mod reverts;
