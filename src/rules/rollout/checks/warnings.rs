//! The checks for a node that looks fine, but needs a step.

use jiff::Timestamp;

use super::{
    facts::CheckedNode,
    finding::{Finding, Severity},
    problems::STATE,
};
use crate::{
    api::KEEP_STATE_UNTIL,
    base::{field_error::annotation_path, time::expiry_text},
    rules::{
        model::supported_nics::CONFIG_MAP, node::config_daemon::unlisted_models,
        rollout::change::timed_wait::TimedWait,
    },
};

/// Announces the wait at whose end a node changes.
pub(super) fn find_timed_wait(it: &CheckedNode<'_>) -> Vec<Finding> {
    if it.command.has_node != Some(true) || it.state.written.keep_until.is_some() {
        return Vec::new();
    }
    let of_name =
        || TimedWait::of_lost_name(it.node, it.state).filter(|_| it.command.has_lost_name);
    let wait = TimedWait::find(it.node, it.state).or_else(of_name);
    Vec::from_iter(wait.map(|wait| announce(it.name, wait, it.now)))
}

/// Returns the finding about the wait of a node.
pub(crate) fn announce(node: &str, wait: TimedWait, now: Timestamp) -> Finding {
    let TimedWait { cause, end } = wait;
    let headline = format!("{cause}, the node can drain and lose VFs");
    let when = end.text(now);
    Finding {
        severity: Severity::Warning,
        subject: node.into(),
        end: Some(end),
        text: format!("The node waits, because {headline} {when}."),
        evidence: (STATE, "the earliest end of the wait".into(), when),
        headline,
        ..Finding::default()
    }
}

/// Finds the NICs that a policy selects only by an old name.
pub(super) fn find_renamed_nics(it: &CheckedNode<'_>) -> Vec<Finding> {
    const REMEDY: &str = "add the new name to pfNames of the policy, because a new server with \
        that name would get no VFs";
    let renames = it.state.details.renames.iter();
    let findings = renames.filter(|it| it.is_unlisted).map(|rename| {
        let fact = format!("{} is now {}", rename.old, rename.new);
        Finding {
            severity: Severity::Warning,
            headline: "NICs keep their VFs under a new name:".into(),
            subject: format!("{} ({fact})", it.name),
            text: format!("The NIC {fact}, and keeps its VFs. Now {REMEDY}."),
            evidence: (
                STATE,
                "status.interfaces[*].name".into(),
                rename.new.to_string(),
            ),
            remedy: Some(REMEDY.into()),
            inspect: Some(format!("kubectl sriov nics {}", it.name)),
            ..Finding::default()
        }
    });
    findings.collect()
}

/// Finds the NICs that have VFs of a policy, but have left the list of supported NICs. They work
/// until their config daemon restarts, which can be weeks later.
pub(super) fn find_unlisted_nics(it: &CheckedNode<'_>) -> Vec<Finding> {
    const REMEDY: &str =
        "add the NIC to the chart value supportedExtraNICs, or with OLM to that ConfigMap";
    let Some(ids) = it.command.supported else {
        return Vec::new();
    };
    let configured = it
        .state
        .nics
        .iter()
        .filter(|nic| it.state.written.nics.wants_vfs_of(nic));
    let unlisted = configured.flat_map(|nic| unlisted_models(ids, [(it.name, nic)]));
    let findings = unlisted.map(|(model, nic)| {
        let effect = format!(
            "ConfigMap {CONFIG_MAP} lacks the NIC {model}, so after the next start of the config \
             daemon, pods get no VFs from"
        );
        let subject = nic.join(", ");
        Finding {
            severity: Severity::Warning,
            headline: format!("the {effect}"),
            text: format!("The {effect} {subject}. Before that start, {REMEDY}."),
            subject,
            evidence: (STATE, "status.interfaces[*].deviceID".into(), model),
            remedy: Some(format!("before a config daemon restarts, {REMEDY}")),
            inspect: Some(format!(
                "kubectl -n {} get configmap {CONFIG_MAP} -o yaml",
                it.command.namespace
            )),
            ..Finding::default()
        }
    });
    findings.collect()
}

/// Finds a node state that has outlasted its Node.
pub(super) fn find_deleted_node(it: &CheckedNode<'_>) -> Vec<Finding> {
    let until = it.state.written.keep_until.as_deref();
    if it.command.has_node != Some(false) {
        return Vec::new();
    }
    let end = until.and_then(|until| until.parse().ok());
    let when = end.map_or_else(|| "later".to_owned(), |end| expiry_text(end, it.now));
    let fix = format!(
        "kubectl -n {} delete sriovnetworknodestate {}",
        it.command.namespace, it.name
    );
    vec![Finding {
        severity: Severity::Warning,
        headline: "Nodes are deleted, and their node states expire:".into(),
        subject: format!("{} {when}", it.name),
        text: format!(
            "The Node is deleted, and its node state expires {when}. Until then, a server that \
             joins under this name gets the same settings. If the server does not return, you can \
             delete the node state now."
        ),
        evidence: (
            STATE,
            annotation_path(KEEP_STATE_UNTIL),
            until.unwrap_or("missing").into(),
        ),
        remedy: Some(format!("if the server does not return: {fix}")),
        fix: Some(fix),
        ..Finding::default()
    }]
}
