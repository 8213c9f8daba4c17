//! Turns a drain of the pods with VFs into a drain of all pods.
//!
//! The operator raises the request in the node state, and takes `DrainComplete` back in the same
//! write. So no config daemon sees a spec with a reboot together with the smaller drain. If the
//! drain has not begun, a config daemon that needs no reboot lowers the request again.

use jiff::Timestamp;
use kube::ResourceExt;
use serde_json::{Value, json};

use super::{
    CURRENT_STATE, DESIRED_STATE, DRAIN_COMPLETE, DRAIN_REQUIRED, DRAIN_STARTED, DRAINING,
    EXTERNAL_DRAINER, REBOOT_REQUIRED, protocol::is_draining_or_drained,
};
use crate::{
    api::{SriovNetworkNodeState, SriovNetworkNodeStateSpec, annotations::DRAIN_REOPENED},
    base::time::annotation_text,
    rules::{
        model::daemon_settings::DaemonSettings,
        node::config_daemon::{ReportedNode, adds_reboot},
    },
};

/// Returns true if a node has or awaits a drain that evicts only the pods with VFs.
pub(crate) fn is_partial_drain(request: Option<&str>, current: Option<&str>) -> bool {
    match request {
        Some(REBOOT_REQUIRED) => false,
        Some(DRAIN_REQUIRED) => true,
        _ => is_draining_or_drained(current),
    }
}

/// Returns the annotations with which the drain of a node evicts all pods.
pub(crate) fn full_drain_annotations(
    current: Option<&str>,
    started_by_operator: bool,
    now: Timestamp,
) -> Value {
    let mut annotations = json!({ DESIRED_STATE: REBOOT_REQUIRED });
    if current == Some(DRAIN_COMPLETE) {
        annotations[CURRENT_STATE] = DRAINING.into();
        // The config daemon can still finish the earlier spec, and end the drain without a reboot.
        annotations[DRAIN_REOPENED] = "true".into();
        // The time limit of the first evictions can have expired long ago.
        if started_by_operator {
            annotations[DRAIN_STARTED] = annotation_text(now).into();
        }
    }
    annotations
}

/// Returns the annotations that a node state must get together with a new spec.
pub(crate) fn annotations_for_spec(
    state: &SriovNetworkNodeState,
    spec: &SriovNetworkNodeStateSpec,
    settings: DaemonSettings,
    now: Timestamp,
) -> Option<Value> {
    let annotation = |key: &str| state.annotations().get(key).map(String::as_str);
    let current = annotation(CURRENT_STATE);
    // A drain that has begun outlasts `disableDrain`, which can be off again when the drain ends.
    if settings.disables_drain && !is_draining_or_drained(current)
        || annotation(EXTERNAL_DRAINER) == Some("true")
        || !is_partial_drain(annotation(DESIRED_STATE), current)
    {
        return None;
    }
    let reported = state.status.as_ref().map_or_default(ReportedNode::from);
    adds_reboot(&reported, &state.spec, spec, settings)
        .then(|| full_drain_annotations(current, annotation(DRAIN_STARTED).is_some(), now))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::drain::IDLE;

    fn spec(num_vfs: u32, device_type: &str) -> Value {
        let group = json!({"vfRange": "0-3", "deviceType": device_type});
        json!({"interfaces": [{"pciAddress": "a.0", "numVfs": num_vfs, "vfGroups": [group]}]})
    }

    /// Decides for a Mellanox NIC whose firmware has four VFs, and whose last attempt has failed.
    fn decide(
        annotations: &Value,
        stored: &Value,
        new: &Value,
        settings: DaemonSettings,
    ) -> Option<Value> {
        let nic = json!({"pciAddress": "a.0", "vendor": "15b3", "totalvfs": 4});
        let state = json!({
            "metadata": {"annotations": annotations},
            "spec": stored,
            "status": {"syncStatus": "InProgress", "interfaces": [nic]},
        });
        let state = serde_json::from_value(state).unwrap();
        let new = serde_json::from_value(new.clone()).unwrap();
        annotations_for_spec(&state, &new, settings, Timestamp::UNIX_EPOCH)
    }

    #[test]
    fn a_spec_with_a_reboot_raises_each_partial_drain() {
        let raised = json!({DESIRED_STATE: REBOOT_REQUIRED});
        let reopened = json!({DESIRED_STATE: REBOOT_REQUIRED, CURRENT_STATE: DRAINING, DRAIN_REOPENED: "true"});
        for (request, current, external, expected) in [
            (IDLE, IDLE, "false", None),
            (DRAIN_REQUIRED, IDLE, "false", Some(&raised)),
            (DRAIN_REQUIRED, DRAINING, "false", Some(&raised)),
            (DRAIN_REQUIRED, DRAIN_COMPLETE, "false", Some(&reopened)),
            (IDLE, DRAIN_COMPLETE, "false", Some(&reopened)),
            (REBOOT_REQUIRED, DRAIN_COMPLETE, "false", None),
            (DRAIN_REQUIRED, DRAIN_COMPLETE, "true", None),
        ] {
            let annotations =
                json!({DESIRED_STATE: request, CURRENT_STATE: current, EXTERNAL_DRAINER: external});
            let found = decide(
                &annotations,
                &spec(4, "netdevice"),
                &spec(16, "netdevice"),
                DaemonSettings::default(),
            );
            assert_eq!(found.as_ref(), expected, "{annotations}");
        }
    }

    #[test]
    fn disable_drain_spares_only_a_drain_that_has_not_begun() {
        let settings = DaemonSettings {
            disables_drain: true,
            ..DaemonSettings::default()
        };
        let (plain, vfio) = (spec(4, "netdevice"), spec(4, "vfio-pci"));
        for (current, is_raised) in [(IDLE, false), (DRAINING, true)] {
            let annotations = json!({DESIRED_STATE: DRAIN_REQUIRED, CURRENT_STATE: current});
            let found = decide(&annotations, &plain, &vfio, settings);
            assert_eq!(found.is_some(), is_raised, "{current}");
        }
    }

    #[test]
    fn only_a_new_cause_of_a_reboot_evicts_more_pods() {
        let drained = json!({DESIRED_STATE: DRAIN_REQUIRED, CURRENT_STATE: DRAIN_COMPLETE});
        let usual = DaemonSettings::default();
        let systemd = DaemonSettings {
            uses_systemd: true,
            ..usual
        };
        let no_firmware = DaemonSettings {
            disables_mellanox_plugin: true,
            ..usual
        };
        let plain = spec(4, "netdevice");
        let vfio = spec(4, "vfio-pci");
        let mut failing = vfio.clone();
        failing["interfaces"][0]["mtu"] = 9500.into();
        let mut rdma = plain.clone();
        rdma["system"] = json!({"rdmaMode": "exclusive"});
        for (stored, new, settings, expected) in [
            (&plain, &vfio, usual, true),
            (&rdma, &plain, usual, true),
            (&failing, &vfio, usual, false),
            (&failing, &vfio, systemd, true),
            (&plain, &spec(2, "netdevice"), no_firmware, false),
        ] {
            let found = decide(&drained, stored, new, settings);
            assert_eq!(found.is_some(), expected, "{stored} -> {new}");
        }
    }
}
