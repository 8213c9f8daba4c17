//! A node state in a report about all nodes, which has no room for the reported VFs.

use jiff::Timestamp;
use kube::api::ObjectMeta;
use serde::Deserialize;

use crate::{
    api::{SriovNetworkNodeState, node_state::Interface},
    rules::{
        model::nic_selector::Nic,
        rollout::{stored::NodeStateSummary, terms::DaemonReport},
    },
};

/// The parts of a node state that `status` and `rollout status` use.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "SriovNetworkNodeState")]
pub(crate) struct ListedNodeState {
    /// The summary of the whole object. `None` if the node state is malformed.
    pub(crate) summary: Option<NodeStateSummary>,
    /// Has only the name, the generation, the spec, and the status without its NICs.
    pub(crate) object: SriovNetworkNodeState,
}

impl From<SriovNetworkNodeState> for ListedNodeState {
    fn from(mut object: SriovNetworkNodeState) -> Self {
        let summary = NodeStateSummary::of(&object).ok();
        if let Some(status) = &mut object.status {
            status.interfaces = None;
        }
        object.metadata = ObjectMeta {
            name: object.metadata.name,
            generation: object.metadata.generation,
            ..ObjectMeta::default()
        };
        Self { summary, object }
    }
}

impl ListedNodeState {
    pub(crate) fn name(&self) -> &str {
        self.object.metadata.name.as_deref().unwrap_or_default()
    }

    /// Returns the time of the last report, if the config daemon has finished.
    pub(crate) fn result_at(&self) -> Option<Timestamp> {
        let finished = self.summary.as_ref().filter(|state| !state.is_in_progress);
        finished?.times.report
    }

    /// Returns true if the config daemon has applied a spec that configures a NIC.
    pub(crate) fn has_applied_vfs(&self) -> bool {
        self.summary
            .as_ref()
            .is_some_and(|it| it.report == DaemonReport::Applied && !it.is_applied_empty())
    }

    pub(crate) fn has_external_drainer(&self) -> bool {
        self.summary.as_ref().is_some_and(|it| it.view().external)
    }

    /// Returns each NIC of the spec with its report, which is `None` if the config daemon does not
    /// report the NIC.
    pub(crate) fn nics(&self) -> impl Iterator<Item = (&Interface, Option<&Nic>)> {
        let wanted = self.object.spec.interfaces.iter().flatten();
        wanted.map(|wanted| {
            let mut reported = self.summary.iter().flat_map(|it| it.nics.iter());
            (
                wanted,
                reported.find(|nic| *nic.pci_address == *wanted.pci_address),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_size_does_not_depend_on_the_reported_vfs_or_on_foreign_metadata() {
        let vfs: Vec<_> = (0..128)
            .map(|id| json!({"vfID": id, "pciAddress": format!("vf-{id}"), "driver": "iavf"}))
            .collect();
        let wanted = ["b", "missing"].map(|nic| json!({"pciAddress": nic, "numVfs": 4}));
        let reported = json!([{"pciAddress": "a"}, {"pciAddress": "b", "numVfs": 128, "Vfs": vfs}]);
        let state = json!({
            "metadata": {"name": "n", "annotations": {"example.com/note": "x".repeat(100_000)}},
            "spec": {"interfaces": wanted}, "status": {"interfaces": reported},
        });
        let listed: ListedNodeState = serde_json::from_value(state).unwrap();
        let nics: Vec<_> = listed
            .nics()
            .map(|it| (&*it.0.pci_address, it.1.map(|nic| nic.num_vfs)))
            .collect();
        assert_eq!(nics, [("b", Some(128)), ("missing", None)]);
        let kept = format!("{listed:?}");
        assert!(!kept.contains("vf-127") && kept.len() < 5_000, "{kept}");
    }
}
