//! The DRA mode of the upstream operator, which is unreleased. Its driver serves all VFs of all
//! nodes, and the device plugin does not know the VFs that claims hold.

use k8s_openapi::api::apps::v1::DaemonSet;
use kube::ResourceExt as _;

use super::DRIVER_DAEMON_SET;
use crate::api::{MANAGED_BY, MANAGED_BY_LABEL};

/// The feature gate of that mode.
pub(crate) const UPSTREAM_GATE: &str = "dynamicResourceAllocation";

/// Returns true if the DaemonSet with the name of the driver is not that of this operator.
pub(crate) fn is_upstream_driver(driver: &DaemonSet) -> bool {
    driver.labels().get(MANAGED_BY_LABEL).map(String::as_str) != Some(MANAGED_BY)
}

/// Returns why no device plugin starts, and the way out.
pub(crate) fn describe_upstream_driver() -> String {
    format!(
        "no device plugin starts beside the DRA driver of the upstream operator, because two pods \
        could get one VF. Stop the pods with claims, remove the feature gate {UPSTREAM_GATE}, and \
        delete the DaemonSet {DRIVER_DAEMON_SET}"
    )
}
