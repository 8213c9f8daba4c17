//! The reboots that changed MachineConfigs cause.

use serde_json::Value;

use super::report::DiffReport;
use crate::{api::labels::MACHINE_CONFIG_ROLE_LABEL, base::object::ObjectTexts as _};

/// Adds a loss for each MachineConfig of the report whose nodes get other files.
pub(super) fn add_reboots(report: &mut DiffReport) {
    for change in &report.changes {
        let [before, after] = [&change.before, &change.after].map(Option::as_ref);
        let Some(object) = after.or(before).filter(|it| it.kind() == "MachineConfig") else {
            continue;
        };
        if before.map(effect) != after.map(effect) {
            let (verb, name) = (change.action.verb(), object.name());
            let pool = role(object);
            report.losses.push(format!(
                "the operator would {verb} MachineConfig {name}, which reboots the nodes of the \
                MachineConfigPool {pool}. To postpone the reboots, set spec.paused of that pool"
            ));
        }
    }
}

fn effect(object: &Value) -> (&str, &Value) {
    (role(object), &object["spec"])
}

fn role(object: &Value) -> &str {
    let label = &object["metadata"]["labels"][MACHINE_CONFIG_ROLE_LABEL];
    label.as_str().unwrap_or_default()
}
