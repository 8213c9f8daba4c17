//! The operator's record of a node: the conditions `Phase`, `Offered` and `Causes` of its node
//! state. No other program writes them. The other conditions are output, which no decision reads.

use std::sync::Arc;

use jiff::Timestamp;

use super::ConditionKind;
use crate::{
    api::{
        Condition,
        causes::Cause,
        condition_reason::{DRAIN_PENDING, SPEC_NOT_READ},
    },
    rules::rollout::terms::{NodePhase, NodeWait, OFFERED, OfferRecord, PHASE, WaitReason},
};

/// The verdict from which the commands and the next leader continue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoredVerdict {
    /// The generation that the verdict describes.
    pub(crate) generation: Option<i64>,
    pub(crate) phase: Option<NodePhase>,
    /// The beginning of the phase.
    pub(crate) since: Option<Timestamp>,
    pub(crate) is_spec_unread: bool,
    /// A drain is requested or runs, although the phase is another one.
    pub(crate) has_pending_drain: bool,
    /// The waits of the change and of the drain, without their texts.
    waits: Box<[NodeWait]>,
    /// The other causes, which the checks of the node have stored.
    pub(crate) problems: Box<[Cause]>,
    pub(crate) offers: Option<Arc<OfferRecord>>,
}

impl StoredVerdict {
    pub(crate) fn read(conditions: &[Condition]) -> Self {
        let Some(phase) = find(conditions, PHASE) else {
            return Self::default();
        };
        let offers = find(conditions, OFFERED).and_then(|it| OfferRecord::parse(&it.message));
        let mut verdict = Self {
            generation: phase.observed_generation,
            phase: NodePhase::parse(&phase.reason),
            since: phase.last_transition_time.parse().ok(),
            offers: offers.map(Arc::new),
            ..Self::default()
        };
        let (mut waits, mut problems) = (Vec::new(), Vec::new());
        for mut cause in read_causes(conditions) {
            // Thousands of waiting nodes would each keep a copy of the text.
            cause.text = None;
            match (&*cause.reason, NodeWait::of_cause(&cause)) {
                (_, Some(wait)) => waits.push(wait),
                (SPEC_NOT_READ, None) => verdict.is_spec_unread = true,
                (DRAIN_PENDING, None) => verdict.has_pending_drain = true,
                (_, None) => problems.push(cause),
            }
        }
        waits.truncate(2);
        (verdict.waits, verdict.problems) = (waits.into(), problems.into());
        verdict
    }

    /// Returns the waits of a node with their texts.
    pub(crate) fn read_waits(conditions: &[Condition]) -> Vec<NodeWait> {
        let causes = read_causes(conditions);
        causes.iter().filter_map(NodeWait::of_cause).collect()
    }

    /// Returns the reason why the node keeps its settings.
    pub(crate) fn wait(&self) -> Option<WaitReason> {
        self.change_wait().map(|it| it.reason)
    }

    pub(crate) fn is_held(&self) -> bool {
        self.wait().is_some_and(WaitReason::is_hold)
    }

    /// Returns the wait of the change, without its text.
    pub(crate) fn change_wait(&self) -> Option<&NodeWait> {
        self.waits.iter().find(|it| !it.reason.is_of_drain())
    }

    /// Returns the wait of the drain, without its text.
    pub(crate) fn drain_wait(&self) -> Option<&NodeWait> {
        self.waits.iter().find(|it| it.reason.is_of_drain())
    }

    /// Returns true if the config daemon or the operator has work on the node.
    pub(crate) fn is_progressing(&self) -> bool {
        self.wait().is_none() && self.phase.is_some_and(NodePhase::is_progressing)
    }
}

fn find<'a>(conditions: &'a [Condition], type_: &str) -> Option<&'a Condition> {
    conditions.iter().find(|it| it.type_ == type_)
}

fn read_causes(conditions: &[Condition]) -> Vec<Cause> {
    let mut causes = Cause::read_all(conditions);
    if find(conditions, ConditionKind::Draining.name()).is_none() {
        add_older_causes(conditions, &mut causes);
    }
    causes
}

/// Adds the facts that the versions 0.10.0 and 0.11.0 have stored in the other conditions. These
/// versions write no `Draining`, and the first has no `Causes`.
fn add_older_causes(conditions: &[Condition], causes: &mut Vec<Cause>) {
    let condition = |kind: ConditionKind| find(conditions, kind.name());
    let progressing = condition(ConditionKind::Progressing);
    let blocked = condition(ConditionKind::DrainDegraded).filter(|it| it.status == "True");
    let of_change = progressing.and_then(|it| WaitReason::parse(&it.reason));
    let of_drain = blocked.map(|_| WaitReason::DrainBlocked);
    let drain_text = blocked.or(condition(ConditionKind::DrainProgressing));
    for (is_of_drain, reason, text) in [
        (false, of_change, of_change.and(progressing)),
        (true, of_drain, drain_text),
    ] {
        let is_own = |cause: &Cause| {
            NodeWait::of_cause(cause).is_some_and(|it| it.reason.is_of_drain() == is_of_drain)
        };
        if !causes.iter().any(is_own) {
            causes.extend(reason.map(|it| Cause::new(it.row().name, None)));
        }
        if let Some(cause) = causes.iter_mut().find(|it| is_own(it)) {
            cause.text = text.map(|it| it.message.as_str().into());
        }
    }
    for reason in [SPEC_NOT_READ, DRAIN_PENDING] {
        if conditions.iter().any(|it| it.reason == reason) {
            causes.push(Cause::new(reason, None));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conditions(rows: &[[&str; 4]]) -> Vec<Condition> {
        let condition = |&[type_, status, reason, message]: &[&str; 4]| {
            Condition::new(
                &[],
                type_,
                status,
                reason,
                message,
                Some(2),
                Timestamp::UNIX_EPOCH,
            )
        };
        rows.iter().map(condition).collect()
    }

    fn texts(conditions: &[Condition]) -> Vec<(WaitReason, String)> {
        let waits = StoredVerdict::read_waits(conditions).into_iter();
        waits.map(|it| (it.reason, it.text.to_string())).collect()
    }

    const WAITING: [&str; 4] = [PHASE, "True", "WaitingForDrain", ""];

    #[test]
    fn the_conditions_of_the_config_daemon_change_no_record() {
        let causes = r#"[{"reason":"InvalidPolicy","text":"correct it"},{"reason":"SpecNotRead"}]"#;
        let own = [
            WAITING,
            ["Draining", "True", "DrainPending", ""],
            ["Causes", "True", "Recorded", causes],
        ];
        let verdict = StoredVerdict::read(&conditions(&own));
        assert_eq!(verdict.wait(), Some(WaitReason::InvalidPolicy));
        assert!(verdict.is_spec_unread && verdict.problems.is_empty());
        for reason in ["WaitingForDrain", "NotProgressing", "CanaryFailed"] {
            let all = conditions(&[&own[..], &[["Progressing", "True", reason, "other"]]].concat());
            assert_eq!(StoredVerdict::read(&all), verdict);
            assert_eq!(
                texts(&all),
                [(WaitReason::InvalidPolicy, "correct it".to_owned())]
            );
        }
    }

    #[test]
    fn the_waits_of_the_last_two_versions_keep_their_texts() {
        let shared = [
            WAITING,
            ["Ready", "False", "SpecNotRead", ""],
            ["Progressing", "False", "Paused", "a hold"],
            ["DrainDegraded", "True", "DrainFailed", "a pod stays"],
            ["DrainComplete", "False", "DrainPending", ""],
        ];
        let causes = r#"[{"reason":"InvalidHold"},{"reason":"OtherNodeReboots","object":"b"}]"#;
        for (added, of_change, of_drain) in [
            (&[][..], WaitReason::Paused, WaitReason::DrainBlocked),
            (
                &[["Causes", "True", "Recorded", causes]],
                WaitReason::InvalidHold,
                WaitReason::OtherNodeReboots,
            ),
        ] {
            let stored = conditions(&[&shared[..], added].concat());
            let expected = [
                (of_change, "a hold".to_owned()),
                (of_drain, "a pod stays".to_owned()),
            ];
            assert_eq!(texts(&stored), expected);
            let verdict = StoredVerdict::read(&stored);
            assert!(verdict.is_held() && verdict.is_spec_unread && verdict.has_pending_drain);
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
            let causes = format!(r#"[{{"reason":"{reason}"}}]"#);
            let stored = conditions(&[WAITING, ["Causes", "True", "Recorded", &causes]]);
            assert_eq!(StoredVerdict::read(&stored).is_held(), is_held, "{reason}");
        }
    }
}
