//! Prints the findings of the checks that `status` and the operator run too.

use super::facts::NodeFacts;
use crate::{
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::{Readable, check_facts::CheckFacts, listed_state::ListedNodeState},
    },
    rules::{
        render::DEVICE_PLUGIN,
        rollout::checks::{
            DELETED, DOWN, Finding, NO_GUIDS, POD_WITHOUT_VF, SHORT_RESOURCE, Severity, TIMED_WAIT,
            find_retired,
        },
    },
};

/// Runs the checks.
pub(super) fn find(facts: &NodeFacts) -> Vec<Finding> {
    let Some((judged, state)) = facts.judged().zip(facts.state()) else {
        let node = facts
            .node_summary()
            .filter(|_| matches!(facts.state, Readable::Read(None)));
        return Vec::from_iter(node.and_then(|it| find_retired(&facts.name, &it)));
    };
    let daemon = facts.daemon_set.as_ref().map(Option::as_ref);
    let shared = CheckFacts::new(
        &facts.namespace,
        &facts.policies,
        &facts.supported_nics,
        &daemon,
    );
    let has_node = facts.node.read().map(Option::is_some);
    let has_new_plugin = facts.pod(DEVICE_PLUGIN).is_some_and(|it| facts.is_new(it));
    let listed = ListedNodeState::from(state.clone());
    judged.findings(
        &facts.name,
        shared.of_node(&listed, has_node, has_new_plugin),
    )
}

/// Returns the only answer about a node state that has outlasted its Node.
pub(super) fn explain_deleted(facts: &NodeFacts) -> Option<Explanation> {
    let deleted = find(facts).into_iter().find(|it| it.check == DELETED);
    deleted.map(|it| answer(facts, it))
}

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    // Other questions have read more objects, and say more about these findings.
    let has_better_answer = |finding: &Finding| match finding.check {
        DOWN | NO_GUIDS | SHORT_RESOURCE => true,
        POD_WITHOUT_VF => facts.pod_problems.is_some(),
        TIMED_WAIT => facts.held.as_ref().is_some_and(|it| it.end.is_some()),
        _ => false,
    };
    let own = find(facts).into_iter().filter(|it| !has_better_answer(it));
    own.map(|it| answer(facts, it)).collect()
}

fn answer(facts: &NodeFacts, finding: Finding) -> Explanation {
    let (kind, field, value) = finding.evidence;
    let evidence = Evidence::new(&format!("{kind} {}", facts.name), &field, value);
    let next = finding.fix.or(finding.inspect);
    Explanation::new(
        finding.severity == Severity::Problem,
        &finding.text,
        vec![evidence],
        next.unwrap_or_else(|| facts.show_state()),
    )
}
