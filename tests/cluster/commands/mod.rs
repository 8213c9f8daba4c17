//! The commands that read or change a cluster.

mod cleanup;
mod clocks;
mod completion;
mod connection;
mod denied_files;
mod diff;
mod documented;
mod explain;
mod inventory;
mod kubectl;
mod losses;
mod misplaced;
mod operations;
mod other_injectors;
mod plan;
mod protections;
mod reader;
mod released_fields;
mod screens;
mod situations;
mod slow_link;
mod status;
mod tenant;
mod tools;
