//! Compares the programs that read the reasons of waits with all of these reasons. The compiler
//! sees neither Lua nor the queries of alerts.

use mlua::{Lua, LuaSerdeExt as _, Table};
use serde_json::{Value, json};

use super::{SelectedNodes, StoredConditions};
use crate::{
    rules::rollout::terms::{DaemonReport, DrainPhase, NodeHold, WaitReason},
    testing::recordings::verdict,
};

fn read(path: &str) -> String {
    std::fs::read_to_string(format!("{}/deploy/{path}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Returns an object whose only node waits for this reason.
fn waiting_object(reason: WaitReason) -> Value {
    let verdict = verdict(&DaemonReport::Applied, DrainPhase::Idle);
    let hold = NodeHold {
        reason: reason.as_str(),
        text: "the cause",
    };
    let mut nodes = SelectedNodes::default();
    nodes.add("a", verdict.readiness(), Some(hold));
    let now = "2027-01-15T08:00:00Z".parse().unwrap();
    let conditions = StoredConditions::default().next(&nodes.conditions(None), Some(1), now);
    json!({"metadata": {"generation": 1}, "status": {"conditions": conditions}})
}

#[test]
fn each_wait_has_its_health_in_argo_cd() {
    for reason in WaitReason::ALL {
        let expected = match reason {
            WaitReason::WaitingForCanary | WaitReason::LabelMissing | WaitReason::ObjectMissing => {
                "Progressing"
            }
            WaitReason::Paused
            | WaitReason::OutsideMaintenanceWindow
            | WaitReason::NoPolicy
            | WaitReason::ResourceInUse => "Suspended",
            WaitReason::CanaryFailed | WaitReason::PluginConfigFull => "Degraded",
        };
        for (kind, expected) in [
            ("SriovNetworkNodePolicy", expected),
            ("SriovNetworkNodeState", expected),
            ("SriovNetworkPoolConfig", "Healthy"),
            ("SriovOperatorConfig", "Healthy"),
        ] {
            let lua = Lua::new();
            let object = lua.to_value(&waiting_object(reason)).unwrap();
            lua.globals().set("obj", object).unwrap();
            let script = read(&format!("argocd/{kind}/health.lua"));
            let health: Table = lua.load(script).eval().unwrap();
            let status: String = health.get("status").unwrap();
            assert_eq!(status, expected, "{kind} with {reason:?}");
            let message: String = health.get("message").unwrap();
            assert!(message.contains("the cause"), "{kind}: {message}");
        }
    }
}

#[test]
fn each_wait_that_needs_a_repair_raises_an_alert() {
    let rules = read("chart/templates/monitoring/prometheusrule.yaml");
    let (_, rest) = rules.split_once("held_nodes{reason=~\"").unwrap();
    let (alerting, _) = rest.split_once('"').unwrap();
    for reason in WaitReason::ALL {
        // `LabelMissing` has a time limit, and `PluginConfigFull` makes the node `Degraded`.
        let needs_alert = match reason {
            WaitReason::Paused
            | WaitReason::WaitingForCanary
            | WaitReason::OutsideMaintenanceWindow
            | WaitReason::LabelMissing
            | WaitReason::PluginConfigFull => false,
            WaitReason::CanaryFailed
            | WaitReason::ObjectMissing
            | WaitReason::NoPolicy
            | WaitReason::ResourceInUse => true,
        };
        let has_alert = alerting.split('|').any(|it| it == reason.as_str());
        assert_eq!(has_alert, needs_alert, "{reason:?}");
    }
}
