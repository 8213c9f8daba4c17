//! The input of the commands: a running cluster, a dump or files. A module uses only the modules
//! above it in this table.
//!
//! | module | job |
//! | --- | --- |
//! | `files` | reads files and dumps |
//! | `cluster` | reads a running cluster |
//! | `target` | parses the name of a node, a pod or a workload |
//!
//! A part that several commands need is a [`cluster::part::Part`]. The reader returns each part as
//! a [`cluster::readable::Readable`].

pub(crate) mod cluster;
pub(crate) mod files;
pub(crate) mod target;
