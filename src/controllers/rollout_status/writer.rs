//! Writes the status of node states, policies and pools by server-side apply, and reads the Events
//! about reboots.

use jiff::Timestamp;
use kube::Client;
use serde_json::Value;

use crate::{
    base::object::Cached,
    controllers::{
        ControllerContext, shared::reboot_events::read_reboot_events, writes::calls::ResourceRef,
    },
    k8s::{
        apply::Kind,
        call::{CallError as Error, CallSlots},
    },
    rules::rollout::conditions::{ConditionKind, STATUS_MANAGER},
};

/// The number of writes that run at the same time. The specs of node states are more urgent.
const CONCURRENT_WRITES: usize = 2;

/// Sends the requests of the controller.
pub(super) struct RolloutStatusWriter {
    client: Client,
    slots: CallSlots,
    namespace: String,
}

impl RolloutStatusWriter {
    pub(super) fn new(context: &ControllerContext) -> Self {
        Self {
            client: context.client.clone(),
            slots: CallSlots::new(CONCURRENT_WRITES),
            namespace: context.caches.namespace().to_owned(),
        }
    }

    /// Returns the last time and the count of each Event that the config daemon of a node has
    /// recorded before a reboot.
    pub(super) async fn read_reboot_events(
        &self,
        node: &str,
    ) -> Result<Vec<(Option<Timestamp>, u32)>, Error> {
        read_reboot_events(&self.client, &self.namespace, node).await
    }

    /// Removes conditions of other field managers from an object, and returns its new version.
    /// A forced apply would leave them the fields with equal values, and a later apply would fail.
    pub(super) async fn remove_conditions<T>(
        &self,
        kind: &Kind,
        name: &str,
        object: &Cached<T>,
        conditions: &[(ConditionKind, usize)],
    ) -> Result<Option<u64>, Error> {
        let resource = ResourceRef::new(*kind, &self.namespace, name, &object.uid);
        let conditions = conditions.iter().map(|(kind, index)| (kind.name(), *index));
        resource
            .remove_conditions(
                &self.client,
                &self.slots,
                STATUS_MANAGER,
                conditions,
                object.version,
            )
            .await
    }

    /// Applies the status of an object, and returns the new version of the object.
    ///
    /// The write applies only to the version that the operator read, because another field manager
    /// may have written a condition since. Then the result is `None`, and the watch triggers the
    /// next reconcile.
    pub(super) async fn apply<T>(
        &self,
        kind: &Kind,
        name: &str,
        object: &Cached<T>,
        status: Value,
    ) -> Result<Option<u64>, Error> {
        let resource = ResourceRef::new(*kind, &self.namespace, name, &object.uid);
        let written = resource.write_status_of_version(
            &self.client,
            &self.slots,
            STATUS_MANAGER,
            status,
            object.version,
        );
        written.await
    }
}
