//! The annotations of a pool, or of the `SriovOperatorConfig`, that hold a rollout. They are
//! annotations and no fields, so that the upstream operator keeps them.
//!
//! The API server does not call the webhook if only annotations change. So the operator parses them
//! when it reads the object, and an invalid value holds the rollout.

use std::{sync::Arc, time::Duration};

use super::{annotation_reader::AnnotationReader, maintenance_window::MaintenanceWindow};
use crate::{
    api::annotations::{CANARY_NODES, CANARY_READY_FOR, PAUSED, WINDOW, WINDOW_APPLIES_TO},
    base::field_error::FieldError,
    settings::duration,
};

/// The time for which the canaries must be ready if no annotation says it.
const DEFAULT_READY_FOR: Duration = Duration::from_secs(600);
const LONGEST_READY_FOR: Duration = Duration::from_hours(30 * 24);

/// The annotations of one object that hold a rollout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RolloutSettings {
    /// The pool with the annotations, or `None` for the config.
    pub pool: Option<Arc<str>>,
    pub(crate) is_paused: bool,
    pub canary: Option<CanarySettings>,
    pub(crate) window: Option<WindowSettings>,
    /// The invalid annotations.
    pub errors: Vec<FieldError>,
}

/// The nodes that change before the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CanarySettings {
    /// The number of the nodes, at least 1.
    pub nodes: usize,
    /// The time for which the canaries must be ready before the others change.
    pub(crate) ready_for: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WindowSettings {
    pub times: MaintenanceWindow,
    /// True if changes without a drain also wait for the window.
    pub(crate) holds_all: bool,
}

impl RolloutSettings {
    /// Parses the annotations of a pool.
    pub(crate) fn of_pool<'a>(name: &str, annotation: impl Fn(&str) -> Option<&'a str>) -> Self {
        Self::parse(Some(name.into()), annotation)
    }

    /// Parses the annotations of the config.
    pub(crate) fn of_config<'a>(annotation: impl Fn(&str) -> Option<&'a str>) -> Self {
        Self::parse(None, annotation)
    }

    fn parse<'a>(pool: Option<Arc<str>>, annotation: impl Fn(&str) -> Option<&'a str>) -> Self {
        let mut annotation = AnnotationReader::new(annotation);
        let is_paused = annotation.parse(PAUSED, |text| match text {
            "true" => Ok(true),
            "false" => Ok(false),
            _ => Err("must be \"true\" or \"false\""),
        });
        let nodes = annotation.parse(CANARY_NODES, |text| {
            let nodes = text.parse().ok().filter(|nodes| *nodes > 0);
            nodes.ok_or("must be the number of nodes, from 1")
        });
        let ready_for = annotation.parse(CANARY_READY_FOR, |text| {
            let ready_for = duration(text)
                .ok()
                .filter(|ready_for| *ready_for <= LONGEST_READY_FOR);
            ready_for.ok_or("must be a duration such as 30s, 10m or 2h, and at most 30d")
        });
        let times = annotation.parse(WINDOW, MaintenanceWindow::parse);
        let holds_all = annotation.parse(WINDOW_APPLIES_TO, |text| match text {
            "drains" => Ok(false),
            "all" => Ok(true),
            _ => Err("must be \"drains\" or \"all\""),
        });
        Self {
            pool,
            is_paused: is_paused.unwrap_or_default(),
            canary: nodes.map(|nodes| CanarySettings {
                nodes,
                ready_for: ready_for.unwrap_or(DEFAULT_READY_FOR),
            }),
            window: times.map(|times| WindowSettings {
                times,
                holds_all: holds_all.unwrap_or_default(),
            }),
            errors: annotation.errors,
        }
    }

    /// Returns the object with the annotations for messages.
    pub fn owner(&self) -> String {
        match &self.pool {
            Some(pool) => format!("pool {pool}"),
            None => "the SriovOperatorConfig".to_owned(),
        }
    }

    /// Returns whether the annotations can hold a change.
    pub(crate) fn can_hold(&self) -> bool {
        self.is_paused || self.canary.is_some() || self.window.is_some() || !self.errors.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(annotations: &[(&str, &str)]) -> RolloutSettings {
        RolloutSettings::of_pool("a", |key| {
            annotations
                .iter()
                .find(|(name, _)| *name == key)
                .map(|(_, value)| *value)
        })
    }

    #[test]
    fn annotations_are_optional_and_have_defaults() {
        assert!(!settings(&[("other", "x"), (PAUSED, "false")]).can_hold());
        assert!(settings(&[(PAUSED, "true")]).is_paused);
        let canary = |annotations| settings(annotations).canary.unwrap();
        assert_eq!(canary(&[(CANARY_NODES, "2")]).ready_for, DEFAULT_READY_FOR);
        let both = canary(&[(CANARY_NODES, "2"), (CANARY_READY_FOR, "1h 30m")]);
        assert_eq!((both.nodes, both.ready_for), (2, Duration::from_mins(90)));
        let window = |applies_to| {
            let settings = settings(&[(WINDOW, "22:00-04:00"), (WINDOW_APPLIES_TO, applies_to)]);
            settings.window.unwrap().holds_all
        };
        assert!(window("all") && !window("drains"));
    }

    #[test]
    fn an_invalid_value_is_an_error_with_the_annotation_and_the_allowed_values() {
        for (key, value, allowed) in [
            (PAUSED, "yes", "must be \"true\" or \"false\""),
            (CANARY_NODES, "0", "from 1"),
            (CANARY_NODES, "50%", "from 1"),
            (CANARY_READY_FOR, "10", "30s, 10m or 2h"),
            (
                CANARY_READY_FOR,
                "99999999999999999999999999999999999y",
                "at most 30d",
            ),
            (WINDOW, "at night", "must have windows such as"),
            (WINDOW_APPLIES_TO, "none", "must be \"drains\" or \"all\""),
        ] {
            let settings = settings(&[(key, value)]);
            assert!(settings.can_hold(), "{key}");
            let error = settings.errors[0].to_string();
            let start = format!("metadata.annotations[{key}]: Invalid value: {value:?}: ");
            assert!(
                error.starts_with(&start) && error.contains(allowed),
                "{error}"
            );
        }
    }
}
