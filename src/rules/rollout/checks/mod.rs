//! The one list of the checks of a node. They find what needs a person, but changes neither the
//! phase of the node nor a rollout.
//!
//! ```text
//!                          .-> status groups them
//! CheckedNode -> findings -+-> explain node prints them
//!                          '-> the operator stores the problems -> metrics -> alert
//! ```

mod finding;
pub(crate) mod lost_pods;
mod problems;
#[cfg(test)]
mod tests;
mod warnings;

use jiff::Timestamp;

use self::lost_pods::LostPod;
pub(crate) use self::{
    finding::{Finding, FindingGroup, Severity},
    problems::find_retired,
    warnings::announce,
};
use super::{
    conditions::{ConditionKind, WantedCondition},
    progress::judge::{Impairment, NodeVerdict},
    stored::NodeStateSummary,
};
use crate::{
    api::causes::Cause,
    rules::model::{NodeSummary, supported_nics::NicIds},
};

pub(crate) const DOWN: &str = "Down";
pub(crate) const POD_WITHOUT_VF: &str = "PodWithoutVf";
pub(crate) const NO_GUIDS: &str = "NoGuids";
pub(crate) const SHORT_RESOURCE: &str = "ShortResource";
pub(crate) const RETIRED: &str = "Retired";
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
];

/// The checks that only advise, so that the operator stores nothing.
const WARNINGS: &[NodeCheck] = &[
    (TIMED_WAIT, warnings::find_timed_wait),
    ("UnlistedNic", warnings::find_unlisted_nics),
    (DELETED, warnings::find_deleted_node),
];

/// The facts that each caller has about a node.
#[derive(Clone, Copy)]
pub(crate) struct CheckedNode<'a> {
    pub(crate) name: &'a str,
    pub(crate) node: &'a NodeSummary,
    pub(crate) state: &'a NodeStateSummary,
    pub(crate) verdict: &'a NodeVerdict,
    pub(crate) lost_pods: &'a [LostPod],
    pub(crate) is_drain_blocked: bool,
    pub(crate) now: Timestamp,
    pub(crate) command: CommandFacts<'a>,
}

/// The facts that only a command reads.
#[derive(Clone, Copy, Default)]
pub(crate) struct CommandFacts<'a> {
    /// The namespace of the operator.
    pub(crate) namespace: &'a str,
    /// `None` if the command cannot read the Node.
    pub(crate) has_node: Option<bool>,
    pub(crate) has_new_plugin: bool,
    /// True if a NIC has VFs by an alternative name that it no longer reports.
    pub(crate) has_lost_name: bool,
    /// The NICs that the next config daemon reports. `None` if it reports all, or if that is
    /// unknown.
    pub(crate) supported: Option<&'a NicIds>,
}

/// Returns the name of each problem that a node can have.
pub(crate) fn problem_names() -> impl Iterator<Item = &'static str> {
    PROBLEMS.iter().map(|(name, _)| *name).chain([RETIRED])
}

/// Returns the position of a check in the outputs.
fn rank(check: &str) -> Option<usize> {
    let warnings = WARNINGS.iter().map(|(name, _)| *name);
    problem_names().chain(warnings).position(|it| it == check)
}

impl CheckedNode<'_> {
    /// Runs all checks.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        self.run(PROBLEMS).chain(self.run(WARNINGS)).collect()
    }

    /// Returns the problems in the form in which the operator stores them.
    pub(crate) fn impairment(&self) -> Impairment {
        let found = self.run(PROBLEMS);
        let found: Vec<_> = found
            .filter(|it| it.severity == Severity::Problem)
            .collect();
        let groups = FindingGroup::all(&found, self.now).into_iter();
        let texts: Vec<_> = groups
            .map(|it| format!("{}; {}", it.what, it.remedy))
            .collect();
        let condition = found.first().map(|first| {
            WantedCondition::new(ConditionKind::Impaired, true, first.check, texts.join(". "))
        });
        // The pods come last, because only the first causes may fit into the condition.
        let others = found.iter().filter(|it| it.check != POD_WITHOUT_VF);
        let mut causes: Vec<_> = others.map(|it| Cause::new(it.check, None)).collect();
        causes.dedup();
        causes.extend(self.lost_pods.iter().map(LostPod::cause));
        Impairment { condition, causes }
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
