//! Finds the Event that says why something does not happen.

use k8s_openapi::api::core::v1::{Event, ObjectReference};
use kube::api::ObjectMeta;
use serde::Deserialize;

use super::explanation::MAX_MESSAGE;
use crate::{
    base::text::shorten,
    cli::input::cluster::{FactReader, Readable},
    k8s::{collection::Collection, event_time::last_seen},
};

/// The parts of an Event that explanations need. Users and nodes can create Events of a megabyte.
#[derive(Deserialize)]
#[serde(from = "Event")]
struct ShortEvent(Event);

impl From<Event> for ShortEvent {
    fn from(event: Event) -> Self {
        let short =
            |text: Option<String>| text.map(|text| shorten(&text, MAX_MESSAGE).into_owned());
        Self(Event {
            metadata: ObjectMeta {
                name: event.metadata.name,
                creation_timestamp: event.metadata.creation_timestamp,
                ..ObjectMeta::default()
            },
            involved_object: ObjectReference {
                name: short(event.involved_object.name),
                ..ObjectReference::default()
            },
            type_: short(event.type_),
            reason: short(event.reason),
            message: short(event.message),
            event_time: event.event_time,
            last_timestamp: event.last_timestamp,
            series: event.series,
            count: event.count,
            ..Event::default()
        })
    }
}

/// Reads the first Events of a collection.
pub(crate) async fn read_events(
    reader: &FactReader<'_>,
    events: Collection,
) -> Readable<Vec<Event>> {
    let events = reader.list_first::<ShortEvent>(events).await;
    events.map(|events| events.into_iter().map(|event| event.0).collect())
}

/// Returns the last Event for which `is_wanted` returns true.
pub(crate) fn last_event(
    events: &Readable<Vec<Event>>,
    is_wanted: impl Fn(&Event) -> bool,
) -> Option<&Event> {
    let events = events.read()?.iter().filter(|event| is_wanted(event));
    events.max_by_key(|event| last_seen(event))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_large_event_is_shortened() {
        let large = "x".repeat(100_000);
        let time = "2026-01-01T00:00:00Z";
        let event = json!({"metadata": {"annotations": {"a": large}}, "message": large, "action": large, "lastTimestamp": time});
        let ShortEvent(event) = serde_json::from_value(event).unwrap();
        assert!(json!(event).to_string().len() < 2 * MAX_MESSAGE);
        assert_eq!(last_seen(&event), time.parse().ok());
    }
}
