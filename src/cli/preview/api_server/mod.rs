//! Imitates `kubectl apply`, the API server and the webhooks on a copy of the cluster.

mod annotation_keys;
pub(crate) mod checked_object;
pub(crate) mod checker;
pub(crate) mod deletions;
mod empty_selectors;
mod field_path;
pub(crate) mod file_findings;
mod final_warnings;
mod interface_names;
pub(crate) mod kept_fields;
pub(crate) mod kubectl_apply;
pub(crate) mod lost_networks;
mod metadata;
pub(crate) mod network_warnings;
pub(crate) mod nic_list;
pub(crate) mod operator_webhook;
mod pod_annotations;
pub(crate) mod pod_check;
pub(crate) mod protection_warnings;
mod repeated_objects;
pub(crate) mod resource_check;
pub(crate) mod schema;
mod server_side;
pub(crate) mod skipped_pods;
pub(crate) mod taken_names;
pub(crate) mod workload_check;

pub(crate) use self::{
    checked_object::CheckedObject, checker::Checker, deletions::DeletionArgs,
    file_findings::FileFindings, kubectl_apply::ApplyArgs, nic_list::NicListEffects,
};
