//! The image of the running operator, read from its Deployment.

use k8s_openapi::api::{apps::v1::Deployment, core::v1::LocalObjectReference};

use super::{ConnectedCluster, FactReader, Readable, operator_settings::is_operator};

/// The name of the container of the operator. A service mesh can add others.
const CONTAINER: &str = "operator";
const VERSION_LABEL: &str = "app.kubernetes.io/version";

/// The image of the operator, and how nodes pull it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct OperatorImage {
    pub(crate) name: String,
    pub(crate) pull_policy: Option<String>,
    /// Secrets in the namespace of the operator.
    pub(crate) pull_secrets: Vec<LocalObjectReference>,
    /// The version of the chart or the manifests.
    pub(crate) installed_version: Option<String>,
}

impl OperatorImage {
    /// Returns `None` if the namespace has no Deployment of this operator.
    pub(crate) async fn read(cluster: &ConnectedCluster) -> Readable<Option<Self>> {
        let deployments = FactReader::new(cluster).list_own::<Deployment>().await;
        deployments.map(|all| all.into_iter().filter(is_operator).find_map(Self::new))
    }

    fn new(deployment: Deployment) -> Option<Self> {
        let pod = deployment.spec?.template.spec?;
        let named = pod
            .containers
            .iter()
            .find(|container| container.name == CONTAINER);
        let container = named.or(pod.containers.first())?;
        let mut labels = deployment.metadata.labels.unwrap_or_default();
        Some(Self {
            name: container.image.clone()?,
            pull_policy: container.image_pull_policy.clone(),
            pull_secrets: pod.image_pull_secrets.unwrap_or_default(),
            installed_version: labels.remove(VERSION_LABEL),
        })
    }
}
