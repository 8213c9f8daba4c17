//! The devices that the containers request after the injection.

use super::*;

const FOO: &str = "example.com/foo";

/// Creates a pod whose networks need two devices of `example.com/foo`, and whose containers have
/// these resources.
fn pod_with_resources(resources: &[Value]) -> Value {
    let containers = resources
        .iter()
        .enumerate()
        .map(|(index, resources)| json!({"name": format!("c{index}"), "resources": resources}));
    pod_with(
        "foo,foo2",
        &json!({"containers": containers.collect::<Vec<_>>()}),
    )
}

fn resources(pod: &Value, container: usize) -> Value {
    pod["spec"]["containers"][container]["resources"].clone()
}

fn both(amount: &str) -> Value {
    json!({"requests": {FOO: amount}, "limits": {FOO: amount}})
}

#[test]
fn the_first_container_gets_the_missing_devices() {
    let world = World::new();
    for (before, after) in [
        (json!(null), both("2")),
        (json!({}), both("2")),
        (json!({"limits": {}, "requests": null}), both("2")),
        (both("0"), both("2")),
        (both("1"), both("2")),
        (both("2"), both("2")),
        (both("2e0"), both("2e0")),
        (both("1k"), both("1k")),
        (json!({"limits": {FOO: "1"}}), both("2")),
        (json!({"requests": {FOO: 1}}), both("2")),
        (json!({"limits": {FOO: "2"}}), json!({"limits": {FOO: "2"}})),
        (
            json!({"limits": {"cpu": "1"}}),
            json!({"limits": {"cpu": "1", FOO: "2"}, "requests": {FOO: "2"}}),
        ),
        // The API server denies different requests and limits, so that the injector does not change
        // them.
        (
            json!({"requests": {FOO: "1"}, "limits": {FOO: "3"}}),
            json!({"requests": {FOO: "2"}, "limits": {FOO: "4"}}),
        ),
    ] {
        let admitted = world.admitted(&pod_with_resources(std::slice::from_ref(&before)));
        assert_eq!(resources(&admitted, 0), after, "{before}");
    }
}

#[test]
fn the_devices_of_all_containers_count() {
    let world = World::new();
    for (second, first) in [
        (both("1"), both("1")),
        (json!({"limits": {FOO: "1"}}), both("1")),
        (both("2"), json!(null)),
        (both("5"), json!(null)),
        (json!({"limits": {"example.com/bar": "2"}}), both("2")),
    ] {
        let admitted = world.admitted(&pod_with_resources(&[json!(null), second.clone()]));
        assert_eq!(resources(&admitted, 0), first, "{second}");
        assert_eq!(resources(&admitted, 1), second);
    }
}

#[test]
fn sidecars_count_and_plain_init_containers_do_not() {
    let world = World::new();
    for (policy, first) in [
        (json!("Always"), both("1")),
        (json!(null), both("2")),
        (json!("Never"), both("2")),
    ] {
        let mut pod = pod_with_resources(&[json!({})]);
        pod["spec"]["initContainers"] =
            json!([{"name": "i", "restartPolicy": policy, "resources": both("1")}]);
        let admitted = world.admitted(&pod);
        assert_eq!(resources(&admitted, 0), first, "{policy}");
        assert_eq!(
            admitted["spec"]["initContainers"][0]["resources"],
            both("1")
        );
    }
}

#[test]
fn an_annotation_chooses_the_container() {
    let container = |name: &str| json!({"name": name});
    let spec = json!({
        "containers": [container("a"), container("b")],
        "initContainers": [container("i"), {"name": "s", "restartPolicy": "Always"}],
    });
    let pod = |name: &str| {
        let mut pod = pod_with("foo,foo2", &spec);
        pod["metadata"]["annotations"][RESOURCES_CONTAINER] = json!(name);
        pod
    };
    for world in [World::new(), World::new().honoring()] {
        for (name, path) in [
            ("", "/spec/containers/0"),
            ("a", "/spec/containers/0"),
            ("b", "/spec/containers/1"),
            ("s", "/spec/initContainers/1"),
        ] {
            let admitted = world.admitted(&pod(name));
            let containers = ["containers", "initContainers"]
                .map(|list| &admitted["spec"][list])
                .into_iter()
                .flat_map(|list| list.as_array().unwrap());
            let with_devices = containers.filter(|it| it.get("resources").is_some());
            assert_eq!(with_devices.count(), 1, "{name}");
            let chosen = admitted.pointer(path).unwrap();
            assert_eq!(chosen["resources"], both("2"), "{name}");
            // The volume does not depend on the annotation.
            for path in ["containers/0", "containers/1", "initContainers/1"] {
                let container = admitted.pointer(&format!("/spec/{path}")).unwrap();
                assert!(container["volumeMounts"].is_array(), "{path}");
            }
        }
    }
    let world = World::new();
    for name in ["x", "i"] {
        assert_eq!(
            world.denied(&pod(name)),
            format!(
                "metadata.annotations[sriovnetwork.openshift.io/network-resources-container]: Invalid value: \"{name}\": must be one of the \
                 containers and sidecars of the pod: \"a\", \"b\", \"s\""
            )
        );
    }
    // Without devices, the annotation has no effect.
    let mut plain = pod("x");
    plain["metadata"]["annotations"][NETWORKS] = json!("plain");
    world.admitted(&plain);
}

#[test]
fn a_network_can_need_several_resources() {
    let mut world = World::new();
    world.nad(
        "default/two",
        &[
            ("k8s.v1.cni.cncf.io/resourceName", "a~b/c"),
            ("example.com/second", "d"),
        ],
    );
    let admitted = world.admitted(&pod("two,two"));
    assert_eq!(
        resources(&admitted, 0)["limits"],
        json!({"a~b/c": "2", "d": "2"})
    );
    let mut some = pod("two");
    some["spec"]["containers"][0]["resources"] = json!({"limits": {"a~b/c": "0"}, "requests": {}});
    let admitted = world.admitted(&some);
    assert_eq!(
        resources(&admitted, 0),
        json!({"limits": {"a~b/c": "1", "d": "1"}, "requests": {"a~b/c": "1", "d": "1"}})
    );
}

#[test]
fn fractions_of_devices_are_denied() {
    let world = World::new();
    for (amount, message) in [
        (
            json!("x"),
            "spec.containers[1].resources.limits[example.com/foo]: Invalid value: \"x\": must be a whole number",
        ),
        (
            json!("1e30"),
            "spec.containers[1].resources.limits[example.com/foo]: Invalid value: \"1e30\": must be a whole number",
        ),
        (json!([]), "\"[]\": must be a whole number"),
    ] {
        let found = world.denied(&pod_with_resources(&[
            json!({}),
            json!({"limits": {FOO: amount}}),
        ]));
        assert!(found.contains(message), "{found}");
    }
    // The injector reads only the amounts of network resources.
    world.admitted(&pod_with_resources(&[json!({"limits": {"cpu": "x"}})]));
}

#[test]
fn with_honored_resources_the_devices_are_added_once() {
    let world = World::new().honoring();
    for (before, after) in [
        (json!(null), both("2")),
        (both("1"), both("3")),
        (both("5"), both("7")),
        (both("1k"), both("1002")),
        (json!({"limits": {FOO: "1"}}), both("3")),
    ] {
        let once = world.admitted(&pod_with_resources(std::slice::from_ref(&before)));
        assert_eq!(resources(&once, 0), after, "{before}");
        assert_eq!(
            once["metadata"]["annotations"][INJECTED_RESOURCES],
            r#"{"example.com/foo":2}"#
        );
        assert_eq!(
            world.decide_without_list(&once),
            Injection::Unchanged { warnings: vec![] },
            "{before}"
        );
    }
    // The devices of other containers do not count.
    let admitted = world.admitted(&pod_with_resources(&[json!(null), both("9")]));
    assert_eq!(resources(&admitted, 0), both("2"));
}

#[test]
fn the_record_grows_with_the_networks() {
    let world = World::new().honoring();
    for (record, added, after) in [
        ("", 2, r#"{"example.com/foo":2}"#),
        ("{}", 2, r#"{"example.com/foo":2}"#),
        (
            r#"{"example.com/foo":1,"z":7}"#,
            1,
            r#"{"example.com/foo":2,"z":7}"#,
        ),
        (r#"{"example.com/foo":2}"#, 0, r#"{"example.com/foo":2}"#),
        (r#"{"example.com/foo":3}"#, 0, r#"{"example.com/foo":3}"#),
    ] {
        let mut pod = pod_with_resources(&[both("10")]);
        pod["metadata"]["annotations"][INJECTED_RESOURCES] = json!(record);
        let admitted = world.admitted(&pod);
        assert_eq!(
            resources(&admitted, 0),
            both(&(10 + added).to_string()),
            "{record}"
        );
        assert_eq!(
            admitted["metadata"]["annotations"][INJECTED_RESOURCES],
            after
        );
    }
    for record in ["x", "[]", r#"{"a":-1}"#, r#"{"a":"1"}"#, r#"{"a":1.5}"#] {
        let mut pod = pod_with_resources(&[both("10")]);
        pod["metadata"]["annotations"][INJECTED_RESOURCES] = json!(record);
        let found = world.denied(&pod);
        assert!(found.contains("injected-resources]: "), "{found}");
        // Without the feature, the injector ignores the record.
        World::new().admitted(&pod);
    }
}

#[test]
fn without_the_feature_the_annotation_is_missing() {
    let admitted = World::new().admitted(&pod("foo"));
    assert_eq!(
        admitted["metadata"]["annotations"],
        json!({NETWORKS: "foo"})
    );
}

#[test]
fn the_first_container_keeps_the_devices_if_the_pod_suggests_another_one() {
    let default = "kubectl.kubernetes.io/default-container";
    let logs = "kubectl.kubernetes.io/default-logs-container";
    let pages = json!({"limits": {"hugepages-1Gi": "1Gi"}});
    let none = Value::Null;
    for (first, second, (key, value), said) in [
        ("istio-proxy", &none, (default, "app"), "is the default"),
        ("log", &none, (logs, "app"), "is the default"),
        ("linkerd-proxy", &none, ("a", "b"), "is the first one that"),
        ("log", &pages, (default, "log"), "has the hugepages"),
        ("log", &none, ("a", "b"), ""),
        ("log", &none, (default, "log"), ""),
        ("log", &none, (default, "missing"), ""),
        (
            "istio-proxy",
            &pages,
            (RESOURCES_CONTAINER, "istio-proxy"),
            "",
        ),
    ] {
        let containers = json!([{"name": first}, {"name": "app", "resources": second}]);
        let mut pod = pod_with("foo", &json!({"containers": containers}));
        pod["metadata"]["annotations"][key] = value.into();
        let (admitted, warnings) = World::new().admit(&pod);
        assert_eq!(resources(&admitted, 0), both("1"), "{pod}");
        assert_eq!(warnings.len(), usize::from(!said.is_empty()), "{pod}");
        for warning in warnings {
            assert!(warning.contains(&format!("\"app\" {said}")), "{warning}");
            assert!(warning.ends_with(RESOURCES_CONTAINER), "{warning}");
        }
    }
    let containers = json!([{"name": "istio-proxy"}, {"name": "app", "resources": both("1")}]);
    let own_request = pod_with("foo", &json!({"containers": containers}));
    assert_eq!(warnings(&World::new(), &own_request), [""; 0]);
}
