//! The webhooks that set defaults in custom resources and validate them.

use super::webhook::Webhook;
use crate::{
    rules::render::{
        ComponentError, RenderInput,
        catalog::{
            ADMISSION, APPS, CORE, NETWORKING, OPERATOR_SERVICE, OPERATOR_WEBHOOK_CONFIG, RBAC,
            VALIDATING_PATH, object,
        },
        conditions,
        definition::{ComponentDefinition, ComponentValues},
    },
    settings::FailurePolicy,
};

pub(crate) const DEFINITION: ComponentDefinition = ComponentDefinition {
    name: "operator-webhook",
    objects: &[
        object(CORE, "Service", OPERATOR_SERVICE),
        object(CORE, "ServiceAccount", "operator-webhook-sa"),
        object(RBAC, "ClusterRoleBinding", "sriov-operator-webhook"),
        object(RBAC, "RoleBinding", "sriov-operator-webhook"),
        object(
            NETWORKING,
            "NetworkPolicy",
            "operator-webhook-allow-traffic-api-server",
        ),
        object(APPS, "DaemonSet", "operator-webhook"),
        object(
            ADMISSION,
            "MutatingWebhookConfiguration",
            OPERATOR_WEBHOOK_CONFIG,
        ),
        object(
            ADMISSION,
            "ValidatingWebhookConfiguration",
            OPERATOR_WEBHOOK_CONFIG,
        ),
    ],
    former_objects: &[
        object(RBAC, "ClusterRole", "operator-webhook"),
        object(RBAC, "ClusterRoleBinding", "operator-webhook-role-binding"),
        object(RBAC, "Role", "operator-webhook"),
        object(RBAC, "RoleBinding", "operator-webhook"),
    ],
    is_enabled: |config| config.enable_operator_webhook == Some(true),
    values,
};

fn values(input: &RenderInput<'_>) -> Result<Option<ComponentValues>, ComponentError> {
    let webhook = Webhook {
        secret_name: &input.settings.admission.secret_names.operator,
        arguments: Vec::new(),
    };
    let mutating = input.operator_registration;
    let validating = input.validating_registration;
    let [main_conditions, turn_off_conditions] =
        conditions::around_turning_off(&input.settings.process.namespace);
    let private_path = input
        .private_segment
        .map(|segment| format!("{VALIDATING_PATH}/{segment}"));
    let values = webhook
        .values(input)?
        .with("mutating", mutating.context(FailurePolicy::Fail))?
        .with("validating", validating.context(FailurePolicy::Fail))?
        .with(
            "networks_in_all_namespaces",
            input
                .settings
                .components
                .networks_in_all_namespaces
                .to_string(),
        )?
        // Copied templates lack the entry `turn-off`, so their only entry must match that update.
        .with("match_conditions", conditions::custom_resources())?
        .with("private_path", private_path)?
        .with("main_conditions", main_conditions)?
        .with("turn_off_conditions", turn_off_conditions)?;
    Ok(Some(values))
}
