//! The input of the commands: a running cluster, a dump or files.
//!
//! ```text
//! client, installation -> reader -+-> typed objects, judged_node::NodeWithVerdict
//! input: a dump or files ---------+-> cluster_state -> checker, planner, held_nodes
//! ```
//!
//! A part that several commands need is a [`part::Part`]. The reader returns each part as a
//! [`readable::Readable`].

mod budget;
pub(crate) mod bundle;
pub(crate) mod checked_object;
pub(crate) mod checker;
pub(crate) mod claims;
pub(crate) mod client;
pub(crate) mod cluster_state;
pub(crate) mod daemon_log;
pub(crate) mod deletions;
pub(crate) mod directory;
pub(crate) mod file;
pub(crate) mod held_nodes;
pub(crate) mod images;
pub(crate) mod input;
pub(crate) mod installation;
pub(crate) mod judged_node;
pub(crate) mod kubectl_apply;
mod lines;
pub(crate) mod live;
mod metadata;
pub(crate) mod network_warnings;
pub(crate) mod nic_list;
pub(crate) mod node;
pub(crate) mod operator_image;
pub(crate) mod operator_settings;
pub(crate) mod part;
pub(crate) mod planner;
pub(crate) mod plugin_room;
pub(crate) mod pod_check;
pub(crate) mod pod_networks;
pub(crate) mod polling;
pub(crate) mod readable;
pub(crate) mod reader;
pub(crate) mod resource_check;
pub(crate) mod schema;
mod server_side;
pub(crate) mod skipped_pods;
pub(crate) mod source;
mod yaml;
