//! Finds the Event that says why something does not happen.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;

use crate::cli::readable::Readable;

/// Returns the last Event for which `is_wanted` returns true.
pub(crate) fn last_event(
    events: &Readable<Vec<Event>>,
    is_wanted: impl Fn(&Event) -> bool,
) -> Option<&Event> {
    let events = events.read()?.iter().filter(|event| is_wanted(event));
    events.max_by_key(|event| time_of(event))
}

/// Returns when an Event happened. The kubelet counts repeated Events in one object.
fn time_of(event: &Event) -> Option<Timestamp> {
    let event_time = event.event_time.as_ref().map(|time| time.0);
    let last = event.last_timestamp.as_ref().map(|time| time.0);
    let created = event.metadata.creation_timestamp.as_ref();
    event_time.or(last).or(created.map(|created| created.0))
}
