//! Stores a verdict as the conditions of a node state.

use jiff::Timestamp;

use super::verdict::NodeVerdict;
use crate::{
    api::{Condition, causes::Cause, condition_reason as reason},
    rules::rollout::{
        conditions::{
            ConditionKind::{
                Degraded, DrainComplete, DrainDegraded, DrainProgressing, Draining, Progressing,
                Ready,
            },
            WantedCondition,
        },
        stored::NodeStateSummary,
        terms::{DrainPhase, NodePhase, NodeWait, OFFERED, PHASE, WaitReason},
    },
};

/// The problems that the checks of a node have found, for people and as data.
#[derive(Default)]
pub(crate) struct Impairment {
    pub(crate) condition: Option<WantedCondition>,
    pub(crate) causes: Vec<Cause>,
}

impl NodeVerdict {
    /// Returns the conditions of a node whose checks find nothing.
    #[cfg(test)]
    pub(crate) fn conditions_of(
        &self,
        name: &str,
        state: &NodeStateSummary,
        hold: Option<&NodeWait>,
        drain_wait: Option<&NodeWait>,
        now: Timestamp,
    ) -> Vec<Condition> {
        self.all_conditions(name, state, hold, drain_wait, Impairment::default(), now)
    }

    /// Returns all conditions to apply to the node state. `drain_wait` delays its drain.
    pub(crate) fn all_conditions(
        &self,
        name: &str,
        state: &NodeStateSummary,
        hold: Option<&NodeWait>,
        drain_wait: Option<&NodeWait>,
        impairment: Impairment,
        now: Timestamp,
    ) -> Vec<Condition> {
        // A new leader or a short other wait must not cause two writes for each node of a queue.
        let queued = state
            .conditions
            .verdict
            .drain_wait()
            .filter(|it| matches!(it.reason, WaitReason::PoolFull | WaitReason::PoolCordoned))
            .filter(|_| self.drain == DrainPhase::Requested)
            .map(|it| NodeWait::of_full_pool(it.reason, it.object.as_deref()));
        let drain_wait = drain_wait.or(queued.as_ref());
        let mut wanted = self.wanted_conditions(name, hold, drain_wait);
        wanted.extend(impairment.condition);
        let mut conditions = state.conditions.next(&wanted, state.generation, now);
        // The text of a failure can have facts that only the leader has seen, so the commands take
        // it from here.
        let text = if self.phase.is_failure() {
            &*self.text
        } else {
            ""
        };
        let phase = self.phase.name();
        let since = self.since.unwrap_or(now);
        let generation = state.generation;
        conditions.push(Condition::new(
            &[],
            PHASE,
            "True",
            phase,
            text,
            generation,
            since,
        ));
        conditions.extend(self.offers.as_ref().map(|offers| {
            let message = offers.to_string();
            let reason = reason::OFFERS_RECORDED;
            Condition::new(&[], OFFERED, "True", reason, &message, generation, since)
        }));
        let waits = self
            .readiness()
            .shown_hold(hold)
            .into_iter()
            .chain(drain_wait);
        let hides_drain = matches!(self.drain, DrainPhase::Requested | DrainPhase::Draining)
            && !matches!(self.phase, NodePhase::WaitingForDrain | NodePhase::Draining);
        let facts = [
            (self.is_spec_unread, reason::SPEC_NOT_READ),
            (hides_drain, reason::DRAIN_PENDING),
        ];
        let facts = facts.into_iter().filter(|(is_true, _)| *is_true);
        let causes: Vec<Cause> = waits
            .map(NodeWait::cause)
            .chain(facts.map(|(_, reason)| Cause::new(reason, None)))
            .chain(impairment.causes)
            .collect();
        conditions.extend(Cause::condition(&causes, &[], generation, since));
        conditions
    }

    /// Returns the reason of `Progressing` for a node without a hold.
    pub(crate) fn progress_reason(&self) -> &'static str {
        let readiness = self.readiness();
        if !readiness.is_progressing() {
            reason::NOT_PROGRESSING
        } else if self.drain != DrainPhase::Idle {
            reason::DRAINING_NODE
        } else if readiness.is_begun {
            reason::CONFIGURING_NODE
        } else {
            reason::APPLYING_CONFIGURATION
        }
    }

    /// Returns the conditions that show the verdict to users and other programs.
    pub(crate) fn wanted_conditions(
        &self,
        name: &str,
        hold: Option<&NodeWait>,
        drain_wait: Option<&NodeWait>,
    ) -> Vec<WantedCondition> {
        let readiness = self.readiness();
        let hold = readiness.shown_hold(hold);
        let own_text = self.text_with_hold(name, hold.map(|hold| &*hold.text));
        let text = match hold {
            Some(hold) if !readiness.is_degraded => &*hold.text,
            _ => &*own_text,
        };
        let ready = if readiness.is_ready() && hold.is_none() {
            WantedCondition::new(Ready, true, reason::NODE_READY, text)
        } else if self.is_spec_unread {
            WantedCondition::new(Ready, false, reason::SPEC_NOT_READ, text)
        } else {
            WantedCondition::new(Ready, false, reason::NOT_READY, text)
        };
        let progressing = match hold {
            Some(hold) => {
                WantedCondition::new(Progressing, false, hold.reason.as_str(), &*hold.text)
            }
            None if readiness.is_progressing() => {
                WantedCondition::new(Progressing, true, self.progress_reason(), text)
            }
            None => WantedCondition::new(Progressing, false, reason::NOT_PROGRESSING, ""),
        };
        let degraded = match self.phase.failure_reason() {
            Some(reason) => WantedCondition::new(Degraded, true, reason, &*own_text),
            None => WantedCondition::new(Degraded, false, reason::NOT_DEGRADED, ""),
        };
        let mut conditions = vec![ready, progressing, degraded];
        conditions.extend(drain_conditions(self.drain, drain_wait));
        conditions
    }
}

fn drain_conditions(drain: DrainPhase, drain_wait: Option<&NodeWait>) -> [WantedCondition; 4] {
    let blocked = drain_wait.filter(|it| it.reason.needs_repair());
    let text = drain_wait.filter(|_| blocked.is_none()).map(|it| &*it.text);
    let (progressing, complete) = match drain {
        DrainPhase::Idle => (reason::NOT_PROGRESSING, reason::DRAIN_NOT_NEEDED),
        DrainPhase::Requested => (reason::DRAIN_PENDING, reason::DRAIN_PENDING),
        DrainPhase::Draining => (reason::DRAINING_NODE, reason::DRAIN_PENDING),
        DrainPhase::Drained => (reason::NOT_PROGRESSING, reason::DRAIN_COMPLETED),
    };
    let draining = match drain {
        DrainPhase::Idle | DrainPhase::Drained => {
            WantedCondition::new(Draining, false, complete, "")
        }
        DrainPhase::Requested | DrainPhase::Draining => {
            let reason = blocked.map_or(progressing, |_| reason::DRAIN_FAILED);
            WantedCondition::new(Draining, true, reason, drain_wait.map_or("", |it| &it.text))
        }
    };
    [
        WantedCondition::new(
            DrainProgressing,
            drain == DrainPhase::Draining,
            progressing,
            text.unwrap_or_default(),
        ),
        match blocked {
            Some(it) => WantedCondition::new(DrainDegraded, true, reason::DRAIN_FAILED, &*it.text),
            None => WantedCondition::new(DrainDegraded, false, reason::NOT_DEGRADED, ""),
        },
        WantedCondition::new(DrainComplete, drain == DrainPhase::Drained, complete, ""),
        draining,
    ]
}
