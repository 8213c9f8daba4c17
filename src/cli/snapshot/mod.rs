//! The input of the commands: a running cluster, a dump or files.
//!
//! | folder | job |
//! | --- | --- |
//! | `files` | reads files and dumps |
//! | `cluster` | reads a running cluster |
//! | `api_server` | applies files to a copy of the cluster, as the API server and the webhooks do |
//! | `preview` | predicts what the operator does with each node of that copy |
//!
//! A part that several commands need is a [`cluster::part::Part`]. The reader returns each part as
//! a [`cluster::readable::Readable`].

pub(crate) mod api_server;
pub(super) mod cluster;
pub(crate) mod files;
pub(super) mod preview;
