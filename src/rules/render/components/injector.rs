//! The webhook that injects network resources into pods.

use std::collections::BTreeSet;

use super::webhook::Webhook;
use crate::{
    api::features::Feature,
    rules::render::{
        ComponentError, RenderInput,
        catalog::{
            ADMISSION, APPS, CORE, INJECTOR_SERVICE, INJECTOR_WEBHOOK_CONFIG, NETWORKING, RBAC,
            object,
        },
        conditions::MatchCondition,
        definition::{ComponentDefinition, ComponentValues},
    },
    settings::{FailurePolicy, InjectorSettings},
};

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
    let settings = &input.settings.components;
    let webhook = Webhook {
        secret_name: &input.settings.admission.secret_names.injector,
        image: &settings.images.injector,
        image_variable: "NETWORK_RESOURCES_INJECTOR_IMAGE",
        arguments: arguments(&input.settings.admission.injector),
    };
    let gate = Feature::ResourceInjectorMatchCondition;
    let has_condition = input.config.features().is_enabled(gate);
    let failure_policy = match settings.injector_webhook.failure_policy {
        Some(policy) => policy,
        None if has_condition => FailurePolicy::Fail,
        None => FailurePolicy::Ignore,
    };
    let condition = has_condition.then(|| {
        [MatchCondition {
            name: "include-networks-annotation",
            expression: input.injector_condition.to_owned(),
        }]
    });
    let exempt = settings.injector_webhook.exempt_namespaces.iter();
    let exempt: BTreeSet<&str> = exempt
        .map(String::as_str)
        .chain(["kube-system", &input.settings.process.namespace])
        .collect();
    let registration = input.injector_registration.context(failure_policy);
    let values = webhook
        .values(input)?
        .with("mutating", registration)?
        .with("match_conditions", condition)?
        .with("exempt_namespaces", exempt)?;
    Ok(Some(values))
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
