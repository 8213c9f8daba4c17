//! Decodes the status of a node state: the NICs, the conditions, and whether the node has the settings of the spec.
//!
//! The comparison with the spec happens here, so that no cache keeps the virtual functions, which are most of a node state.

use serde::Deserialize;

use crate::{
    api::{Condition, SriovNetworkNodeStateSpec, SriovNetworkNodeStateStatus},
    base::text::{one_line, shorten},
    rules::{
        model::nic_selector::Nic,
        node::config_daemon::{ReportedNode, first_difference},
        rollout::status::{ConditionKind, DaemonReport},
    },
};

/// The longest error of a config daemon that the operator keeps.
const MAX_ERROR_BYTES: usize = 300;

/// The parts of the status that are used.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ReportedStatus {
    pub(super) interfaces: Vec<Nic>,
    pub(super) conditions: Vec<Condition>,
    sync_status: Box<str>,
    last_sync_error: String,
}

impl ReportedStatus {
    pub(super) fn decode(status: Option<&str>) -> Result<Self, serde_json::Error> {
        let status = status.map(serde_json::from_str);
        Ok(status.transpose()?.unwrap_or_default())
    }

    /// Returns the error that the config daemon reports. Newer config daemons report it in the condition `Degraded`, which
    /// otherwise belongs to the operator.
    pub(super) fn error(&self, is_degraded_own: bool) -> Option<Box<str>> {
        let degraded = find_degraded(&self.conditions).filter(|_| !is_degraded_own);
        let errors = [Some(&self.last_sync_error), degraded.map(|it| &it.message)];
        let error = errors
            .into_iter()
            .flatten()
            .find(|error| !error.is_empty())?;
        Some(shorten(&one_line(error), MAX_ERROR_BYTES).into())
    }

    /// Returns what the config daemon reports about `spec`. `status` is the text of this status.
    pub(super) fn report(
        &self,
        spec: &SriovNetworkNodeStateSpec,
        status: Option<&str>,
    ) -> DaemonReport {
        let error = one_line(&self.last_sync_error);
        let error = Box::from(&*shorten(&error, MAX_ERROR_BYTES));
        match &*self.sync_status {
            "" => DaemonReport::Missing,
            "Succeeded" => match difference(spec, status) {
                Some(difference) => {
                    DaemonReport::Differing(shorten(&difference, MAX_ERROR_BYTES).into())
                }
                None => DaemonReport::Applied,
            },
            "Failed" => DaemonReport::Failed(error),
            _ => DaemonReport::InProgress((!error.is_empty()).then_some(error)),
        }
    }
}

fn find_degraded(conditions: &[Condition]) -> Option<&Condition> {
    let mut conditions = conditions.iter();
    conditions.find(|one| one.type_ == ConditionKind::Degraded.name() && one.status == "True")
}

fn difference(spec: &SriovNetworkNodeStateSpec, status: Option<&str>) -> Option<String> {
    let has_interfaces = spec.interfaces.as_ref().is_some_and(|i| !i.is_empty());
    let has_rdma_mode = spec.system.as_ref().is_some_and(|s| s.rdma_mode.is_some());
    if !has_interfaces && !has_rdma_mode {
        return None;
    }
    let status: SriovNetworkNodeStateStatus = serde_json::from_str(status?).ok()?;
    first_difference(&ReportedNode::from(&status), spec)
}
