//! The networks of a pod: the annotations, the search for the NADs, and the node selectors.

use super::*;

#[test]
fn a_pod_without_networks_does_not_change() {
    let world = World::new();
    for pod in [
        json!({}),
        json!({"metadata": null, "spec": null}),
        json!({"metadata": {"annotations": null, "labels": null}}),
        json!({"metadata": {"annotations": {"a": "b"}, "labels": {"a": "true"}}, "spec": {"containers": [{"name": "c"}]}}),
        pod(""),
        pod("[]"),
        pod("plain"),
        json!({"metadata": {"annotations": {DEFAULT_NETWORK: ""}}}),
    ] {
        assert_eq!(
            world.decide_without_list(&pod),
            Injection::Unchanged { warnings: vec![] },
            "{pod}"
        );
    }
}

#[test]
fn a_malformed_pod_is_an_error() {
    for text in ["5", "[]", r#"{"metadata":5}"#] {
        let error = PodReview::new("default", text).unwrap_err();
        assert!(
            error.to_string().ends_with("the value is malformed"),
            "{error}"
        );
    }
    let world = World::new();
    for pod in [
        json!({"metadata": {"annotations": {NETWORKS: 5}}}),
        pod_with("foo", &json!({"containers": 5})),
        pod_with("foo", &json!({"containers": [null]})),
    ] {
        assert!(world.denied(&pod).ends_with("the value is malformed"));
    }
}

#[test]
fn a_pod_with_too_many_containers_is_denied() {
    let world = World::new();
    let containers = |count: usize| json!({"containers": vec![json!({}); count]});
    world.admitted(&pod_with("foo", &containers(1000)));
    let denied = world.denied(&pod_with("foo", &containers(1001)));
    assert_eq!(
        denied,
        "spec.containers: Forbidden: must have at most 1000 containers"
    );
}

#[test]
fn a_pod_with_too_many_values_is_denied() {
    let spec = json!({"containers": [{"volumeMounts": vec![json!({}); 100_000]}]});
    let denied = World::new().denied(&pod_with("foo", &spec));
    assert_eq!(denied, "spec: Forbidden: must have at most 200000 values");
    let labels = format!(r#"{{"labels":{{{}"a":""}}}}"#, r#""a":"","#.repeat(200_000));
    assert!(PodReview::from_parts("a", Some(&labels), None).is_err());
}

#[test]
fn a_pod_without_containers_is_allowed_because_the_api_server_denies_it() {
    let world = World::new().selecting("sel", "a=b");
    for spec in [
        json!(null),
        json!({}),
        json!({"containers": null}),
        json!({"containers": []}),
    ] {
        world.admitted(&pod_with("foo,sel", &spec));
    }
}

#[test]
fn a_network_without_a_namespace_is_in_the_namespace_of_the_request() {
    let mut world = World::new();
    world.namespace = "tenant";
    assert_eq!(
        *limits(&world.admitted(&pod("foo"))),
        json!({"example.com/tenant": "1"})
    );
    assert_eq!(
        *limits(&world.admitted(&pod("default/foo"))),
        json!({"example.com/foo": "1"})
    );
    assert_eq!(
        world.denied(&pod("bar")),
        "metadata.annotations[k8s.v1.cni.cncf.io/networks]: Invalid value: \"bar\": network attachment definition tenant/bar does not exist"
    );
    // `sriov-operator check` has no request. There, the metadata can contain the namespace.
    world.namespace = "";
    let mut own = pod("foo");
    own["metadata"]["namespace"] = json!("tenant");
    assert_eq!(
        *limits(&world.admitted(&own)),
        json!({"example.com/tenant": "1"})
    );
    assert_eq!(
        *limits(&world.admitted(&pod("foo"))),
        json!({"example.com/foo": "1"})
    );
}

#[test]
fn a_default_network_without_a_namespace_is_in_the_namespace_of_multus() {
    let world = World::new();
    let default = |network: &str| {
        let mut pod = pod("");
        pod["metadata"]["annotations"] = json!({DEFAULT_NETWORK: network});
        pod
    };
    // Multus does not search in the namespace of the pod.
    assert!(
        world
            .denied(&default("foo"))
            .contains("definition kube-system/foo does not exist")
    );
    let mut both = World::new();
    both.nad(
        "kube-system/foo",
        &[("k8s.v1.cni.cncf.io/resourceName", "example.com/multus")],
    );
    assert_eq!(
        *limits(&both.admitted(&default("foo"))),
        json!({"example.com/multus": "1"})
    );
    assert_eq!(
        *limits(&world.admitted(&default("default/foo"))),
        json!({"example.com/foo": "1"})
    );
    assert_eq!(
        *limits(&world.admitted(&default("cluster-wide"))),
        json!({"example.com/wide": "1"})
    );
    assert_eq!(
        *limits(&world.admitted(&default(r#"[{"name":"cluster-wide"}]"#))),
        json!({"example.com/wide": "1"})
    );
    assert_eq!(
        world.denied(&default("nope")),
        "metadata.annotations[v1.multus-cni.io/default-network]: Invalid value: \"nope\": network attachment definition kube-system/nope does not exist (without a namespace, Multus searches the default network only in the namespace that --multus-namespace sets)"
    );
    assert!(
        world
            .denied(&default("tenant/cluster-wide"))
            .contains("definition tenant/cluster-wide does")
    );
    assert!(
        world
            .denied(&pod("cluster-wide"))
            .contains("definition default/cluster-wide does")
    );
}

#[test]
fn a_pod_has_one_default_network() {
    let world = World::new();
    for (network, named) in [
        ("foo,bar", "2"),
        ("[]", "0"),
        (",", "0"),
        (r#"[{"name":"a"},{"name":"b"},{"name":"c"}]"#, "3"),
    ] {
        let mut pod = pod("plain");
        pod["metadata"]["annotations"][DEFAULT_NETWORK] = json!(network);
        let message = world.denied(&pod);
        assert!(
            message.starts_with(
                "metadata.annotations[v1.multus-cni.io/default-network]: Invalid value: "
            ),
            "{message}"
        );
        assert!(
            message.contains(&format!("selects {named} networks")),
            "{message}"
        );
    }
}

#[test]
fn the_default_network_needs_a_device_as_well() {
    let world = World::new();
    let mut pod = pod("foo,foo2");
    pod["metadata"]["annotations"][DEFAULT_NETWORK] = json!("default/foo@eth0");
    assert_eq!(
        *limits(&world.admitted(&pod)),
        json!({"example.com/foo": "3"})
    );
}

#[test]
fn a_denial_contains_all_errors() {
    let world = World::new();
    let mut invalid = pod("a/b/c,foo,Net_A");
    invalid["metadata"]["annotations"][DEFAULT_NETWORK] = json!("{\"name\":\"foo\"}");
    let message = world.denied(&invalid);
    for part in [
        "metadata.annotations[k8s.v1.cni.cncf.io/networks]: Invalid value: \"a/b/c\": element 1: more than one '/'",
        "metadata.annotations[k8s.v1.cni.cncf.io/networks]: Invalid value: \"Net_A\": element 3: name \"Net_A\" must",
        "metadata.annotations[v1.multus-cni.io/default-network]: Invalid value: \"{\\\"name\\\":\\\"foo\\\"}\": the text is not a JSON array",
    ] {
        assert!(message.contains(part), "{message}");
    }
    let message = world.denied(&pod("nope,foo,nope,tenant/bar"));
    assert_eq!(message.matches("does not exist").count(), 2, "{message}");
    let message = world.denied(&pod(&"X,".repeat(200)));
    assert!(
        message.len() < 10_000 && message.ends_with("; and 180 more errors"),
        "{message}"
    );
}

#[test]
fn a_denial_does_not_repeat_a_long_annotation() {
    let world = World::new();
    let long = "x".repeat(100_000);
    for networks in [
        long.clone(),
        format!("\"{long}\""),
        format!("[\"{long}\"]"),
        format!("[{{\"mac\":\"{long}\"}}]"),
    ] {
        assert!(world.denied(&pod(&networks)).len() < 1000);
    }
    let pod = json!({"metadata": {"annotations": {NETWORKS: "foo"}}, "spec": long});
    assert!(world.denied(&pod).len() < 1000);
}

#[test]
fn empty_elements_cause_a_warning() {
    let world = World::new();
    for (networks, warned) in [
        ("", 0),
        ("foo", 0),
        ("foo,", 1),
        (",foo", 1),
        (" ", 1),
        ("foo,,bar, ", 1),
    ] {
        assert_eq!(
            warnings(&world, &pod(networks)).len(),
            warned,
            "{networks:?}"
        );
    }
}

#[test]
fn an_unknown_network_is_found_after_a_list() {
    let world = World::new();
    let new = pod("foo,new,default/new,tenant/new");
    assert_eq!(world.decide_without_list(&new), Injection::UnknownNetwork);

    let mut listed = Nads::default();
    for namespace in ["default", "tenant"] {
        let nad = Nad::new(&["r".to_owned()], |_| Some("example.com/new"));
        listed.insert(namespace, "new", nad);
    }
    let object = new.to_string();
    let review = PodReview::new("default", &object).unwrap();
    let nads = KnownNads::listed(&world.nads, &listed);
    let Injection::Patched { patch, .. } =
        decide(&review, nads, &world.control_switches, MULTUS_NAMESPACE)
    else {
        panic!()
    };
    assert_eq!(
        *limits(&patched(&new, &patch)),
        json!({"example.com/foo": "1", "example.com/new": "3"})
    );
}

#[test]
fn the_node_selector_of_a_network_overrides_that_of_the_pod() {
    let world = World::new()
        .selecting("sel", "rack=a, zone = z ,gpu")
        .selecting("bad", "a=b=c")
        .selecting("other", "rack=b");
    let selector = |own: Value| {
        pod_with(
            "sel",
            &json!({"containers": [{"name": "c"}], "nodeSelector": own}),
        )
    };

    for own in [json!(null), json!({})] {
        assert_eq!(
            world.admitted(&selector(own))["spec"]["nodeSelector"],
            json!({"rack": "a", "zone": "z", "gpu": ""})
        );
    }
    let (admitted, warned) = world.admit(&selector(json!({"rack": "b", "zone": "z", "x/y": "1"})));
    assert_eq!(
        admitted["spec"]["nodeSelector"],
        json!({"rack": "a", "zone": "z", "gpu": "", "x/y": "1"})
    );
    assert_eq!(
        warned,
        [
            "spec.nodeSelector[rack]: replaced \"b\" with \"a\", which network attachment definition default/sel requires"
        ]
    );
    let complete = selector(json!({"rack": "a", "zone": "z", "gpu": ""}));
    assert_eq!(
        world.decide_without_list(&complete),
        Injection::Unchanged { warnings: vec![] }
    );

    assert!(
        world
            .denied(&pod("bad"))
            .contains("network attachment definition default/bad: \"a=b=c\" has more than one '='")
    );
    let conflict = world.denied(&pod("sel,other"));
    assert!(
        conflict.contains(
            "default/sel and default/other require different values of the node label rack"
        ),
        "{conflict}"
    );
    world.admitted(&pod("sel,sel"));
}

#[test]
fn a_pod_with_too_many_limits_is_denied() {
    let limits: Value = (0..1000).map(|key| (key.to_string(), "1")).collect();
    let container = json!({"resources": {"limits": limits}});
    let pod = |count| pod_with("foo", &json!({"containers": vec![&container; count]}));
    World::new().admitted(&pod(4));
    let denied = World::new().denied(&pod(6));
    assert!(denied.contains("at most 5000 requests"), "{denied}");
}

#[test]
fn a_small_pod_cannot_use_many_long_texts_of_networks() {
    let long = ",".repeat(4000);
    let mut world = World::new().selecting("selector", &long);
    world.nad("default/resource", &[("example.com/second", &long)]);
    world.admitted(&pod(&["foo"; 256].join(",")));
    for network in ["selector", "resource"] {
        let denied = world.denied(&pod(&[network; 256].join(",")));
        assert!(denied.contains("at most 32768 bytes"), "{denied}");
    }
}

#[test]
fn a_pod_in_the_host_network_is_warned_about_its_devices() {
    for (networks, host_network, expected) in [
        ("foo", true, vec![HOST_NETWORK_WARNING]),
        ("foo", false, vec![]),
        ("", true, vec![]),
    ] {
        let pod = json!({
            "metadata": {"annotations": {NETWORKS: networks}},
            "spec": {"hostNetwork": host_network, "containers": [{"name": "app"}]},
        });
        let (_, warnings) = World::new().admit(&pod);
        assert_eq!(warnings, expected, "{pod}");
    }
}
