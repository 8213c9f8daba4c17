//! The input of the commands: a running cluster, a dump or files.
//!
//! | folder | job |
//! | --- | --- |
//! | `files` | reads files and dumps |
//! | `cluster` | reads a running cluster |
//! | `api_server` | applies files to a copy of the cluster, as the API server and the webhooks do |
//! | `preview` | predicts what the operator does with each node of that copy |
//!
//! A part that several commands need is a [`part::Part`]. The reader returns each part as a
//! [`readable::Readable`].

mod api_server;
mod cluster;
mod files;
mod preview;

pub(crate) use self::{
    api_server::{
        checked_object, checker, cluster_state, definitions, deletions, kept_fields, kubectl_apply,
        lost_networks, network_warnings, nic_list, operator_webhook, protection_warnings,
        resource_check, schema, skipped_pods, taken_names,
    },
    cluster::{
        claims, client, daemon_log, installation, judged_node, listed_state, live, misplaced_pools,
        node, operator_deployment, operator_image, operator_settings, part, pause_owners, platform,
        pod_networks, polling, readable, reader, source,
    },
    files::{directory, file, images, input, workload},
    preview::{cluster_preview, held_nodes, lost_resources},
};
