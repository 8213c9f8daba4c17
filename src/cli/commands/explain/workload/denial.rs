//! Explains why the controller of a workload cannot create its pods.

use k8s_openapi::api::core::v1::Event;

use super::object::Workload;
use crate::{
    cli::input::target::WorkloadKind,
    cli::{
        commands::explain::{
            events::{last_event, read_events},
            explanation::Explanation,
        },
        input::cluster::FactReader,
    },
    k8s::{collection::Collection, event_time::last_seen},
};

const FAILED_CREATE: &str = "FailedCreate";

pub(super) async fn explain(
    reader: &FactReader<'_>,
    workload: &Workload<'_>,
) -> Option<Explanation> {
    if workload.kind == WorkloadKind::Deployment {
        return explain_deployment(reader, workload).await;
    }
    // An Event outlasts its cause.
    if !workload.lacks_pods() && workload.true_condition("Failed").is_none() {
        return None;
    }
    let uid = workload.object["metadata"]["uid"].as_str()?;
    let events = Collection::of::<Event>(Some(workload.namespace));
    let events = read_events(reader, events.with_field("involvedObject.uid", uid)).await;
    let last = |reason| last_event(&events, |it| it.reason.as_deref() == Some(reason));
    let created_at = last("SuccessfulCreate").and_then(last_seen);
    let event = last(FAILED_CREATE).filter(|it| last_seen(it) >= created_at)?;
    Some(describe(
        workload,
        "Event FailedCreate",
        event.message.as_deref()?,
    ))
}

/// The condition shows that a denial lasts, also during an update while the old pods still run. But
/// it keeps the first error, so the cause comes from the Events of the `ReplicaSet`s.
async fn explain_deployment(
    reader: &FactReader<'_>,
    workload: &Workload<'_>,
) -> Option<Explanation> {
    let failure = workload.true_condition("ReplicaFailure")?;
    let first = failure["message"].as_str();
    let first = first.filter(|_| failure["reason"] == FAILED_CREATE)?;
    let fields = format!("involvedObject.kind=ReplicaSet,reason={FAILED_CREATE}");
    let events = Collection::of::<Event>(Some(workload.namespace)).with_fields(fields);
    let events = read_events(reader, events).await;
    let is_own = |it: &Event| {
        it.involved_object
            .name
            .as_ref()
            .is_some_and(|it| workload.has_replica_set(it))
    };
    Some(
        match last_event(&events, is_own).and_then(|it| it.message.as_ref()) {
            Some(last) => describe(workload, "Event FailedCreate", last),
            None => describe(workload, "status.conditions[ReplicaFailure]", first),
        },
    )
}

fn describe(workload: &Workload<'_>, field: &str, message: &str) -> Explanation {
    let cause = message.split_once("denied the request: ");
    let cause = cause.or_else(|| message.split_once(" is forbidden: "));
    let cause = cause.map_or(message, |(_, it)| it);
    let (cause, next) = if message.contains("failed calling webhook") {
        (
            "a webhook does not answer".to_owned(),
            "kubectl sriov status".to_owned(),
        )
    } else if cause.starts_with("exceeded quota: ") {
        (
            format!("{cause}. Raise the quota, or stop other pods of the namespace."),
            format!("kubectl -n {} describe resourcequota", workload.namespace),
        )
    } else {
        (cause.to_owned(), workload.describe_command())
    };
    let text = format!("The API server denies the pods: {cause}");
    Explanation::problem(&text, workload.evidence(field, message), next)
}
