//! The report of `sriov-operator explain`, which is also the format of `--output json`.

use serde::Serialize;

use super::explanation::Explanation;
use crate::cli::output::{ColoredText, Report, Shortened};

/// The most answers that the default output shows.
const MAX_ANSWERS: usize = 30;

/// The answers about one object.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ExplainReport {
    /// The object, as the user names it.
    subject: String,
    pub(crate) verdict: ExplainVerdict,
    /// True if something is wrong.
    pub(crate) has_problems: bool,
    /// The problems come first.
    explanations: Vec<Explanation>,
    /// The parts that the command could not read, with the reasons.
    not_checked: Vec<String>,
    /// The reason why the object is not ready yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    waiting: Option<String>,
}

#[derive(Serialize)]
struct ExplainScreen<'a> {
    answers: Shortened<(ColoredText, &'a Explanation)>,
    ending: Vec<ColoredText>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) enum ExplainVerdict {
    Healthy,
    Unhealthy,
    /// No problem shows, but a part that could change this is unreadable.
    Unknown,
}

impl ExplainReport {
    pub(crate) fn new(
        subject: String,
        mut explanations: Vec<Explanation>,
        not_checked: Vec<String>,
    ) -> Self {
        explanations.sort_by_key(|explanation| !explanation.is_problem);
        let has_problems = explanations.iter().any(|it| it.is_problem);
        Self {
            subject,
            verdict: match (has_problems, not_checked.is_empty()) {
                (true, _) => ExplainVerdict::Unhealthy,
                (false, true) => ExplainVerdict::Healthy,
                (false, false) => ExplainVerdict::Unknown,
            },
            has_problems,
            waiting: explanations.iter().find_map(|it| it.wait.clone()),
            explanations,
            not_checked,
        }
    }

    /// Records that the object itself shows that it works, so that unreadable parts do not decide.
    pub(crate) fn accept_unchecked_parts(&mut self) {
        if self.verdict == ExplainVerdict::Unknown {
            self.verdict = ExplainVerdict::Healthy;
        }
    }

    /// Returns the last lines of the text.
    fn ending(&self) -> Vec<ColoredText> {
        let mut lines = Vec::new();
        match self.verdict {
            ExplainVerdict::Unhealthy => return lines,
            ExplainVerdict::Unknown => lines.push(ColoredText::warn(
                "Unknown: a problem can be in the parts that were not checked.",
            )),
            ExplainVerdict::Healthy if self.waiting.is_some() => {}
            ExplainVerdict::Healthy => lines.push(ColoredText::good("No problems found.")),
        }
        if let Some(wait) = &self.waiting {
            lines.push(ColoredText::warn(format!("Not ready yet: {wait}.")));
        }
        lines
    }
}

impl Report for ExplainReport {
    fn template(_: bool) -> &'static str {
        include_str!("report.txt")
    }

    fn screen(&self, is_wide: bool) -> impl Serialize {
        let answers = self.explanations.iter().map(|answer| {
            if answer.is_problem {
                (ColoredText::bad("Problem"), answer)
            } else {
                (ColoredText::plain("Note"), answer)
            }
        });
        ExplainScreen {
            answers: Shortened::new(answers, MAX_ANSWERS, is_wide),
            ending: self.ending(),
        }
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
            vec!["you have no permission to list pods".to_owned()],
        );
        assert!(report.has_problems);
        let expected = "node/a\n\n\
            Problem: it [31mfails\n    Node a, status.x: 0\n    -> kubectl get b\n\n\
            Note: all is well\n    Node a, status.x: 1\n    -> kubectl get a\n\n\
            Not checked: you have no permission to list pods\n";
        assert_eq!(report.text(false).unwrap(), expected);
        let fine = ExplainReport::new("node/a".to_owned(), Vec::new(), Vec::new());
        assert!(!fine.has_problems);
        assert_eq!(fine.text(false).unwrap(), "node/a\n\nNo problems found.\n");

        let unknown =
            ExplainReport::new("node/a".to_owned(), Vec::new(), vec!["denied".to_owned()]);
        assert_eq!(unknown.verdict, ExplainVerdict::Unknown);
        assert!(!unknown.text(false).unwrap().contains("No problems"));
    }
}
