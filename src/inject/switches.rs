//! The ConfigMap `nri-control-switches`: features, and annotations that the injector adds to pods with a label.
//!
//! The injector ignores an invalid feature or injection, and applies the others. Without a valid ConfigMap, it uses the flags and
//! variables of the process.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::resources::INJECTED_RESOURCES;
use crate::{
    names::check_label_key,
    text::{json_error, quote},
};

/// The key of the ConfigMap's data.
pub const CONFIG_KEY: &str = "config.json";
const FEATURES: &str = "features";
const INJECTIONS: &str = "user-defined-injections";
const HUGEPAGES: &str = "enableHugePageDownApi";
const HONOR_EXISTING: &str = "enableHonorExistingResources";
/// The only path that an injection can have.
const ANNOTATIONS: &str = "/metadata/annotations";

/// The runtime settings of the injector.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ControlSwitches {
    /// If true, containers get files with their hugepages.
    pub hugepages: bool,
    /// If true, the injector adds the devices of the networks to the devices that the containers already request.
    pub honor_existing: bool,
    /// The annotations to add, by the label that requests them with the value `true`. Applied in the order of the labels.
    pub injections: BTreeMap<String, BTreeMap<String, String>>,
}

/// The settings from the ConfigMap, with the entries that the injector ignores.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LoadedControlSwitches {
    pub switches: ControlSwitches,
    /// One line for each ignored entry, for the log and an Event: the entry, its value and what is allowed.
    pub ignored: Vec<String>,
}

impl LoadedControlSwitches {
    /// Parses the text of the key [`CONFIG_KEY`], which is `None` if the ConfigMap or the key is missing. A missing feature has
    /// the value of `start_up`.
    pub fn parse(text: Option<&str>, start_up: &ControlSwitches) -> Self {
        let mut loaded = Self {
            switches: ControlSwitches {
                hugepages: start_up.hugepages,
                honor_existing: start_up.honor_existing,
                injections: BTreeMap::new(),
            },
            ignored: Vec::new(),
        };
        let Some(text) = text else { return loaded };
        match serde_json::from_str::<Map<String, Value>>(text) {
            Ok(sections) => {
                loaded.read_features(sections.get(FEATURES));
                loaded.read_injections(sections.get(INJECTIONS));
            }
            Err(error) => loaded.ignored.push(format!(
                "{CONFIG_KEY} is not a JSON object: {}",
                json_error(&error)
            )),
        }
        loaded
    }

    fn read_features(&mut self, section: Option<&Value>) {
        for (name, value) in self.section(FEATURES, section) {
            let Some(value) = value.as_bool() else {
                self.ignore(
                    FEATURES,
                    name,
                    &format!("{} must be true or false", quote(&value.to_string())),
                );
                continue;
            };
            match name.as_str() {
                HUGEPAGES => self.switches.hugepages = value,
                HONOR_EXISTING => self.switches.honor_existing = value,
                _ => self.ignore(
                    FEATURES,
                    name,
                    &format!(
                        "unknown feature; the known features are {HUGEPAGES} and {HONOR_EXISTING}"
                    ),
                ),
            }
        }
    }

    fn read_injections(&mut self, section: Option<&Value>) {
        for (label, entry) in self.section(INJECTIONS, section) {
            match parse_injection(label, entry) {
                Ok(annotations) => {
                    self.switches.injections.insert(label.clone(), annotations);
                }
                Err(reason) => self.ignore(INJECTIONS, label, &reason),
            }
        }
    }

    /// Returns the entries of a section, which can be missing or null.
    fn section<'s>(
        &mut self,
        name: &str,
        section: Option<&'s Value>,
    ) -> impl Iterator<Item = (&'s String, &'s Value)> + use<'s> {
        let entries = section.and_then(Value::as_object);
        if entries.is_none() && section.is_some_and(|section| !section.is_null()) {
            self.ignored
                .push(format!("{CONFIG_KEY}: {name} is not a JSON object"));
        }
        entries.into_iter().flatten()
    }

    fn ignore(&mut self, section: &str, entry: &str, reason: &str) {
        self.ignored.push(format!(
            "{CONFIG_KEY}: {section}[{}]: {reason}",
            quote(entry)
        ));
    }
}

/// Returns the annotations of an injection, or the reason why the injection is invalid.
fn parse_injection(label: &str, entry: &Value) -> Result<BTreeMap<String, String>, String> {
    if check_label_key(label).is_err() {
        return Err("the key is not a valid label key".to_owned());
    }
    let entry = entry
        .as_object()
        .ok_or("not a JSON object of op, path and value")?;
    for (field, expected) in [("op", "add"), ("path", ANNOTATIONS)] {
        let value = entry.get(field).unwrap_or(&Value::Null);
        if value.as_str() != Some(expected) {
            return Err(format!(
                "{field}: {} is not {}",
                quote(&value.to_string()),
                quote(expected)
            ));
        }
    }
    let value = entry.get("value").and_then(Value::as_object);
    let annotations = value.ok_or("value: not a JSON object of annotations")?;
    let read = annotations.iter().map(|(key, value)| match value {
        _ if key == INJECTED_RESOURCES => Err(format!(
            "value[{}]: only the injector sets this annotation",
            quote(key)
        )),
        Value::String(value) => Ok((key.clone(), value.clone())),
        other => Err(format!(
            "value[{}]: {} is not a string",
            quote(key),
            quote(&other.to_string())
        )),
    });
    read.collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const START_UP: ControlSwitches = ControlSwitches {
        hugepages: true,
        honor_existing: false,
        injections: BTreeMap::new(),
    };

    fn load(text: &str) -> LoadedControlSwitches {
        LoadedControlSwitches::parse(Some(text), &START_UP)
    }

    #[test]
    fn features_override_the_start_up_values() {
        let features = |text: &str| {
            let loaded = load(text);
            (
                loaded.switches.hugepages,
                loaded.switches.honor_existing,
                loaded.ignored.len(),
            )
        };
        for (text, expected) in [
            ("{}", (true, false, 0)),
            (r#"{"features":null,"other":5}"#, (true, false, 0)),
            (
                r#"{"features":{"enableHugePageDownApi":false}}"#,
                (false, false, 0),
            ),
            (
                r#"{"features":{"enableHonorExistingResources":true}}"#,
                (true, true, 0),
            ),
            (
                r#"{"features":{"enableHugePageDownApi":"false","enableHonorExistingResources":true}}"#,
                (true, true, 1),
            ),
            (
                r#"{"features":{"enablehugepagedownapi":false}}"#,
                (true, false, 1),
            ),
            (r#"{"features":[]}"#, (true, false, 1)),
            ("[]", (true, false, 1)),
            ("{", (true, false, 1)),
            ("", (true, false, 1)),
        ] {
            assert_eq!(features(text), expected, "{text}");
        }
        let missing = LoadedControlSwitches::parse(None, &START_UP);
        assert_eq!(
            missing,
            LoadedControlSwitches {
                switches: START_UP,
                ignored: vec![]
            }
        );
    }

    #[test]
    fn an_invalid_injection_is_ignored_and_the_others_apply() {
        let good = r#""good":{"op":"add","path":"/metadata/annotations","value":{"a":"b","c":""}}"#;
        for (bad, reason) in [
            (
                r#""bad":5"#,
                r#"user-defined-injections["bad"]: not a JSON object of op, path and value"#,
            ),
            (
                r#""bad":{"op":"remove","path":"/metadata/annotations","value":{}}"#,
                r#"op: "\"remove\"" is not "add""#,
            ),
            (
                r#""bad":{"path":"/metadata/annotations","value":{}}"#,
                r#"op: "null" is not "add""#,
            ),
            (r#""bad":{"op":"add","path":"/spec","value":{}}"#, "path: "),
            (
                r#""bad":{"op":"add","path":"/metadata/annotations"}"#,
                "value: not a JSON object of annotations",
            ),
            (
                r#""bad":{"op":"add","path":"/metadata/annotations","value":"x"}"#,
                "value: not a JSON object of annotations",
            ),
            (
                r#""bad":{"op":"add","path":"/metadata/annotations","value":{"team":5}}"#,
                r#"value["team"]: "5" is not a string"#,
            ),
            (
                r#""bad":{"op":"add","path":"/metadata/annotations","value":{"sriovnetwork.openshift.io/injected-resources":"{}"}}"#,
                "only the injector sets this annotation",
            ),
            (
                r#""-bad":{"op":"add","path":"/metadata/annotations","value":{}}"#,
                r#"["-bad"]: the key is not a valid label key"#,
            ),
        ] {
            let loaded = load(&format!("{{\"user-defined-injections\":{{{bad},{good}}}}}"));
            assert_eq!(
                loaded.switches.injections.keys().collect::<Vec<_>>(),
                ["good"],
                "{bad}"
            );
            assert_eq!(loaded.ignored.len(), 1, "{bad}");
            assert!(
                loaded.ignored[0].contains(reason),
                "{bad}: {:?}",
                loaded.ignored
            );
        }
        let loaded =
            load(r#"{"features":{"enableHugePageDownApi":false},"user-defined-injections":[]}"#);
        assert!(!loaded.switches.hugepages && loaded.switches.injections.is_empty());
        assert_eq!(
            loaded.ignored,
            ["config.json: user-defined-injections is not a JSON object"]
        );
    }

    #[test]
    fn the_start_up_values_contain_no_injections() {
        let start_up = ControlSwitches {
            injections: BTreeMap::from([("a".to_owned(), BTreeMap::new())]),
            ..START_UP
        };
        assert!(
            LoadedControlSwitches::parse(None, &start_up)
                .switches
                .injections
                .is_empty()
        );
    }

    proptest! {
        #[test]
        fn any_text_is_parsed_without_panic(text in any::<String>()) {
            let loaded = load(&text);
            prop_assert!(loaded.switches == START_UP || loaded.ignored.is_empty());
        }
    }
}
