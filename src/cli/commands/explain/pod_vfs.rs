//! Follows the VFs of running pods by their PCI addresses.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde_json::json;

use super::explanation::{Evidence, Explanation};
use crate::{
    api::{SriovNetworkNodeState, annotations::NETWORK_STATUS},
    base::field_error::annotation_path,
    cli::input::cluster::{
        FactReader,
        judged_node::{NodeContext, NodeWithVerdict},
    },
    k8s::{collection::Collection, object::RawObject},
    rules::{
        model::{pod_fields::PodFields, vf_use::HOLDING_PODS},
        node::multus::VfFault,
        rollout::{
            checks::lost_pods::{AttachedPod, LostPod},
            terms::DaemonReport,
        },
    },
};

/// Returns a problem if a running pod has lost a VF, or has one that now belongs to another
/// resource.
pub(super) fn explain(
    pod: &Pod,
    state: &SriovNetworkNodeState,
    now: Timestamp,
) -> Option<Explanation> {
    let pod = AttachedPod::new(&serde_json::from_value(json!(pod)).ok()?)?;
    let node = NodeWithVerdict::new(None, state, NodeContext::default(), now)?;
    explain_attached(&pod, state, &node)
}

fn explain_attached(
    pod: &AttachedPod,
    state: &SriovNetworkNodeState,
    node: &NodeWithVerdict,
) -> Option<Explanation> {
    let resources: Vec<&str> = node.state.resource_names(&node.node).collect();
    let reported_at = node.state.times.report;
    let fault = reported_at.and_then(|at| pod.find_fault(state, at, &resources));
    let key = &pod.key;
    let (text, field, reported) = match &fault {
        Some((address, VfFault::Lost)) => (
            key.text(Some(&pod.describe_vf(address, state))),
            format!("the VF {address}"),
            "on the host, or missing".to_owned(),
        ),
        // An earlier report has shown the loss to the operator.
        _ if LostPod::all(&node.state.conditions.verdict.problems).contains(key) => (
            key.text(None),
            "status.conditions[Impaired]".to_owned(),
            key.to_string(),
        ),
        // The VF stays in its resource until the config daemon has read the new spec.
        Some((address, VfFault::Moved(resource)))
            if node.verdict.report != DaemonReport::Outdated =>
        {
            (
                format!(
                    "The pod {key} keeps a VF that has moved to the resource {resource}, so a new pod \
                 that gets this VF does not start. Delete the pod."
                ),
                format!("the VF {address}"),
                format!("in the resource {resource}"),
            )
        }
        _ => return None,
    };
    let addresses = fault.map_or_else(|| pod.addresses.join(", "), |(it, _)| it.to_owned());
    let state = format!("SriovNetworkNodeState {}", state.name_any());
    let evidence = vec![
        Evidence::new(
            &format!("Pod {key}"),
            &annotation_path(NETWORK_STATUS),
            addresses,
        ),
        Evidence::new(&state, &field, reported),
    ];
    Some(Explanation::problem(&text, evidence, key.restart_command()))
}

/// Returns the problems of all pods of a node, or `None` if they cannot be read.
pub(super) async fn read(
    reader: &FactReader<'_>,
    state: &SriovNetworkNodeState,
    now: Timestamp,
) -> Option<Vec<Explanation>> {
    let node = NodeWithVerdict::new(None, state, NodeContext::default(), now)?;
    let fields = format!("spec.nodeName={},{HOLDING_PODS}", state.name_any());
    let pods = Collection::of::<Pod>(None).with_fields(fields);
    let has_device = |pod: &RawObject| pod.text.contains("pci-address");
    let mut problems = Vec::new();
    let add = |_: &_, pod: PodFields| {
        problems.extend(AttachedPod::new(&pod).and_then(|it| explain_attached(&it, state, &node)));
    };
    let listed = reader.scan(&pods, has_device, add).await;
    listed.read().map(|()| problems)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::{
        cli::input::cluster::ConnectedCluster,
        testing::{fake_api::FakeApi, read_recording},
    };

    const NOW: &str = "2027-01-15T08:00:00Z";

    fn state(recording: &str, moment: &str) -> SriovNetworkNodeState {
        let recording = read_recording(recording);
        let state = &recording[moment]["nodeState"];
        let status = json!({"syncStatus": state["status"]["syncStatus"], "interfaces": state["status"]["interfaces"]});
        let write =
            json!({"manager": "daemon", "subresource": "status", "time": "2027-01-15T07:30:00Z"});
        serde_json::from_value(
            json!({"metadata": {"name": "a", "managedFields": [write]}, "spec": state["spec"], "status": status}),
        )
        .unwrap()
    }

    fn pod(address: &str, started: &str) -> Value {
        let attached = json!([{"name": "default"}, {"interface": "net1", "device-info": {"pci": {"pci-address": address}}}]);
        let container = json!({"name": "c", "resources": {"requests": {"openshift.io/both": "1"}}});
        let running = json!({"running": {"startedAt": format!("2027-01-15T{started}Z")}});
        json!({
            "metadata": {"name": "p", "namespace": "default", "annotations": {NETWORK_STATUS: attached.to_string()}},
            "spec": {"nodeName": "a", "containers": [container]},
            "status": {
                "phase": "Running", "startTime": "2027-01-01T00:00:00Z",
                "containerStatuses": [{"name": "c", "state": running}],
            },
        })
    }

    #[test]
    fn the_recordings_show_lost_and_moved_vfs() {
        let moved = "21-override-vfs-in-use";
        let recreated = "22-daemonset-pod-loses-vf";
        let used = "0000:01:10.2";
        for (recording, moment, address, started, said) in [
            (recreated, "before", used, "07:00:00", None),
            (
                recreated,
                "after",
                used,
                "07:00:00",
                Some("has lost its VF"),
            ),
            (recreated, "after", used, "07:59:30", None),
            // The pod has got its VF after the report, or while the config daemon wrote it.
            (moved, "before", used, "07:31:00", None),
            (moved, "before", used, "07:29:55", None),
            (
                recreated,
                "before",
                "0000:01:10.4",
                "07:00:00",
                Some("has lost its VF"),
            ),
            (recreated, "before", "0000:77:00.1", "07:00:00", None),
            (
                "23-num-vfs-by-hand",
                "after",
                used,
                "07:00:00",
                Some("has lost its VF"),
            ),
            (
                moved,
                "after",
                used,
                "07:00:00",
                Some("moved to the resource other"),
            ),
            ("20-plan-during-attempt", "before", used, "07:00:00", None),
        ] {
            let pod = serde_json::from_value(pod(address, started)).unwrap();
            let found = explain(&pod, &state(recording, moment), NOW.parse().unwrap());
            assert_eq!(
                found.is_some(),
                said.is_some(),
                "{recording} {moment} {address}"
            );
            if let Some((found, said)) = found.zip(said) {
                assert!(found.is_problem && found.text.contains(said), "{found:?}");
                assert_eq!(found.next, "kubectl -n default delete pod p");
            }
        }
    }

    #[tokio::test]
    async fn the_pods_of_a_node_that_keep_moved_vfs_are_named() {
        let api = FakeApi::default();
        api.put("/api/v1/pods", pod("0000:01:10.2", "07:00:00"));
        let cluster = ConnectedCluster::fake(&api);
        let state = state("21-override-vfs-in-use", "after");
        let found = read(&FactReader::new(&cluster), &state, NOW.parse().unwrap())
            .await
            .unwrap();
        assert!(
            found[0].text.starts_with("The pod default/p keeps a VF"),
            "{found:?}"
        );
    }

    #[test]
    fn a_lost_vf_needs_our_resource_or_a_claim_and_more_than_the_bus_of_a_virtual_machine() {
        let mut state = state("22-daemonset-pod-loses-vf", "before");
        let is_lost = |pod: &Value, state: &SriovNetworkNodeState| {
            let pod = serde_json::from_value(pod.clone()).unwrap();
            explain(&pod, state, NOW.parse().unwrap()).is_some()
        };
        let ours = pod("0000:01:1f.0", "07:00:00");
        let mut other = ours.clone();
        other["spec"]["containers"][0]["resources"] = json!({"requests": {"example.com/nic": "1"}});
        let mut claiming = other.clone();
        claiming["spec"]["resourceClaims"] = json!([{"name": "vf"}]);
        assert_eq!(
            [&ours, &other, &claiming].map(|pod| is_lost(pod, &state)),
            [true, false, true]
        );

        let origin = json!({"formerResources": "nic"}).to_string();
        state
            .annotations_mut()
            .insert(crate::api::annotations::SPEC_ORIGIN.to_owned(), origin);
        assert!(is_lost(&other, &state));

        for nic in state
            .status
            .as_mut()
            .unwrap()
            .interfaces
            .iter_mut()
            .flatten()
        {
            nic.net_filter = Some("openstack/NetworkID:n1".to_owned());
        }
        assert!(!is_lost(&ours, &state));
    }
}
