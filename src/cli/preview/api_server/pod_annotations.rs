//! Finds the annotations of pods that have no effect, above all because their key is mistyped or
//! in another place. The injector never receives such a pod, so it starts without its VFs.

use std::collections::HashSet;

use serde_json::Value;

use super::{
    annotation_keys::{POD_ANNOTATIONS, addresses_multus, find_meant, is_close},
    interface_names,
    schema::child,
};
use crate::{
    api::annotations::{DEFAULT_NETWORK, NETWORKS, RESTART_AFTER_DRAIN},
    base::{field_error::entry_path, text::quote},
    cli::input::files::workload::{self, PodTemplate},
};

const ANNOTATIONS: &str = "metadata.annotations";
const LABELS: &str = "metadata.labels";
/// The most bytes of the path of a searched map, because each warning repeats the path.
const MAX_PATH: usize = 1024;

/// The annotations that some templates have in the right place.
struct EffectiveAnnotations<'a> {
    keys: HashSet<&'static str>,
    entries: HashSet<(&'static str, &'a Value)>,
}

impl<'a> EffectiveAnnotations<'a> {
    fn of(templates: &[PodTemplate<'a>]) -> Self {
        let entries: HashSet<(&'static str, &'a Value)> = templates
            .iter()
            .map(|it| &it.value["metadata"]["annotations"])
            .flat_map(|annotations| POD_ANNOTATIONS.map(|key| (key, &annotations[key])))
            .collect();
        let set = entries.iter().filter(|it| !it.1.is_null() && it.1 != "");
        Self {
            keys: set.map(|it| it.0).collect(),
            entries,
        }
    }
}

/// A search for the keys that are meant for the pods of one template.
struct KeySearch<'a> {
    /// The path of the template.
    template: &'a str,
    /// The path of the annotations of the template.
    target: &'a str,
    effective: &'a EffectiveAnnotations<'a>,
    /// True if the search covers an object around the template.
    is_outside: bool,
}

/// Returns a warning for each such key of these templates, and of the objects around them.
pub(super) fn warnings(templates: &[PodTemplate<'_>]) -> Vec<String> {
    let of_all = EffectiveAnnotations::of(templates);
    let mut seen = HashSet::new();
    let mut warnings = Vec::new();
    for template in templates {
        let target = child(&template.path, ANNOTATIONS);
        warnings.extend(invalid_restart(
            &template.value["metadata"]["annotations"],
            &target,
        ));
        let annotations = &template.value["metadata"]["annotations"];
        warnings.extend(interface_names::warnings(annotations, &target));
        let own = EffectiveAnnotations::of(std::slice::from_ref(template));
        let search = |effective, is_outside| KeySearch {
            template: &template.path,
            target: &target,
            effective,
            is_outside,
        };
        for (path, parent) in template.parents() {
            let is_new = seen.insert(path);
            if workload::is_built_in(parent) {
                if is_new {
                    search(&own, true).visit(path, parent, &mut warnings);
                }
                // That search has covered the other parents.
                break;
            }
            // The controller of another kind can pass each field of its spec on to the pods.
            if is_new {
                let path = child(path, "metadata");
                search(&of_all, true).visit(&path, &parent["metadata"], &mut warnings);
            }
        }
        search(&own, false).visit(&template.path, template.value, &mut warnings);
    }
    warnings
}

impl KeySearch<'_> {
    /// Adds the warnings about the keys at any depth of a value, because a wrong indentation can
    /// move a key anywhere.
    fn visit(&self, path: &str, value: &Value, warnings: &mut Vec<String>) {
        let can_contain = |value: &Value| value.is_object() || value.is_array();
        match value {
            _ if path.len() > MAX_PATH || self.is_outside && path == self.template => {}
            Value::Object(fields) => {
                for (key, value) in fields {
                    if let Some(advice) = self.advise(path, key, value) {
                        let pods = if self.template.is_empty() {
                            "pod"
                        } else {
                            "pods"
                        };
                        let field = entry_path(path, key);
                        warnings.push(format!("{field}: has no effect on the {pods}; {advice}"));
                    } else if can_contain(value) && !repeats_keys(key) {
                        self.visit(&child(path, key), value, warnings);
                    }
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate().filter(|it| can_contain(it.1)) {
                    self.visit(&format!("{path}[{index}]"), item, warnings);
                }
            }
            _ => {}
        }
    }

    /// Returns the correction for an entry of the map at this path, if the entry is a mistake.
    fn advise(&self, path: &str, key: &str, value: &Value) -> Option<String> {
        if value.is_null() {
            return None;
        }
        let target = self.target;
        let is_in_place = path == target;
        let has = |key: &str| self.effective.keys.contains(key);
        let Some(meant) = find_meant(key, is_in_place) else {
            // The value can be the name of a resource, so a new key alone may not help.
            return (addresses_multus(key) && !has(NETWORKS) && !has(DEFAULT_NETWORK))
                .then(|| format!("name the networks in {}", entry_path(target, NETWORKS)));
        };
        // Charts often put an annotation on all objects, so a copy of the value is no mistake.
        let is_copy = self.effective.entries.contains(&(meant, value));
        // Such a key has its own purpose if a pod has the annotation already.
        let is_weak = !is_close(key, meant) || self.is_outside && path.ends_with(LABELS);
        if is_copy || is_weak && has(meant) {
            return None;
        }
        Some(match (is_in_place, key == meant) {
            (true, _) => format!("did you mean {meant}?"),
            (false, true) => format!("move it to {target}"),
            (false, false) => format!("set {meant} in {target}"),
        })
    }
}

/// Returns true for a field that only refers to keys in other places.
fn repeats_keys(field: &str) -> bool {
    matches!(field, "managedFields" | "selector" | "status") || field.ends_with("Selector")
}

/// Returns a warning if the operator ignores the value that asks for a restart. The injector checks
/// the values of the other annotations.
fn invalid_restart(annotations: &Value, path: &str) -> Option<String> {
    let value = annotations[RESTART_AFTER_DRAIN].as_str()?;
    let field = entry_path(path, RESTART_AFTER_DRAIN);
    (!matches!(value, "true" | "false")).then(|| {
        format!(
            "{field}: {} has no effect; set \"true\" or \"false\"",
            quote(value)
        )
    })
}
