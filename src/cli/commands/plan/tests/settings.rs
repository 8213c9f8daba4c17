//! The plan names the settings of the operator that it ignores or assumes.

use super::*;

/// Returns the Deployment of the dump, with this change of its container.
fn deployment(change: &Value) -> Value {
    let mut found = None;
    dump_with(|items| found = items.iter().find(|it| it["kind"] == "Deployment").cloned()).unwrap();
    let mut deployment = found.unwrap();
    json_patch::merge(
        &mut deployment["spec"]["template"]["spec"]["containers"][0],
        change,
    );
    deployment
}

#[test]
fn a_changed_deployment_in_the_files_is_named() {
    for (change, said) in [
        (json!({"resources": {"limits": {"cpu": "1"}}}), "[]"),
        (
            json!({"args": ["--resource-prefix=a.io"]}),
            "lose their old resources",
        ),
        (
            json!({"args": ["--use-external-drainer"]}),
            "changes --use-external-drainer.",
        ),
        (json!({"image": "example.com/new"}), "changes its image."),
        (
            json!({"env": [{"name": "RESOURCE_PREFIX", "value": "a.io"}]}),
            "ignores the Deployment",
        ),
    ] {
        let warnings = plan(&[deployment(&change)]).unwrap()["warnings"].to_string();
        assert!(warnings.contains(said), "{warnings}");
    }
}

#[test]
fn the_deployment_in_a_dump_has_the_settings() {
    let changed = deployment(&json!({"args": ["--resource-prefix=a.io", "--templates-dir=/"]}));
    for (namespace, prefix) in [(NAMESPACE, "a.io"), ("other", "openshift.io")] {
        let changed = merged(
            changed.clone(),
            &json!({"metadata": {"namespace": namespace}}),
        );
        let (_, state) = dump_with(|it| each(it, "Deployment", &changed)).unwrap();
        assert_eq!(state.settings.components.resource_prefix, prefix);
        assert_eq!(state.settings.components.templates_dir, None);
    }
}

#[test]
fn assumed_settings_are_named() {
    let notes = |change: &dyn Fn(&mut Vec<Value>)| {
        let (command, state) = dump_with(change).unwrap();
        plan_of(state, &command, &[]).unwrap()["notes"].to_string()
    };
    assert_eq!(notes(&|_| {}), "[]");
    for kind in ["Deployment", "SriovOperatorConfig"] {
        let said = notes(&|items| items.retain(|it| it["kind"] != kind));
        assert!(said.contains(&format!("lacks the {kind}")), "{said}");
    }
    let name = operator_settings::OPERATOR_VARIABLE;
    let variable =
        json!({"name": name, "valueFrom": {"configMapKeyRef": {"name": "a", "key": "b"}}});
    for (change, expected) in [
        (json!({"env": [variable]}), name),
        (
            json!({"envFrom": [{"configMapRef": {"name": "a"}}]}),
            "envFrom",
        ),
        (
            json!({"args": ["--cluster-type=new"]}),
            "assuming the default settings",
        ),
    ] {
        let said = notes(&|it| each(it, "Deployment", &deployment(&change)));
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
fn a_config_that_only_the_files_have_is_an_assumption() {
    let dump = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&dump, node("a", &json!({})).to_string()).unwrap();
    let command = command(&["--cluster-state", dump.path().to_str().unwrap()]).unwrap();
    let config = custom_resource("SriovOperatorConfig", "default", json!({}));
    let state = command
        .source
        .read_dump(&[Document::new("test", config)])
        .unwrap()
        .unwrap();
    assert!(
        state
            .assumptions
            .concat()
            .contains("turns no webhook on or off")
    );
}
