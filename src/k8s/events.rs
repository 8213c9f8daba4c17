//! Publishes Events about objects. A task sends them, so that a slow API server delays no
//! reconcile.
//!
//! ```text
//! events.publish(&object, Reason::DriftRepaired, "Service a was deleted and is repaired");   // it has just happened
//! events.publish_once(&object, Reason::DrainBlocked, &note);                                  // the cause lasts
//! events.publish_current(&object, Reason::UnknownFeatureGate, &notes);                            // only these causes last
//! ```
//!
//! Call the last two at each reconcile: they publish a note once.
//!
//! To add a reason: add a line to the table [`Reason`].

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use k8s_openapi::{
    api::{core::v1::ObjectReference, events::v1::Event},
    apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta},
};
use kube::{Api, Client, api::PostParams};
use parking_lot::Mutex;
use tokio::{sync::mpsc, time::Instant};
use tracing::warn;

use super::call::{CallError, call_within};
use crate::{
    api::event_reason::Reason,
    base::{
        text::{escape_control, shorten},
        time,
    },
};

/// The number of Events that can wait to be sent. Further Events are dropped.
const QUEUE: usize = 128;
const CREATE_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest `note` that the API server accepts, in bytes.
const MAX_NOTE: usize = 1024;
/// The longest `reportingInstance` that the API server accepts, in bytes.
const MAX_INSTANCE: usize = 128;
/// The longest name of an object in the name of an Event, which also contains the time.
const MAX_NAME_PREFIX: usize = 230;
const CONTROLLER: &str = "sriov-operator";
/// The time after which a note that still holds is published again. The API server deletes an Event
/// after an hour.
const REPEAT_AFTER: Duration = Duration::from_mins(50);
/// The number of different notes about one object that are published for one reason. Thousands of
/// nodes can have the same problem.
const MAX_NOTES: usize = 50;
/// The number of objects that are remembered. If there are more, notes are published again.
const MAX_OBJECTS: usize = 10_000;

/// Publishes Events. Clones share the queue and the published notes.
#[derive(Clone, Debug)]
pub(crate) struct Events {
    queue: mpsc::Sender<Event>,
    dropped: Arc<AtomicU64>,
    instance: Arc<str>,
    recorded: Arc<Mutex<HashMap<EventTopic, PublishedNotes>>>,
}

/// The [`identity`] of an object, and the reason of its Events.
type EventTopic = (String, Reason);
/// The notes that still apply, each with the time when it was published.
type PublishedNotes = HashMap<String, Instant>;

/// Too many Events wait to be sent.
struct EventQueueFull;

impl Events {
    /// Creates the publisher, and the task that sends the Events. The task ends with the last
    /// publisher. `instance` is the name of this replica.
    pub(crate) fn new(
        client: Client,
        instance: &str,
    ) -> (Self, impl Future<Output = ()> + Send + use<>) {
        let (queue, mut waiting) = mpsc::channel::<Event>(QUEUE);
        let dropped = Arc::new(AtomicU64::new(0));
        let events = Self {
            queue,
            dropped: Arc::clone(&dropped),
            instance: shorten(instance, MAX_INSTANCE).into(),
            recorded: Arc::default(),
        };
        let send = async move {
            while let Some(event) = waiting.recv().await {
                if let Err(error) = create(&client, &event).await {
                    let reason = &event.reason;
                    let note = &event.note;
                    warn!(reason, note, %error, "failed to publish an Event");
                }
                let count = dropped.swap(0, Ordering::Relaxed);
                if count > 0 {
                    warn!(count, "dropped Events, because too many were waiting");
                }
            }
        };
        (events, send)
    }

    /// Publishes something that has just happened to an object.
    pub(crate) fn publish(&self, object: &ObjectReference, reason: Reason, note: &str) {
        let _ = self.try_publish(object, reason, note);
    }

    /// Queues an Event. If too many are waiting, drops and counts the Event.
    fn try_publish(
        &self,
        object: &ObjectReference,
        reason: Reason,
        note: &str,
    ) -> Result<(), EventQueueFull> {
        let [name, type_, action] = reason.fields();
        let now = time::now();
        let about = object.name.as_deref().unwrap_or(CONTROLLER);
        let about = about.get(..MAX_NAME_PREFIX).unwrap_or(about);
        let about = about.trim_end_matches(['-', '.']);
        let event = Event {
            metadata: ObjectMeta {
                name: Some(format!("{about}.{:x}", now.as_nanosecond())),
                namespace: object.namespace.clone(),
                ..ObjectMeta::default()
            },
            action: Some(action.into()),
            event_time: Some(MicroTime(now)),
            // Notes contain texts of users, and clients such as kubectl print them as they are.
            note: Some(shorten(&escape_control(note), MAX_NOTE).into_owned()),
            reason: Some(name.into()),
            regarding: Some(object.clone()),
            reporting_controller: Some(CONTROLLER.into()),
            reporting_instance: Some(self.instance.to_string()),
            type_: Some(type_.into()),
            ..Event::default()
        };
        self.queue.try_send(event).map_err(|_| {
            self.dropped.fetch_add(1, Ordering::Relaxed);
            EventQueueFull
        })
    }

    /// Publishes a lasting state of an object, unless it is published already.
    pub(crate) fn publish_once(&self, object: &ObjectReference, reason: Reason, note: &str) {
        self.publish_new(object, reason, &[note], false);
    }

    /// Publishes those notes that the last call for this object and reason did not have. `notes`
    /// are all that apply now, so that a note that ends and begins again is published again.
    pub(crate) fn publish_current(
        &self,
        object: &ObjectReference,
        reason: Reason,
        notes: &[impl AsRef<str>],
    ) {
        self.publish_new(object, reason, notes, true);
    }

    fn publish_new(
        &self,
        object: &ObjectReference,
        reason: Reason,
        notes: &[impl AsRef<str>],
        are_all: bool,
    ) {
        let now = Instant::now();
        let mut recorded = self.recorded.lock();
        if recorded.len() >= MAX_OBJECTS {
            recorded.clear();
        }
        let known = recorded.entry((identity(object), reason));
        if notes.is_empty() {
            if let (Entry::Occupied(known), true) = (known, are_all) {
                known.remove();
            }
            return;
        }
        let known = known.or_default();
        known.retain(|note, since| {
            let applies = !are_all || notes.iter().any(|current| current.as_ref() == note);
            applies && now.duration_since(*since) < REPEAT_AFTER
        });
        for note in notes.iter().map(AsRef::as_ref) {
            let is_new = known.len() < MAX_NOTES && !known.contains_key(note);
            if is_new && self.try_publish(object, reason, note).is_ok() {
                known.insert(note.to_owned(), now);
            }
        }
    }
}

/// Returns the kind, namespace, name and uid of an object as one text.
fn identity(object: &ObjectReference) -> String {
    let part = |part: &Option<String>| part.clone().unwrap_or_default();
    let parts = [&object.kind, &object.namespace, &object.name, &object.uid];
    parts.map(part).join("/")
}

async fn create(client: &Client, event: &Event) -> Result<(), CallError> {
    let namespace = event.metadata.namespace.as_deref().unwrap_or_default();
    let events: Api<Event> = Api::namespaced(client.clone(), namespace);
    let params = PostParams::default();
    let created = events.create(&params, event);
    let created = call_within(CREATE_TIMEOUT, "create", "an Event", created).await;
    created.map(drop)
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;
    use crate::testing::fake_api::FakeApi;

    fn object(uid: &str) -> ObjectReference {
        ObjectReference {
            namespace: Some("sriov".into()),
            name: Some("default".into()),
            uid: Some(uid.into()),
            ..ObjectReference::default()
        }
    }

    /// A publisher whose Events nobody sends.
    fn unsent() -> (Events, mpsc::Receiver<Event>) {
        let (queue, waiting) = mpsc::channel(QUEUE);
        let events = Events {
            queue,
            dropped: Arc::default(),
            instance: "pod".into(),
            recorded: Arc::default(),
        };
        (events, waiting)
    }

    fn notes(waiting: &mut mpsc::Receiver<Event>) -> Vec<String> {
        let events = std::iter::from_fn(|| waiting.try_recv().ok());
        events.filter_map(|event| event.note).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn events_that_do_not_fit_into_the_queue_are_dropped_and_later_ones_are_sent() {
        let api = FakeApi::default();
        api.set_silent(true);
        let (events, send) = Events::new(api.client(), "pod");
        let sending = tokio::spawn(send);
        let record =
            |note: usize| events.publish(&object("u"), Reason::DriftRepaired, &note.to_string());
        (0..QUEUE + 10).for_each(record);
        assert_eq!(events.dropped.load(Ordering::Relaxed), 10);
        // The request that has no answer ends.
        sleep(CREATE_TIMEOUT).await;
        api.set_silent(false);
        sleep(CREATE_TIMEOUT).await;
        assert_eq!(events.dropped.load(Ordering::Relaxed), 0, "it was logged");
        let sent = api.requests("POST").len();
        assert!(sent >= QUEUE - 2, "{sent} were sent");
        record(QUEUE * 2);
        sleep(Duration::from_secs(1)).await;
        assert_eq!(api.requests("POST").len(), sent + 1);
        drop(events);
        sending.await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_lasting_note_is_published_once_until_its_event_is_deleted() {
        let (events, mut waiting) = unsent();
        let blocked = |uid| events.publish_once(&object(uid), Reason::DrainBlocked, "a budget");
        (0..3).for_each(|_| blocked("u"));
        assert_eq!(notes(&mut waiting), ["a budget"]);
        blocked("v");
        assert_eq!(notes(&mut waiting), ["a budget"], "this is another object");
        sleep(REPEAT_AFTER).await;
        blocked("u");
        assert_eq!(notes(&mut waiting), ["a budget"]);
        for node in 0..MAX_NOTES * 2 {
            events.publish_once(&object("p"), Reason::PolicyConflict, &node.to_string());
        }
        assert_eq!(notes(&mut waiting).len(), MAX_NOTES);
    }

    #[tokio::test]
    async fn a_dropped_note_does_not_count_as_published() {
        let (events, mut waiting) = unsent();
        (0..QUEUE).for_each(|_| events.publish(&object("u"), Reason::DrainStarted, "other"));
        let blocked = || events.publish_once(&object("u"), Reason::DrainBlocked, "a budget");
        blocked();
        assert_eq!(notes(&mut waiting).len(), QUEUE);
        blocked();
        assert_eq!(notes(&mut waiting), ["a budget"]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_note_that_ends_and_begins_again_is_published_again() {
        let (events, mut waiting) = unsent();
        for (current, recorded) in [
            (&["a", "b"][..], &["a", "b"][..]),
            (&["b", "a"], &[]),
            (&["b", "c"], &["c"]),
            (&["a"], &["a"]),
            (&[], &[]),
            (&["a"], &["a"]),
        ] {
            events.publish_current(&object("u"), Reason::UnknownFeatureGate, current);
            assert_eq!(notes(&mut waiting), recorded, "{current:?}");
        }
    }

    #[tokio::test]
    async fn an_event_has_the_fields_that_the_api_server_accepts() {
        let (events, mut waiting) = unsent();
        let note = format!("belongs to \u{1b}[2J\nforged {}", "é".repeat(700));
        events.publish(&object("u"), Reason::DrainEnded, &note);
        let event = waiting.try_recv().unwrap();
        let note = event.note.unwrap();
        assert!(
            note.starts_with("belongs to \\u001b[2J\\nforged é"),
            "{note}"
        );
        assert!(note.len() <= MAX_NOTE);
        let fields = [event.reason, event.type_, event.action].map(Option::unwrap);
        assert_eq!(fields, ["DrainEnded", "Normal", "CompleteDrain"]);
    }

    #[test]
    fn an_object_with_the_longest_name_gets_events() {
        let (events, mut waiting) = unsent();
        let mut object = object("u");
        object.name = Some("a-".repeat(126) + "a");
        events.publish(&object, Reason::DriftRepaired, "note");
        let name = waiting.try_recv().unwrap().metadata.name.unwrap();
        assert!(
            crate::base::names::check_dns_subdomain(&name).is_ok(),
            "{name}"
        );
    }
}
