//! The webhook that injects network resources into pods.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::webhook::Webhook;
use crate::{
    api::features::Feature,
    rules::{
        inject::match_condition,
        render::{
            ComponentError, RenderInput,
            catalog::{
                ADMISSION, APPS, CORE, INJECTOR_SERVICE, INJECTOR_WEBHOOK_CONFIG, NETWORKING, RBAC,
                object,
            },
            conditions::MatchCondition,
            definition::{ComponentDefinition, ComponentValues},
        },
    },
    settings::{FailurePolicy, InjectorSettings, Settings},
};

/// The name of the entry that denies pods during an outage.
pub(crate) const REQUIRED_ENTRY: &str = "required.network-resources-injector-config.k8s.io";

pub(crate) const DEFINITION: ComponentDefinition = ComponentDefinition {
    name: "injector",
    objects: &[
        object(CORE, "Service", INJECTOR_SERVICE),
        object(CORE, "ServiceAccount", "network-resources-injector-sa"),
        object(RBAC, "ClusterRoleBinding", "sriov-operator-injector"),
        object(RBAC, "RoleBinding", "sriov-operator-injector"),
        object(
            NETWORKING,
            "NetworkPolicy",
            "network-resources-injector-allow-traffic-api-server",
        ),
        object(APPS, "DaemonSet", "network-resources-injector"),
        object(
            ADMISSION,
            "MutatingWebhookConfiguration",
            INJECTOR_WEBHOOK_CONFIG,
        ),
    ],
    former_objects: &[
        object(RBAC, "ClusterRole", "network-resources-injector"),
        object(
            RBAC,
            "ClusterRoleBinding",
            "network-resources-injector-role-binding",
        ),
        object(RBAC, "Role", "network-resources-injector"),
        object(RBAC, "RoleBinding", "network-resources-injector"),
    ],
    is_enabled: |config| config.enable_injector == Some(true),
    values,
};

fn values(input: &RenderInput<'_>) -> Result<Option<ComponentValues>, ComponentError> {
    let webhook = Webhook {
        secret_name: &input.settings.admission.secret_names.injector,
        arguments: arguments(&input.settings.admission.injector),
    };
    let condition = has_condition(input).then(|| {
        [MatchCondition {
            name: "include-networks-annotation",
            expression: match_condition(input.control_switches),
        }]
    });
    let exempt = skipped_namespaces(input.settings);
    let registration = input.injector_registration.context(failure_policy(input));
    let values = webhook
        .values(input)?
        .with("mutating", registration)?
        .with("match_conditions", condition)?
        .with("exempt_namespaces", exempt)?;
    Ok(Some(values))
}

fn has_condition(input: &RenderInput<'_>) -> bool {
    input
        .config
        .features()
        .is_enabled(Feature::ResourceInjectorMatchCondition)
}

/// Returns the usual failure policy of the first entry.
fn failure_policy(input: &RenderInput<'_>) -> FailurePolicy {
    match input.settings.components.injector_webhook.failure_policy {
        Some(policy) => policy,
        None if has_condition(input) => FailurePolicy::Fail,
        None => FailurePolicy::Ignore,
    }
}

/// Returns the conditions for the pods that an outage denies, or `None` if the first entry alone
/// decides that.
fn required_conditions(input: &RenderInput<'_>) -> Option<Vec<Value>> {
    let has_own_policy = input
        .settings
        .components
        .injector_webhook
        .failure_policy
        .is_some();
    let (named, lacked) = match input.settings.components.require_injector {
        _ if failure_policy(input) == FailurePolicy::Fail => return None,
        Some(true) => (match_condition(input.control_switches), None),
        None if !has_own_policy => (
            input.vf_networks.named_by_pod(input.control_switches),
            input.vf_networks.lacked_by_pod(),
        ),
        Some(false) | None => return None,
    };
    let condition = |name, expression| json!({"name": name, "expression": expression});
    let mut conditions = vec![condition("requires-injector", named)];
    conditions.extend(lacked.map(|expression| condition("requests-no-vf", expression)));
    Some(conditions)
}

/// Adds an entry that denies pods with networks if the call fails. It is a copy of the first entry,
/// so that it also works with the templates of users. It exists before the first network, because a
/// new entry must wait for the bundle of another issuer.
///
/// The first entry must still match these pods. If a later webhook adds the annotation, the API
/// server calls only the entries that matched before and still match. With opposite conditions,
/// it would call none.
pub(crate) fn add_required_entry(configuration: &mut Value, input: &RenderInput<'_>) {
    let Some(required) = required_conditions(input) else {
        return;
    };
    let Some(Value::Array(entries)) = configuration.get_mut("webhooks") else {
        return;
    };
    let Some(mut entry) = entries.first().cloned() else {
        return;
    };
    let mut conditions = entry["matchConditions"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    conditions.extend(required);
    let changes = json!({
        "name": REQUIRED_ENTRY,
        "failurePolicy": input.injector_registration.failure_policy.unwrap_or(FailurePolicy::Fail),
        "matchConditions": conditions,
        "reinvocationPolicy": "Never",
    });
    json_patch::merge(&mut entry, &changes);
    entries.push(entry);
}

/// Returns the namespaces whose pods the API server does not send to the injector.
pub(crate) fn skipped_namespaces(settings: &Settings) -> BTreeSet<&str> {
    settings
        .components
        .injector_webhook
        .exempt_namespaces
        .iter()
        .map(String::as_str)
        .chain(["kube-system", &settings.process.namespace])
        .collect()
}

/// Returns the arguments that pass the settings on to `sriov-operator webhook`.
fn arguments(injector: &InjectorSettings) -> Vec<String> {
    vec![
        format!(
            "--network-resource-name-keys={}",
            injector.resource_name_keys.join(",")
        ),
        format!("--honor-resources={}", injector.honor_resources),
        format!(
            "--inject-hugepage-down-api={}",
            injector.inject_hugepage_down_api
        ),
        format!("--multus-namespace={}", injector.multus_namespace),
    ]
}
