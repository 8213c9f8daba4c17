//! The match condition of the webhook configuration, with which the API server skips pods that need
//! no injection.

use serde_json::Value;

use super::control_switches::ControlSwitches;
use crate::api::annotations::{DEFAULT_NETWORK, NETWORKS};

/// Matches an empty text and an empty JSON list, which programs write for "no network".
const NO_NETWORKS: &str = r"^(\s*\[\s*\]\s*)?$";

/// Returns a CEL expression that is true for a pod with a network annotation, or with the label of
/// a user-defined injection. An annotation that selects no network does not count. An empty list
/// as the default network counts, because the injector denies it.
///
/// The expression must not fail for any pod, because the API server would deny the pod.
pub fn match_condition(control_switches: &ControlSwitches) -> String {
    let annotations = "object.metadata.annotations";
    let [networks, default, none] = [NETWORKS, DEFAULT_NETWORK, NO_NETWORKS].map(literal);
    let condition = format!(
        "has({annotations}) && (\
         {networks} in {annotations} && !{annotations}[{networks}].matches({none}) || \
         {default} in {annotations} && {annotations}[{default}] != \"\")"
    );
    or_injected(condition, control_switches, |_, _| true)
}

/// Extends a condition by the labels of the injections with an annotation that `counts`, which gets
/// the key and the value.
pub(super) fn or_injected(
    condition: String,
    control_switches: &ControlSwitches,
    counts: impl Fn(&str, &str) -> bool,
) -> String {
    let injections = control_switches.injections.iter();
    let labels: Vec<String> = injections
        .filter(|(_, annotations)| annotations.iter().any(|(key, text)| counts(key, text)))
        .map(|(label, _)| literal(label))
        .collect();
    if labels.is_empty() {
        return condition;
    }
    let list = labels.join(", ");
    format!(
        "({condition}) || (has(object.metadata.labels) && [{list}].exists(label, \
         label in object.metadata.labels && object.metadata.labels[label].lowerAscii() == \"true\"))"
    )
}

/// Returns a text as a CEL literal. CEL supports all escapes of JSON strings.
pub(super) fn literal(text: &str) -> String {
    Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn the_condition_contains_both_annotations_and_the_labels_of_injections() {
        let mut control_switches = ControlSwitches::default();
        let base = concat!(
            "has(object.metadata.annotations) && (",
            r#""k8s.v1.cni.cncf.io/networks" in object.metadata.annotations && "#,
            r#"!object.metadata.annotations["k8s.v1.cni.cncf.io/networks"]"#,
            r#".matches("^(\\s*\\[\\s*\\]\\s*)?$") || "#,
            r#""v1.multus-cni.io/default-network" in object.metadata.annotations && "#,
            r#"object.metadata.annotations["v1.multus-cni.io/default-network"] != "")"#,
        );
        assert_eq!(match_condition(&control_switches), base);

        let annotations = BTreeMap::from([("a".to_owned(), "b".to_owned())]);
        control_switches
            .injections
            .insert("x/y".to_owned(), annotations.clone());
        control_switches
            .injections
            .insert("a".to_owned(), annotations);
        control_switches
            .injections
            .insert("nothing".to_owned(), BTreeMap::new());
        assert_eq!(
            match_condition(&control_switches),
            format!(
                "({base}) || (has(object.metadata.labels) && [\"a\", \"x/y\"].exists(label, \
                label in object.metadata.labels && object.metadata.labels[label].lowerAscii() == \"true\"))"
            )
        );
    }

    #[test]
    fn a_text_cannot_end_its_literal() {
        assert_eq!(literal("a\"] || true \\ \n"), r#""a\"] || true \\ \n""#);
    }
}
