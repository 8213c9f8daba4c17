//! Writes the status of node states, policies and pools by server-side apply, and reads the Events
//! about reboots.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;
use kube::Client;
use serde_json::Value;

use crate::{
    base::{json_scan::decode_limited, object::Cached},
    controllers::{
        ControllerContext,
        writes::calls::{NODE_STATE, ResourceRef},
    },
    k8s::{
        apply::Kind,
        call::{CALL_TIMEOUT, CallError as Error, CallSlots, limit_time},
        collection::Collection,
        event_time::occurrences,
    },
    rules::{node::config_daemon::failures::REBOOT_EVENT, rollout::conditions::STATUS_MANAGER},
};

/// The number of writes that run at the same time. The specs of node states are more urgent.
const CONCURRENT_WRITES: usize = 2;

/// The most Events that are read about one node, and the number in memory at the same time. A
/// compromised node can create large ones.
const MAX_EVENTS: usize = 40;
const EVENTS_PER_PAGE: u32 = 4;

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
        let selector = format!(
            "involvedObject.kind={},involvedObject.name={node},reason={REBOOT_EVENT}",
            NODE_STATE.kind
        );
        let events = Collection::of::<Event>(Some(&self.namespace)).with_fields(selector);
        let mut found = Vec::new();
        let events = events.only_first(MAX_EVENTS, EVENTS_PER_PAGE);
        let listed = events.list(&self.client, |page| {
            let events = page
                .iter()
                .filter_map(|event| decode_limited(&event.text).ok());
            found.extend(events.map(|event: Event| occurrences(&event)));
        });
        limit_time(CALL_TIMEOUT, "list the Events of", node, listed).await?;
        Ok(found)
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
