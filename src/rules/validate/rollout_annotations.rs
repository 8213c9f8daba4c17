//! Rules of the annotations that hold a rollout.

use serde_json::Value;

use super::{
    size,
    subject::{ResourceKind, ValidationSubject},
    validation::Validation,
};
use crate::{
    api::annotations::{CANARY_NODES, CANARY_READY_FOR, PAUSED, WINDOW, WINDOW_APPLIES_TO},
    base::field_error::FieldError,
    rules::model::rollout_settings::RolloutSettings,
};

/// Returns the annotations of an object whose invalid values pause the rollout. The API server does
/// not call the webhook if only annotations change, so the controllers check them too.
pub(crate) fn invalid_holds(
    kind: ResourceKind,
    name: &str,
    annotations: &Value,
) -> Vec<FieldError> {
    settings_of(kind, name, annotations).map_or_default(|settings| settings.errors)
}

/// Warns that a hold ends with its object, because a replacement can lack the annotation.
pub(super) fn warn_about_deletion(subject: &ValidationSubject<'_>, validation: &mut Validation) {
    if size::check_annotations(subject.annotations).is_err() {
        return;
    }
    let settings = settings_of(subject.kind, subject.name, subject.annotations);
    let Some(settings) = settings.filter(RolloutSettings::can_hold) else {
        return;
    };
    let names: Vec<&str> = [
        PAUSED,
        WINDOW,
        WINDOW_APPLIES_TO,
        CANARY_NODES,
        CANARY_READY_FOR,
    ]
    .into_iter()
    // The next config gets a pause that holds a node.
    .filter(|key| *key != PAUSED || settings.pool.is_some())
    .filter(|key| subject.annotations[key].is_string())
    .filter_map(|key| key.rsplit('/').next())
    .collect();
    if settings.pool.is_none()
        && subject.annotations[PAUSED]
            .as_str()
            .is_some_and(|it| it != "false")
    {
        validation.add_warning(
            "if the annotation rollout-paused holds a node, the operator pauses the next SriovOperatorConfig too; otherwise, the pause ends".to_owned(),
        );
    }
    if names.is_empty() {
        return;
    }
    validation.add_warning(format!(
        "the hold of {} ends, so held nodes can drain; to keep the hold, give the replacement the same annotations: {}",
        settings.owner(),
        names.join(", ")
    ));
}

fn settings_of(kind: ResourceKind, name: &str, annotations: &Value) -> Option<RolloutSettings> {
    let annotation = |key: &str| annotations[key].as_str();
    match kind {
        ResourceKind::PoolConfig => Some(RolloutSettings::of_pool(name, annotation)),
        ResourceKind::OperatorConfig => Some(RolloutSettings::of_config(annotation)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::rules::{
        model::Cluster,
        validate::{ValidationSettings, deletion_warnings, validate},
    };

    fn errors(kind: ResourceKind, annotations: &Value, stored: Option<&Value>) -> String {
        let object = |annotations: &Value| {
            json!({
                "metadata": {"name": "default", "namespace": "sriov", "annotations": annotations},
                "spec": {},
            })
        };
        let (object, stored) = (object(annotations), stored.map(object));
        let settings = ValidationSettings {
            namespace: "sriov".to_owned(),
            dev_mode: false,
        };
        let subject = ValidationSubject::new(kind, &object, stored.as_ref());
        let cluster = Cluster::default();
        validate(&subject, (&cluster).into(), &settings).status_message()
    }

    #[test]
    fn the_deletion_of_a_hold_gets_a_warning() {
        let settings = ValidationSettings {
            namespace: "sriov".to_owned(),
            dev_mode: false,
        };
        let cluster = Cluster::default();
        for (namespace, key, value, is_warned) in [
            ("sriov", PAUSED, "true", true),
            ("sriov", PAUSED, "invalid", true),
            ("sriov", WINDOW, "22:00-04:00", true),
            ("sriov", CANARY_NODES, "1", true),
            ("sriov", PAUSED, "false", false),
            ("other", PAUSED, "true", false),
        ] {
            let metadata =
                json!({"name": "default", "namespace": namespace, "annotations": {key: value}});
            let object = json!({"metadata": metadata, "spec": {}});
            for kind in [ResourceKind::PoolConfig, ResourceKind::OperatorConfig] {
                let subject = ValidationSubject::new(kind, &object, Some(&object));
                let warnings = deletion_warnings(&subject, (&cluster).into(), &settings).join("\n");
                let name = key.rsplit('/').next().unwrap();
                assert_eq!(warnings.contains(name), is_warned, "{object}: {warnings}");
            }
        }
    }

    #[test]
    fn new_invalid_annotations_are_denied() {
        let invalid = json!({"sriovnetwork.openshift.io/rollout-window": "at night"});
        for kind in [ResourceKind::PoolConfig, ResourceKind::OperatorConfig] {
            for stored in [None, Some(&Value::Null)] {
                let errors = errors(kind, &invalid, stored);
                assert!(
                    errors.contains(
                        "[sriovnetwork.openshift.io/rollout-window]: Invalid value: \"at night\""
                    ),
                    "{errors}"
                );
            }
            assert_eq!(
                errors(kind, &invalid, Some(&invalid)),
                "",
                "the annotation is stored already"
            );
        }
        assert_eq!(
            errors(ResourceKind::OvsNetwork, &invalid, Some(&Value::Null)),
            ""
        );
    }
}
