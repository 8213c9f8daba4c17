//! Words the lines about the config, the leader and the protection of the operator.

use serde::Serialize;

use super::section::{Section, join_or, not_shown};
use crate::cli::{
    input::cluster::Readable,
    output::ColoredText,
    reports::status::{
        report::{ConditionStatus, ConfigStatus, StatusReport},
        summary::{PAUSED, distance},
        webhooks::WebhookAccess,
    },
};

const LABEL_WIDTH: usize = 10;

#[derive(Serialize)]
pub(super) struct ConditionRow {
    label: String,
    status: ColoredText,
    details: String,
}

pub(super) fn conditions(config: Option<&ConfigStatus>) -> Section<ConditionRow> {
    let Some(config) = config else {
        return Section::counted(Vec::new());
    };
    let mut summary = format!(
        "SriovOperatorConfig default, generation {}, log level {}",
        config.generation.unwrap_or_default(),
        config.log_level
    );
    if let Some(since) = config.deleting_since {
        summary = format!("{summary}, being deleted since {since}");
    }
    Section {
        summary,
        rows: config.conditions.iter().map(condition_row).collect(),
    }
}

fn condition_row(condition: &ConditionStatus) -> ConditionRow {
    let is_true = condition.status == "True";
    let should_be_true = condition.type_ == "Ready";
    let status = if condition.type_ == "Draining" {
        ColoredText::plain(&condition.status)
    } else if is_true == should_be_true {
        ColoredText::good(&condition.status)
    } else {
        ColoredText::bad(&condition.status)
    };
    let mut details = format!("since {}", condition.since);
    if !condition.current {
        details = format!("(of an earlier generation) {details}");
    }
    if !condition.message.is_empty() {
        details = format!("{details}: {}", condition.message);
    }
    ConditionRow {
        label: format!("{:<LABEL_WIDTH$}", condition.type_),
        status,
        details,
    }
}

/// Returns the lines below the conditions, each with its label.
pub(super) fn facts(report: &StatusReport) -> Vec<String> {
    let mut lines = Vec::new();
    let mut add = |label: &str, text: &str| lines.push(format!("{label:<LABEL_WIDTH$} {text}"));
    if let Readable::Read(Some(config)) = &report.config {
        let on = gate_names(config, true);
        let off = gate_names(config, false);
        add("Gates", &format!("on: {on}; off: {off}"));
        if config.is_paused {
            add("Rollout", PAUSED);
        }
    }
    add("Leader", &leader_text(report));
    match &report.webhook_access {
        Readable::Read(None) => {}
        Readable::Read(Some(access)) => add("Access", access_text(*access)),
        Readable::Unreadable(unreadable) => add("Access", &not_shown(unreadable)),
    }
    if report.replicas_on_every_node == Some(true) {
        add(
            "Replicas",
            "every node can get a replica, and with it the token of the operator: \
             set operator.nodeSelector of the chart",
        );
    }
    if let Some(reason) = report.missing_admission_policies.reason() {
        add("ValidatingAdmissionPolicies", &not_shown(reason));
    }
    lines
}

/// Returns the names of the feature gates that are on, or off.
fn gate_names(config: &ConfigStatus, is_on: bool) -> String {
    let names = config
        .gates
        .iter()
        .filter(|(_, state)| **state == is_on)
        .map(|(name, _)| (*name).to_owned());
    join_or(names, ", ", "none")
}

fn leader_text(report: &StatusReport) -> String {
    match &report.leader {
        Readable::Read(Some(leader)) if leader.in_force => {
            let age = match leader.stored_at.or(leader.renewed) {
                Some(renewed) => distance(renewed, report.observed_at),
                None => "-".to_owned(),
            };
            format!("{}, renewed {age} ago", leader.holder)
        }
        Readable::Read(_) => "none".to_owned(),
        Readable::Unreadable(unreadable) => not_shown(unreadable),
    }
}

fn access_text(access: WebhookAccess) -> &'static str {
    match access {
        WebhookAccess::Limited => "a NetworkPolicy limits who can connect to the webhooks",
        WebhookAccess::HostNetwork => {
            "the webhooks use the host network: \
             only the firewall of the nodes can limit who connects to them"
        }
        WebhookAccess::Everyone => {
            "every pod can connect to the webhooks: set networkPolicy.webhookClients of the chart"
        }
    }
}
