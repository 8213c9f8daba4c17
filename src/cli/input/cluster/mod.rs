//! Connects to a running cluster, and reads its parts.

pub(crate) mod check_facts;
pub(crate) mod claims;
pub(crate) mod cleanup_job;
pub(crate) mod client;
pub(crate) mod daemon_log;
pub(crate) mod installation;
pub(crate) mod judged_node;
pub(crate) mod listed_state;
pub(crate) mod misplaced;
pub(crate) mod node;
pub(crate) mod operator_deployment;
pub(crate) mod operator_image;
pub(crate) mod operator_namespace;
pub(crate) mod operator_settings;
pub(crate) mod part;
pub(crate) mod pause_owners;
pub(crate) mod platform;
pub(crate) mod pod_networks;
pub(crate) mod polling;
pub(crate) mod readable;
pub(crate) mod reader;
mod source;
pub(crate) mod unused_nics;

pub(crate) use self::{
    client::ClusterArgs,
    part::Part,
    readable::{ReadError, Readable, UnreadableCause},
    reader::{ConnectedCluster, FactReader},
};
