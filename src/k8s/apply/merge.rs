//! Computes what an apply changes, without a request. Pure.
//!
//! The result is that of the API server: the rendered fields are laid over the live object. A field
//! that the operator owned and no longer renders disappears, unless another field manager owns it
//! too.

use kube::api::DynamicObject;
use serde_json::Value;

use super::{
    field_set::{FieldSetElement, ITSELF, ListKey, union},
    ownership::{AdoptedFields, field_owners},
};

/// Returns a live object after the operator has applied a rendering.
pub(super) fn after_apply(
    live: &DynamicObject,
    rendering: &Value,
    adopted: AdoptedFields,
) -> Value {
    let (own, others) = field_owners(&live.metadata, adopted);
    let mut object = serde_json::to_value(live).unwrap_or_default();
    apply_fields(&mut object, rendering, &own, &others);
    object
}

/// Changes an object like an apply by a field manager that owns the fields `own`. Other field
/// managers own the fields `others`.
pub(crate) fn apply_fields(object: &mut Value, applied: &Value, own: &Value, others: &Value) {
    let mut all = own.clone();
    union(&mut all, Some(others.clone()));
    overlay(object, applied, &all);
    remove_abandoned(object, own, Some(applied), others);
}

/// Lays rendered fields over a value. `owned` are the fields of the value that field managers own.
fn overlay(live: &mut Value, rendered: &Value, owned: &Value) {
    match (&mut *live, rendered) {
        (Value::Object(fields), Value::Object(rendered))
            if !is_atomic(fields.is_empty(), owned) =>
        {
            for (name, value) in rendered {
                let field = fields.entry(name.as_str()).or_insert(Value::Null);
                overlay(field, value, &owned[format!("f:{name}")]);
            }
        }
        (Value::Array(items), Value::Array(rendered)) => match ListKey::of(owned) {
            Some(key) => merge_items(items, rendered, &key, owned),
            None => rendered.clone_into(items),
        },
        _ => rendered.clone_into(live),
    }
}

/// Returns whether an apply replaces an object as a whole, such as a node selector. Then nobody
/// owns a single field of it.
fn is_atomic(is_empty: bool, owned: &Value) -> bool {
    !is_empty && owned.as_object().is_some_and(serde_json::Map::is_empty)
}

/// Merges a list. The items have the order of the rendering, and the items of others keep their
/// place.
fn merge_items(live: &mut Vec<Value>, rendered: &[Value], key: &ListKey, owned: &Value) {
    let mut rest = std::mem::take(live);
    for new in rendered {
        let is_rendered = |item: &Value| rendered.iter().any(|new| key.is_same(item, new));
        let others = rest.iter().take_while(|item| !is_rendered(item)).count();
        live.extend(rest.drain(..others));
        let Some(index) = rest.iter().position(|item| key.is_same(item, new)) else {
            live.push(new.clone());
            continue;
        };
        let mut item = rest.remove(index);
        let mut owned = owned
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(element, _)| {
                FieldSetElement::parse(element).is_some_and(|element| element.is_key_of(&item))
            });
        let owned = owned.next().map_or(&Value::Null, |(_, fields)| fields);
        overlay(&mut item, new, owned);
        live.push(item);
    }
    live.append(&mut rest);
}

/// Removes the fields of `own` that are neither rendered nor owned by others.
fn remove_abandoned(live: &mut Value, own: &Value, rendered: Option<&Value>, others: &Value) {
    for (name, parts) in own.as_object().into_iter().flatten() {
        let Some(element) = FieldSetElement::parse(name) else {
            continue;
        };
        let rendered = rendered.and_then(|rendered| element.part(rendered));
        let others = others.get(name);
        // The operator can own some fields of an item that others have added.
        let is_own = matches!(element, FieldSetElement::Field(_))
            || parts.get(ITSELF).is_some()
            || parts.as_object().is_some_and(serde_json::Map::is_empty);
        if rendered.is_none() && others.is_none() && is_own {
            element.remove(live);
        } else if let Some(part) = element.part_mut(live) {
            remove_abandoned(part, parts, rendered, others.unwrap_or(&Value::Null));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the spec after an apply. Each field manager has its operation and its fields.
    fn apply(live: &Value, managers: &[(&str, &str, Value)], rendered: &Value) -> Value {
        let entries: Vec<Value> = managers
            .iter()
            .map(|(manager, operation, fields)| {
                json!({"manager": manager, "operation": operation, "fieldsV1": {"f:spec": fields}})
            })
            .collect();
        let object = json!({
            "apiVersion": "v1", "kind": "T", "metadata": {"name": "n", "managedFields": entries}, "spec": live,
        });
        let live = serde_json::from_value(object).unwrap();
        let rendering = json!({ "spec": rendered });
        after_apply(&live, &rendering, AdoptedFields::OfUpstream)["spec"].take()
    }

    const OWN: (&str, &str) = ("sriov-operator", "Apply");
    const UPSTREAM: (&str, &str) = ("sriov-network-operator", "Update");

    #[test]
    fn fields_that_are_not_rendered_any_more_disappear_unless_others_own_them() {
        let live = json!({"a": 1, "b": 2, "c": 3, "default": 4, "users": 5});
        for (manager, operation) in [OWN, UPSTREAM] {
            let own = json!({"f:a": {}, "f:b": {}, "f:c": {}});
            let others = json!({"f:c": {}, "f:users": {}});
            let managers = [(manager, operation, own), ("kubectl", "Update", others)];
            assert_eq!(
                apply(&live, &managers, &json!({"a": 7})),
                json!({"a": 7, "c": 3, "default": 4, "users": 5}),
            );
        }
    }

    #[test]
    fn without_an_adoption_the_fields_of_the_upstream_operator_stay() {
        let entry = json!({"manager": UPSTREAM.0, "operation": UPSTREAM.1, "fieldsV1": {"f:data": {"f:a": {}}}});
        let object = json!({
            "apiVersion": "v1", "kind": "T", "metadata": {"name": "n", "managedFields": [entry]}, "data": {"a": "b"},
        });
        let live = serde_json::from_value(object.clone()).unwrap();
        let rendering = json!({"metadata": {"name": "n"}});
        let after = |adopted| after_apply(&live, &rendering, adopted)["data"].take();
        assert_eq!(after(AdoptedFields::None), json!({"a": "b"}));
        assert_eq!(after(AdoptedFields::OfUpstream), Value::Null);
    }

    #[test]
    fn lists_with_a_key_are_merged_in_the_order_of_the_rendering() {
        let live = json!({"env": [
            {"name": "USER", "value": "1"}, {"name": "A", "value": "1", "added": true}, {"name": "OLD"}, {"name": "B"},
        ]});
        let own = json!({"f:env": {
            ".": {}, r#"k:{"name":"A"}"#: {".": {}, "f:name": {}, "f:value": {}}, r#"k:{"name":"B"}"#: {".": {}, "f:name": {}},
            r#"k:{"name":"OLD"}"#: {".": {}, "f:name": {}},
        }});
        let user =
            json!({"f:env": {r#"k:{"name":"USER"}"#: {".": {}, "f:name": {}, "f:value": {}}}});
        let managers = [(OWN.0, OWN.1, own), ("kubectl", "Update", user)];
        let rendered =
            json!({"env": [{"name": "A", "value": "2"}, {"name": "NEW"}, {"name": "B"}]});
        assert_eq!(
            apply(&live, &managers, &rendered),
            json!({"env": [
                {"name": "USER", "value": "1"}, {"name": "A", "value": "2", "added": true}, {"name": "NEW"}, {"name": "B"},
            ]}),
        );
    }

    #[test]
    fn the_protocol_of_a_port_has_a_default_in_its_key() {
        let live = json!({"ports": [{"port": 443, "protocol": "TCP", "nodePort": 30000}]});
        let own =
            json!({"f:ports": {r#"k:{"port":443,"protocol":"TCP"}"#: {".": {}, "f:port": {}}}});
        let managers = [(OWN.0, OWN.1, own)];
        let rendered = json!({"ports": [{"port": 443}]});
        assert_eq!(apply(&live, &managers, &rendered), live);
    }

    #[test]
    fn what_has_no_key_is_replaced() {
        let live = json!({"args": ["a", "b"], "selector": {"app": "x"}});
        let managers = [(
            UPSTREAM.0,
            UPSTREAM.1,
            json!({"f:args": {}, "f:selector": {}}),
        )];
        let rendered = json!({"args": ["c"], "selector": {"name": "y"}});
        assert_eq!(apply(&live, &managers, &rendered), rendered);
    }

    #[test]
    fn a_field_in_an_item_of_others_is_removed_alone() {
        let live = json!({"items": [{"name": "a", "image": "x"}]});
        let item = |fields: Value| json!({"f:items": {r#"k:{"name":"a"}"#: fields}});
        let managers = [
            (OWN.0, OWN.1, item(json!({"f:image": {}}))),
            ("kubectl", "Apply", item(json!({".": {}, "f:name": {}}))),
        ];
        assert_eq!(
            apply(&live, &managers, &json!({})),
            json!({"items": [{"name": "a"}]})
        );
    }
}
