//! The ConfigMap `nri-control-switches`: features, and annotations that the injector adds to pods
//! with a label.
//!
//! The injector ignores an invalid feature or injection, and applies the others. Without a valid
//! ConfigMap, it uses the flags and variables of the process.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::{
    api::annotations::INJECTED_RESOURCES,
    base::{
        field_error::{FieldError, entry_path},
        names::check_label_key,
        text::json_error,
    },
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
    /// If true, the injector adds the devices of the networks to the devices that the containers
    /// already request.
    pub honor_existing: bool,
    /// The annotations to add, by the label that requests them with the value `true`. Applied in
    /// the order of the labels.
    pub injections: BTreeMap<String, BTreeMap<String, String>>,
}

/// The settings from the ConfigMap, with the entries that the injector ignores.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LoadedControlSwitches {
    pub control_switches: ControlSwitches,
    /// The error of each ignored entry.
    pub ignored: Vec<FieldError>,
}

impl LoadedControlSwitches {
    /// Parses the text of the key [`CONFIG_KEY`], which is `None` if the ConfigMap or the key is
    /// missing. A missing feature has the value of `start_up`.
    pub fn parse(text: Option<&str>, start_up: &ControlSwitches) -> Self {
        let mut loaded = Self {
            control_switches: ControlSwitches {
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
            Err(error) => {
                let detail = format!("must be a JSON object: {}", json_error(&error));
                loaded
                    .ignored
                    .push(FieldError::invalid(CONFIG_KEY, text, detail));
            }
        }
        loaded
    }

    fn read_features(&mut self, section: Option<&Value>) {
        for (path, name, value) in self.section(FEATURES, section) {
            match (name.as_str(), value.as_bool()) {
                (HUGEPAGES, Some(value)) => self.control_switches.hugepages = value,
                (HONOR_EXISTING, Some(value)) => self.control_switches.honor_existing = value,
                (HUGEPAGES | HONOR_EXISTING, None) => {
                    self.ignored
                        .push(FieldError::invalid(path, value, "must be true or false"));
                }
                _ => self.ignored.push(FieldError::not_supported(
                    path,
                    name,
                    &[HUGEPAGES, HONOR_EXISTING],
                )),
            }
        }
    }

    fn read_injections(&mut self, section: Option<&Value>) {
        for (path, label, entry) in self.section(INJECTIONS, section) {
            match parse_injection(&path, label, entry) {
                Ok(annotations) => {
                    self.control_switches
                        .injections
                        .insert(label.clone(), annotations);
                }
                Err(error) => self.ignored.push(error),
            }
        }
    }

    /// Returns the path, the key and the value of each entry of a section, which can be missing or
    /// null.
    fn section<'s>(
        &mut self,
        name: &str,
        section: Option<&'s Value>,
    ) -> impl Iterator<Item = (String, &'s String, &'s Value)> + use<'s> {
        let path = format!("{CONFIG_KEY}: {name}");
        if let Some(section) = section.filter(|section| !section.is_null() && !section.is_object())
        {
            self.ignored
                .push(FieldError::invalid(&path, section, "must be a JSON object"));
        }
        section
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
            .map(move |(key, value)| (entry_path(&path, key), key, value))
    }
}

/// Returns the annotations of the injection at `path`.
fn parse_injection(
    path: &str,
    label: &str,
    entry: &Value,
) -> Result<BTreeMap<String, String>, FieldError> {
    check_label_key(label).map_err(|reason| FieldError::invalid(path, label, reason))?;
    if !entry.is_object() {
        return Err(FieldError::invalid(
            path,
            entry,
            "must be a JSON object with op, path and value",
        ));
    }
    for (field, expected) in [("op", "add"), ("path", ANNOTATIONS)] {
        if entry[field] != expected {
            let detail = format!("must be {expected:?}");
            return Err(FieldError::invalid(
                format!("{path}.{field}"),
                &entry[field],
                detail,
            ));
        }
    }
    let path = format!("{path}.value");
    let value = &entry["value"];
    let Some(annotations) = value.as_object() else {
        return Err(FieldError::invalid(
            path,
            value,
            "must be a JSON object of annotations",
        ));
    };
    let read = annotations.iter().map(|(key, value)| match value {
        _ if key == INJECTED_RESOURCES => Err(FieldError::forbidden(
            entry_path(&path, key),
            "only the injector sets this annotation",
        )),
        Value::String(value) => Ok((key.clone(), value.clone())),
        other => Err(FieldError::invalid(
            entry_path(&path, key),
            other,
            "must be a string",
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
                loaded.control_switches.hugepages,
                loaded.control_switches.honor_existing,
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
                control_switches: START_UP,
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
                "user-defined-injections[bad]: Invalid value: 5: must be a JSON object",
            ),
            (
                r#""bad":{"op":"remove","path":"/metadata/annotations","value":{}}"#,
                r#"op: Invalid value: "remove": must be "add""#,
            ),
            (
                r#""bad":{"path":"/metadata/annotations","value":{}}"#,
                r#"op: Invalid value: null: must be "add""#,
            ),
            (r#""bad":{"op":"add","path":"/spec","value":{}}"#, "path: "),
            (
                r#""bad":{"op":"add","path":"/metadata/annotations"}"#,
                "must be a JSON object of annotations",
            ),
            (
                r#""bad":{"op":"add","path":"/metadata/annotations","value":"x"}"#,
                "must be a JSON object of annotations",
            ),
            (
                r#""bad":{"op":"add","path":"/metadata/annotations","value":{"team":5}}"#,
                "value[team]: Invalid value: 5: must be a string",
            ),
            (
                r#""bad":{"op":"add","path":"/metadata/annotations","value":{"sriovnetwork.openshift.io/injected-resources":"{}"}}"#,
                "only the injector sets this annotation",
            ),
            (
                r#""-bad":{"op":"add","path":"/metadata/annotations","value":{}}"#,
                r#"[-bad]: Invalid value: "-bad""#,
            ),
        ] {
            let loaded = load(&format!("{{\"user-defined-injections\":{{{bad},{good}}}}}"));
            assert_eq!(
                loaded
                    .control_switches
                    .injections
                    .keys()
                    .collect::<Vec<_>>(),
                ["good"],
                "{bad}"
            );
            assert_eq!(loaded.ignored.len(), 1, "{bad}");
            assert!(
                loaded.ignored[0].to_string().contains(reason),
                "{bad}: {:?}",
                loaded.ignored
            );
        }
        let loaded =
            load(r#"{"features":{"enableHugePageDownApi":false},"user-defined-injections":[]}"#);
        assert!(
            !loaded.control_switches.hugepages && loaded.control_switches.injections.is_empty()
        );
        let ignored: Vec<_> = loaded.ignored.iter().map(ToString::to_string).collect();
        assert_eq!(
            ignored,
            ["config.json: user-defined-injections: Invalid value: []: must be a JSON object"]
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
                .control_switches
                .injections
                .is_empty()
        );
    }

    proptest! {
        #[test]
        fn any_text_is_parsed_without_panic(text in any::<String>()) {
            let loaded = load(&text);
            prop_assert!(loaded.control_switches == START_UP || loaded.ignored.is_empty());
        }
    }
}
