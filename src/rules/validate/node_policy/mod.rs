//! Rules of `SriovNetworkNodePolicy`.
//!
//! - `consistency`: the fields of the spec fit together.
//! - `matching`: the selected nodes and NICs exist, and the NICs support the settings. `no_match` explains why nothing matches.
//! - `conflicts`: no two policies claim the same virtual function.
//! - `rollout` warns about the nodes that drain or restart.

mod claims;
mod conflicts;
mod consistency;
mod matching;
mod nic_place;
mod no_match;
mod rollout;

use serde::Deserialize;

pub use self::claims::{NicClaim, claims};
use self::rollout::PolicyRollout;
use super::{
    subject::{ValidationSettings, ValidationSubject},
    validation::Validation,
};
use crate::{
    api::{SriovNetworkNodePolicySpec, node_policy::DEFAULT_POLICY_NAME},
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
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    let has_effect = subject.namespace == settings.namespace;
    if has_effect && subject.name == DEFAULT_POLICY_NAME {
        return;
    }
    subject.warn_outside_operator_namespace("policies", settings, validation);
    let Some(spec) = subject.decode::<SriovNetworkNodePolicySpec>(&REQUIRED, validation) else {
        return;
    };
    let (policy, errors) = ParsedPolicy::parse(subject.name, &spec);
    let nic_ids = view.cluster.nic_ids();
    consistency::check(&spec, &policy, &errors, nic_ids, settings, validation);
    let old_spec = subject
        .old_spec
        .map(SriovNetworkNodePolicySpec::deserialize);
    let old_spec = old_spec.and_then(Result::ok);
    let old = old_spec.map(|spec| ParsedPolicy::parse(subject.name, &spec).0);
    let mut rollout = PolicyRollout::new(&policy, old.as_ref(), view.cluster);
    matching::check(&spec, &policy, view, settings, &mut rollout, validation);
    if has_effect && validation.is_allowed() {
        rollout.report(validation);
    }
    if has_effect && !policy.name().is_empty() {
        validation.admit(policy);
    }
}

#[cfg(test)]
mod tests;
