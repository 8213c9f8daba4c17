//! The names and the order of all checks.

use super::{
    facts::CheckedNode,
    finding::Finding,
    lost_pods::POD_WITHOUT_VF,
    problems::{self, RETIRED},
    warnings,
};

pub(crate) const DOWN: &str = "Down";
pub(crate) const NO_GUIDS: &str = "NoGuids";
pub(crate) const SHORT_RESOURCE: &str = "ShortResource";
pub(crate) const TIMED_WAIT: &str = "TimedWait";
pub(crate) const DELETED: &str = "Deleted";

/// The name of a check, and its function.
type NodeCheck = (&'static str, fn(&CheckedNode<'_>) -> Vec<Finding>);

/// The checks that the operator runs too. A name is a reason of the condition `Impaired`, and a
/// label of the metrics. To add a check, add its function and its row.
const PROBLEMS: &[NodeCheck] = &[
    (DOWN, problems::find_outage),
    (POD_WITHOUT_VF, problems::find_lost_pods),
    ("WaitingWithoutVfs", problems::find_wait_without_vfs),
    ("NoLink", problems::find_lost_links),
    (NO_GUIDS, problems::find_missing_guids),
    (SHORT_RESOURCE, problems::find_short_resources),
    ("NotMoved", problems::find_refused_move),
    ("OtherPort", problems::find_moved_names),
];

/// The checks that only advise, so that the operator stores nothing.
const WARNINGS: &[NodeCheck] = &[
    (TIMED_WAIT, warnings::find_timed_wait),
    ("RenamedNic", warnings::find_renamed_nics),
    ("UnlistedNic", warnings::find_unlisted_nics),
    (DELETED, warnings::find_deleted_node),
];

/// Returns the name of each problem that a node can have.
pub(crate) fn problem_names() -> impl Iterator<Item = &'static str> {
    PROBLEMS.iter().map(|(name, _)| *name).chain([RETIRED])
}

/// Returns the position of a check in the outputs.
pub(super) fn rank(check: &str) -> Option<usize> {
    let warnings = WARNINGS.iter().map(|(name, _)| *name);
    problem_names().chain(warnings).position(|it| it == check)
}

impl CheckedNode<'_> {
    /// Runs all checks.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        self.run(PROBLEMS).chain(self.run(WARNINGS)).collect()
    }

    /// Runs the checks whose findings the operator stores.
    pub(super) fn problems(&self) -> impl Iterator<Item = Finding> {
        self.run(PROBLEMS)
    }

    fn run(&self, checks: &'static [NodeCheck]) -> impl Iterator<Item = Finding> {
        checks.iter().flat_map(|(check, find)| {
            let found = find(self).into_iter();
            found.map(|finding| Finding {
                check,
                node: self.name.into(),
                ..finding
            })
        })
    }
}
