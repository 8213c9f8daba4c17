//! The one list of the checks of a node. They find what needs a person, but changes neither the
//! phase of the node nor a rollout.
//!
//! ```text
//!                          .-> status groups them
//! CheckedNode -> findings -+-> explain node prints them
//!                          '-> the operator stores the problems -> metrics -> alert
//! ```

mod facts;
mod finding;
mod groups;
mod list;
pub(crate) mod lost_pods;
mod problems;
#[cfg(test)]
mod tests;
mod warnings;

pub(crate) use self::{
    facts::{CheckedNode, CommandFacts},
    finding::{Finding, Severity},
    groups::FindingGroup,
    list::{DELETED, DOWN, NO_GUIDS, SHORT_RESOURCE, TIMED_WAIT, problem_names},
    lost_pods::POD_WITHOUT_VF,
    problems::{RETIRED, find_retired},
    warnings::announce,
};
