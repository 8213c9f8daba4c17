//! Explains why the controller of a workload cannot create its pods.

use k8s_openapi::api::core::v1::Event;

use super::object::{Workload, WorkloadKind};
use crate::{
    cli::{
        commands::explain::{
            events::{last_event, read_events},
            explanation::Explanation,
        },
        input::cluster::FactReader,
    },
    k8s::collection::Collection,
};

const FAILED_CREATE: &str = "FailedCreate";

pub(super) async fn explain(
    reader: &FactReader<'_>,
    workload: &Workload<'_>,
) -> Option<Explanation> {
    // The Events of a Deployment are about its ReplicaSets. Its condition also shows a denial
    // during an update, while the old pods still run.
    if workload.kind == WorkloadKind::Deployment {
        let failure = workload.true_condition("ReplicaFailure")?;
        let message = failure["message"]
            .as_str()
            .filter(|_| failure["reason"] == FAILED_CREATE)?;
        return Some(describe(
            workload,
            "status.conditions[ReplicaFailure]",
            message,
        ));
    }
    // An Event outlasts its cause.
    if !workload.lacks_pods() && workload.true_condition("Failed").is_none() {
        return None;
    }
    let uid = workload.object["metadata"]["uid"].as_str()?;
    let events = Collection::of::<Event>(Some(workload.namespace));
    let events = read_events(reader, events.with_field("involvedObject.uid", uid)).await;
    let event = last_event(&events, |it| it.reason.as_deref() == Some(FAILED_CREATE))?;
    Some(describe(
        workload,
        "Event FailedCreate",
        event.message.as_deref()?,
    ))
}

fn describe(workload: &Workload<'_>, field: &str, message: &str) -> Explanation {
    let (cause, next) = if message.contains("failed calling webhook") {
        (
            "a webhook does not answer",
            "kubectl sriov status".to_owned(),
        )
    } else {
        let cause = message.split_once("denied the request: ");
        let cause = cause.or_else(|| message.split_once(" is forbidden: "));
        (
            cause.map_or(message, |(_, it)| it),
            workload.describe_command(),
        )
    };
    let text = format!("The API server denies the pods: {cause}");
    Explanation::problem(&text, workload.evidence(field, message), next)
}
