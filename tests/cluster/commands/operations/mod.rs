//! The commands that follow a rollout, test a network, and collect data for support.

mod kubelet;
mod rollout;
mod support_bundle;
mod verify;

use anyhow::{Context, Result};
use serde_json::Value;

use crate::support::manifests;

/// Returns the Deployment of the manifests, which the other tests do not install.
pub(super) fn operator_deployment() -> Result<Value> {
    let objects = manifests::read_yaml(&manifests::root().join("deploy/install.yaml"))?;
    let mut objects = objects.into_iter();
    objects
        .find(|object| object["kind"] == "Deployment")
        .context("the manifests have no Deployment")
}
