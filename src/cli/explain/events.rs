//! Finds the Event that says why something does not happen.

use k8s_openapi::api::core::v1::Event;

use crate::{cli::readable::Readable, k8s::event_time::last_seen};

/// Returns the last Event for which `is_wanted` returns true.
pub(crate) fn last_event(
    events: &Readable<Vec<Event>>,
    is_wanted: impl Fn(&Event) -> bool,
) -> Option<&Event> {
    let events = events.read()?.iter().filter(|event| is_wanted(event));
    events.max_by_key(|event| last_seen(event))
}
