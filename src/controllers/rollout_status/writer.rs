//! Writes the status of node states, policies and pools by server-side apply.

use kube::{
    Client,
    api::{DynamicObject, Patch, PatchParams},
    core::{PartialObjectMeta, Request},
};
use serde_json::{Value, json};

use crate::{
    controllers::{Context, Error},
    k8s::{apply::Kind, call::CallSlots},
    rollout_status::STATUS_MANAGER,
    stores::Cached,
};

/// How many writes run at the same time. The specs of node states are more urgent.
const CONCURRENT_WRITES: usize = 2;

/// Sends the writes of the controller.
pub(super) struct RolloutStatusWriter {
    client: Client,
    slots: CallSlots,
    namespace: String,
}

impl RolloutStatusWriter {
    pub(super) fn new(context: &Context) -> Self {
        Self {
            client: context.client.clone(),
            slots: CallSlots::new(CONCURRENT_WRITES),
            namespace: context.caches.namespace().to_owned(),
        }
    }

    /// Applies the status of an object, and returns the new version of the object.
    ///
    /// The write applies only to the version that the operator read, because another field manager may have written a condition
    /// since. Then the result is `None`, and the watch triggers the next reconcile.
    pub(super) async fn apply<T>(
        &self,
        kind: &Kind,
        name: &str,
        object: &Cached<T>,
        status: &Value,
    ) -> Result<Option<u64>, Error> {
        let version = object.version.to_string();
        let patch = Patch::Apply(json!({
            "apiVersion": kind.api_version(),
            "kind": kind.kind,
            "metadata": { "name": name, "uid": object.uid, "resourceVersion": version },
            "status": status,
        }));
        let params = PatchParams::apply(STATUS_MANAGER).force();
        let written = async {
            // The answer contains only the metadata, because node states are large.
            let request = Request::new(kind.path(&self.namespace));
            let request = request.patch_metadata(&format!("{name}/status"), &params, &patch);
            let request = request.map_err(kube::Error::BuildRequest)?;
            self.client
                .request::<PartialObjectMeta<DynamicObject>>(request)
                .await
        };
        let object = format!("{} {}/{name}", kind.kind, self.namespace);
        match self
            .slots
            .call("write the status of", object, written)
            .await
        {
            Ok(written) => {
                let version = written.metadata.resource_version.unwrap_or_default();
                // The caches ignore version 0, because the watch has shown newer ones.
                Ok(Some(version.parse().unwrap_or_default()))
            }
            Err(error) if error.is_outdated() => Ok(None),
            Err(error) => Err(error),
        }
    }
}
