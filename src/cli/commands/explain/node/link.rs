//! Checks that the NICs with virtual functions have a link.

use super::facts::NodeFacts;
use crate::{
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::rollout::progress::judge::NodeFinding,
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let mut findings = facts
        .judged()
        .into_iter()
        .flat_map(|node| &node.verdict.findings);
    let nics = findings.find_map(|finding| match finding {
        NodeFinding::NoLink(nics) => Some(nics),
        _ => None,
    });
    let answer = nics.map(|nics| {
        Explanation::problem(
            &format!(
                "{nics} has no link, so pods cannot reach other nodes. Check the cable and \
                the port of the switch, and that the PF is up."
            ),
            vec![Evidence::new(
                &facts.state_name(),
                &format!("status.interfaces[{nics}].linkSpeed"),
                "unknown",
            )],
            facts.show_state(),
        )
    });
    answer.into_iter().collect()
}
