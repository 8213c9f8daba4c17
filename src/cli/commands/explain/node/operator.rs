//! Checks that the operator runs.

use super::facts::NodeFacts;
use crate::{
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::installation::STOPPED,
    },
    k8s::lease::LEASE_NAME,
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    if !facts.is_operator_stopped {
        return Vec::new();
    }
    vec![Explanation::problem(
        &format!("The node can have outdated settings: {STOPPED}."),
        vec![Evidence::new(
            &format!("Lease {LEASE_NAME}"),
            "spec.holderIdentity",
            "released or expired",
        )],
        "kubectl sriov status".to_owned(),
    )]
}
