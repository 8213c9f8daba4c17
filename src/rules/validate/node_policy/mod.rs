//! Rules of `SriovNetworkNodePolicy`.
//!
//! - `consistency`: the fields of the spec fit together.
//! - `pci_addresses`: the addresses have the form that nodes report.
//! - `matching`: the selected nodes and NICs exist, and the NICs support the settings. `no_match`
//!   explains why nothing matches.
//! - `conflicts`: no two policies claim the same virtual function.
//! - `shared_resource`: the policies of one resource fit together.
//! - `without_nodes`: replaces `matching` for a policy that waits for its nodes.

mod claims;
mod conflicts;
mod consistency;
mod matching;
mod nic_place;
mod no_match;
mod pci_addresses;
mod shared_resource;
mod without_nodes;

pub use self::claims::claims;
pub(crate) use self::{claims::NicClaim, no_match::describe_no_node, without_nodes::find_wait};
use super::{
    preview_facts::PreviewFacts,
    rollout::Rollout,
    subject::{ValidationSettings, ValidationSubject},
    validation::Validation,
};
use crate::{
    api::{annotations::WAIT_FOR_NODES, node_policy::DEFAULT_POLICY_NAME},
    base::field_error::decode_spec,
    rules::model::{ClusterView, ParsedPolicy},
};

/// The required fields with their descriptions.
const REQUIRED: [(&str, &str); 4] = [
    ("resourceName", consistency::RESOURCE_NAME),
    (
        "nodeSelector",
        "the labels of the nodes; {} selects all nodes",
    ),
    ("numVfs", "the number of virtual functions of each NIC"),
    ("nicSelector", consistency::NIC_SELECTOR),
];

pub(crate) fn validate(
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    preview: Option<PreviewFacts<'_>>,
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    let has_effect = subject.namespace == settings.namespace;
    if has_effect && subject.name == DEFAULT_POLICY_NAME {
        validation.add_warning(format!(
            "metadata.name: the policy {DEFAULT_POLICY_NAME:?} has no effect; choose another name"
        ));
        return;
    }
    subject.warn_outside_operator_namespace("policies", settings, validation);
    let Some(spec) = subject.decode(&REQUIRED, validation) else {
        return;
    };
    let (policy, errors) = ParsedPolicy::parse(subject.name, &spec);
    let policy = policy.with_wait_for_nodes(subject.annotations[WAIT_FOR_NODES].as_str());
    consistency::check(&spec, &policy, &errors, view.cluster, settings, validation);
    pci_addresses::warn(&spec.nic_selector, validation);
    if !has_effect {
        return;
    }
    let old = stored_policy(subject);
    let mut rollout = Rollout::new(Some(&policy), old.as_ref(), view.cluster);
    if let Some(preview) = preview {
        rollout.set_preview(preview);
    }
    if let Some(cause) = without_nodes::find_wait(&policy, view.cluster) {
        without_nodes::check(&policy, &cause, view, validation);
        rollout.add_released(subject.name, view);
    } else {
        matching::check(&spec, &policy, view, settings, &mut rollout, validation);
    }
    if validation.is_allowed() {
        rollout.report(validation);
        without_nodes::warn_about_waiting(&policy, view, validation);
    }
    if !policy.name().is_empty() {
        validation.admit(policy);
    }
}

/// Warns about the nodes that drain or restart after the deletion of a policy.
pub(crate) fn warn_about_deletion(
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    validation: &mut Validation,
) {
    let old = stored_policy(subject);
    let mut rollout = Rollout::new(None, old.as_ref(), view.cluster);
    rollout.add_released(subject.name, view);
    rollout.report(validation);
    // A dedicated server can read neither pods nor networks.
    if let Some(resource) = old.as_ref().map(|it| &it.spec().resource_name)
        && view.cluster.has_nic_for(subject.name)
        && view
            .cluster
            .providers(resource)
            .all(|it| it == subject.name)
    {
        validation.add_warning(format!(
            "no other policy provides the resource {resource}. While a network names it, this \
             change waits on each node on which a pod uses it"
        ));
    }
}

fn stored_policy(subject: &ValidationSubject<'_>) -> Option<ParsedPolicy> {
    let spec = decode_spec(subject.old_spec?).ok()?;
    Some(ParsedPolicy::parse(subject.name, &spec).0)
}

#[cfg(test)]
mod tests;
