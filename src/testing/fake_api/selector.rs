//! The label selector and the field selector of a list or a watch.

use serde_json::Value;

use super::request::{ApiRequest, ObjectPath};

/// The objects that a list or a watch selects.
pub(super) struct Selector {
    collection: ObjectPath,
    labels: Vec<Requirement>,
    fields: Vec<Requirement>,
}

struct Requirement {
    key: String,
    /// Without values, the key only has to exist.
    values: Vec<String>,
    is_negated: bool,
}

impl Selector {
    pub(super) fn new(request: &ApiRequest) -> Self {
        Self {
            collection: request.path.clone(),
            labels: parse(request.option("labelSelector")),
            fields: parse(request.option("fieldSelector")),
        }
    }

    pub(super) fn is_match(&self, path: &ObjectPath, object: &Value) -> bool {
        let has_label =
            |it: &Requirement| it.allows(object["metadata"]["labels"][&it.key].as_str());
        let has_field = |it: &Requirement| {
            let field = it.key.split('.').fold(object, |at, name| &at[name]);
            it.allows(Some(field.as_str().unwrap_or_default()))
        };
        self.collection.contains(path)
            && self.labels.iter().all(has_label)
            && self.fields.iter().all(has_field)
    }
}

impl Requirement {
    fn parse(text: &str) -> Self {
        let operators = [
            ("!=", true),
            ("=", false),
            (" notin ", true),
            (" in ", false),
        ];
        for (operator, is_negated) in operators {
            if let Some((key, values)) = text.split_once(operator) {
                let values = values.trim_matches(['(', ')', '=']).split(',');
                return Self {
                    key: key.trim().to_owned(),
                    values: values.map(|value| value.trim().to_owned()).collect(),
                    is_negated,
                };
            }
        }
        Self {
            key: text.trim_start_matches('!').to_owned(),
            values: Vec::new(),
            is_negated: text.starts_with('!'),
        }
    }

    fn allows(&self, value: Option<&str>) -> bool {
        let is_listed = |value| self.values.is_empty() || self.values.iter().any(|it| it == value);
        value.is_some_and(is_listed) != self.is_negated
    }
}

fn parse(selector: &str) -> Vec<Requirement> {
    let mut is_in_set = false;
    let terms = selector
        .split(|character| {
            is_in_set = character == '(' || is_in_set && character != ')';
            character == ',' && !is_in_set
        })
        .filter(|term| !term.is_empty());
    terms.map(Requirement::parse).collect()
}
