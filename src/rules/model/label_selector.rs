//! Label selectors with expressions, such as `spec.nodeSelector` of a pool.

use crate::{
    api::pool_config::{LabelSelector, LabelSelectorRequirement},
    base::{
        field_error::{FieldError, label_errors},
        names::{check_label_key, check_label_value},
    },
};

/// The most labels and expressions. Each of them is compared with each node, and everybody who
/// reaches the webhook can send a pool with thousands of them.
const MAX_REQUIREMENTS: usize = 100;

/// A valid label selector. It selects the objects that meet all requirements.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ParsedLabelSelector(Vec<LabelRequirement>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct LabelRequirement {
    key: String,
    operator: SelectorOperator,
    /// Sorted.
    values: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SelectorOperator {
    In,
    NotIn,
    Exists,
    DoesNotExist,
}

impl ParsedLabelSelector {
    /// Parses the selector at the field `path`. A missing selector selects everything. Returns an
    /// error for each invalid part.
    pub(crate) fn parse(
        path: &str,
        selector: Option<&LabelSelector>,
    ) -> Result<Self, Vec<FieldError>> {
        let labels = selector
            .iter()
            .flat_map(|s| s.match_labels.iter().flatten());
        let expressions = selector
            .iter()
            .flat_map(|s| s.match_expressions.iter().flatten());
        let count = labels.clone().count() + expressions.clone().count();
        if count > MAX_REQUIREMENTS {
            let detail = format!("must have at most {MAX_REQUIREMENTS} labels and expressions");
            return Err(vec![FieldError::invalid(path, count, detail)]);
        }
        let mut errors = label_errors(&format!("{path}.matchLabels"), labels.clone());
        let mut requirements: Vec<LabelRequirement> = labels
            .map(|(key, value)| LabelRequirement {
                key: key.clone(),
                operator: SelectorOperator::In,
                values: vec![value.clone()],
            })
            .collect();
        for (index, expression) in expressions.enumerate() {
            let path = format!("{path}.matchExpressions[{index}]");
            requirements.extend(parse_expression(&path, expression, &mut errors));
        }
        if errors.is_empty() {
            Ok(Self(requirements))
        } else {
            Err(errors)
        }
    }

    /// Returns the keys of the labels that the selector reads.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|requirement| requirement.key.as_str())
    }

    /// Returns the keys that each selected object has, with their allowed values. Without values,
    /// each value is allowed.
    pub(super) fn required_labels(&self) -> impl Iterator<Item = (&str, &[String])> {
        self.0
            .iter()
            .filter(|it| matches!(it.operator, SelectorOperator::In | SelectorOperator::Exists))
            .map(|it| (it.key.as_str(), it.values.as_slice()))
    }

    /// Returns true if an object meets the requirements. `label` returns the value of a label of
    /// the object.
    pub(crate) fn is_match<'a>(&self, label: impl Fn(&str) -> Option<&'a str>) -> bool {
        self.0.iter().all(|requirement| {
            let value = label(&requirement.key);
            let is_listed = value.is_some_and(|value| {
                let own = &requirement.values;
                own.binary_search_by(|own| own.as_str().cmp(value)).is_ok()
            });
            match requirement.operator {
                SelectorOperator::In => is_listed,
                SelectorOperator::NotIn => !is_listed,
                SelectorOperator::Exists => value.is_some(),
                SelectorOperator::DoesNotExist => value.is_none(),
            }
        })
    }
}

/// Parses an expression, and adds an error for each invalid part. Returns `None` if the operator is
/// unknown.
fn parse_expression(
    path: &str,
    expression: &LabelSelectorRequirement,
    errors: &mut Vec<FieldError>,
) -> Option<LabelRequirement> {
    let LabelSelectorRequirement {
        key,
        operator,
        values,
    } = expression;
    let mut values = values.clone().unwrap_or_default();
    if let Err(reason) = check_label_key(key) {
        errors.push(FieldError::invalid(format!("{path}.key"), key, reason));
    }
    let parsed = match operator.as_str() {
        "In" => Some(SelectorOperator::In),
        "NotIn" => Some(SelectorOperator::NotIn),
        "Exists" => Some(SelectorOperator::Exists),
        "DoesNotExist" => Some(SelectorOperator::DoesNotExist),
        other => {
            let supported = ["In", "NotIn", "Exists", "DoesNotExist"];
            let field = format!("{path}.operator");
            errors.push(FieldError::not_supported(field, other, &supported));
            None
        }
    };
    match parsed {
        Some(SelectorOperator::In | SelectorOperator::NotIn) if values.is_empty() => {
            let detail = "must be set when operator is In or NotIn";
            errors.push(FieldError::required(format!("{path}.values"), detail));
        }
        Some(SelectorOperator::Exists | SelectorOperator::DoesNotExist) if !values.is_empty() => {
            let detail = "must not be set when operator is Exists or DoesNotExist";
            errors.push(FieldError::forbidden(format!("{path}.values"), detail));
        }
        _ => {}
    }
    for (index, value) in values.iter().enumerate() {
        if let Err(reason) = check_label_value(value) {
            let field = format!("{path}.values[{index}]");
            errors.push(FieldError::invalid(field, value, reason));
        }
    }
    values.sort_unstable();
    values.dedup();
    parsed.map(|operator| LabelRequirement {
        key: key.clone(),
        operator,
        values,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn decode(selector: Value) -> LabelSelector {
        serde_json::from_value(selector).unwrap()
    }

    fn parse(selector: Value) -> Result<ParsedLabelSelector, Vec<FieldError>> {
        ParsedLabelSelector::parse("spec.nodeSelector", Some(&decode(selector)))
    }

    #[test]
    fn all_requirements_must_be_met() {
        let labels = |key: &str| match key {
            "role" => Some("bm"),
            "empty" => Some(""),
            _ => None,
        };
        let one = |key: &str, operator: &str, values: Value| json!({"matchExpressions": [{"key": key, "operator": operator, "values": values}]});
        for (selector, expected) in [
            (json!({}), true),
            (json!({"matchLabels": {"role": "bm"}}), true),
            (json!({"matchLabels": {"role": "vm"}}), false),
            (json!({"matchLabels": {"role": "bm", "rack": "a"}}), false),
            (json!({"matchLabels": {"empty": ""}}), true),
            (json!({"matchLabels": {"none": ""}}), false),
            (one("role", "In", json!(["vm", "bm"])), true),
            (one("none", "In", json!(["bm"])), false),
            (one("role", "NotIn", json!(["bm"])), false),
            (one("none", "NotIn", json!(["bm"])), true),
            (one("empty", "Exists", Value::Null), true),
            (one("none", "Exists", Value::Null), false),
            (one("none", "DoesNotExist", json!([])), true),
            (one("role", "DoesNotExist", json!([])), false),
        ] {
            let parsed = parse(selector.clone()).unwrap();
            assert_eq!(parsed.is_match(labels), expected, "{selector}");
        }
        assert!(
            ParsedLabelSelector::parse("", None)
                .unwrap()
                .is_match(|_| None)
        );
    }

    #[test]
    fn the_number_of_requirements_is_limited() {
        let expressions = |count: usize| {
            let expression = json!({"key": "a", "operator": "DoesNotExist"});
            parse(json!({"matchLabels": {"b": "c"}, "matchExpressions": vec![expression; count]}))
        };
        assert!(expressions(99).is_ok());
        let errors = expressions(100).unwrap_err();
        assert_eq!(errors.len(), 1);
        assert!(errors[0].to_string().contains("at most 100"));
    }

    #[test]
    fn each_invalid_part_is_an_error() {
        let errors = parse(json!({
            "matchLabels": {"a b": "c", "a": "b c"},
            "matchExpressions": [
                {"key": "a", "operator": "Like"},
                {"key": "a", "operator": "In"},
                {"key": "a/", "operator": "Exists", "values": ["x y"]},
            ],
        }));
        let errors = errors.unwrap_err();
        let fields: Vec<&str> = errors.iter().map(FieldError::field).collect();
        assert_eq!(
            fields,
            [
                "spec.nodeSelector.matchLabels[a]",
                "spec.nodeSelector.matchLabels[a b]",
                "spec.nodeSelector.matchExpressions[0].operator",
                "spec.nodeSelector.matchExpressions[1].values",
                "spec.nodeSelector.matchExpressions[2].key",
                "spec.nodeSelector.matchExpressions[2].values",
                "spec.nodeSelector.matchExpressions[2].values[0]",
            ]
        );
    }
}
