//! The time of an Event, which each component writes into other fields.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;

/// Returns when an Event happened last. One object can count repeated Events.
pub(crate) fn last_seen(event: &Event) -> Option<Timestamp> {
    let repeated = event
        .series
        .as_ref()
        .and_then(|series| series.last_observed_time.as_ref());
    let precise = repeated.or(event.event_time.as_ref()).map(|time| time.0);
    let last = event.last_timestamp.as_ref().map(|time| time.0);
    let created = event.metadata.creation_timestamp.as_ref();
    precise.max(last).or(created.map(|created| created.0))
}

/// Returns when an Event happened last, and how often.
pub(crate) fn occurrences(event: &Event) -> (Option<Timestamp>, u32) {
    let repeated = event.series.as_ref().and_then(|series| series.count);
    let count = repeated
        .max(event.count)
        .and_then(|count| u32::try_from(count).ok());
    (last_seen(event), count.unwrap_or_default().max(1))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_last_repetition_counts() {
        let first = "2026-01-01T00:00:00Z";
        let last = "2026-01-02T00:00:00Z";
        for event in [
            json!({ "metadata": { "creationTimestamp": last } }),
            json!({ "metadata": {}, "eventTime": first, "lastTimestamp": last }),
            json!({ "metadata": {}, "eventTime": first, "series": { "lastObservedTime": last } }),
        ] {
            let seen = last_seen(&serde_json::from_value(event.clone()).unwrap());
            assert_eq!(seen, last.parse().ok(), "{event}");
        }
    }
}
