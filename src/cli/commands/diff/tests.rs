//! The formats of the differences, and the conclusions from them.

use serde_json::{Value, json};

use super::{
    downgrades, machine_configs,
    report::{DiffFormat, DiffReport},
};
use crate::k8s::apply::Preview;

fn report() -> DiffReport {
    let object = |name: &str, version: &str, size: u8| {
        Some(json!({
            "kind": "Thing",
            "metadata": {"name": name, "namespace": "apps", "resourceVersion": version},
            "spec": {"size": size},
            "status": {"version": version},
        }))
    };
    let mut report = DiffReport::default();
    for (before, after) in [
        (object("same", "1", 1), object("same", "2", 1)),
        (object("a", "1", 1), object("a", "1", 2)),
        (None, object("b", "1", 1)),
        (object("c", "1", 1), None),
        (None, None),
    ] {
        report.add(Preview { before, after });
    }
    report
}

#[test]
fn only_differences_are_printed() {
    let names = report().print(DiffFormat::Name, false).unwrap();
    assert_eq!(
        names,
        "change Thing apps/a\ncreate Thing apps/b\ndelete Thing apps/c\n"
    );
    let text = report().print(DiffFormat::Diff, false).unwrap();
    let expected = "--- Thing apps/a
+++ Thing apps/a
@@ -3,4 +3,4 @@
   name: a
   namespace: apps
 spec:
-  size: 1
+  size: 2
--- /dev/null
+++ Thing apps/b
";
    assert!(text.starts_with(expected), "{text}");
    assert!(text.contains("--- Thing apps/c\n+++ /dev/null\n"), "{text}");
}

#[test]
fn each_line_has_its_own_color() {
    let text = report().print(DiffFormat::Diff, true).unwrap();
    assert!(
        text.contains("\n\x1b[31m-  size: 1\x1b[0m\n\x1b[32m+  size: 2\x1b[0m\n"),
        "{text}"
    );
}

#[test]
fn yaml_has_the_content_of_json() {
    let [json, yaml] =
        [DiffFormat::Json, DiffFormat::Yaml].map(|it| report().print(it, false).unwrap());
    assert!(yaml.starts_with("---\nchanges:"), "{yaml}");
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(serde_saphyr::from_str::<Value>(&yaml).unwrap(), json);
}

fn report_of(before: Option<Value>, after: Option<Value>) -> DiffReport {
    let mut report = DiffReport::default();
    report.add(Preview { before, after });
    machine_configs::add_reboots(&mut report);
    downgrades::add_warnings(&mut report).unwrap();
    report
}

#[test]
fn a_machine_config_reboots_its_pool_unless_only_its_metadata_changes() {
    let config = |role: &str, note: &str, unit: &str| {
        let labels = json!({"machineconfiguration.openshift.io/role": role, "note": note});
        let metadata = json!({"name": "a", "labels": labels});
        Some(json!({"kind": "MachineConfig", "metadata": metadata, "spec": {"config": unit}}))
    };
    let old = || config("fast", "", "x");
    for (before, after, verb) in [
        (None, old(), "create"),
        (old(), None, "delete"),
        (old(), config("fast", "", "y"), "change"),
        (config("slow", "", "x"), old(), "change"),
    ] {
        let losses = report_of(before, after).losses.concat();
        let expected = format!(
            "{verb} MachineConfig a, which reboots the nodes of the MachineConfigPool fast."
        );
        assert!(losses.contains(&expected), "{losses}");
    }
    assert!(
        report_of(old(), config("fast", "new", "x"))
            .losses
            .is_empty()
    );
}

#[test]
fn only_an_older_version_of_the_same_program_is_a_downgrade() {
    const DAEMON: &str = "sriov-network-operator-config-daemon";
    const COMMIT: &str = "249e20012faf17b4f38057f29608bde2b21c5c9a";
    let pods = |image: String| {
        let containers = [json!({"image": image})];
        let pod = json!({"initContainers": containers, "containers": containers});
        Some(json!({"kind": "DaemonSet", "spec": {"template": {"spec": pod}}}))
    };
    for ([old_program, new_program], old, new, remedy) in [
        (
            [DAEMON; 2],
            "v1.7.0",
            COMMIT,
            Some("images.sriovConfigDaemon"),
        ),
        (
            [DAEMON; 2],
            "v1.10.0",
            "v1.7.0",
            Some("images.sriovConfigDaemon"),
        ),
        (
            ["sriov-cni"; 2],
            "v2.11.0",
            "v2.10.0@sha256:12",
            Some("images.sriovCni"),
        ),
        (
            ["ovs-cni-plugin"; 2],
            "v0.40.0",
            "v0.39.0",
            Some("Accept this"),
        ),
        ([DAEMON; 2], COMMIT, "v1.7.0", None),
        ([DAEMON; 2], "latest", "v1.7.0", None),
        (["ose-config-daemon", DAEMON], "v4.22", "v1.7.0", None),
    ] {
        let before = pods(format!("mirror:5000/{old_program}:{old}"));
        let warnings = report_of(before, pods(format!("a/{new_program}:{new}"))).warnings;
        assert_eq!(
            warnings.len(),
            usize::from(remedy.is_some()),
            "{old}: {warnings:?}"
        );
        assert!(
            warnings.concat().contains(remedy.unwrap_or_default()),
            "{warnings:?}"
        );
    }
}
