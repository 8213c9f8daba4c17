//! The operator changes no node while the cluster has no config.

use super::*;

const CONFIG: &str = "SriovOperatorConfig";

/// Returns the first warning of the plan for a running cluster after this change.
fn first_warning(change: fn(&mut Vec<Value>), files: &[Value]) -> String {
    let (command, mut state) = dump_with(change).unwrap();
    state.knows_config = true;
    let plan = plan_of(state, &command, files).unwrap();
    plan["warnings"][0].as_str().unwrap_or_default().to_owned()
}

fn remove_config(items: &mut Vec<Value>) {
    items.retain(|it| it["kind"] != CONFIG);
}

#[test]
fn a_missing_or_deleted_config_is_the_first_warning() {
    for files in [vec![], vec![policy(&json!({"numVfs": 8}))]] {
        let warning = first_warning(remove_config, &files);
        assert!(
            warning.starts_with("no node changes now, because there is no"),
            "{warning}"
        );
        let delete = |items: &mut Vec<Value>| {
            let metadata = json!({"deletionTimestamp": "2027-01-15T08:00:00Z"});
            each(items, CONFIG, &json!({"metadata": metadata}));
        };
        let warning = first_warning(delete, &files);
        assert!(warning.contains("is being deleted"), "{warning}");
        assert!(!first_warning(|_| {}, &files).contains(CONFIG));
    }
}

#[test]
fn a_config_in_the_files_ends_the_warning() {
    let config = custom_resource(CONFIG, "default", json!({}));
    assert_eq!(first_warning(remove_config, &[config]), "");
}

#[test]
fn a_dump_without_a_config_gets_only_a_note() {
    let (command, state) = dump_with(remove_config).unwrap();
    let plan = plan_of(state, &command, &[]).unwrap();
    assert_eq!(plan["warnings"], json!([]));
    assert!(
        plan["notes"].to_string().contains("no node changes"),
        "{plan:#}"
    );
}
