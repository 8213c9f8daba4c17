//! Missing fields, and fields that do not decode.

use serde_json::{Value, json};

use super::{new_policy, validated};
use crate::rules::validate::{
    ResourceKind,
    tests::support::{TestObject, assert_denied, rules, world},
};

#[test]
fn a_policy_without_a_spec_misses_all_required_fields() {
    let mut object = new_policy(json!({}));
    for absent in [None, Some(Value::Null), Some(json!({}))] {
        match absent {
            None => drop(object.object.as_object_mut().unwrap().remove("spec")),
            Some(spec) => object.object["spec"] = spec,
        }
        let validation = object.validation(&world(), &rules());
        let fields: Vec<&str> = validation
            .errors()
            .iter()
            .map(crate::base::field_error::FieldError::field)
            .collect();
        assert_eq!(
            fields,
            [
                "spec.resourceName",
                "spec.nodeSelector",
                "spec.numVfs",
                "spec.nicSelector"
            ]
        );
    }
}

#[test]
fn an_error_has_the_path_of_the_field_that_does_not_decode() {
    for (change, says) in [
        (
            json!({"numVfs": "4"}),
            "spec.numVfs: Invalid value: \"4\": invalid type: string",
        ),
        (
            json!({"nicSelector": {"pfNames": ["a", 5]}}),
            "spec.nicSelector.pfNames[1]: Invalid value: 5",
        ),
        (
            json!({"nicSelector": "text"}),
            "spec.nicSelector: Invalid value",
        ),
    ] {
        assert_denied(&validated(change), &[says]);
    }
    let text = TestObject::create(ResourceKind::NodePolicy, "new", json!("text"));
    assert_denied(
        &text.validation(&world(), &rules()),
        &["spec: Invalid value: \"text\""],
    );
}

#[test]
fn an_error_shortens_a_long_value() {
    let validation = validated(json!({"numVfs": "4".repeat(1000)}));
    assert_denied(&validation, &["invalid type: string"]);
    assert!(validation.status_message().len() < 1000);
}
