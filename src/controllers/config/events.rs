//! Records Events about the config.

use std::collections::BTreeMap;

use kube::Resource;
use parking_lot::Mutex;
use tracing::info;

use crate::{
    api::{Condition, SriovOperatorConfig, condition::READY, event_reason::Reason},
    k8s::{
        apply::{ObjectRef, RepairReason},
        events::Events,
    },
    rules::render::Component,
};

/// Records Events about the config during one leadership.
pub(crate) struct ConfigEvents {
    events: Events,
    /// The uid of the config, and which of its components are enabled.
    enabled: Mutex<(Option<String>, BTreeMap<Component, bool>)>,
}

impl ConfigEvents {
    pub(crate) fn new(events: Events) -> Self {
        Self {
            events,
            enabled: Mutex::default(),
        }
    }

    /// Records something that has just happened.
    pub(crate) fn record(&self, config: &SriovOperatorConfig, reason: Reason, note: &str) {
        self.events.publish(&config.object_ref(&()), reason, note);
    }

    /// Records an Event for each note that is new since the last call with this reason. Pass all
    /// notes that are true now.
    pub(crate) fn publish_current(
        &self,
        config: &SriovOperatorConfig,
        reason: Reason,
        notes: &[String],
    ) {
        self.events
            .publish_current(&config.object_ref(&()), reason, notes);
    }

    /// Records a change of the condition `Ready`. A new generation alone is no change.
    pub(crate) fn record_ready(
        &self,
        config: &SriovOperatorConfig,
        before: &[Condition],
        after: &[Condition],
    ) {
        let is_same = |one: &Condition, other: &Condition| {
            (&one.type_, &one.status, &one.message) == (&other.type_, &other.status, &other.message)
        };
        let mut changed = after.iter().filter(|condition| condition.type_ == READY);
        if let Some(ready) = changed.find(|ready| !before.iter().any(|one| is_same(one, ready))) {
            let note = format!("Ready is {}: {}", ready.status, ready.message);
            self.record(config, Reason::ReadyChanged, &note);
        }
    }

    /// Records that a component was enabled or disabled. `has_changed` says if this reconcile
    /// created or deleted objects, because a new leader does not know the state before.
    pub(crate) fn record_component(
        &self,
        config: &SriovOperatorConfig,
        component: Component,
        is_enabled: bool,
        has_changed: bool,
    ) {
        let before = {
            let (uid, enabled) = &mut *self.enabled.lock();
            if *uid != config.metadata.uid {
                uid.clone_from(&config.metadata.uid);
                enabled.clear();
            }
            enabled.insert(component, is_enabled)
        };
        if before.map_or(has_changed, |before| before != is_enabled) {
            let (reason, note) = if is_enabled {
                (Reason::ComponentEnabled, format!("{component} is deployed"))
            } else {
                (Reason::ComponentDisabled, format!("{component} is deleted"))
            };
            self.record(config, reason, &note);
        }
    }

    /// Records that the operator has repaired an object.
    pub(crate) fn record_repair(
        &self,
        config: &SriovOperatorConfig,
        object: &ObjectRef,
        repair: &RepairReason,
    ) {
        let note = repair.describe(object);
        info!(note, "repaired an object");
        self.record(config, Reason::DriftRepaired, &note);
    }
}
