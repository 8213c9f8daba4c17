//! Scripted tests, with exact limits. `script` has what they share, and each other file has the
//! tests of one subject.

mod foreign_cordons;
mod hand_overs;
mod in_use;
mod incidents;
mod kept_pause;
mod large_pool;
mod losses;
mod maintenance;
mod overtaking;
mod pools;
mod reboot_loops;
mod reboots;
mod recordings;
mod renames;
mod restarts;
mod reverts;
mod script;
mod slips;
mod stored_hashes;
mod systemd_mode;
mod timers;
mod upgrades;
mod verdicts;
