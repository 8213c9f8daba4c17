//! The versions of the operator and of Kubernetes.

use serde::Serialize;

use crate::{
    cli::input::cluster::{ConnectedCluster, Readable, operator_image::OperatorImage},
    k8s::call::call,
};

/// The version of this program.
pub(crate) const PLUGIN_VERSION: &str = env!("CARGO_PKG_VERSION");

#[derive(Debug, Serialize)]
pub(crate) struct ClusterVersions {
    /// The namespace of the operator. `None` without a cluster.
    pub(crate) namespace: Option<String>,
    /// `None` if the operator is not installed.
    pub(crate) operator: Readable<Option<OperatorVersion>>,
    pub(crate) kubernetes: Readable<KubernetesVersion>,
}

#[derive(Debug, Serialize)]
pub(crate) struct OperatorVersion {
    /// The version of the chart or the manifests.
    pub(crate) version: Option<String>,
    pub(crate) image: String,
}

#[derive(Debug, Serialize)]
pub(crate) struct KubernetesVersion {
    pub(crate) version: String,
}

impl ClusterVersions {
    pub(crate) async fn read(cluster: &ConnectedCluster) -> Self {
        let server = call("read", "the version", cluster.client.apiserver_version());
        let (image, server) = tokio::join!(OperatorImage::read(cluster), server);
        let version = |image: OperatorImage| OperatorVersion {
            version: image.installed_version,
            image: image.name,
        };
        Self {
            namespace: Some(cluster.namespace.clone()),
            operator: image.map(|image| image.map(version)),
            kubernetes: Readable::with_permission("get the version", server).map(|server| {
                KubernetesVersion {
                    version: server.git_version,
                }
            }),
        }
    }
}
