//! The annotations of a pool that limit the time of its drains. They are annotations and no fields,
//! so that the upstream operator keeps them.

use std::time::Duration;

use super::annotation_reader::AnnotationReader;
use crate::{
    api::annotations::{DRAIN_TIMEOUT, DRAIN_TIMEOUT_ACTION},
    base::field_error::FieldError,
    settings::duration,
};

/// The time limit for the drain of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DrainTimeout {
    /// The time after the start of the drain.
    pub after: Duration,
    pub(crate) action: TimeoutAction,
}

/// The action if a drain takes longer than its time limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum TimeoutAction {
    /// The drain continues, and the operator reports it.
    #[default]
    Report,
    /// The operator deletes the remaining pods, which ignores their disruption budgets.
    DeletePods,
    /// The operator uncordons the node, and tries again later.
    GiveUp,
}

/// The annotations of one pool.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DrainTimeoutSettings {
    pub timeout: Option<DrainTimeout>,
    /// The invalid annotations, which count as missing.
    pub errors: Vec<FieldError>,
}

impl DrainTimeoutSettings {
    /// Parses the annotations. `annotation` returns the value of an annotation.
    pub(crate) fn parse<'a>(annotation: impl Fn(&str) -> Option<&'a str>) -> Self {
        let mut annotation = AnnotationReader::new(annotation);
        let after = annotation.parse(DRAIN_TIMEOUT, |text| {
            let after = duration(text).ok().filter(|after| !after.is_zero());
            after.ok_or("must be a duration such as 90s, 30m or 1h30m")
        });
        let action = annotation.parse(DRAIN_TIMEOUT_ACTION, |text| match text {
            "report" => Ok(TimeoutAction::Report),
            "delete-pods" => Ok(TimeoutAction::DeletePods),
            "give-up" => Ok(TimeoutAction::GiveUp),
            _ => Err("must be report, delete-pods or give-up"),
        });
        Self {
            timeout: after.map(|after| DrainTimeout {
                after,
                action: action.unwrap_or_default(),
            }),
            errors: annotation.errors,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(timeout: Option<&str>, action: Option<&str>) -> DrainTimeoutSettings {
        DrainTimeoutSettings::parse(|key| match key {
            DRAIN_TIMEOUT => timeout,
            DRAIN_TIMEOUT_ACTION => action,
            _ => None,
        })
    }

    #[test]
    fn valid_annotations() {
        for (timeout, action, expected) in [
            (None, None, None),
            (None, Some("give-up"), None),
            (Some("90s"), None, Some((90, TimeoutAction::Report))),
            (
                Some("1h30m"),
                Some("report"),
                Some((5400, TimeoutAction::Report)),
            ),
            (
                Some("30m"),
                Some("delete-pods"),
                Some((1800, TimeoutAction::DeletePods)),
            ),
            (
                Some(" 1s "),
                Some("give-up"),
                Some((1, TimeoutAction::GiveUp)),
            ),
        ] {
            let parsed = parse(timeout, action);
            assert_eq!(parsed.errors, [], "{timeout:?} {action:?}");
            let timeout = parsed.timeout.map(|it| (it.after.as_secs(), it.action));
            assert_eq!(timeout, expected);
        }
    }

    #[test]
    fn an_invalid_annotation_counts_as_missing() {
        let parsed = parse(Some("30"), Some("force"));
        assert_eq!(parsed.timeout, None);
        let errors: Vec<String> = parsed.errors.iter().map(ToString::to_string).collect();
        assert_eq!(
            errors,
            [
                "metadata.annotations[sriovnetwork.openshift.io/drain-timeout]: Invalid value: \"30\": must be a duration such as 90s, 30m or 1h30m",
                "metadata.annotations[sriovnetwork.openshift.io/drain-timeout-action]: Invalid value: \"force\": must be report, delete-pods or give-up",
            ]
        );
        let parsed = parse(Some("30m"), Some(""));
        assert_eq!(parsed.timeout.unwrap().action, TimeoutAction::Report);
        assert_eq!(parsed.errors.len(), 1);
        assert_eq!(parse(Some("0s"), None).errors.len(), 1);
    }
}
