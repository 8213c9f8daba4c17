//! Deploys the driver. Its DaemonSet tells the controller of policies that nodes can move.

use std::{mem::replace, time::Duration};

use serde_json::Value;

use super::DraController;
use crate::{
    api::{SriovOperatorConfig, features::Feature},
    controllers::ReconcileOutcome,
    k8s::call::CallError as Error,
    rules::{
        node::dra::{
            ClassSettings, DRIVER_DAEMON_SET, device_attributes, device_class, driver_daemon_set,
        },
        render::DEVICE_PLUGIN,
        workload::young_pods,
    },
};

/// The delay between two checks of a cluster that lacks a feature.
const FEATURE_CHECK: Duration = Duration::from_secs(60);
/// The resource of the dry runs.
const PROBE: &str = "probe";

impl DraController {
    pub(super) async fn reconcile_driver(
        &self,
        config: Option<&SriovOperatorConfig>,
    ) -> Result<ReconcileOutcome, Error> {
        // After the feature gate is turned off, the nodes need the driver until they have moved
        // back to the device plugin.
        let config = config.filter(|config| {
            config.spec.features().is_enabled(Feature::DraPools) || !self.dra_nodes().is_empty()
        });
        let is_delayed = config.is_some_and(|config| self.waits_for_young_pods(config));
        self.driver_wait
            .send_if_modified(|was_delayed| replace(was_delayed, is_delayed) != is_delayed);
        if is_delayed {
            return Ok(ReconcileOutcome::RequeueAfter(young_pods::CHECK_INTERVAL));
        }
        let Some(config) = config else {
            self.drivers.delete(DRIVER_DAEMON_SET).await?;
            return Ok(ReconcileOutcome::Done);
        };
        if !self.drivers.has(DRIVER_DAEMON_SET) && !self.has_features(config).await? {
            self.report(
                config,
                "the API server drops spec.extendedResourceName of a DeviceClass; \
                DRA pools need the Kubernetes feature DRAExtendedResource, which is on by default \
                from version 1.36",
            );
            return Ok(ReconcileOutcome::RequeueAfter(FEATURE_CHECK));
        }
        if let Some(driver) = self.wanted_driver() {
            self.drivers.apply(driver, config).await?;
        }
        Ok(ReconcileOutcome::Done)
    }

    fn wanted_driver(&self) -> Option<Value> {
        let plugin = self.daemon_sets.get(&self.namespace, DEVICE_PLUGIN)?;
        let image = &self.settings.components.dra_driver_image;
        driver_daemon_set(plugin.as_daemon_set()?, image, &self.kubelet_root)
    }

    fn waits_for_young_pods(&self, config: &SriovOperatorConfig) -> bool {
        let Some(driver) = self.wanted_driver() else {
            return false;
        };
        let driver = self.drivers.complete(driver, config);
        let live = self.daemon_sets.get(&self.namespace, DRIVER_DAEMON_SET);
        let live = live.as_ref().and_then(|live| live.as_daemon_set());
        self.driver_template
            .delays(live, &driver, self.drivers.has_applied(&driver))
    }

    /// Returns true if pods can request devices by the name of a resource. Fails without the CRDs
    /// of the driver.
    async fn has_features(&self, config: &SriovOperatorConfig) -> Result<bool, Error> {
        let prefix = &self.settings.components.resource_prefix;
        self.attributes
            .dry_run(device_attributes(prefix, PROBE), config)
            .await?;
        let class = device_class(prefix, PROBE, ClassSettings::default());
        let stored = self.classes.dry_run(class, config).await?;
        Ok(stored["spec"]["extendedResourceName"].is_string())
    }
}
