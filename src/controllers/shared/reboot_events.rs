//! Reads the Events that a config daemon records before each reboot.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;
use kube::Client;

use crate::{
    base::json_scan::decode_limited,
    controllers::writes::calls::NODE_STATE,
    k8s::{
        call::{CALL_TIMEOUT, CallError as Error, limit_time},
        collection::Collection,
        event_time::occurrences,
    },
    rules::node::config_daemon::failures::REBOOT_EVENT,
};

/// The most Events that are read about one node, and the number in memory at the same time. A
/// compromised node can create large ones.
const MAX_EVENTS: usize = 40;
const EVENTS_PER_PAGE: u32 = 4;

/// Returns the last time and the count of each such Event about a node.
pub(crate) async fn read_reboot_events(
    client: &Client,
    namespace: &str,
    node: &str,
) -> Result<Vec<(Option<Timestamp>, u32)>, Error> {
    let selector = format!(
        "involvedObject.kind={},involvedObject.name={node},reason={REBOOT_EVENT}",
        NODE_STATE.kind
    );
    let events = Collection::of::<Event>(Some(namespace)).with_fields(selector);
    let mut found = Vec::new();
    let events = events.only_first(MAX_EVENTS).in_pages_of(EVENTS_PER_PAGE);
    let listed = events.list(client, |page| {
        let events = page
            .iter()
            .filter_map(|event| decode_limited(&event.text).ok());
        found.extend(events.map(|event: Event| occurrences(&event)));
    });
    limit_time(CALL_TIMEOUT, "list the Events of", node, listed).await?;
    Ok(found)
}
