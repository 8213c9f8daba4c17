//! Tests that the command finds the same errors as the server.

use super::*;

#[test]
#[ignore = "slow: make test-all"]
fn check_and_server_agree_on_every_recorded_case() {
    let mut wrong = Vec::new();
    let mut count = 0;
    for file in [
        "config.json",
        "net-ib.json",
        "net-ovs.json",
        "net-sn.json",
        "pod.json",
        "policy.json",
        "pool.json",
    ] {
        for case in read_conformance(file).as_array().unwrap() {
            let object = &case["object"];
            let expect = &case["expect"];
            let is_pod = object["kind"] == "Pod";
            // The command checks neither deletions nor the schema of pods.
            if case["operation"] == "DELETE" || (is_pod && expect["by"] == "apiserver") {
                continue;
            }
            count += 1;
            let checked = check(&mut checker(), object);
            // The cases were recorded without the strict field validation of kubectl.
            let allowed = checked
                .errors
                .iter()
                .all(|it| it.message.ends_with("unknown field"));
            if json!(allowed) != expect["allowed"] {
                wrong.push(format!("{}: {:?}", case["id"], checked.errors));
            }
            if expect["warns"] == true && checked.warnings.is_empty() {
                wrong.push(format!("{}: no warning", case["id"]));
            }
            if !is_pod && checked.errors.iter().any(|error| error.field.is_empty()) {
                wrong.push(format!("{}: no field", case["id"]));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(count > 200, "{count} cases");
}

prop_compose! {
    /// Policies for the recorded cluster. Most of them are invalid.
    fn any_policy()(
        pf_names in vec(select(vec!["ens1f0", "ens1f1#0-3", "lan-a#2-5", "ens2f0#0-1", "ens1f0#3", "typo0"]), 0..3),
        vendor in option::weighted(0.3, select(vec!["8086", "15b3", "15B3", "dead"])),
        rack in select(vec!["a", "b", "z"]),
        resource in select(vec!["res", "a.b", "topo_res"]),
        num_vfs in 0..70_i64,
        flags in any::<[bool; 2]>(),
        link_type in option::of(select(vec!["eth", "IB"])),
    ) -> Value {
        let mut spec = json!({
            "resourceName": resource, "nodeSelector": {"rack": rack}, "numVfs": num_vfs,
            "nicSelector": {"pfNames": pf_names, "vendor": vendor.unwrap_or_default()},
            "externallyManaged": flags[0], "excludeTopology": flags[1],
            // The defaulting webhook sets this before the validation.
            "priority": 99,
        });
        if let Some(link_type) = link_type {
            spec["linkType"] = json!(link_type);
        }
        spec
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn the_command_finds_the_errors_of_the_server(spec in any_policy()) {
        let mut object = policy("new", "x");
        object["spec"] = spec;
        object["metadata"]["namespace"] = json!(NAMESPACE);
        let checked = check(&mut checker(), &object);

        let mut cluster = Cluster::default();
        for object in world_objects() {
            cluster.insert_object(&object, NAMESPACE);
        }
        let subject = ValidationSubject::new(ResourceKind::NodePolicy, &object, None);
        let validation = validate::validate(&subject, (&cluster).into(), &ValidationSettings {
            namespace: NAMESPACE.to_owned(),
            dev_mode: false,
        });
        prop_assert_eq!(checked.allowed, validation.is_allowed());
        let served = validation.causes();
        let found: Vec<_> = checked.errors.iter().map(|it| (&it.field, it.reason, &it.message)).collect();
        let served: Vec<_> = served.iter().map(|it| (&it.field, it.reason, &it.message)).collect();
        prop_assert_eq!(found, served);
        prop_assert_eq!(checked.warnings, validation.warnings());
    }
}

#[test]
fn only_changed_objects_are_validated() {
    let mut checker = checker();
    let stored = world_objects()
        .into_iter()
        .find(|object| object["kind"] == "SriovNetworkNodePolicy")
        .unwrap();
    assert!(
        check(&mut checker, &stored).allowed,
        "an unchanged object is not validated"
    );
    let mut changed = stored;
    changed["spec"]["numVfs"] = json!(0);
    assert!(!check(&mut checker, &changed).allowed);
}

#[test]
fn errors_of_the_schema_and_of_the_rules_are_listed_once() {
    let mut object = policy("p", "ens1f0");
    object["spec"]["priority"] = json!(100);
    object["spec"]["numVfs"] = json!("8");
    object["spec"]["resourceName"] = json!("a.b");
    object["spec"]["nicSelektor"] = json!({});
    let checked = check(&mut checker(), &object);
    let fields: Vec<&str> = checked
        .errors
        .iter()
        .map(|error| error.field.as_str())
        .collect();
    assert_eq!(fields, ["spec.numVfs", "spec.priority", "spec.nicSelektor"]);

    object["spec"]["numVfs"] = json!(8);
    let checked = check(&mut checker(), &object);
    assert!(
        checked
            .errors
            .iter()
            .any(|it| it.field == "spec.resourceName")
    );
    assert!(checked.errors.iter().any(|it| it.field == "spec.priority"));
}

#[test]
fn an_object_without_a_name_or_of_another_version_is_denied() {
    let mut checker = checker();
    let mut object = policy("p", "ens1f0");
    object["apiVersion"] = json!("sriovnetwork.openshift.io/v2");
    assert_eq!(check(&mut checker, &object).errors[0].field, "apiVersion");
    for name in [json!(""), json!("Upper"), json!("-a"), Value::Null] {
        let mut object = policy("p", "ens1f0");
        object["metadata"]["name"] = name;
        assert_eq!(
            check(&mut checker, &object).errors[0].field,
            "metadata.name"
        );
    }
    for metadata in [Value::Null, json!([]), json!("p")] {
        let mut object = policy("p", "ens1f0");
        object["metadata"] = metadata;
        assert!(!check(&mut checker, &object).allowed);
    }
}

#[test]
fn policies_in_the_same_files_can_conflict() {
    let run =
        |first: &str, second: &str| run(&[policy("a", first), policy("b", second)], &[]).unwrap();
    assert!(run("ens1f0#0-3", "ens1f0#4-7"));
    assert!(!run("ens1f0#0-3", "ens1f0#3-7"));
}
