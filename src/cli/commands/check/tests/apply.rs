//! Tests the errors of an apply, and their places. `tests/cluster/commands/kubectl.rs` compares the
//! results with those of kubectl.

use super::*;
use crate::testing::merged;

fn network(metadata: &Value, spec: &Value) -> Value {
    let fast = json!({"resourceName": "fast"});
    let network = custom_resource_in(NAMESPACE, "SriovNetwork", "net", fast);
    merged(network, &json!({"metadata": metadata, "spec": spec}))
}

/// Applies files to a cluster with one object. Returns the errors, and the spec afterwards.
fn apply(stored: &Value, flags: &[&str], files: &[Value]) -> (String, Value) {
    let mut state = ClusterState::new(settings(&[]));
    state.insert(stored);
    let mut checker =
        Checker::new(state).applying(&command(&[&["check", "-"], flags].concat()).apply);
    let documents: Vec<Document> = files.iter().map(document).collect();
    let errors = checker
        .accept_all(&documents)
        .err()
        .map(|it| it.to_string());
    (
        errors.unwrap_or_default(),
        checker.state.stored(stored).unwrap()["spec"].clone(),
    )
}

fn managed_by(manager: &str) -> Value {
    let entry =
        json!({"manager": manager, "operation": "Apply", "fieldsV1": {"f:spec": {"f:vlan": {}}}});
    network(
        &json!({"managedFields": [entry], "resourceVersion": "7", "uid": "u"}),
        &json!({"vlan": 10}),
    )
}

#[test]
fn an_error_has_the_file_the_line_and_the_field() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = "# A network.\n---\napiVersion: sriovnetwork.openshift.io/v1\nkind: SriovNetwork\nmetadata:\n  name: net\n  \
                labels:\n    team: a b\nspec:\n  resourceName: fast\n  vlan: 5000\n";
    std::fs::write(file.path(), text).unwrap();
    let documents = input::read(&[file.path().into()], FileLimit::Objects).unwrap();
    let report = CheckReport::new(&mut checker(), &documents);
    let text = printed(&report, ReportFormat::Text);
    assert!(text.starts_with(file.path().to_str().unwrap()), "{text}");
    assert!(
        text.contains("\n  line 8: metadata.labels[team]: Invalid"),
        "{text}"
    );
    assert!(text.contains("\n  line 11: spec.vlan: Invalid"), "{text}");
    assert_eq!(json(&report)["objects"][0]["errors"][1]["line"], 11);
    let error = checker().accept_all(&documents).unwrap_err().to_string();
    assert!(error.contains("; line 11: spec.vlan: "), "{error}");
}

#[test]
fn a_conflict_names_the_field_its_manager_and_the_flag() {
    let file = [network(&json!({}), &json!({"vlan": 20}))];
    let (errors, spec) = apply(&managed_by("helm"), &["--server-side"], &file);
    let said = "spec.vlan: Forbidden: conflict with the field manager \"helm\"";
    assert!(
        errors.contains(said) && errors.contains("--force-conflicts"),
        "{errors}"
    );
    assert_eq!(spec["vlan"], 10);
    for flag in ["--force-conflicts", "--field-manager=helm"] {
        let (errors, spec) = apply(&managed_by("helm"), &["--server-side", flag], &file);
        assert_eq!((errors.as_str(), &spec["vlan"]), ("", &json!(20)));
    }
}

#[test]
fn a_later_file_removes_the_fields_of_an_earlier_one() {
    let files = [json!({"trust": "on"}), json!({})].map(|spec| network(&json!({}), &spec));
    for flags in [&[][..], &["--server-side"]] {
        let (errors, spec) = apply(&managed_by("helm"), flags, &files);
        assert_eq!(
            (errors.as_str(), spec.get("trust"), &spec["vlan"]),
            ("", None, &json!(10))
        );
    }
}

#[test]
fn a_file_of_another_version_of_the_object_is_denied() {
    for (metadata, said) in [
        (json!({"resourceVersion": "6"}), "metadata.resourceVersion"),
        (json!({"uid": "other"}), "metadata.uid"),
    ] {
        let (errors, _) = apply(&managed_by("a"), &[], &[network(&metadata, &json!({}))]);
        assert!(errors.contains(said), "{errors}");
    }
    assert_eq!(apply(&managed_by("a"), &[], &[managed_by("a")]).0, "");
}

#[test]
fn a_server_side_apply_needs_a_dump_with_managed_fields() {
    let file = [network(&json!({}), &json!({}))];
    let (errors, _) = apply(&file[0], &["--server-side"], &file);
    assert!(errors.contains("--show-managed-fields"), "{errors}");
}

#[test]
fn a_mistake_that_is_stored_already_gets_a_warning() {
    let mut pool = custom_resource_in(NAMESPACE, "SriovNetworkPoolConfig", "a", json!({}));
    pool["metadata"]["annotations"] = json!({"sriovnetwork.openshift.io/drain-timeout": "30"});
    let spec = json!({"configDaemonEnvVars": {"NODE_NAME": "a"}});
    let config = custom_resource_in(NAMESPACE, "SriovOperatorConfig", "default", spec);
    let spec = policy_spec("ens1f0", &json!({"deviceType": "vfio-pci", "isRdma": true}));
    let rdma = custom_resource_in(NAMESPACE, "SriovNetworkNodePolicy", "rdma", spec);
    let spec = json!({"resourceName": "fast", "ipam": "{"});
    let network = custom_resource_in(NAMESPACE, "SriovNetwork", "net", spec);
    for object in [pool, config, rdma, network] {
        let offline = super::limits::check_offline(std::slice::from_ref(&object));
        let error = offline[0].errors[0].to_string();
        let count = |warnings: &[String]| warnings.concat().matches(&error).count();
        // Admission checks all annotations if this one changes.
        let last =
            json!({"kubectl.kubernetes.io/last-applied-configuration": format!("{object}\n")});
        let mut checker = checker();
        checker.state.insert(&merged(
            object.clone(),
            &json!({"metadata": {"annotations": last}}),
        ));
        let documents = [document(&object)];
        let checked = checker.check_all(&documents).remove(0);
        assert!(
            checked.allowed && count(&checked.warnings) == 1,
            "{checked:?}"
        );
        let findings = checker.accept_all(&documents).unwrap();
        assert!(
            findings.errors.is_empty() && count(&findings.warnings) == 1,
            "{findings:?}"
        );
    }
}

#[test]
fn a_stored_mistake_has_a_line_only_if_the_file_has_the_field() {
    let key = crate::api::annotations::DRAIN_TIMEOUT_ACTION;
    let mistake = json!({key: "giveup"});
    let spec = json!({"maxUnavailable": 1});
    let pool = custom_resource_in(NAMESPACE, "SriovNetworkPoolConfig", "a", spec);
    let annotate = |pool: &Value, annotations: &Value| {
        merged(
            pool.clone(),
            &json!({"metadata": {"annotations": annotations}}),
        )
    };
    for (file, said) in [
        (pool.clone(), "mistake: metadata.annotations["),
        (
            annotate(&pool, &json!({"team": "a"})),
            "mistake: metadata.annotations[",
        ),
        (
            annotate(&pool, &mistake),
            "mistake too: line 1: metadata.annotations[",
        ),
    ] {
        // kubectl records an empty map for a file without annotations.
        let last = format!("{}\n", annotate(&file, &json!({})));
        let last = json!({"kubectl.kubernetes.io/last-applied-configuration": last});
        let mut checker = checker();
        checker
            .state
            .insert(&annotate(&annotate(&file, &mistake), &last));
        let mut documents = Vec::new();
        input::add_documents(&file.to_string(), "f", FileLimit::Objects, &mut documents).unwrap();
        let checked = checker.check_all(&documents).remove(0);
        let said = format!("the stored object has this {said}{key}]");
        assert!(
            checked.allowed && checked.warnings.iter().any(|it| it.starts_with(&said)),
            "{checked:?}"
        );
    }
}

#[test]
fn a_partial_file_of_a_valid_object_gets_no_warning() {
    let mut checker = checker();
    let spec = policy_spec("ens1f0", &json!({"numVfs": 8}));
    checker.state.insert(&custom_resource_in(
        NAMESPACE,
        "SriovNetworkNodePolicy",
        "fast",
        spec,
    ));
    let partial = custom_resource("SriovNetworkNodePolicy", "fast", json!({"numVfs": 8}));
    let checked = checker.check_all(&[document(&partial)]).remove(0);
    assert!(
        checked.allowed && checked.warnings.is_empty(),
        "{checked:?}"
    );
}
