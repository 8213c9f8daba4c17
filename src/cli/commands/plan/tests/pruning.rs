//! The plan of a pull request, whose files are all policies and pools.

use super::*;

pub(super) fn pool() -> Value {
    let selector = json!({"matchLabels": {"node-role.kubernetes.io/worker": ""}});
    let spec = json!({"maxUnavailable": 1, "nodeSelector": selector});
    custom_resource_in(NAMESPACE, "SriovNetworkPoolConfig", "workers", spec)
}

fn renamed(change: &Value) -> Value {
    merged(policy(change), &json!({"metadata": {"name": "faster"}}))
}

#[test]
fn a_policy_that_the_files_lack_drains_its_nodes_and_is_named_first() {
    let (_, state) = dump_with(|_| {}).unwrap();
    let documents = [Document::new("test", pool())];
    let report = command(&["--prune"])
        .unwrap()
        .plan(state, &documents)
        .unwrap();
    let text = report.narrow_text().unwrap();
    let start = "deleted, because the files lack them:\n  SriovNetworkNodePolicy  fast\n\n2 nodes";
    assert!(text.starts_with(start), "{text}");
    assert!(text.contains("0 reboot, 2 drain"), "{text}");
    assert_eq!(plan(&[pool()]).unwrap()["summary"]["drain"], 0);
}

#[test]
fn only_a_file_for_the_namespace_of_the_operator_keeps_an_object() {
    let pool_only = json!([{"kind": "SriovNetworkPoolConfig", "name": "workers"}]);
    let fast = json!({"kind": "SriovNetworkNodePolicy", "name": "fast"});
    for (namespace, pruned) in [
        (json!(NAMESPACE), pool_only.clone()),
        (Value::Null, pool_only.clone()),
        (json!("other"), json!([fast, pool_only[0]])),
    ] {
        let file = merged(
            policy(&json!({})),
            &json!({"metadata": {"namespace": namespace}}),
        );
        assert_eq!(plan_with(&["--prune"], &[file]).unwrap()["pruned"], pruned);
    }
}

#[test]
fn a_rename_in_one_step_drains_no_node() {
    let plan = plan_with(&["--prune"], &[pool(), renamed(&json!({}))]).unwrap();
    assert_eq!(plan["summary"]["configure"], 3, "{plan:#}");
    assert_eq!(plan["notes"][0], draft::ONE_STEP);
}

#[test]
fn a_rename_reboots_the_nodes_in_systemd_mode() {
    let systemd = json!({"spec": {"configurationMode": "systemd"}});
    let (_, state) = dump_with(|it| each(it, "SriovOperatorConfig", &systemd)).unwrap();
    let files = [pool(), renamed(&json!({}))];
    let plan = plan_of(state, &command(&["--prune"]).unwrap(), &files).unwrap();
    assert_eq!(effects(&plan)[1], "worker-1 restart");
}

#[test]
fn a_rename_with_a_typo_has_no_plan() {
    let typo = renamed(&json!({"nicSelector": {"pfNames": ["ens1fO"]}}));
    let error = plan_with(&["--prune"], &[pool(), typo]).unwrap_err();
    assert!(error.to_string().contains("would deny"), "{error}");
}

#[test]
fn missing_or_unusable_files_prune_nothing() {
    let dump = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/rollout.yaml");
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("pool.json"), pool().to_string()).unwrap();
    let broken = "kind: SriovNetworkNodePolicy\nspec: [";
    std::fs::write(directory.path().join("fast.yaml"), broken).unwrap();
    for files in [&[][..], &["-f", directory.path().to_str().unwrap()]] {
        let command = command(&[files, &["--prune", "--cluster-state", dump]].concat()).unwrap();
        assert_eq!(command.run(), ExitCode::from(UNUSABLE), "{files:?}");
    }
    assert!(command(&["--prune", "--delete", "fast"]).is_err());
}

#[test]
fn a_policy_of_a_dump_that_only_waits_for_the_garbage_collector_is_deleted_already() {
    let metadata =
        json!({"deletionTimestamp": "2027-01-15T08:00:00Z", "finalizers": ["foregroundDeletion"]});
    let change = json!({"metadata": metadata});
    let (command, state) = dump_with(|it| each(it, "SriovNetworkNodePolicy", &change)).unwrap();
    let plan = plan_of(state, &command, &[renamed(&json!({}))]).unwrap();
    assert_eq!(plan["summary"]["configure"], 3, "{plan:#}");
}
