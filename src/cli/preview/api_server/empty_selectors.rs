//! Warns about the parts of selectors that have no value. A client-side apply drops them, so the
//! selector matches more than the file suggests.

use serde_json::Value;

use crate::{
    base::field_error::entry_path, cli::input::files::Document, rules::validate::ResourceKind,
};

/// The most labels of one selector that get a warning.
const MAX_LABELS: usize = 10;

/// Returns the warnings about a document. `applied` is the object after a client-side apply.
pub(super) fn warnings(
    kind: ResourceKind,
    document: &Document,
    stored: Option<&Value>,
    applied: &Value,
) -> Vec<String> {
    let (labels, criteria): (&str, &[&str]) = match kind {
        ResourceKind::OperatorConfig => (
            "spec.configDaemonNodeSelector",
            &["spec.configDaemonNodeSelector"],
        ),
        ResourceKind::NodePolicy => (
            "spec.nodeSelector",
            &[
                "spec.nicSelector.pfNames",
                "spec.nicSelector.rootDevices",
                "spec.nicSelector.vendor",
                "spec.nicSelector.deviceID",
                "spec.nicSelector.netFilter",
            ],
        ),
        ResourceKind::PoolConfig => (
            "spec.nodeSelector.matchLabels",
            &[
                "spec.nodeSelector",
                "spec.nodeSelector.matchLabels",
                "spec.nodeSelector.matchExpressions",
            ],
        ),
        _ => return Vec::new(),
    };
    let describe = |path: &str, remedy: &str| {
        let line = document.line(path).map(|line| format!("line {line}: "));
        format!(
            "{}{path}: has no value, so kubectl drops it, and it does not limit the selection; \
             {remedy}",
            line.unwrap_or_default()
        )
    };
    let kept = field(applied, labels).unwrap_or(&Value::Null);
    let given = field(&document.object, labels).and_then(Value::as_object);
    let mut warnings: Vec<String> = given
        .into_iter()
        .flatten()
        .filter(|(key, value)| value.is_null() && kept[key].is_null())
        .take(MAX_LABELS)
        .map(|(key, _)| describe(&entry_path(labels, key), "write \"\" for an empty label"))
        .collect();
    for path in criteria {
        // A null is the usual way to remove a stored field.
        let is_stored = stored.is_some_and(|stored| field(stored, path).is_some());
        if !is_stored && field(&document.object, path).is_some_and(Value::is_null) {
            warnings.push(describe(path, "set a value, or remove the field"));
        }
    }
    warnings
}

fn field<'a>(object: &'a Value, path: &str) -> Option<&'a Value> {
    path.split('.')
        .try_fold(object, |value, name| value.get(name))
}
