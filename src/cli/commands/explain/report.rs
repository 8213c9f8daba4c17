//! The report of `sriov-operator explain`, which is also the format of `--output json`.

use minijinja::Error;
use serde::Serialize;

use super::explanation::Explanation;
use crate::cli::output;

/// The answers about one object.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ExplainReport {
    /// The object, as the user names it.
    subject: String,
    /// True if something is wrong.
    pub(crate) has_problems: bool,
    /// The problems come first.
    explanations: Vec<Explanation>,
    /// The parts that the command could not read, with the reasons.
    not_checked: Vec<String>,
}

impl ExplainReport {
    pub(crate) fn new(
        subject: String,
        mut explanations: Vec<Explanation>,
        not_checked: Vec<String>,
    ) -> Self {
        explanations.sort_by_key(|explanation| !explanation.is_problem);
        Self {
            subject,
            has_problems: explanations.iter().any(|it| it.is_problem),
            explanations,
            not_checked,
        }
    }

    /// Returns the report for people.
    pub(crate) fn text(&self, colors: bool) -> Result<String, Error> {
        output::render(
            &output::templates(colors)?,
            include_str!("report.txt"),
            self,
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::commands::explain::explanation::Evidence;

    #[test]
    fn problems_come_first_with_evidence_and_the_next_command() {
        let evidence = |value: &str| vec![Evidence::new("Node a", "status.x", value)];
        let report = ExplainReport::new(
            "node/a".to_owned(),
            vec![
                Explanation::information("all is well", evidence("1"), "kubectl get a".to_owned()),
                Explanation::problem(
                    "it \u{1b}[31mfails",
                    evidence("0"),
                    "kubectl get b".to_owned(),
                ),
            ],
            vec!["you have no right to list pods".to_owned()],
        );
        assert!(report.has_problems);
        let expected = "node/a\n\n\
            Problem: it [31mfails\n    Node a, status.x: 0\n    -> kubectl get b\n\n\
            Note: all is well\n    Node a, status.x: 1\n    -> kubectl get a\n\n\
            Not checked: you have no right to list pods\n";
        assert_eq!(report.text(false).unwrap(), expected);
        let fine = ExplainReport::new("node/a".to_owned(), Vec::new(), Vec::new());
        assert!(!fine.has_problems);
        assert_eq!(fine.text(false).unwrap(), "node/a\n\nNo problems found.\n");
    }
}
