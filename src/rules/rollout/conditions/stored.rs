//! The conditions that an object has in the cluster, small enough to keep for thousands of nodes.

use std::collections::HashMap;

use jiff::Timestamp;
use serde::{Deserialize, de::IgnoredAny};

use super::{ConditionKind, STATUS_MANAGER, StoredVerdict, WantedCondition};
use crate::{
    api::{
        Condition,
        causes::CAUSES,
        condition_reason::{NOT_PROGRESSING, PARTIALLY_APPLIED},
    },
    base::fingerprint::fingerprint,
    rules::rollout::terms::{OFFERED, PHASE},
};

/// The conditions of an object in the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoredConditions {
    /// A hash of the conditions without their times.
    content: u64,
    /// The status and the time of the last transition of each condition.
    transitions: Box<[(ConditionKind, bool, Timestamp)]>,
    /// The types that other field managers have applied, each with its index in the list.
    others: Box<[(ConditionKind, usize)]>,
    /// The generation that the conditions of the operator describe.
    pub(crate) generation: Option<i64>,
    /// `Progressing` of a policy or a pool names neither a change nor a wait.
    pub(super) is_resting: bool,
    /// Some nodes of a policy or a pool are ready, and the object itself has no fault.
    pub(super) is_partial: bool,
    pub(crate) verdict: StoredVerdict,
}

/// The conditions that a field manager owns, from an entry of `managedFields`.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct OwnedFields {
    #[serde(rename = "f:status")]
    status: OwnedStatus,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct OwnedStatus {
    #[serde(rename = "f:conditions")]
    conditions: HashMap<String, OwnedCondition>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct OwnedCondition {
    #[serde(rename = "f:status")]
    status: Option<IgnoredAny>,
}

impl OwnedFields {
    /// Returns true if the field manager has written the status of this condition.
    fn has_condition(&self, kind: ConditionKind) -> bool {
        let owned = self.status.conditions.get(&field_of(kind));
        owned.is_some_and(|owned| owned.status.is_some())
    }
}

/// Returns the name of a condition in `managedFields`.
fn field_of(kind: ConditionKind) -> String {
    format!(r#"k:{{"type":"{}"}}"#, kind.name())
}

impl StoredConditions {
    /// Remembers the conditions of an object. `applied` contains the fields of each field manager
    /// that uses server-side apply.
    pub(crate) fn new<'a>(
        conditions: &[Condition],
        applied: impl IntoIterator<Item = (&'a str, &'a OwnedFields)>,
    ) -> Self {
        let foreign: Vec<&OwnedFields> = applied
            .into_iter()
            .filter_map(|(manager, fields)| (manager != STATUS_MANAGER).then_some(fields))
            .collect();
        let others = conditions.iter().enumerate().filter_map(|(index, it)| {
            let mut kinds = ConditionKind::ALL.into_iter();
            let kind = kinds.find(|kind| kind.name() == it.type_)?;
            let is_foreign = foreign.iter().any(|fields| fields.has_condition(kind));
            is_foreign.then_some((kind, index))
        });
        Self::with_others(conditions, others.collect())
    }

    fn with_others(conditions: &[Condition], others: Box<[(ConditionKind, usize)]>) -> Self {
        let find = |type_: &str| conditions.iter().find(|it| it.type_ == type_);
        let own: Vec<(ConditionKind, &Condition)> = ConditionKind::ALL
            .into_iter()
            .filter(|kind| others.iter().all(|(other, _)| other != kind))
            .filter_map(|kind| Some((kind, find(kind.name())?)))
            .collect();
        let content: Vec<_> = own
            .iter()
            .map(|(_, it)| {
                (
                    &it.type_,
                    &it.status,
                    &it.reason,
                    &it.message,
                    it.observed_generation,
                )
            })
            .collect();
        let transitions = own.iter().filter_map(|(kind, it)| {
            Some((
                *kind,
                it.status == "True",
                it.last_transition_time.parse().ok()?,
            ))
        });
        let verdict = StoredVerdict::read(conditions);
        let phase = find(PHASE).map(|it| (&it.reason, &it.message, verdict.since));
        let data = [OFFERED, CAUSES].map(|type_| find(type_).map(|it| &it.message));
        Self {
            content: fingerprint((content, phase, data)),
            transitions: transitions.collect(),
            others,
            generation: own.iter().find_map(|(_, it)| it.observed_generation),
            is_resting: find(ConditionKind::Progressing.name())
                .is_some_and(|it| it.reason == NOT_PROGRESSING),
            is_partial: conditions.iter().any(|it| it.reason == PARTIALLY_APPLIED),
            verdict,
        }
    }

    /// Returns the conditions of other field managers that the operator removes from a node state,
    /// each with its index. Those of a config daemon stand while it is in progress.
    pub(crate) fn outdated(&self, is_in_progress: bool) -> Vec<(ConditionKind, usize)> {
        let mut outdated = self.others.to_vec();
        outdated.retain(|(kind, _)| !(is_in_progress && kind.is_of_daemon()));
        outdated
    }

    /// Returns the stored conditions after the operator has removed those of [`Self::outdated`].
    #[must_use]
    pub(crate) fn without(&self, removed: &[(ConditionKind, usize)]) -> Self {
        let others = self.others.iter().filter(|it| !removed.contains(it));
        Self {
            others: others.copied().collect(),
            ..self.clone()
        }
    }

    /// Returns true if the object has no conditions of the operator.
    pub(crate) fn is_empty(&self) -> bool {
        self.transitions.is_empty()
    }

    /// Returns the status of a condition of the operator, if the object has that condition.
    pub(super) fn status(&self, kind: ConditionKind) -> Option<bool> {
        self.transitions
            .iter()
            .find(|(known, ..)| *known == kind)
            .map(|(_, status, _)| *status)
    }

    /// Returns the time since which a condition of the operator has this status, or `None` if it
    /// has another one.
    fn since(&self, kind: ConditionKind, status: bool) -> Option<Timestamp> {
        let found = self
            .transitions
            .iter()
            .find(|known| (known.0, known.1) == (kind, status));
        found.map(|(_, _, since)| *since)
    }

    /// Returns the conditions to apply. They keep the time of the last transition, and do not
    /// contain the types that belong to other field managers.
    pub(crate) fn next(
        &self,
        wanted: &[WantedCondition],
        generation: Option<i64>,
        now: Timestamp,
    ) -> Vec<Condition> {
        let wanted = wanted
            .iter()
            .filter(|wanted| self.others.iter().all(|(kind, _)| *kind != wanted.kind));
        wanted
            .map(|wanted| self.condition(wanted, generation, now))
            .collect()
    }

    /// Returns true if the object has exactly these conditions of the operator.
    pub(crate) fn is_equal_to(&self, conditions: &[Condition]) -> bool {
        self.written(conditions).content == self.content
    }

    /// Returns the stored conditions after the operator has applied these.
    #[must_use]
    pub(crate) fn written(&self, conditions: &[Condition]) -> Self {
        Self::with_others(conditions, self.others.clone())
    }

    fn condition(
        &self,
        wanted: &WantedCondition,
        generation: Option<i64>,
        now: Timestamp,
    ) -> Condition {
        Condition::new(
            &[],
            wanted.kind.name(),
            if wanted.status { "True" } else { "False" },
            wanted.reason,
            &wanted.message,
            generation,
            self.since(wanted.kind, wanted.status).unwrap_or(now),
        )
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::rules::rollout::conditions::ConditionKind::{DrainComplete, Ready};

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn wanted(status: bool, message: &str) -> [WantedCondition; 2] {
        [
            WantedCondition::new(Ready, status, "Reason", message),
            WantedCondition::new(DrainComplete, false, "DrainNotNeeded", ""),
        ]
    }

    fn applied(kind: &str) -> OwnedFields {
        let key = format!(r#"k:{{"type":"{kind}"}}"#);
        let condition = json!({".": {}, "f:type": {}, "f:status": {}});
        let fields = json!({"f:status": {"f:conditions": {".": {}, key: condition}}});
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn only_changes_are_written_and_keep_the_time_of_the_transition() {
        let none = StoredConditions::default();
        let first = none.next(&wanted(false, "a"), Some(1), at(10));
        assert_eq!(first.len(), 2);
        assert!(!none.is_equal_to(&first) && none.is_empty());
        let stored = StoredConditions::new(&first, []);
        assert_eq!(stored, none.written(&first));
        assert!(stored.is_equal_to(&stored.next(&wanted(false, "a"), Some(1), at(20))));
        for (wanted, generation, time) in [
            (wanted(false, "b"), 1, at(10)),
            (wanted(false, "a"), 2, at(10)),
            (wanted(true, "a"), 1, at(20)),
        ] {
            let changed = stored.next(&wanted, Some(generation), at(20));
            assert!(!stored.is_equal_to(&changed));
            assert_eq!(changed[0].last_transition_time, time.to_string());
            assert_eq!(changed[1].last_transition_time, at(10).to_string());
            assert_eq!(changed[0].observed_generation, Some(generation));
        }
    }

    #[test]
    fn conditions_of_other_field_managers_are_left_alone() {
        let none = StoredConditions::default();
        let before = none.next(&wanted(true, ""), None, at(1));
        let ready = applied("Ready");
        let drain = applied("DrainComplete");
        let types = |applied: &[(&str, &OwnedFields)]| {
            let stored = StoredConditions::new(&before, applied.iter().copied());
            let next = stored.next(&wanted(false, "new"), Some(7), at(2));
            let types = next.into_iter().map(|condition| condition.type_);
            types.collect::<Vec<_>>().join(" ")
        };
        assert_eq!(types(&[(STATUS_MANAGER, &ready)]), "Ready DrainComplete");
        assert_eq!(types(&[("config-daemon", &ready)]), "DrainComplete");
        assert_eq!(types(&[("config-daemon", &drain)]), "Ready");
        // Only the operator's own conditions decide if something has changed.
        let stored = StoredConditions::new(&before, [("config-daemon", &ready)]);
        assert!(stored.is_equal_to(&stored.next(&wanted(false, "new"), None, at(2))));
    }

    #[test]
    fn only_the_conditions_of_a_config_daemon_at_work_stand() {
        let before = StoredConditions::default().next(&wanted(true, ""), None, at(1));
        let (ready, drain) = (applied("Ready"), applied("DrainComplete"));
        let stored = StoredConditions::new(&before, [("daemon", &ready), ("upstream", &drain)]);
        assert_eq!(stored.outdated(true), [(DrainComplete, 1)]);
        let outdated = stored.outdated(false);
        assert_eq!(outdated, [(Ready, 0), (DrainComplete, 1)]);
        let taken = stored.without(&outdated);
        assert!(!taken.is_equal_to(&before));
        assert_eq!(taken.next(&wanted(true, ""), None, at(1)), before);
    }
}
