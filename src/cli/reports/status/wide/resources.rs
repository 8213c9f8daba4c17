//! Words the rows of the policies, the networks and the MachineConfigPools.

use serde::Serialize;

use super::section::{Section, not_shown};
use crate::cli::{
    input::cluster::Readable,
    output::ColoredText,
    reports::status::{
        machine_pools::MachinePoolStatus, networks::NetworkStatus, report::PolicyStatus,
    },
};

#[derive(Serialize)]
pub(super) struct NetworkRow<'a> {
    name: String,
    resource: &'a str,
    definitions: String,
    ready: ColoredText,
    /// The uncolored end of the cell `ready`.
    cause: String,
}

#[derive(Serialize)]
pub(super) struct MachinePoolRow<'a> {
    name: &'a str,
    paused: &'static str,
    offload: String,
}

pub(super) fn policies(policies: &[PolicyStatus]) -> Section<(&PolicyStatus, ColoredText)> {
    let rows = policies
        .iter()
        .map(|policy| (policy, ready_text(&policy.ready, "-")))
        .collect();
    Section::counted(rows)
}

/// Colors the status of a condition `Ready`, or returns `fallback` without a status.
fn ready_text(status: &str, fallback: &str) -> ColoredText {
    match status {
        "" => ColoredText::plain(fallback),
        "True" => ColoredText::good(status),
        _ => ColoredText::bad(status),
    }
}

/// Returns the table of the networks. Those that are not ready come first.
pub(super) fn networks(networks: &[NetworkStatus]) -> Section<NetworkRow<'_>> {
    let mut networks: Vec<&NetworkStatus> = networks.iter().collect();
    networks.sort_by_key(|network| network.ready == "True");
    Section::counted(networks.into_iter().map(network_row).collect())
}

fn network_row(network: &NetworkStatus) -> NetworkRow<'_> {
    NetworkRow {
        name: format!("{} {}/{}", network.kind, network.namespace, network.name),
        resource: &network.resource_name,
        definitions: match &network.nads {
            Readable::Read(nads) if nads.is_empty() => {
                format!("none in {}", network.network_namespace)
            }
            Readable::Read(nads) => nads.join(", "),
            Readable::Unreadable(unreadable) => not_shown(unreadable),
        },
        ready: ready_text(&network.ready, "not reconciled yet"),
        cause: match network.ready.as_str() {
            "" | "True" => String::new(),
            _ => format!(": {}", network.message),
        },
    }
}

pub(super) fn machine_pools(pools: &[MachinePoolStatus]) -> Section<MachinePoolRow<'_>> {
    Section {
        summary: String::new(),
        rows: pools.iter().map(machine_pool_row).collect(),
    }
}

fn machine_pool_row(pool: &MachinePoolStatus) -> MachinePoolRow<'_> {
    MachinePoolRow {
        name: &pool.name,
        paused: match (pool.paused, pool.paused_for_drain) {
            (false, _) => "no",
            (true, true) => "by the operator, for a drain",
            (true, false) => "by others",
        },
        offload: match &pool.hardware_offload {
            Readable::Read(true) => "configured".to_owned(),
            Readable::Read(false) => "no".to_owned(),
            Readable::Unreadable(unreadable) => not_shown(unreadable),
        },
    }
}
