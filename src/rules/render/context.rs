//! The context that all templates read.

use std::collections::BTreeMap;

use base64::{Engine, engine::general_purpose::STANDARD};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::ComponentError;
use crate::{
    api::{SriovOperatorConfig, SriovOperatorConfigSpec, features::Feature},
    rules::inject::{ControlSwitches, VfNetworks},
    settings::{AdmissionServing, ClusterType, FailurePolicy, Settings, tls::TlsOptions},
};

/// The input of rendering.
#[derive(Clone, Copy, Debug)]
pub struct RenderInput<'a> {
    pub config: &'a SriovOperatorConfigSpec,
    pub settings: &'a Settings,
    /// The cluster is OpenShift with a hosted control plane.
    pub hypershift: bool,
    /// At least one Node belongs to the control plane. Most managed clusters have no such Node.
    pub has_control_plane_nodes: bool,
    /// The TLS profile of the cluster, which replaces the TLS settings completely.
    pub cluster_tls: Option<&'a TlsOptions>,
    /// The registration of the webhook that sets defaults in custom resources.
    pub operator_registration: &'a WebhookRegistration,
    /// The registration of the webhook that validates custom resources.
    pub validating_registration: &'a WebhookRegistration,
    pub injector_registration: &'a WebhookRegistration,
    /// The last segment of the private path. `None` while a server knows only the plain path.
    pub private_segment: Option<&'a str>,
    /// The labels of the nodes that the config daemon runs on if the config names none.
    pub default_nodes: &'a BTreeMap<String, String>,
    /// The settings of the injector, which decide the pods that need it.
    pub control_switches: &'a ControlSwitches,
    /// The networks whose pods need the injector for their VFs.
    pub vf_networks: &'a VfNetworks,
}

/// The parts of a webhook configuration that depend on the state of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WebhookRegistration {
    /// PEM certificates for `caBundle`. If `None`, another component sets the field.
    pub(crate) ca_bundle: Option<String>,
    /// The failure policy while no server can answer the webhook. If `None`, the usual policy of
    /// the webhook applies.
    pub(crate) failure_policy: Option<FailurePolicy>,
}

impl WebhookRegistration {
    /// Returns the value of `caBundle`.
    pub(super) fn encoded_bundle(&self) -> Option<String> {
        self.ca_bundle.as_ref().map(|pem| STANDARD.encode(pem))
    }
}

/// An object that owns rendered objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    pub name: String,
    pub uid: String,
}

/// The owners of the rendered objects. `sriov-operator render` prints objects without owners.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Owners {
    /// The uid of the config, which owns the objects in its namespace.
    pub(crate) config_uid: Option<String>,
    /// The namespace of the operator, which owns cluster-scoped objects.
    pub namespace: Option<Owner>,
}

impl Owners {
    pub(crate) fn new(config: &SriovOperatorConfig, namespace: &str, uid: Option<&str>) -> Self {
        let owner = |uid: &str| Owner {
            name: namespace.to_owned(),
            uid: uid.to_owned(),
        };
        Self {
            config_uid: config.metadata.uid.clone(),
            namespace: uid.map(owner),
        }
    }
}

/// Returns the value of a template variable.
pub(super) fn to_value(value: impl Serialize) -> Result<Value, ComponentError> {
    serde_json::to_value(value).map_err(|error| ComponentError::Context(error.to_string()))
}

impl RenderInput<'_> {
    /// Returns what every template can read. Each component adds a few values of its own.
    ///
    /// | Variable | Content |
    /// | --- | --- |
    /// | `namespace` | namespace of the operator |
    /// | `config` | spec of the config, with the field names of the API; absent fields need `default(...)` |
    /// | `gates` | feature gates by name |
    /// | `settings` | [`ComponentSettings`](crate::settings::ComponentSettings) |
    /// | `certificate_mode` | name of the certificate mode |
    /// | `dedicated` | whether DaemonSets serve the webhooks |
    /// | `openshift`, `hypershift` | whether the cluster is OpenShift, and whether its control plane is hosted |
    /// | `has_control_plane_nodes` | whether pods can run on the control plane |
    /// | `dev_mode`, `release_version` | values for annotations and variables |
    /// | `image_pull_secrets` | references to the pull secrets, or none |
    /// | `worker_selector` | node selector of the config, or its default |
    pub(super) fn context(&self) -> Result<Map<String, Value>, ComponentError> {
        let settings = &self.settings.components;
        let features = self.config.features();
        let gates: Map<String, Value> = Feature::KNOWN
            .iter()
            .map(|gate| (gate.name().to_owned(), features.is_enabled(*gate).into()))
            .collect();
        let secrets: Vec<Value> = settings
            .image_pull_secrets
            .iter()
            .map(|name| json!({ "name": name }))
            .collect();
        let context = json!({
            "namespace": self.settings.process.namespace,
            "config": to_value(self.config)?,
            "gates": gates,
            "settings": to_value(settings)?,
            "certificate_mode": self.settings.certificate_mode().name(),
            "dedicated": self.is_dedicated(),
            "openshift": self.is_openshift(),
            "hypershift": self.hypershift,
            "has_control_plane_nodes": self.has_control_plane_nodes && !self.hypershift,
            "dev_mode": self.settings.admission.dev_mode.as_str(),
            "release_version": settings.release_version(),
            "image_pull_secrets": (!secrets.is_empty()).then_some(secrets),
            "worker_selector": self.worker_selector(),
        });
        match context {
            Value::Object(context) => Ok(context),
            _ => Ok(Map::new()),
        }
    }

    /// Returns whether DaemonSets serve the webhooks.
    pub(super) fn is_dedicated(&self) -> bool {
        self.settings.components.serving == AdmissionServing::Dedicated
    }

    pub(super) fn is_openshift(&self) -> bool {
        self.settings.components.cluster_type == ClusterType::OpenShift
    }

    pub(super) fn tls(&self) -> &TlsOptions {
        self.cluster_tls.unwrap_or(&self.settings.admission.tls)
    }

    /// Returns the node selector of the config. An empty selector counts as none.
    pub(super) fn node_selector(&self) -> Option<&BTreeMap<String, String>> {
        self.config
            .config_daemon_node_selector
            .as_ref()
            .filter(|selector| !selector.is_empty())
    }

    fn worker_selector(&self) -> BTreeMap<String, String> {
        self.node_selector().unwrap_or(self.default_nodes).clone()
    }
}
