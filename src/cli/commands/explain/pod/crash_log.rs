//! Finds the log of a container whose program has crashed.

use k8s_openapi::api::core::v1::{ContainerStateTerminated, ContainerStatus};

use super::facts::PodFacts;
use crate::{base::names::check_dns_label, k8s::pod::container_statuses};

/// The reasons for the end of a container whose log lacks the cause, because the program has not
/// started, or because the node has rebooted.
const UNLOGGED_ENDS: [&str; 4] = [
    "StartError",
    "ContainerCannotRun",
    "Unknown",
    "ContainerStatusUnknown",
];

/// Returns the command that prints the log of the first crashed container.
pub(super) fn command(facts: &PodFacts) -> Option<String> {
    let mut containers = facts.pod.status.iter().flat_map(container_statuses);
    containers.find_map(|container| {
        let (name, flag) = (&container.name, flag_for_crashed_run(container)?);
        // The node writes this name, and the user copies the command into a shell.
        check_dns_label(name).ok()?;
        Some(facts.kubectl(&format!("logs {} -c {name}{flag}", facts.name)))
    })
}

/// Returns the flag of `kubectl logs` that selects the crashed run, or `None` without such a run.
fn flag_for_crashed_run(container: &ContainerStatus) -> Option<&'static str> {
    let is_logged = |end: &ContainerStateTerminated| {
        !UNLOGGED_ENDS.contains(&end.reason.as_deref().unwrap_or_default())
    };
    let state = container.state.as_ref()?;
    if let Some(end) = &state.terminated {
        return (end.exit_code != 0 && is_logged(end)).then_some("");
    }
    let last = container
        .last_state
        .as_ref()
        .and_then(|it| it.terminated.as_ref());
    let is_looping = state.waiting.as_ref()?.reason.as_deref() == Some("CrashLoopBackOff");
    (is_looping && last.is_none_or(is_logged)).then_some(" --previous")
}
