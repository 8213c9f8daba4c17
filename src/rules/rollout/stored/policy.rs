//! Policies as admission and the controllers use them: parsed, or with their errors.

use std::sync::Arc;

use serde::Deserialize;

use super::StoredStatus;
use crate::{
    api::SriovNetworkNodePolicy, base::field_error::FieldError, rules::model::ParsedPolicy,
};

/// A stored policy.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(from = "SriovNetworkNodePolicy")]
pub struct StoredPolicy {
    /// The policy, or why it cannot be parsed.
    pub parsed: Result<Arc<ParsedPolicy>, FieldError>,
    pub status: StoredStatus,
    /// The warnings about annotations that are invalid or have no effect. Only a cache sets them.
    pub warnings: Vec<String>,
}

impl From<SriovNetworkNodePolicy> for StoredPolicy {
    fn from(policy: SriovNetworkNodePolicy) -> Self {
        Self {
            parsed: ParsedPolicy::new(&policy).map(Arc::new),
            status: StoredStatus::new(&policy.metadata, policy.status.as_ref()),
            warnings: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{api::crd, testing::merged};

    /// The fields whose edit may skip the canaries, each with the reason.
    const WITHOUT_VERSION: [(&str, &str); 0] = [];

    /// Returns the path of each field of the schema, with two specs that differ only in that field.
    fn edits(path: &str, schema: &Value) -> Vec<(String, [Value; 2])> {
        let Some(fields) = schema["properties"].as_object() else {
            let values = match schema["type"].as_str().unwrap() {
                "boolean" => [json!(false), json!(true)],
                "integer" => [json!(1), json!(2)],
                "string" => [json!("a"), json!("b")],
                "array" => [json!(["a"]), json!(["b"])],
                "object" => [json!({"key": "a"}), json!({"key": "b"})],
                other => panic!("{path} has the type {other}, for which this test has no values"),
            };
            return vec![(path.to_owned(), values)];
        };
        let of_field = |(name, field): (&String, &Value)| {
            let edits = edits(&format!("{path}.{name}"), field).into_iter();
            let nested = edits.map(|(path, values)| (path, values.map(|it| json!({name: it}))));
            nested.collect::<Vec<_>>()
        };
        fields.iter().flat_map(of_field).collect()
    }

    /// Returns the version of a policy that has these fields, as the controllers compute it.
    fn version(fields: &Value) -> String {
        let spec = json!({"resourceName": "a", "numVfs": 4, "nodeSelector": {}, "nicSelector": {}});
        let policy = json!({"metadata": {"name": "p"}, "spec": merged(spec, fields)});
        let stored: StoredPolicy = serde_json::from_str(&policy.to_string()).unwrap();
        stored.parsed.unwrap().version()
    }

    #[test]
    fn an_edit_of_each_field_of_the_crd_changes_the_version() {
        let is_policy = |crd: &Value| crd["spec"]["names"]["kind"] == "SriovNetworkNodePolicy";
        let crd = crd::all().into_iter().find(is_policy).unwrap();
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
        let mut edits = edits("spec", &schema["properties"]["spec"]);
        assert!(
            edits
                .iter()
                .any(|(path, _)| path == "spec.nicSelector.vendor")
        );
        for (path, values) in &mut edits {
            if path == "spec.nicSelector.netFilter" {
                let filter = |id| json!({"netFilter": format!("aws/NetworkID:{id}")});
                *values = ["a", "b"].map(|id| json!({"nicSelector": filter(id)}));
            }
        }
        edits.retain(|(_, [before, after])| version(before) == version(after));
        let unnoticed: Vec<&str> = edits.iter().map(|(path, _)| &**path).collect();
        assert_eq!(unnoticed, WITHOUT_VERSION.map(|(path, _)| path));
    }
}
