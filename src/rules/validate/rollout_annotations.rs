//! Rules of the annotations that hold a rollout.

use super::{
    subject::{ResourceKind, ValidationSubject},
    validation::Validation,
};
use crate::rules::model::rollout_settings::RolloutSettings;

/// Validates the annotations of a pool or the config. The API server does not call the webhook if only annotations change, so the
/// controllers also check them.
pub(crate) fn validate(subject: &ValidationSubject<'_>, validation: &mut Validation) {
    let annotation = |key: &str| subject.annotations[key].as_str();
    let settings = match subject.kind {
        ResourceKind::PoolConfig => RolloutSettings::of_pool(subject.name, annotation),
        ResourceKind::OperatorConfig => RolloutSettings::of_config(annotation),
        _ => return,
    };
    validation.add_errors(settings.errors);
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::rules::{
        model::Cluster,
        validate::{ValidationSettings, validate},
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
