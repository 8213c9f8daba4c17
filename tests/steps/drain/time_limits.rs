//! The time limit that a pool sets for its drains.

use super::*;
use crate::support::{kinds::POOL, world};

pub(crate) const TIMEOUT: &str = "sriovnetwork.openshift.io/drain-timeout";
pub(crate) const ACTION: &str = "sriovnetwork.openshift.io/drain-timeout-action";

pub(crate) fn annotations(timeout: &str, action: Option<&str>) -> Value {
    json!({ "metadata": { "annotations": { TIMEOUT: timeout, ACTION: action } } })
}

/// Creates a pool of all nodes, of which one drains at a time.
pub(crate) async fn pool(admin: &User, timeout: &str, action: Option<&str>) -> Result<()> {
    let mut pool = world::custom(POOL, "all", &json!({ "maxUnavailable": 1 }));
    pool["metadata"]["annotations"] =
        annotations(timeout, action)["metadata"]["annotations"].clone();
    admin.create(&pool).await.map(drop)
}
