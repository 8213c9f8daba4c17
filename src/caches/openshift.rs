//! Objects of OpenShift as the controllers use them.

use crate::{
    api::pool_config::LabelSelector,
    k8s::cache::Cache,
    rules::drain::pause::MachinePoolView,
    settings::{
        tls::{TlsOptions, TlsWarning},
        tls_profile::cluster_profile,
    },
};
use serde::Deserialize;
use serde_json::Value;

/// The `APIServer` named `cluster`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(from = "Value")]
pub struct ApiServerConfig {
    /// The TLS options that the cluster requires, and the parts of its profile that the operator ignores.
    pub tls_profile: Option<(TlsOptions, Vec<TlsWarning>)>,
}

impl From<Value> for ApiServerConfig {
    fn from(object: Value) -> Self {
        Self {
            tls_profile: cluster_profile(&object),
        }
    }
}

/// The Infrastructure `cluster`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Infrastructure {
    #[serde(default)]
    status: InfrastructureStatus,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
struct InfrastructureStatus {
    #[serde(default)]
    control_plane_topology: Option<Box<str>>,
}

impl Infrastructure {
    /// The control plane is hosted in another cluster (Hypershift). Then there are no MachineConfigPools.
    pub fn is_hosted(&self) -> bool {
        self.status.control_plane_topology.as_deref() == Some("External")
    }
}

impl Cache<Infrastructure> {
    /// The control plane is hosted in another cluster, see [`Infrastructure::is_hosted`].
    pub fn is_hosted(&self) -> bool {
        let infrastructure = self.get("", "cluster");
        infrastructure.is_some_and(|infrastructure| infrastructure.body.is_hosted())
    }
}

/// A MachineConfigPool.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct MachinePool {
    metadata: MachinePoolMetadata,
    #[serde(default)]
    spec: MachinePoolSpec,
    #[serde(default)]
    status: Option<StoredMachinePoolStatus>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct MachinePoolMetadata {
    #[serde(default)]
    annotations: Option<MachinePoolAnnotations>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct MachinePoolAnnotations {
    #[serde(rename = "sriovnetwork.openshift.io/state")]
    record: Option<Box<str>>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
struct MachinePoolSpec {
    paused: Option<bool>,
    configuration: Option<MachineConfigName>,
    node_selector: Option<LabelSelector>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct StoredMachinePoolStatus {
    configuration: Option<MachineConfigName>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct MachineConfigName {
    name: Option<Box<str>>,
}

impl MachinePool {
    /// The pool as the rules for pauses see it.
    pub fn view(&self) -> MachinePoolView<'_> {
        fn name(configuration: Option<&MachineConfigName>) -> Option<&str> {
            configuration?
                .name
                .as_deref()
                .filter(|name| !name.is_empty())
        }
        let annotations = self.metadata.annotations.as_ref();
        let status = self.status.as_ref();
        MachinePoolView {
            record: annotations.and_then(|annotations| annotations.record.as_deref()),
            paused: self.spec.paused.unwrap_or_default(),
            target: name(self.spec.configuration.as_ref()),
            reached: name(status.and_then(|status| status.configuration.as_ref())),
        }
    }

    /// Selects the nodes of the pool.
    pub fn node_selector(&self) -> Option<&LabelSelector> {
        self.spec.node_selector.as_ref()
    }
}
