//! The rules for `otherConfig` of a pool, which the config daemon puts into a command of a systemd
//! unit.

use crate::{
    api::pool_config::OtherConfig,
    base::field_error::{FieldError, entry_path},
};

pub(crate) const FIELD: &str = "spec.ovsHardwareOffloadConfig.otherConfig";

/// Returns the entries that the config daemon refuses, and those for which `ovs-vsctl` fails. After
/// such a failure, Open vSwitch does not start.
pub(crate) fn errors(config: &OtherConfig) -> impl Iterator<Item = FieldError> {
    let empty = config.is_empty().then(|| {
        let detail = "must have an entry; to turn hardware offload off, set hw-offload: \"false\"";
        FieldError::required(FIELD, detail)
    });
    empty
        .into_iter()
        .chain(config.iter().filter_map(|(key, value)| {
            let is_allowed = |it: char| it.is_ascii_alphanumeric() || "_-".contains(it);
            if key.is_empty() || !key.chars().all(is_allowed) {
                let detail = "a key must consist of letters, digits, '_' and '-'";
                return Some(FieldError::invalid(FIELD, key, detail));
            }
            let detail = if value.is_empty() {
                "must not be empty"
            } else if value.contains('\'') {
                "must not contain a single quote"
            } else if value.starts_with('"') && serde_json::from_str::<String>(value).is_err() {
                "must be a JSON string if it begins with a double quote"
            } else {
                return None;
            };
            Some(FieldError::invalid(entry_path(FIELD, key), value, detail))
        }))
}

/// Returns the entries as text, such as `hw-offload=true, tc-policy=skip_sw`.
pub(crate) fn describe(config: Option<&OtherConfig>) -> String {
    let entries = config.into_iter().flatten();
    let entries: Vec<String> = entries
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    if entries.is_empty() {
        return "none".to_owned();
    }
    entries.join(", ")
}
