//! Tolerations, resources and priority classes of the DaemonSets that the operator deploys.
//!
//! The setting is one mapping with an entry per DaemonSet. Their templates contain the defaults,
//! and a field of the setting replaces its default completely.

mod quantity;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use serde_with::skip_serializing_none;

use self::quantity::Quantity;
use crate::base::{
    field_error::{FieldError, entry_path},
    names::{check_dns_subdomain, check_label_key, check_label_value},
};

/// The resources of a container without a domain in their name.
const STANDARD_RESOURCES: [&str; 3] = ["cpu", "memory", "ephemeral-storage"];
const OPERATORS: [&str; 2] = ["Equal", "Exists"];
const EFFECTS: [&str; 3] = ["NoSchedule", "PreferNoSchedule", "NoExecute"];

/// The settings of each DaemonSet that override its template.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct DaemonSetSettings {
    pub config_daemon: PodSettings,
    pub(crate) device_plugin: PodSettings,
    pub(crate) metrics_exporter: PodSettings,
    pub(crate) operator_webhook: PodSettings,
    pub injector: PodSettings,
}

/// The pods of a DaemonSet. An absent field has the value of the template.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PodSettings {
    pub tolerations: Option<Vec<Toleration>>,
    pub(crate) priority_class_name: Option<String>,
    /// The resources of the main container.
    pub resources: Option<ContainerResources>,
    /// The resources of each other container, such as the init containers that install CNI plugins.
    pub(crate) other_resources: Option<ContainerResources>,
}

/// A toleration, with the fields of Kubernetes.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Toleration {
    key: Option<String>,
    operator: Option<String>,
    value: Option<String>,
    effect: Option<String>,
    toleration_seconds: Option<i64>,
}

/// The resources of a container, with the fields of Kubernetes.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ContainerResources {
    requests: Option<BTreeMap<String, Quantity>>,
    limits: Option<BTreeMap<String, Quantity>>,
}

/// Parses the setting from YAML or JSON. The error names the first invalid field.
pub(super) fn daemon_sets(text: &str) -> Result<DaemonSetSettings, String> {
    if text.trim().is_empty() {
        return Ok(DaemonSetSettings::default());
    }
    // The error contains no part of the text, which may be a private key that was pasted into the
    // wrong setting.
    let mapping: Map<String, Value> = serde_saphyr::from_str(text).map_err(|error| {
        let line = error
            .location()
            .map(|location| location.line())
            .map(|line| format!(", but line {line} is invalid"));
        format!("must be a YAML or JSON mapping{}", line.unwrap_or_default())
    })?;
    let settings: DaemonSetSettings = serde_path_to_error::deserialize(Value::Object(mapping))
        .map_err(|error| {
            let path = error.path().to_string();
            let reason = error.inner();
            format!("is invalid: {path}: {reason}")
        })?;
    match settings.first_error() {
        Some(error) => Err(format!("is invalid: {error}")),
        None => Ok(settings),
    }
}

impl DaemonSetSettings {
    fn first_error(&self) -> Option<FieldError> {
        // The compiler reports a new field that this function does not check.
        let Self {
            config_daemon,
            device_plugin,
            metrics_exporter,
            operator_webhook,
            injector,
        } = self;
        [
            ("configDaemon", config_daemon),
            ("devicePlugin", device_plugin),
            ("metricsExporter", metrics_exporter),
            ("operatorWebhook", operator_webhook),
            ("injector", injector),
        ]
        .into_iter()
        .find_map(|(name, pods)| pods.check(name).err())
    }
}

impl PodSettings {
    fn check(&self, path: &str) -> Result<(), FieldError> {
        for (index, toleration) in self.tolerations.iter().flatten().enumerate() {
            toleration.check(&format!("{path}.tolerations[{index}]"))?;
        }
        if let Some(name) = &self.priority_class_name {
            check_dns_subdomain(name).map_err(|reason| {
                FieldError::invalid(format!("{path}.priorityClassName"), name, reason)
            })?;
        }
        for (field, resources) in [
            ("resources", &self.resources),
            ("otherResources", &self.other_resources),
        ] {
            if let Some(resources) = resources {
                resources.check(&format!("{path}.{field}"))?;
            }
        }
        Ok(())
    }
}

impl Toleration {
    /// Checks what the API server requires, because it would deny the whole DaemonSet.
    fn check(&self, path: &str) -> Result<(), FieldError> {
        let field = |name: &str| format!("{path}.{name}");
        let key = self.key.as_deref().unwrap_or_default();
        let value = self.value.as_deref().unwrap_or_default();
        let operator = self.operator.as_deref().unwrap_or("Equal");
        if !OPERATORS.contains(&operator) {
            return Err(FieldError::not_supported(
                field("operator"),
                operator,
                &OPERATORS,
            ));
        }
        if let Some(effect) = self.effect.as_deref()
            && !EFFECTS.contains(&effect)
        {
            return Err(FieldError::not_supported(field("effect"), effect, &EFFECTS));
        }
        if key.is_empty() && operator != "Exists" {
            let detail = "a toleration without a key needs operator Exists";
            return Err(FieldError::required(field("key"), detail));
        }
        if !key.is_empty() {
            check_label_key(key)
                .map_err(|reason| FieldError::invalid(field("key"), key, reason))?;
        }
        if operator == "Exists" && !value.is_empty() {
            let detail = "must be empty with operator Exists";
            return Err(FieldError::invalid(field("value"), value, detail));
        }
        check_label_value(value)
            .map_err(|reason| FieldError::invalid(field("value"), value, reason))?;
        if self.toleration_seconds.is_some() && self.effect.as_deref() != Some("NoExecute") {
            let detail = "is allowed only with effect NoExecute";
            return Err(FieldError::forbidden(field("tolerationSeconds"), detail));
        }
        Ok(())
    }
}

impl ContainerResources {
    fn check(&self, path: &str) -> Result<(), FieldError> {
        for (field, amounts) in [("requests", &self.requests), ("limits", &self.limits)] {
            for (name, amount) in amounts.iter().flatten() {
                let path = entry_path(&format!("{path}.{field}"), name);
                let is_known = STANDARD_RESOURCES.contains(&name.as_str())
                    || name.starts_with("hugepages-")
                    || name.contains('/') && check_label_key(name).is_ok();
                if !is_known {
                    let detail = "must be cpu, memory, ephemeral-storage, hugepages-<size>, or a \
                        name with a domain such as example.com/nic";
                    return Err(FieldError::invalid(path, name, detail));
                }
                if amount.value().is_none() {
                    let detail = "must be a quantity such as 100m, 2 or 200Mi";
                    return Err(FieldError::invalid(path, amount, detail));
                }
            }
        }
        for (name, request) in self.requests.iter().flatten() {
            let limit = self.limits.as_ref().and_then(|limits| limits.get(name));
            if let Some(limit) = limit
                && request.value() > limit.value()
            {
                let path = entry_path(&format!("{path}.requests"), name);
                let detail = format!("must be at most the limit {limit}");
                return Err(FieldError::invalid(path, request, detail));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
