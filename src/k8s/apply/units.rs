//! Keeps the systemd units of a live MachineConfig that have the wanted effect, because each other
//! text reboots the nodes.

use kube::api::DynamicObject;
use serde_json::Value;

const UNITS: &str = "/spec/config/systemd/units";

/// Returns the object to apply in place of `rendering`.
pub(super) fn with_live_units(rendering: &Value, live: Option<&DynamicObject>) -> Value {
    let mut object = rendering.clone();
    let live = live.and_then(|live| live.data.pointer(UNITS)?.as_array());
    let units = object.pointer_mut(UNITS).and_then(Value::as_array_mut);
    for unit in units.into_iter().flatten() {
        let is_equal = |other: &&Value| {
            other["name"] == unit["name"] && directives(other).eq(directives(unit))
        };
        if let Some(contents) = live.and_then(|live| live.iter().find(is_equal)?.get("contents")) {
            unit["contents"] = contents.clone();
        }
    }
    object
}

/// Returns the lines of a unit that have an effect.
fn directives(unit: &Value) -> impl Iterator<Item = &str> {
    let lines = unit["contents"].as_str().unwrap_or_default().lines();
    lines.map(str::trim).filter(|line| {
        !(line.is_empty() || line.starts_with(['#', ';']) || line.starts_with("Description="))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::object;

    fn config(contents: &str) -> Value {
        let units = [json!({"name": "a.service", "contents": contents})];
        json!({"metadata": {}, "spec": {"config": {"systemd": {"units": units}}}})
    }

    #[test]
    fn only_another_directive_changes_a_unit() {
        let wanted = config("[Unit]\nDescription=ours\nAfter=a\n");
        let applied = |live: &Value| with_live_units(&wanted, Some(&object(live.clone())));
        let equal = config("[Unit]\n# a comment\nAfter=a\n\nDescription=theirs\n");
        assert_eq!(applied(&equal), equal);
        assert_eq!(
            applied(&config("[Unit]\nDescription=ours\nAfter=b\n")),
            wanted
        );
        assert_eq!(with_live_units(&wanted, None), wanted);
    }
}
