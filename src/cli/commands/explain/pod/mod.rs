//! Explains a pod. Each file answers one question from [`PodFacts`].

mod absent_nodes;
mod claims;
mod containers;
mod crash_log;
mod facts;
mod fit;
mod injection;
mod interfaces;
mod link;
mod networks;
mod read;
mod rejected;
mod requests;
mod sandbox;
mod starting;
#[cfg(test)]
mod tests;
mod waiting;

pub(crate) use self::facts::PodFacts;
use super::explanation::Explanation;

/// The questions, in the order of the answers. To add a question, add a file and its function here.
const QUESTIONS: &[fn(&PodFacts) -> Vec<Explanation>] = &[
    networks::explain,
    injection::explain,
    claims::explain,
    waiting::explain,
    starting::explain,
    rejected::explain,
    interfaces::explain,
    link::explain,
    containers::explain,
];

/// Answers all questions.
pub(crate) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    QUESTIONS
        .iter()
        .flat_map(|explain| explain(facts))
        .collect()
}
