//! The holds and the conditions of a rollout.

mod accidents;
mod conditions;
mod daemon_reports;
mod exit_codes;
mod hold;
mod lost_daemons;
mod monitoring;
mod plugin_maps;
