//! Reads the facts about OpenShift from the caches.

use super::shared::Caches;
use crate::{
    k8s::cache::Cache,
    rules::model::platform::{Infrastructure, Platform},
    settings::ClusterType,
};

impl Cache<Infrastructure> {
    /// The control plane is hosted in another cluster, see [`Infrastructure::is_hosted`].
    pub(crate) fn is_hosted(&self) -> bool {
        let infrastructure = self.get("", "cluster");
        infrastructure.is_some_and(|infrastructure| infrastructure.body.is_hosted())
    }
}

impl Caches {
    /// Returns the facts about the platform. On OpenShift, these are the defaults until the API
    /// server has shown the objects.
    pub(crate) fn platform(&self, cluster_type: ClusterType) -> Platform {
        if cluster_type != ClusterType::OpenShift {
            return Platform::default();
        }
        let api_server = self.api_server().get("", "cluster");
        Platform {
            is_hosted: self.infrastructure().is_hosted(),
            tls_profile: api_server.and_then(|config| config.tls_profile.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{k8s::reflectors::Reflectors, testing::fake_api::FakeApi};

    #[tokio::test(start_paused = true)]
    async fn the_platform_follows_the_objects_of_openshift() {
        let api = FakeApi::default();
        let (reflectors, run) = Reflectors::new(api.client());
        let caches = Caches::new(reflectors, "sriov");
        let running = tokio::spawn(run);
        let plain = caches.platform(ClusterType::Kubernetes);
        assert_eq!(plain, Platform::default());
        assert!(caches.status().is_empty(), "Kubernetes has no such objects");

        api.put(
            "/apis/config.openshift.io/v1/infrastructures",
            json!({"metadata": {"name": "cluster"}, "status": {"controlPlaneTopology": "External"}}),
        );
        let spec = json!({"tlsAdherence": "StrictAllComponents", "tlsSecurityProfile": {"type": "Modern"}});
        api.put(
            "/apis/config.openshift.io/v1/apiservers",
            json!({"metadata": {"name": "cluster"}, "spec": spec}),
        );
        caches.infrastructure().health().wait_filled().await;
        caches.api_server().health().wait_filled().await;
        let platform = caches.platform(ClusterType::OpenShift);
        assert!(platform.is_hosted && platform.tls_profile.is_some());
        running.abort();
    }
}
