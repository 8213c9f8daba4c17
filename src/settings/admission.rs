//! Settings of the webhook server and of the injector, which `run` and `webhook` share.

use std::path::PathBuf;

use clap::ArgAction;
use serde::Serialize;

use super::{
    SettingsError,
    tls::TlsOptions,
    values::{BindAddress, List, any, boolean, dns_label, dns_subdomain, list, webhook_address},
};
use crate::api::CA_SECRET;

/// The default namespace of Multus, except on OpenShift.
pub const MULTUS_NAMESPACE: &str = "kube-system";

#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Webhook server")]
pub struct AdmissionSettings {
    /// Address of the webhook server. Without a host, the server listens on all IPv4 and IPv6
    /// addresses.
    #[arg(long = "webhook-bind-address", env = "WEBHOOK_BIND_ADDRESS")]
    #[arg(value_name = "ADDRESS", default_value = ":6443", value_parser = webhook_address)]
    pub(crate) bind_address: BindAddress,
    /// Accept NICs that are not in the ConfigMap supported-nic-ids.
    #[arg(long, env, value_name = "BOOLEAN", default_value = "", value_parser = DevMode::parse)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub dev_mode: DevMode,
    #[command(flatten)]
    pub(crate) secret_names: SecretNames,
    #[command(flatten)]
    pub tls: TlsOptions,
    /// File with the PEM certificates of a CA. The webhook server accepts only clients with a
    /// certificate of this CA. The API server sends a client certificate only if its
    /// AdmissionConfiguration names one.
    #[arg(long, env, value_name = "PATH", help_heading = "TLS")]
    client_ca_file: Option<PathBuf>,
    /// Names of the accepted clients, separated by commas. The certificate of a client must contain
    /// one of them. Without names, every certificate of the CA is accepted.
    #[arg(long, env, value_name = "NAMES", default_value = "", value_parser = list(any), help_heading = "TLS")]
    client_allowed_names: List<String>,
    #[command(flatten)]
    pub injector: InjectorSettings,
}

impl AdmissionSettings {
    pub(super) fn check(&self) -> Result<(), SettingsError> {
        if self.client_ca_file.is_none() && !self.client_allowed_names.is_empty() {
            return Err(SettingsError(
                "--client-allowed-names (CLIENT_ALLOWED_NAMES) requires --client-ca-file (CLIENT_CA_FILE)"
                    .to_owned(),
            ));
        }
        Ok(())
    }

    /// Returns which clients may connect, or `None` if clients need no certificate.
    pub(crate) fn client_ca(&self) -> Option<ClientCa> {
        Some(ClientCa {
            file: self.client_ca_file.clone()?,
            allowed_names: self.client_allowed_names.clone(),
        })
    }
}

/// The clients that may connect to the webhook server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientCa {
    /// File with PEM certificates.
    pub file: PathBuf,
    /// If the list is not empty, the certificate of a client must contain one of these names.
    pub(crate) allowed_names: Vec<String>,
}

const OPERATOR_SECRET: &str = "operator-webhook-cert";
const OPERATOR_SECRET_NAME: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_SECRET_NAME";
const INJECTOR_SECRET: &str = "network-resources-injector-cert";
const INJECTOR_SECRET_NAME: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_SECRET_NAME";

/// The names of the Secrets with the serving certificates.
#[derive(Clone, Debug, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Certificates")]
pub(crate) struct SecretNames {
    /// Secret with the serving certificate of the operator webhook.
    #[arg(id = "operator_secret", long = "operator-secret", value_name = "NAME")]
    #[arg(env = OPERATOR_SECRET_NAME)]
    #[arg(default_value = OPERATOR_SECRET, value_parser = dns_subdomain)]
    pub operator: String,
    /// Secret with the serving certificate of the injector.
    #[arg(id = "injector_secret", long = "injector-secret", value_name = "NAME")]
    #[arg(env = INJECTOR_SECRET_NAME)]
    #[arg(default_value = INJECTOR_SECRET, value_parser = dns_subdomain)]
    pub injector: String,
}

/// Returns the `given` name of a Secret, or a valid `deployed` one instead of the default.
pub(super) fn deployed_name(given: &str, default: &str, deployed: Option<&str>) -> String {
    match deployed.and_then(|value| dns_subdomain(value).ok()) {
        Some(deployed) if given == default => deployed,
        _ => given.to_owned(),
    }
}

impl SecretNames {
    /// Replaces each default by the valid name in a variable of the operator.
    pub(crate) fn or_deployed<'a>(&self, variable: impl Fn(&str) -> Option<&'a str>) -> Self {
        let choose = |given, default, name| deployed_name(given, default, variable(name));
        Self {
            operator: choose(&self.operator, OPERATOR_SECRET, OPERATOR_SECRET_NAME),
            injector: choose(&self.injector, INJECTOR_SECRET, INJECTOR_SECRET_NAME),
        }
    }

    /// Checks that the operator can write one certificate into each Secret. `exporter` is the
    /// Secret of the metrics exporter.
    pub(super) fn check(&self, exporter: &str) -> Result<(), SettingsError> {
        let secrets = [
            ("--operator-secret", &*self.operator),
            ("--injector-secret", &self.injector),
            ("--metrics-exporter-secret-name", exporter),
            ("the Secret of the CA", CA_SECRET),
        ];
        for (index, (first, name)) in secrets.iter().enumerate() {
            let mut later = secrets.iter().skip(index + 1);
            if let Some((second, _)) = later.find(|(_, other)| other == name) {
                return Err(SettingsError(format!(
                    "{first} and {second} are both {name:?}, but must be different Secrets"
                )));
            }
        }
        Ok(())
    }
}

/// The value of `DEV_MODE`. The operator passes it on to the config daemon.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct DevMode(String);

impl DevMode {
    /// The only value that the config daemon accepts as true.
    pub(crate) const ENABLED: &str = "TRUE";

    /// Keeps the letter case of "false", so that a new version of the operator does not restart the
    /// pods of the config daemon.
    fn parse(text: &str) -> Result<Self, &'static str> {
        let is_enabled = !text.is_empty() && boolean(text)?;
        Ok(Self(
            if is_enabled { Self::ENABLED } else { text }.to_owned(),
        ))
    }

    pub fn is_enabled(&self) -> bool {
        self.0 == Self::ENABLED
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The settings with which the injector changes pods. The `ConfigMap` `nri-control-switches`
/// overrides the two booleans.
#[derive(Clone, Debug, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Injector")]
pub struct InjectorSettings {
    /// Annotations of a NetworkAttachmentDefinition that contain the name of its resource,
    /// separated by commas.
    #[arg(
        long = "network-resource-name-keys",
        env = "NETWORK_RESOURCE_NAME_KEYS"
    )]
    #[arg(value_name = "KEYS", default_value = "k8s.v1.cni.cncf.io/resourceName", value_parser = annotation_keys)]
    pub(crate) resource_name_keys: List<String>,
    /// Request one VF for each network, in addition to the VFs that the pod already requests.
    /// Otherwise, the injector requests only the VFs that are missing. The ConfigMap
    /// nri-control-switches overrides this setting.
    #[arg(long, env, value_name = "BOOLEAN", action = ArgAction::Set, default_value = "false", value_parser = boolean)]
    pub(crate) honor_resources: bool,
    /// Add the hugepage requests and limits of a pod to its podnetinfo volume. The ConfigMap
    /// nri-control-switches overrides this setting, and the operator creates the ConfigMap with the
    /// value true.
    #[arg(long, env, value_name = "BOOLEAN", action = ArgAction::Set, default_value = "false", value_parser = boolean)]
    pub(crate) inject_hugepage_down_api: bool,
    /// Namespace of Multus. If a pod names a default network without a namespace, the injector
    /// looks for that network here. On OpenShift, it uses openshift-multus instead of kube-system.
    #[arg(long, env, value_name = "NAMESPACE", default_value = MULTUS_NAMESPACE, value_parser = dns_label)]
    pub(crate) multus_namespace: String,
}

fn annotation_keys(text: &str) -> Result<Vec<String>, String> {
    let keys = list(any)(text)?;
    if keys.is_empty() {
        return Err("must contain at least one annotation key".to_owned());
    }
    Ok(keys)
}

/// The failure policy of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[value(rename_all = "PascalCase")]
pub(crate) enum FailurePolicy {
    /// The API server accepts the request if the webhook does not answer.
    Ignore,
    /// The API server denies the request if the webhook does not answer.
    Fail,
}
