//! The plan for nodes that wait for a drain or for a policy.

use super::*;
use crate::{
    api::{
        SriovNetworkNodeStateSpec,
        annotations::{CORDONED_BY, CURRENT_STATE, DESIRED_STATE, DRAIN_DOUBT, SPEC_ORIGIN, STATE},
    },
    base::time,
    cli::preview::operator::cluster_preview::{ClusterPreview, NodeOutcome},
    rules::rollout::terms::origin::SpecOrigin,
    testing::object,
};

/// Returns the plan of a revert for `worker-1`, which has four VFs and requests a reboot for the
/// stored spec with eight. The arguments are further annotations of its Node and its node state.
fn plan_revert(of_node: &Value, of_state: &Value) -> Value {
    plan_after_request(of_node, of_state, &json!({}))
}

/// Returns the spec that the operator writes for `worker-1` and the unchanged policy.
fn written_spec() -> SriovNetworkNodeStateSpec {
    let (_, state) = dump_with(|_| {}).unwrap();
    let preview = ClusterPreview::new(&state, time::now());
    let NodeOutcome::Planned(planned) = &preview.nodes["worker-1"].outcome else {
        panic!("the node has no plan");
    };
    planned.plan.spec.clone()
}

/// Like [`plan_revert`], with this change of the policies.
fn plan_after_request(of_node: &Value, of_state: &Value, of_policies: &Value) -> Value {
    let applied = written_spec();
    let (command, state) = dump_with(|items| {
        each(items, "SriovNetworkNodePolicy", of_policies);
        for item in items
            .iter_mut()
            .filter(|it| it["metadata"]["name"] == "worker-1")
        {
            let annotations = if item["kind"] == "Node" {
                merged(json!({STATE: "Reboot_Required"}), of_node)
            } else {
                item["spec"]["interfaces"][0]["numVfs"] = 8.into();
                let mut origin = SpecOrigin::of_spec(&applied, false);
                let versions = origin.versions.clone();
                origin.confirm(&applied, versions.clone());
                origin.replace(&object(item["spec"].clone()), versions, true);
                item["metadata"]["annotations"][SPEC_ORIGIN] = origin.annotation().into();
                item["status"]["syncStatus"] = "InProgress".into();
                merged(json!({DESIRED_STATE: "Reboot_Required"}), of_state)
            };
            json_patch::merge(item, &json!({"metadata": {"annotations": annotations}}));
        }
    })
    .unwrap();
    let plan = plan_of(state, &command, &[]).unwrap();
    let mut nodes = plan["nodes"].as_array().unwrap().iter();
    let node = nodes.find(|it| it["name"] == "worker-1");
    node.unwrap_or_else(|| panic!("{plan:#}")).clone()
}

#[test]
fn a_canceled_request_is_named_and_counts_as_no_drain() {
    for of_state in [json!({}), json!({DRAIN_DOUBT: "uid"})] {
        let node = plan_revert(&json!({}), &of_state);
        assert_eq!(node["effect"], "configure", "{node:#}");
        assert_eq!(node["possibleEffect"], Value::Null, "{node:#}");
        assert_eq!(node["cancelsRequest"], true);
        assert!(node["changes"][0]["text"].to_string().contains("cancels"));
    }
}

#[test]
fn a_canceled_reboot_can_return_after_another_edit() {
    let edit = json!({"spec": {"mtu": 4000}});
    let node = plan_after_request(&json!({}), &json!({}), &edit);
    assert_eq!(node["cancelsRequest"], true, "{node:#}");
    assert_eq!(node["possibleEffect"], "restart", "{node:#}");
}

#[test]
fn a_drain_that_has_begun_still_counts() {
    let node = plan_revert(
        &json!({CORDONED_BY: "sriov-operator"}),
        &json!({CURRENT_STATE: "Draining"}),
    );
    assert_eq!(node["effect"], "restart", "{node:#}");
    assert_eq!(node["cancelsRequest"], Value::Null);
}

#[test]
fn a_node_that_waits_for_the_first_policy_keeps_its_vfs_until_one_exists() {
    let condition = |type_: &str, status: &str, reason: &str| {
        json!({
            "type": type_, "status": status, "reason": reason, "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        })
    };
    let conditions = [
        condition("Progressing", "False", "NoPolicy"),
        condition("Phase", "True", "Ready"),
    ];
    let plan = |objects: &[Value]| {
        let (command, state) = dump_with(|items| {
            items.retain(|it| it["kind"] != "SriovNetworkNodePolicy");
            each(
                items,
                "SriovNetworkNodeState",
                &json!({"status": {"conditions": conditions}}),
            );
        })
        .unwrap();
        plan_of(state, &command, objects).unwrap()
    };
    let waiting = plan(&[]);
    assert_eq!(effects(&waiting), [""; 0]);
    assert_eq!(waiting["held"][0]["reason"], "NoPolicy");
    assert_eq!(waiting["held"][0]["nodes"], json!(["worker-0", "worker-1"]));
    assert_eq!(
        effects(&plan(&[policy(&json!({"numVfs": 16}))]))[1],
        "worker-1 drain"
    );
}
