//! Sums up the stored conditions of an object for the metrics.
//!
//! `Ready=False` counts as a problem unless a rollout is running or waits for an administrator.
//! If some nodes of a policy or a pool are ready and none has failed, the others are down. Each of
//! them is its own problem, because healthy nodes can reboot in turn for hours.

use super::{ConditionKind, StoredConditions, StoredVerdict};
use crate::{api::Condition, rules::rollout::terms::NodePhase};

/// A state of an object that needs an administrator if it lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ObjectProblem {
    NotReady,
    Degraded,
    DrainBlocked,
}

impl ObjectProblem {
    pub(crate) const ALL: [Self; 3] = [Self::NotReady, Self::Degraded, Self::DrainBlocked];

    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::NotReady => "NotReady",
            Self::Degraded => "Degraded",
            Self::DrainBlocked => "DrainBlocked",
        }
    }
}

/// The readiness and the problems of one object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ObjectHealth {
    /// The status of `Ready`, or `None` if the condition is missing or describes an earlier spec.
    pub(crate) is_ready: Option<bool>,
    /// A problem stays after an edit of the spec, until new conditions show the repair.
    pub(crate) problems: Vec<ObjectProblem>,
}

impl ObjectHealth {
    /// Sums up the config or a network. They have no rollout, so they should always be ready.
    pub(crate) fn without_rollout(conditions: &[Condition], generation: Option<i64>) -> Self {
        let find = |kind: ConditionKind| conditions.iter().find(|it| it.type_ == kind.name());
        let is_ready = find(ConditionKind::Ready)
            .filter(|ready| ready.observed_generation == generation)
            .map(|ready| ready.status == "True");
        let mut problems = Vec::new();
        if is_ready != Some(true) {
            problems.push(ObjectProblem::NotReady);
        }
        if find(ConditionKind::Degraded).is_some_and(|degraded| degraded.status == "True") {
            problems.push(ObjectProblem::Degraded);
        }
        Self { is_ready, problems }
    }

    /// Sums up a policy or a pool.
    pub(crate) fn with_rollout(conditions: &StoredConditions, generation: Option<i64>) -> Self {
        let mut health = Self::default();
        let is_ready = conditions.status(ConditionKind::Ready);
        if conditions.generation == generation {
            health.is_ready = is_ready;
        }
        if conditions.status(ConditionKind::Degraded) == Some(true) {
            health.problems.push(ObjectProblem::Degraded);
        } else if is_ready == Some(false) && conditions.is_resting && !conditions.is_partial {
            health.problems.push(ObjectProblem::NotReady);
        }
        health
    }

    /// Sums up a node state.
    pub(crate) fn of_node(verdict: &StoredVerdict, generation: Option<i64>) -> Self {
        let Some(phase) = verdict.phase else {
            return Self::default();
        };
        let is_waiting = verdict.wait().is_some();
        let is_configured = matches!(phase, NodePhase::Offering | NodePhase::Ready);
        let mut problems = Vec::new();
        if phase.is_failure() {
            problems.push(ObjectProblem::Degraded);
        } else if !is_configured && !is_waiting && !phase.is_progressing() {
            problems.push(ObjectProblem::NotReady);
        }
        if verdict
            .drain_wait()
            .is_some_and(|it| it.reason.needs_repair())
        {
            problems.push(ObjectProblem::DrainBlocked);
        }
        Self {
            is_ready: (verdict.generation == generation).then_some(is_configured && !is_waiting),
            problems,
        }
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::{
        ObjectProblem::{Degraded, NotReady},
        *,
    };
    use crate::rules::rollout::{
        conditions::{SelectedNodes, WantedCondition},
        progress::awaited_nodes::AwaitedNodes,
        terms::{NodeMotion, NodeReadiness, NodeWait, WaitReason},
    };

    fn written(wanted: &[WantedCondition]) -> Vec<Condition> {
        StoredConditions::default().next(wanted, Some(1), Timestamp::UNIX_EPOCH)
    }

    fn health(wanted: &[WantedCondition], generation: i64) -> ObjectHealth {
        let stored = StoredConditions::new(&written(wanted), []);
        ObjectHealth::with_rollout(&stored, Some(generation))
    }

    #[test]
    fn a_rollout_and_a_hold_are_no_problems() {
        let pause = NodeWait::new(WaitReason::Paused, "");
        let paused = Some(&pause);
        let down = NodeReadiness {
            motion: NodeMotion::Stopped,
            ..NodeReadiness::READY
        };
        let failed = NodeReadiness {
            is_degraded: true,
            ..down
        };
        for (node, hold, is_ready, problems) in [
            (NodeReadiness::READY, None, true, vec![]),
            (NodeReadiness::UNCHECKED, None, false, vec![]),
            (NodeReadiness::READY, paused, false, vec![]),
            (down, None, false, vec![NotReady]),
            (failed, None, false, vec![Degraded]),
            (failed, paused, false, vec![Degraded]),
        ] {
            let mut nodes = SelectedNodes::default();
            nodes.add("a", node, hold);
            let current = health(&nodes.conditions(None), 1);
            assert_eq!(current.is_ready, Some(is_ready), "{node:?} {hold:?}");
            assert_eq!(current.problems, problems, "{node:?} {hold:?}");
            let edited = health(&nodes.conditions(None), 2);
            assert_eq!(edited.is_ready, None);
            assert_eq!(edited.problems, problems);
        }
    }

    #[test]
    fn a_node_has_the_health_of_its_record() {
        for (phase, cause, is_ready, problems) in [
            ("Ready", "NoLink", true, vec![]),
            ("Ready", "Paused", false, vec![]),
            ("Configuring", "", false, vec![]),
            ("Down", "", false, vec![NotReady]),
            ("Stalled", "Paused", false, vec![Degraded]),
            (
                "Draining",
                "DrainBlocked",
                false,
                vec![ObjectProblem::DrainBlocked],
            ),
        ] {
            let causes = format!(r#"[{{"reason":"{cause}"}}]"#);
            let rows = [
                ("Phase", phase, ""),
                ("Causes", "Recorded", causes.as_str()),
                ("Ready", "NodeConfigurationReady", "of the config daemon"),
            ];
            let conditions = rows.map(|(type_, reason, text)| {
                Condition::new(
                    &[],
                    type_,
                    "True",
                    reason,
                    text,
                    Some(1),
                    Timestamp::UNIX_EPOCH,
                )
            });
            let health = ObjectHealth::of_node(&StoredVerdict::read(&conditions), Some(1));
            assert_eq!(
                (health.is_ready, health.problems),
                (Some(is_ready), problems),
                "{phase}"
            );
        }
    }

    #[test]
    fn a_policy_without_nodes_is_a_problem_unless_it_waits_for_them() {
        let mut wanted = SelectedNodes::default().conditions(None);
        assert_eq!(health(&wanted, 1).problems, [NotReady]);
        AwaitedNodes::Missing(String::new()).adjust(&mut wanted);
        assert_eq!(health(&wanted, 1).problems, []);
    }

    #[test]
    fn a_config_without_current_conditions_is_not_ready() {
        let conditions = written(&[
            WantedCondition::new(ConditionKind::Ready, true, "OperatorConfigReady", ""),
            WantedCondition::new(ConditionKind::Degraded, true, "Warnings", ""),
        ]);
        for (count, generation, problems) in [
            (0, 1, vec![NotReady]),
            (1, 1, vec![]),
            (1, 2, vec![NotReady]),
            (2, 1, vec![Degraded]),
        ] {
            let health = ObjectHealth::without_rollout(&conditions[..count], Some(generation));
            assert_eq!(health.problems, problems);
        }
    }
}
