//! The groups in which a report or a condition shows many findings.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::{
    facts::CheckedNode,
    finding::{Finding, Severity},
    list::rank,
    lost_pods::{LostPod, POD_WITHOUT_VF},
};
use crate::{
    api::causes::Cause,
    base::text::ShortList,
    rules::rollout::{
        conditions::{ConditionKind, WantedCondition},
        progress::judge::Impairment,
    },
};

/// The most subjects that a group names.
const SHOWN: usize = 3;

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

impl CheckedNode<'_> {
    /// Returns the problems in the form in which the operator stores them.
    pub(crate) fn impairment(&self) -> Impairment {
        let found: Vec<_> = self
            .problems()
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
}
