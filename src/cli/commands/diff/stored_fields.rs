//! Finds the stored fields that the CRDs of this version remove or do not allow.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::report::DiffReport;
use crate::{base::text::ShortList, cli::preview::api_server::schema::Schema};

/// The fields of the live custom resources that do not fit the CRDs.
#[derive(Default)]
pub(super) struct StoredFields {
    /// The names of the objects, by their kind and the path of the removed field.
    removed: BTreeMap<(String, String), BTreeSet<String>>,
    invalid: Vec<String>,
}

impl StoredFields {
    /// Returns a live object as the new CRDs would serve it, and remembers what it loses.
    pub(super) fn prune(&mut self, mut object: Value, own_namespace: &str) -> Value {
        let text = |field: &Value| field.as_str().unwrap_or_default().to_owned();
        let kind = text(&object["kind"]);
        let Some(schema) = Schema::named(&kind) else {
            return object;
        };
        let namespace = text(&object["metadata"]["namespace"]);
        let mut name = text(&object["metadata"]["name"]);
        if namespace != own_namespace {
            name = format!("{namespace}/{name}");
        }
        for (path, value) in schema.prune(&mut object) {
            if has_content(&value) {
                self.removed
                    .entry((kind.clone(), without_indexes(&path)))
                    .or_default()
                    .insert(name.clone());
            }
        }
        for error in schema.errors(&object) {
            self.invalid.push(format!(
                "correct {kind} {name} before you apply the new CRDs: {error}"
            ));
        }
        object
    }

    pub(super) fn report(&self, report: &mut DiffReport) {
        for ((kind, path), names) in &self.removed {
            let names = names.iter().collect::<ShortList>().join(", ");
            report.losses.push(format!(
                "the new CRDs remove {path} from {kind} {names}. Do not apply them if you need \
                 this field"
            ));
        }
        report.warnings.extend_from_slice(&self.invalid);
    }
}

/// Returns false for an empty value. Go programs write an empty object for an unused struct.
fn has_content(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => fields.values().any(has_content),
        Value::Bool(_) | Value::Number(_) => true,
    }
}

/// Turns `a[0].b` into `a[].b`, so that the NICs of all nodes share one line.
fn without_indexes(path: &str) -> String {
    path.split('[')
        .map(|part| part.trim_start_matches(|it: char| it.is_ascii_digit()))
        .collect::<Vec<_>>()
        .join("[")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::{NAMESPACE, custom_resource_in, node_state, policy_spec};

    fn report(objects: Vec<Value>) -> DiffReport {
        let mut fields = StoredFields::default();
        for object in objects {
            let pruned = fields.prune(object, NAMESPACE);
            assert!(!pruned.to_string().contains("devlinkParams"), "{pruned}");
        }
        let mut report = DiffReport::default();
        fields.report(&mut report);
        report
    }

    fn with_parameters(parameters: &Value) -> Vec<Value> {
        let policy = policy_spec("ens1f0", &json!({"devlinkParams": parameters}));
        let nic = json!({"pciAddress": "0000:18:00.0", "devlinkParams": parameters});
        let spec = json!({"interfaces": [nic, nic]});
        vec![
            custom_resource_in(NAMESPACE, "SriovNetworkNodePolicy", "fast", policy),
            node_state(NAMESPACE, "a", &spec, &json!({})),
            node_state(NAMESPACE, "b", &spec, &json!({"unknown": 1})),
        ]
    }

    #[test]
    fn each_removed_field_is_one_loss() {
        let parameters = json!({"params": [{"name": "esw_multiport", "value": "true"}]});
        let losses = report(with_parameters(&parameters)).losses;
        assert_eq!(losses.len(), 2, "{losses:#?}");
        assert!(losses[0].contains("spec.devlinkParams from SriovNetworkNodePolicy fast."));
        assert!(losses[1].contains("interfaces[].devlinkParams from SriovNetworkNodeState a, b."));
    }

    #[test]
    fn an_empty_field_is_no_loss() {
        let report = report(with_parameters(&json!({"params": []})));
        assert!(
            report.losses.is_empty() && report.warnings.is_empty(),
            "{report:?}"
        );
    }

    #[test]
    fn a_value_that_the_new_crds_deny_is_named() {
        let spec = json!({"resourceName": "fast", "vlan": 4095});
        let network = custom_resource_in("team", "SriovNetwork", "net", spec);
        let warnings = report(vec![network]).warnings.concat();
        assert!(
            warnings.contains("team/net") && warnings.contains("spec.vlan"),
            "{warnings}"
        );
    }
}
