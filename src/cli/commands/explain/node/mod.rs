//! Explains a node. Each file answers one question from [`NodeFacts`].

mod allocatable;
mod allocation;
mod applied;
mod config;
mod crashes;
mod daemon;
mod drain;
mod facts;
mod findings;
mod guids;
mod hardware;
mod held;
mod labels;
mod operator;

mod policies;
mod progress;
mod read;
mod ready;
#[cfg(test)]
mod tests;
mod vfio_pods;

pub(crate) use self::facts::NodeFacts;
use super::explanation::Explanation;

/// The questions, in the order of the answers, so that a cause comes before its consequences. To
/// add a question, add a file and its function here.
const QUESTIONS: &[fn(&NodeFacts) -> Vec<Explanation>] = &[
    operator::explain,
    config::explain,
    ready::explain,
    held::explain,
    daemon::explain,
    hardware::explain,
    crashes::explain_plugin,
    progress::explain,
    allocation::explain,
    drain::explain,
    vfio_pods::explain,
    applied::explain,
    allocatable::explain,
    findings::explain,
    guids::explain,
    |facts| facts.pod_problems.clone().unwrap_or_default(),
    policies::explain,
];

/// Answers all questions.
pub(crate) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    if let Some(answer) = findings::explain_deleted(facts) {
        return vec![answer];
    }
    QUESTIONS
        .iter()
        .flat_map(|explain| explain(facts))
        .collect()
}
