//! The values that the templates of both webhooks read.

use serde_json::{Value, json};

use crate::{
    rules::render::{
        ComponentError, RenderInput, WebhookRegistration, definition::ComponentValues,
    },
    settings::{CertificateMode, FailurePolicy, LogFormat, SERVICE_PORT, format_duration},
};

/// The port of a webhook server that runs in a DaemonSet. The Service refers to it by its name.
const DEDICATED_PORT: u16 = 6443;

/// The differences between the two webhooks.
pub(super) struct Webhook<'a> {
    pub(super) secret_name: &'a str,
    /// More arguments of `sriov-operator webhook`.
    pub(super) arguments: Vec<String>,
}

impl Webhook<'_> {
    pub(super) fn values(self, input: &RenderInput<'_>) -> Result<ComponentValues, ComponentError> {
        let settings = input.settings;
        let process = &settings.process;
        let log_format = match process.log_format {
            LogFormat::Text => "text",
            LogFormat::Json => "json",
        };
        let mut arguments = vec![
            format!(
                "--shutdown-delay={}",
                format_duration(process.shutdown_delay)
            ),
            format!("--log-format={log_format}"),
        ];
        arguments.extend(input.tls().webhook_arguments());
        arguments.extend(self.arguments);
        let secret_name = self.secret_name;
        // The component that issues the certificate and the one that sets `caBundle` look for these
        // annotations.
        let (service_annotations, mut configuration_annotations) = match settings.certificate_mode()
        {
            CertificateMode::ServiceCa => (
                json!({"service.alpha.openshift.io/serving-cert-secret-name": secret_name}),
                json!({"service.beta.openshift.io/inject-cabundle": "true"}),
            ),
            CertificateMode::CertManager => {
                let certificate = format!("{}/{secret_name}", process.namespace);
                let annotations = json!({"cert-manager.io/inject-ca-from": certificate});
                (Value::Null, annotations)
            }
            CertificateMode::SelfSigned | CertificateMode::Provided(_) => {
                (Value::Null, Value::Null)
            }
        };
        // Otherwise, AKS keeps adding terms to each `namespaceSelector`, and the operator keeps
        // removing them.
        json_patch::merge(
            &mut configuration_annotations,
            &json!({"admissions.enforcer/disabled": "true"}),
        );
        ComponentValues::default()
            .with("port", DEDICATED_PORT)?
            .with("secret_name", secret_name)?
            .with("arguments", arguments)?
            .with("service_annotations", service_annotations)?
            .with("configuration_annotations", configuration_annotations)
    }
}

impl WebhookRegistration {
    /// Returns the values for the template of the webhook configuration.
    pub(super) fn context(&self, failure_policy: FailurePolicy) -> Value {
        json!({
            "ca_bundle": self.encoded_bundle(),
            "failure_policy": self.failure_policy.unwrap_or(failure_policy),
        })
    }
}

/// Replaces the default port in a Service or in the entries of a webhook configuration. A variable
/// of the templates would not reach the copies of users.
pub(crate) fn set_service_port(object: &mut Value, port: u16) {
    for (list, field) in [
        ("/spec/ports", "/port"),
        ("/webhooks", "/clientConfig/service/port"),
    ] {
        let items = object.pointer_mut(list).and_then(Value::as_array_mut);
        for item in items.into_iter().flatten() {
            if let Some(found) = item.pointer_mut(field)
                && *found == SERVICE_PORT
            {
                *found = port.into();
            }
        }
    }
}
