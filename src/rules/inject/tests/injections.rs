//! User-defined injections: annotations for pods with a label.

use super::*;

#[test]
fn injections_apply_before_the_networks_are_read() {
    let world = World::new().injecting("inject", NETWORKS, "foo");
    let labeled = |value: &str, annotations: Value| {
        json!({
            "metadata": {"labels": {"inject": value}, "annotations": annotations},
            "spec": {"containers": [{"name": "c"}]},
        })
    };
    for value in ["true", "TRUE", "True"] {
        for own in [
            json!(null),
            json!({}),
            json!({NETWORKS: "bar"}),
            json!({NETWORKS: "not/a/network", "x": "y"}),
        ] {
            let admitted = world.admitted(&labeled(value, own));
            assert_eq!(admitted["metadata"]["annotations"][NETWORKS], "foo");
            assert_eq!(*limits(&admitted), json!({"example.com/foo": "1"}));
        }
    }
    for value in ["", "false", "yes", "true "] {
        let pod = labeled(value, json!({"x": "y"}));
        assert_eq!(
            world.decide_without_list(&pod),
            Injection::Unchanged { warnings: vec![] }
        );
    }
}

#[test]
fn the_last_injection_of_an_annotation_wins() {
    let world = World::new()
        .injecting("a", "team", "one")
        .injecting("b", "team", "two")
        .injecting("c", "x/y", "z");
    let pod =
        |labels: Value| json!({"metadata": {"labels": labels, "annotations": {"team": "own"}}});
    for (labels, annotations) in [
        (json!({"a": "true"}), json!({"team": "one"})),
        (json!({"b": "true", "a": "true"}), json!({"team": "two"})),
        (
            json!({"b": "false", "a": "true", "c": "true"}),
            json!({"team": "one", "x/y": "z"}),
        ),
        (json!({"d": "true"}), json!({"team": "own"})),
    ] {
        assert_eq!(
            world.admitted(&pod(labels))["metadata"]["annotations"],
            annotations
        );
    }
    let done = json!({"metadata": {"labels": {"a": "true"}, "annotations": {"team": "one"}}});
    assert_eq!(
        world.decide_without_list(&done),
        Injection::Unchanged { warnings: vec![] }
    );
}

#[test]
fn an_injection_can_remove_the_networks() {
    let world = World::new().injecting("none", NETWORKS, "");
    let mut pod = pod("foo");
    pod["metadata"]["labels"] = json!({"none": "true"});
    let admitted = world.admitted(&pod);
    assert_eq!(admitted["metadata"]["annotations"][NETWORKS], "");
    assert_eq!(admitted["spec"], pod["spec"]);
}

#[test]
fn values_that_serde_cannot_decode_do_not_matter_in_other_fields() {
    let world = World::new();
    let deep = format!("{}{}", "[".repeat(200), "]".repeat(200));
    for (annotation, field) in [
        (r#""\ud800""#, "0"),
        (r#""""#, "1e999"),
        (r#""""#, deep.as_str()),
    ] {
        let metadata = format!(r#"{{"annotations":{{"{NETWORKS}":"foo","other":{annotation}}}}}"#);
        let spec = format!(r#"{{"containers":[{{"name":"c"}}],"other":{field}}}"#);
        let pod = PodReview::from_parts("default", Some(&metadata), Some(&spec)).unwrap();
        let outcome = decide(
            &pod,
            KnownNads::watched(&world.nads),
            &world.control_switches,
            MULTUS_NAMESPACE,
        );
        assert!(matches!(outcome, Injection::Patched { .. }), "{outcome:?}");
    }
}
