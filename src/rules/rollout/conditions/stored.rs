//! The conditions that an object has in the cluster, small enough to keep for thousands of nodes.

use std::{collections::HashMap, sync::Arc};

use jiff::Timestamp;
use serde::{Deserialize, de::IgnoredAny};

use super::{ConditionKind, STATUS_MANAGER, WantedCondition, record::StoredVerdict};
use crate::{
    api::{
        Condition, UPSTREAM_FIELD_MANAGER,
        causes::{CAUSES, Cause},
        condition_reason::{NOT_PROGRESSING, PARTIALLY_APPLIED},
    },
    base::fingerprint::fingerprint,
    rules::rollout::terms::{NodeWait, OFFERED, OfferRecord, PHASE},
};

/// The conditions of an object in the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoredConditions {
    /// A hash of the conditions without their times.
    content: u64,
    /// The status and the time of the last transition of each condition.
    transitions: Box<[(ConditionKind, bool, Timestamp)]>,
    /// The types that belong to other field managers.
    others: Box<[ConditionKind]>,
    /// `Progressing` names neither a change nor a wait.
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
    pub(crate) fn has_condition(&self, kind: ConditionKind) -> bool {
        let owned = self.status.conditions.get(&field_of(kind));
        owned.is_some_and(|owned| owned.status.is_some())
    }

    /// Returns the types that belong to `manager`, which has applied these fields.
    fn kinds(&self, manager: &str) -> impl Iterator<Item = ConditionKind> {
        ConditionKind::ALL.into_iter().filter(move |kind| {
            let is_replaced = manager == UPSTREAM_FIELD_MANAGER && kind.is_about_drain();
            manager != STATUS_MANAGER && !is_replaced && self.has_condition(*kind)
        })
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
        let others = applied
            .into_iter()
            .flat_map(|(manager, fields)| fields.kinds(manager).collect::<Vec<_>>());
        Self::with_others(conditions, others.collect())
    }

    fn with_others(conditions: &[Condition], others: Box<[ConditionKind]>) -> Self {
        let mut content = Vec::new();
        let mut transitions = Vec::new();
        let mut verdict = StoredVerdict::default();
        for kind in ConditionKind::ALL {
            if others.contains(&kind) {
                continue;
            }
            let Some(condition) = conditions.iter().find(|it| it.type_ == kind.name()) else {
                continue;
            };
            verdict.add(condition);
            let Condition {
                type_,
                status,
                reason,
                message,
                observed_generation,
                last_transition_time,
            } = condition;
            content.push((type_, status, reason, message, observed_generation));
            if let Ok(time) = last_transition_time.parse() {
                transitions.push((kind, status == "True", time));
            }
        }
        let phase = conditions.iter().find(|it| it.type_ == PHASE);
        if let Some(phase) = phase {
            verdict.add(phase);
        }
        let phase = phase.map(|it| (&it.reason, &it.message, verdict.since));
        let offers = conditions.iter().find(|it| it.type_ == OFFERED);
        let offers = offers.map(|it| &it.message);
        verdict.offers = offers.and_then(|it| OfferRecord::parse(it)).map(Arc::new);
        let causes = conditions.iter().find(|it| it.type_ == CAUSES);
        let stored = Cause::read_all(conditions);
        verdict.waits = stored
            .iter()
            .filter_map(NodeWait::of_cause)
            .take(2)
            .collect();
        let is_problem = |cause: &Cause| NodeWait::of_cause(cause).is_none();
        verdict.problems = stored.into_iter().filter(is_problem).collect();
        Self {
            content: fingerprint((content, phase, offers, causes.map(|it| &it.message))),
            transitions: transitions.into(),
            others,
            is_resting: conditions.iter().any(|it| {
                it.type_ == ConditionKind::Progressing.name() && it.reason == NOT_PROGRESSING
            }),
            is_partial: conditions.iter().any(|it| it.reason == PARTIALLY_APPLIED),
            verdict,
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
    pub(crate) fn since(&self, kind: ConditionKind, status: bool) -> Option<Timestamp> {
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
            .filter(|wanted| !self.others.contains(&wanted.kind));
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
    fn the_wait_for_a_deleted_object_is_no_hold() {
        for (reason, is_held) in [
            ("Paused", true),
            ("LabelMissing", true),
            ("NoPolicy", true),
            ("ObjectMissing", false),
        ] {
            let wanted = WantedCondition::new(ConditionKind::Progressing, false, reason, "");
            let conditions = StoredConditions::default().next(&[wanted], None, at(1));
            let stored = StoredConditions::new(&conditions, []);
            assert_eq!(stored.verdict.is_held(), is_held, "{reason}");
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
        // The upstream operator no longer runs, but its config daemon may use the same name.
        assert_eq!(
            types(&[(UPSTREAM_FIELD_MANAGER, &drain)]),
            "Ready DrainComplete"
        );
        assert_eq!(types(&[(UPSTREAM_FIELD_MANAGER, &ready)]), "DrainComplete");
        // Only the operator's own conditions decide if something has changed.
        let stored = StoredConditions::new(&before, [("config-daemon", &ready)]);
        assert!(stored.is_equal_to(&stored.next(&wanted(false, "new"), None, at(2))));
    }
}
