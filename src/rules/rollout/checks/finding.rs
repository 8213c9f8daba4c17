//! The result of a check, and the groups in which a report shows the results of many nodes.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::rank;
use crate::{base::text::ShortList, rules::rollout::change::timed_wait::WaitEnd};

/// The most subjects that a group names.
const SHOWN: usize = 3;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Severity {
    /// Makes `status` fail, and raises an alert.
    #[default]
    Problem,
    Warning,
}

/// Something that is wrong on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Finding {
    /// The list of the checks sets this field and `node`.
    pub(crate) check: &'static str,
    pub(crate) node: Box<str>,
    pub(crate) severity: Severity,
    /// The words before the subjects of a group. With `end`, they follow the subjects.
    pub(crate) headline: String,
    /// The node, with the affected parts.
    pub(crate) subject: String,
    /// The end of a wait. A group shows the earliest one.
    pub(crate) end: Option<WaitEnd>,
    /// The sentences for a reader who looks only at this node.
    pub(crate) text: String,
    /// The kind of the object, the field and the value that show the finding.
    pub(crate) evidence: (&'static str, String, String),
    /// The advice for a group. Without it, a group gets the commands of `fix`, or else `explain`.
    pub(crate) remedy: Option<String>,
    /// The command that ends the finding.
    pub(crate) fix: Option<String>,
    /// The command that shows more. Without it and without `fix`, the node state does.
    pub(crate) inspect: Option<String>,
}

/// The findings of one check that have the same headline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FindingGroup {
    pub(crate) check: &'static str,
    pub(crate) severity: Severity,
    pub(crate) what: String,
    pub(crate) remedy: String,
}

impl FindingGroup {
    /// Returns the groups in the order of the checks.
    pub(crate) fn all<'a>(
        findings: impl IntoIterator<Item = &'a Finding>,
        now: Timestamp,
    ) -> Vec<Self> {
        let mut groups: BTreeMap<_, Vec<&Finding>> = BTreeMap::new();
        for it in findings {
            let key = (rank(it.check), it.severity, &it.headline);
            groups.entry(key).or_default().push(it);
        }
        let groups = groups.into_values();
        groups.filter_map(|it| Self::new(&it, now)).collect()
    }

    fn new(findings: &[&Finding], now: Timestamp) -> Option<Self> {
        let first = findings.first()?;
        let mut subjects = ShortList::new(SHOWN);
        subjects.extend(findings.iter().map(|it| &it.subject));
        let (headline, subjects) = (&first.headline, subjects.join(", "));
        let fixes = findings.iter().take(SHOWN);
        let fixes: Vec<&str> = fixes.filter_map(|it| it.fix.as_deref()).collect();
        Some(Self {
            check: first.check,
            severity: first.severity,
            what: match findings.iter().filter_map(|it| it.end).min() {
                Some(end) => format!("{subjects}: {headline} {}", end.text(now)),
                None => format!("{headline} {subjects}"),
            },
            remedy: match &first.remedy {
                Some(remedy) => remedy.clone(),
                None if fixes.is_empty() => format!("kubectl sriov explain node/{}", first.node),
                None => fixes.join("; "),
            },
        })
    }
}
