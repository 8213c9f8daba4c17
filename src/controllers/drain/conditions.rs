//! The conditions of the config about nodes: `Draining`, `WaitingForCordons`, `HoldingUpdate`, and
//! `NodesStalled` if config daemons make no progress. Pure. The operator adds a condition when it
//! is True for the first time. The controller of the config writes the other conditions.

use std::{collections::BTreeMap, sync::Arc};

use jiff::Timestamp;

use super::stalled::StalledNodes;
use crate::{
    api::{
        Condition, SriovOperatorConfig,
        condition::{DRAINING, HOLDING_UPDATE, NODES_STALLED, WAITING_FOR_CORDONS},
        condition_reason::{
            AS_EXPECTED, DRAIN_BLOCKED, DRAINS_IN_PROGRESS, FOREIGN_CORDON, MACHINE_POOL_PAUSED,
            NO_DRAINS, NO_PROGRESS,
        },
    },
    base::text::ShortList,
    rules::drain::foreign_cordon::{describe_counted, describe_reboot_wait},
};

/// The number of blocked nodes that a message names.
const LISTED_NODES: usize = 5;

/// The messages about waits between the operator and other programs.
#[derive(Clone, Copy, Default)]
pub(crate) struct OtherPrograms<'a> {
    pub(crate) cordons: Option<&'a str>,
    pub(crate) held_updates: Option<&'a str>,
}

/// Returns true if the stored conditions say that a node cannot drain.
pub(crate) fn has_blocked_drain(config: &SriovOperatorConfig) -> bool {
    let draining = config.condition(DRAINING);
    draining.is_some_and(|it| it.reason == DRAIN_BLOCKED) || config.cordon_wait().is_some()
}

/// Describes the nodes whose reboots wait for their own cordons, and those whose cordons delay
/// other nodes. One object has these names, so that an upgrade writes no node state for each node.
pub(super) fn describe_cordons(waiting: &[Box<str>], counted: &[Arc<str>]) -> Option<String> {
    let list = |names: &mut dyn Iterator<Item = &str>| names.collect::<ShortList>().join(", ");
    let reboots = waiting
        .first()
        .map(|first| describe_reboot_wait(&list(&mut waiting.iter().map(|it| &**it)), first));
    let others =
        (!counted.is_empty()).then(|| describe_counted(&list(&mut counted.iter().map(|it| &**it))));
    let texts: Vec<String> = reboots.into_iter().chain(others).collect();
    (!texts.is_empty()).then(|| texts.join(". Other "))
}

/// Returns the conditions if one of them has changed. `blocked` says why nodes cannot drain, by
/// node.
pub(crate) fn changed_conditions(
    config: &SriovOperatorConfig,
    is_draining: bool,
    blocked: &BTreeMap<Box<str>, String>,
    stalled: &StalledNodes,
    others: OtherPrograms<'_>,
    now: Timestamp,
) -> Option<Vec<Condition>> {
    let before = config.conditions();
    let condition = |type_: &str, status: bool, reason: &str, message: &str| {
        let exists = before.iter().any(|condition| condition.type_ == type_);
        let status = if status { "True" } else { "False" };
        let generation = config.metadata.generation;
        (exists || status == "True")
            .then(|| Condition::new(before, type_, status, reason, message, generation, now))
    };
    let draining = if !blocked.is_empty() {
        let mut reasons = ShortList::new(LISTED_NODES).with_noun("node");
        for (node, reason) in blocked {
            reasons.add(|| format!("{node}: {reason}"));
        }
        condition(DRAINING, true, DRAIN_BLOCKED, &reasons.join("; "))
    } else if is_draining {
        let message = "The operator drains nodes for their config daemons.";
        condition(DRAINING, true, DRAINS_IN_PROGRESS, message)
    } else {
        condition(DRAINING, false, NO_DRAINS, "")
    };
    let stalled = if stalled.count == 0 {
        condition(NODES_STALLED, false, AS_EXPECTED, "")
    } else {
        condition(NODES_STALLED, true, NO_PROGRESS, &stalled.message())
    };
    let updates = match others.held_updates {
        Some(message) => condition(HOLDING_UPDATE, true, MACHINE_POOL_PAUSED, message),
        None => condition(HOLDING_UPDATE, false, AS_EXPECTED, ""),
    };
    let cordons = match others.cordons {
        Some(message) => condition(WAITING_FOR_CORDONS, true, FOREIGN_CORDON, message),
        None => condition(WAITING_FOR_CORDONS, false, AS_EXPECTED, ""),
    };
    // One write contains all, because the API server removes the conditions that a field manager
    // leaves out.
    let conditions: Vec<Condition> = [draining, stalled, cordons, updates]
        .into_iter()
        .flatten()
        .collect();
    let is_changed = conditions.iter().any(|after| !before.contains(after));
    is_changed.then_some(conditions)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn config(conditions: &[Condition]) -> SriovOperatorConfig {
        serde_json::from_value(json!({
            "metadata": {"name": "default", "generation": 3}, "spec": {}, "status": {"conditions": conditions},
        }))
        .unwrap()
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn only_changes_are_written() {
        let none = BTreeMap::new();
        let fine = StalledNodes::default();
        let changed = |before: &[Condition], is_draining, blocked, second| {
            changed_conditions(
                &config(before),
                is_draining,
                blocked,
                &fine,
                OtherPrograms::default(),
                at(second),
            )
        };
        assert_eq!(changed(&[], false, &none, 10), None);
        let started = changed(&[], true, &none, 10).unwrap();
        assert_eq!(started.len(), 1);
        assert_eq!(
            (started[0].status.as_str(), started[0].reason.as_str()),
            ("True", "DrainsInProgress")
        );
        assert_eq!(changed(&started, true, &none, 20), None);
        let blocked: BTreeMap<Box<str>, String> = (0..7)
            .map(|node| (format!("n-{node}").into(), "a pod stays".to_owned()))
            .collect();
        let held = changed(&started, true, &blocked, 20).unwrap();
        let message = held[0].message.as_str();
        assert!(
            message.starts_with("n-0: a pod stays; n-1: ")
                && message.ends_with("n-4: a pod stays; and 2 more nodes"),
            "{message}"
        );
        assert_eq!(held[0].last_transition_time, at(10).to_string());
        let over = changed(&started, false, &none, 20).unwrap();
        assert_eq!(
            (over[0].status.as_str(), &*over[0].last_transition_time),
            ("False", &*at(20).to_string())
        );
    }

    #[test]
    fn a_write_contains_both_conditions() {
        let none = BTreeMap::new();
        let fine = StalledNodes::default();
        let stalled = StalledNodes {
            count: 1,
            ..StalledNodes::default()
        };
        let both = changed_conditions(
            &config(&[]),
            true,
            &none,
            &stalled,
            OtherPrograms::default(),
            at(1),
        )
        .unwrap();
        assert_eq!(both.len(), 2);
        let after = changed_conditions(
            &config(&both),
            false,
            &none,
            &fine,
            OtherPrograms::default(),
            at(2),
        )
        .unwrap();
        let statuses: Vec<&str> = after.iter().map(|one| one.status.as_str()).collect();
        assert_eq!(statuses, ["False", "False"]);
    }
}
