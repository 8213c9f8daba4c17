//! Writes the parts of other programs that depend on the table of waits, and runs the scripts.

use mlua::{Lua, LuaSerdeExt as _, Table};
use serde_json::{Value, json};

use super::*;
use crate::{
    rules::rollout::{
        conditions::{SelectedNodes, StoredConditions},
        terms::{DaemonReport, DrainPhase},
    },
    testing::recordings::verdict,
};

/// The kinds that have the same script for Argo CD.
const KINDS: [&str; 5] = [
    "SriovNetworkNodePolicy",
    "SriovNetworkNodeState",
    "SriovNetwork",
    "SriovIBNetwork",
    "OVSNetwork",
];

fn path(file: &str) -> String {
    format!("{}/{file}", env!("CARGO_MANIFEST_DIR"))
}

fn read(file: &str) -> String {
    std::fs::read_to_string(path(file)).unwrap()
}

fn replace_between(text: &str, start: &str, end: &str, part: &str) -> String {
    let (before, rest) = text.split_once(start).unwrap();
    let (_, after) = rest.split_once(end).unwrap();
    [before, start, part, end, after].concat()
}

fn health_of(reason: WaitReason) -> &'static str {
    match reason.row().ending {
        Ending::Itself => "Progressing",
        Ending::Person => "Suspended",
        Ending::Repair => "Degraded",
    }
}

#[test]
fn other_programs_have_the_table_of_waits() {
    let reasons = |is_wanted: fn(WaitReason) -> bool| {
        let wanted = WaitReason::counted().filter(|it| is_wanted(*it));
        wanted.map(WaitReason::label).collect::<Vec<_>>()
    };
    let rows =
        WaitReason::documented().map(|it| format!("  {} = \"{}\",\n", it.as_str(), health_of(it)));
    let script = read(&format!("deploy/argocd/{}/health.lua", KINDS[0]));
    let script = replace_between(
        &script,
        "writes the waits.\n",
        "}",
        &rows.collect::<Vec<_>>().concat(),
    );
    let mut files = KINDS
        .map(|kind| (format!("deploy/argocd/{kind}/health.lua"), script.clone()))
        .to_vec();
    for (file, start, end, part) in [
        (
            "deploy/chart/templates/monitoring/prometheusrule.yaml",
            "held_nodes{reason=~\"",
            "\"",
            reasons(|it| it.row().alerts).join("|"),
        ),
        (
            "docs/operate/gitops.md",
            "c.reason in ['",
            "']",
            reasons(WaitReason::needs_repair).join("', '"),
        ),
    ] {
        files.push((
            file.to_owned(),
            replace_between(&read(file), start, end, &part),
        ));
    }
    for (file, wanted) in files {
        if std::env::var_os("GENERATE").is_some() {
            std::fs::write(path(&file), &wanted).unwrap();
        }
        assert!(
            read(&file) == wanted,
            "{file} is outdated; run `make generate`"
        );
    }
}

#[test]
fn other_programs_cannot_tell_the_rows_of_one_reason_apart() {
    for reason in WaitReason::ALL {
        let row = reason.row();
        let Some(first) = WaitReason::parse(row.reason).map(WaitReason::row) else {
            assert!(reason.is_of_drain(), "{reason:?}");
            continue;
        };
        assert_eq!(
            (row.ending, row.alerts),
            (first.ending, first.alerts),
            "{reason:?}"
        );
    }
}

#[test]
fn the_name_of_an_object_is_no_shell_code() {
    let wait = NodeWait::of_cause(&Cause::new("InvalidPolicy", Some("$(reboot)"))).unwrap();
    assert_eq!(
        wait.next_command("kubectl", "a"),
        "kubectl edit sriovnetworknodepolicy NAME"
    );
}

/// Returns an object whose only node waits for this reason.
fn waiting_object(reason: WaitReason) -> Value {
    let verdict = verdict(&DaemonReport::Applied, DrainPhase::Idle);
    let hold = NodeWait::new(reason, "the cause");
    let mut nodes = SelectedNodes::default();
    nodes.add("a", verdict.readiness(), Some(&hold));
    let now = "2027-01-15T08:00:00Z".parse().unwrap();
    let conditions = StoredConditions::default().next(&nodes.conditions(None), Some(1), now);
    json!({"metadata": {"generation": 1}, "status": {"conditions": conditions}})
}

#[test]
fn each_wait_has_its_health_in_argo_cd() {
    for reason in WaitReason::documented() {
        let expected = health_of(reason);
        for (kind, expected) in [
            ("SriovNetworkNodePolicy", expected),
            ("SriovNetworkNodeState", expected),
            ("SriovNetworkPoolConfig", "Healthy"),
            ("SriovOperatorConfig", "Healthy"),
        ] {
            let lua = Lua::new();
            let object = lua.to_value(&waiting_object(reason)).unwrap();
            lua.globals().set("obj", object).unwrap();
            let script = read(&format!("deploy/argocd/{kind}/health.lua"));
            let health: Table = lua.load(script).eval().unwrap();
            let status: String = health.get("status").unwrap();
            assert_eq!(status, expected, "{kind} with {reason:?}");
            let message: String = health.get("message").unwrap();
            assert!(message.contains("the cause"), "{kind}: {message}");
        }
    }
}
