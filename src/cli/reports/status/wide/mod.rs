//! Words the rows of the wide screen, which shows the whole report.

mod components;
mod config;
mod nodes;
mod resources;
mod section;

use serde::Serialize;

use self::{
    components::{CertificateRow, ComponentRow, WebhookRow},
    config::ConditionRow,
    resources::{MachinePoolRow, NetworkRow},
    section::Section,
};
use super::{
    report::{PolicyStatus, StatusReport, StatusVerdict},
    summary::verdict_text,
};
use crate::cli::output::ColoredText;

#[derive(Serialize)]
pub(super) struct WideScreen<'a> {
    verdict: ColoredText,
    time: String,
    config: Section<ConditionRow>,
    /// The lines below the conditions of the config.
    facts: Vec<String>,
    components: Vec<ComponentRow>,
    webhooks: Vec<WebhookRow<'a>>,
    dry_run: Option<String>,
    certificates: Vec<CertificateRow<'a>>,
    /// Each policy with its readiness.
    policies: Section<(&'a PolicyStatus, ColoredText)>,
    /// The first row has the headings, because the columns depend on the nodes.
    nodes: Section<Vec<ColoredText>>,
    pools: Vec<String>,
    waits: Vec<String>,
    networks: Section<NetworkRow<'a>>,
    /// `None` outside of OpenShift.
    machine_pools: Option<Section<MachinePoolRow<'a>>>,
    ending: Vec<ColoredText>,
}

impl<'a> WideScreen<'a> {
    pub(super) fn new(report: &'a StatusReport) -> Self {
        let now = report.observed_at;
        Self {
            verdict: verdict_text(report.verdict),
            time: now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
            config: Section::of(&report.config, |it| config::conditions(it.as_ref())),
            facts: config::facts(report),
            components: report.components.iter().map(ComponentRow::new).collect(),
            webhooks: report
                .webhooks
                .iter()
                .map(|it| WebhookRow::new(it, now))
                .collect(),
            dry_run: report
                .webhook_test
                .as_ref()
                .map(|it| components::dry_run_text(it, now)),
            certificates: report
                .certificates
                .iter()
                .map(|it| CertificateRow::new(it, now))
                .collect(),
            policies: Section::of(&report.policies, |it| resources::policies(it)),
            nodes: Section::of(&report.nodes, |it| nodes::table(it, now)),
            pools: report
                .pool_rows()
                .iter()
                .map(|(label, text)| format!("{label:10} {text}"))
                .collect(),
            waits: nodes::waits(&report.held_nodes),
            networks: Section::of(&report.networks, |it| resources::networks(it)),
            machine_pools: report
                .machine_config_pools
                .as_ref()
                .map(|pools| Section::of(pools, |it| resources::machine_pools(it))),
            ending: ending(report),
        }
    }
}

/// Returns the last lines of a screen without problems.
fn ending(report: &StatusReport) -> Vec<ColoredText> {
    if !report.problems.is_empty() {
        return Vec::new();
    }
    let result = match report.verdict {
        StatusVerdict::Healthy | StatusVerdict::Progressing => {
            ColoredText::good("No problems found.")
        }
        StatusVerdict::Unhealthy => ColoredText::plain(
            "The rollout has failed. For details, run: kubectl sriov rollout status",
        ),
        StatusVerdict::Unknown => {
            ColoredText::warn("Unknown: a problem can be in the parts that are not shown.")
        }
    };
    let mut lines = vec![result];
    if let Some(nodes) = report.nodes.read()
        && let Some(node) = nodes
            .states
            .iter()
            .find(|it| it.sync_status == "InProgress")
    {
        lines.push(ColoredText::plain(format!(
            "Some nodes have not finished. To see why, run: kubectl sriov explain node/{}",
            node.name
        )));
    }
    lines
}
