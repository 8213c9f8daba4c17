//! Facts about OpenShift on which the components depend: where the control plane runs, and the TLS
//! profile.

use serde::Deserialize;
use serde_json::Value;

use crate::settings::{
    tls::{TlsOptions, TlsWarning},
    tls_profile::cluster_profile,
};

/// The facts about the platform. The default is plain Kubernetes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Platform {
    /// The control plane is hosted in another cluster (Hypershift).
    pub(crate) is_hosted: bool,
    /// The TLS options that replace those of the settings, and the parts of the profile that the
    /// operator ignores.
    pub(crate) tls_profile: Option<(TlsOptions, Vec<TlsWarning>)>,
}

/// The `APIServer` named `cluster`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(from = "Value")]
pub(crate) struct ApiServerConfig {
    /// The TLS options that the cluster requires, and the parts of its profile that the operator
    /// ignores.
    pub(crate) tls_profile: Option<(TlsOptions, Vec<TlsWarning>)>,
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
pub(crate) struct Infrastructure {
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
    /// The control plane is hosted in another cluster (Hypershift). Then there are no
    /// MachineConfigPools.
    pub(crate) fn is_hosted(&self) -> bool {
        self.status.control_plane_topology.as_deref() == Some("External")
    }
}
