//! Properties for all pods.

use k8s_openapi::api::core::v1::Pod;
use proptest::{option, prelude::*, sample::select};

use super::*;

/// Creates all networks of [`networks`], and user-defined injections with the labels `inject-…`.
fn world(honor_existing: bool) -> World {
    let mut world = World::new()
        .selecting("sel", "rack=a")
        .injecting("inject-nets", NETWORKS, "bar,foo")
        .injecting("inject-team", "team", "net");
    world.nad(
        "default/odd",
        &[
            ("k8s.v1.cni.cncf.io/resourceName", "a~b/c"),
            ("example.com/second", "d"),
        ],
    );
    world.control_switches.honor_existing = honor_existing;
    world
}

fn networks() -> impl Strategy<Value = String> {
    let network = select(vec![
        "foo",
        "foo2",
        "bar",
        "plain",
        "odd",
        "sel",
        "tenant/foo",
        "foo@net1.100",
        " ",
    ]);
    prop::collection::vec(network, 0..5).prop_map(|networks| networks.join(","))
}

fn amounts() -> impl Strategy<Value = Value> {
    let resource = select(vec![
        "example.com/foo",
        "example.com/bar",
        "a~b/c",
        "cpu",
        "hugepages-1Gi",
        "hugepages-64Ki",
    ]);
    let amount = select(vec!["0", "1", "2", "1k", "1e1", "1Ki"]);
    let map = prop::collection::btree_map(resource, amount, 0..4);
    prop_oneof![Just(Value::Null), map.prop_map(|map| json!(map))]
}

fn container() -> impl Strategy<Value = Value> {
    let resources = option::of((amounts(), amounts()));
    let mounts = option::of(prop::collection::vec(
        select(vec![
            ("v", "/v"),
            ("podnetinfo", "/etc/podnetinfo"),
            ("v", "/etc/podnetinfo/"),
            ("podnetinfo", "/else"),
        ]),
        0..2,
    ));
    let env = option::of(prop::collection::vec(
        select(vec!["A", "CONTAINER_NAME"]),
        0..2,
    ));
    let policy = option::of(select(vec!["Always", "Never"]));
    ("[a-z]{1,5}", resources, mounts, env, policy).prop_map(|(name, resources, mounts, env, policy)| {
        let mut container = json!({"name": name, "image": "registry.example.com/x:1", "command": ["a", 1.5e300, null]});
        if let Some((requests, limits)) = resources {
            container["resources"] = json!({"requests": requests, "limits": limits, "claims": [{"name": "x"}]});
        }
        if let Some(mounts) = mounts {
            let mounts: Vec<Value> = mounts.into_iter().map(|(name, path)| json!({"name": name, "mountPath": path})).collect();
            container["volumeMounts"] = json!(mounts);
        }
        if let Some(env) = env {
            let env: Vec<Value> = env.into_iter().map(|name| json!({"name": name, "value": "\u{1}é"})).collect();
            container["env"] = json!(env);
        }
        if let Some(policy) = policy {
            container["restartPolicy"] = json!(policy);
        }
        container
    })
}

fn pods() -> impl Strategy<Value = Value> {
    let labels = option::of(prop::collection::btree_map(
        select(vec!["inject-nets", "inject-team", "app"]),
        select(vec!["true", "TRUE", "false", "x"]),
        0..3,
    ));
    let volumes = option::of(prop::collection::vec(select(vec!["v", "podnetinfo"]), 0..2));
    let selector = option::of(prop::collection::btree_map(
        select(vec!["rack", "zone"]),
        select(vec!["a", "b"]),
        0..2,
    ));
    let containers = prop::collection::vec(container(), 0..4);
    let sidecars = option::of(prop::collection::vec(container(), 0..3));
    let annotations = option::of((
        option::of(networks()),
        option::of(select(vec!["default/foo", "cluster-wide", ""])),
    ));
    (labels, annotations, volumes, selector, containers, sidecars).prop_map(
        |(labels, annotations, volumes, selector, containers, init_containers)| {
            let mut pod = json!({
                "metadata": {"name": "p", "uid": "1", "finalizers": []},
                "spec": {"containers": containers, "priority": 5, "affinity": {"a": [{}]}},
                "status": {"phase": "Pending"},
            });
            if let Some(labels) = labels {
                pod["metadata"]["labels"] = json!(labels);
            }
            if let Some((networks, default)) = annotations {
                pod["metadata"]["annotations"] = json!({"note": "\"quoted\" \\ \u{7f} <&>"});
                for (key, value) in [
                    (NETWORKS, networks),
                    (DEFAULT_NETWORK, default.map(str::to_owned)),
                ] {
                    if let Some(value) = value {
                        pod["metadata"]["annotations"][key] = json!(value);
                    }
                }
            }
            if let Some(volumes) = volumes {
                let volumes: Vec<Value> = volumes
                    .into_iter()
                    .map(|name| json!({"name": name, "emptyDir": {}}))
                    .collect();
                pod["spec"]["volumes"] = json!(volumes);
            }
            if let Some(selector) = selector {
                pod["spec"]["nodeSelector"] = json!(selector);
            }
            if let Some(init_containers) = init_containers {
                pod["spec"]["initContainers"] = json!(init_containers);
            }
            pod
        },
    )
}

/// Returns the containers in a list of the spec.
fn containers<'p>(pod: &'p Value, list: &str) -> impl Iterator<Item = &'p Value> {
    pod["spec"][list].as_array().into_iter().flatten()
}

/// Returns the devices that all running containers request together.
fn total(pod: &Value, resource: &str) -> u64 {
    let sidecars = containers(pod, "initContainers")
        .filter(|container| container["restartPolicy"] == "Always");
    let mut total = 0;
    for container in containers(pod, "containers").chain(sidecars) {
        let resources = &container["resources"];
        let amounts = [
            &resources["requests"][resource],
            &resources["limits"][resource],
        ];
        let amount = amounts.into_iter().find(|amount| amount.is_string());
        total += amount.map_or(0, |amount| {
            crate::rules::inject::resources::count(&amount.to_string()).unwrap()
        });
    }
    total
}

/// Returns the number of attachments that need `example.com/foo`.
fn foos(pod: &Value) -> u64 {
    let annotations = &pod["metadata"]["annotations"];
    let all = annotations[NETWORKS]
        .as_str()
        .unwrap_or_default()
        .split(',')
        .chain(annotations[DEFAULT_NETWORK].as_str());
    let foos =
        all.filter(|network| matches!(*network, "foo" | "default/foo" | "foo2" | "foo@net1.100"));
    foos.count().try_into().unwrap()
}

/// Returns the pod without the parts that the injection can add or replace.
fn without_injected_parts(mut pod: Value) -> Value {
    let strip = |map: &mut Value, keys: &[&str]| {
        if let Some(map) = map.as_object_mut() {
            map.retain(|key, _| !keys.contains(&key.as_str()));
        }
    };
    let strip_list = |list: &mut Value, name: &str| {
        if let Some(list) = list.as_array_mut() {
            list.retain(|item| item["name"] != name);
        }
    };
    let drop_empty = |parent: &mut Value, key: &str| {
        let empty = match &parent[key] {
            Value::Object(map) => map.is_empty(),
            Value::Array(list) => list.is_empty(),
            other => other.is_null(),
        };
        if empty && let Some(parent) = parent.as_object_mut() {
            parent.remove(key);
        }
    };
    strip(
        &mut pod["metadata"]["annotations"],
        &[NETWORKS, "team", INJECTED_RESOURCES],
    );
    drop_empty(&mut pod["metadata"], "annotations");
    strip(&mut pod["spec"]["nodeSelector"], &["rack"]);
    drop_empty(&mut pod["spec"], "nodeSelector");
    strip_list(&mut pod["spec"]["volumes"], "podnetinfo");
    drop_empty(&mut pod["spec"], "volumes");
    for list in ["containers", "initContainers"] {
        for container in pod["spec"][list].as_array_mut().into_iter().flatten() {
            strip_list(&mut container["volumeMounts"], "podnetinfo");
            strip_list(&mut container["env"], "CONTAINER_NAME");
            for field in ["requests", "limits"] {
                strip(
                    &mut container["resources"][field],
                    &[
                        "example.com/foo",
                        "example.com/bar",
                        "example.com/tenant",
                        "example.com/wide",
                        "a~b/c",
                        "d",
                    ],
                );
                drop_empty(&mut container["resources"], field);
            }
            for field in ["volumeMounts", "env", "resources"] {
                drop_empty(container, field);
            }
        }
    }
    pod
}

/// Decodes the pod after it has removed `command`, which contains invalid values.
fn typed(pod: &Value) -> Pod {
    let mut pod = pod.clone();
    for list in ["containers", "initContainers"] {
        for container in pod["spec"][list].as_array_mut().into_iter().flatten() {
            container.as_object_mut().unwrap().remove("command");
        }
    }
    serde_json::from_value(pod).unwrap()
}

proptest! {
    #[test]
    fn the_patched_pod_equals_that_of_the_model(pod in pods(), honor in any::<bool>()) {
        let (admitted, _) = world(honor).admit(&pod);
        prop_assert_eq!(typed(&admitted), model::admitted(&typed(&pod), honor), "{}", pod);
    }

    #[test]
    fn a_patched_pod_needs_no_second_patch(pod in pods(), honor in any::<bool>()) {
        let world = world(honor);
        let (once, _) = world.admit(&pod);
        let outcome = world.decide_without_list(&once);
        prop_assert!(matches!(outcome, Injection::Unchanged { .. }), "{once}: {outcome:?}");
    }

    #[test]
    fn each_attachment_has_a_device(pod in pods(), honor in any::<bool>()) {
        let (admitted, _) = world(honor).admit(&pod);
        if containers(&pod, "containers").next().is_some() {
            let before = total(&pod, "example.com/foo");
            let after = total(&admitted, "example.com/foo");
            let wanted = foos(&admitted);
            prop_assert!(after >= wanted);
            let exactly = if honor { before + wanted } else { before.max(wanted) };
            prop_assert_eq!(after, exactly);
        }
    }

    #[test]
    fn other_fields_do_not_change(pod in pods(), honor in any::<bool>()) {
        let (admitted, _) = world(honor).admit(&pod);
        prop_assert_eq!(without_injected_parts(admitted), without_injected_parts(pod));
    }

    #[test]
    fn no_mount_or_variable_is_added_twice(pod in pods()) {
        let (admitted, _) = world(false).admit(&pod);
        for list in ["containers", "initContainers"] {
            for (before, after) in containers(&pod, list).zip(containers(&admitted, list)) {
                for (field, name) in [("volumeMounts", "podnetinfo"), ("env", "CONTAINER_NAME")] {
                    let count = |container: &Value| {
                        let items = container[field].as_array().into_iter().flatten();
                        items.filter(|item| item["name"] == name).count()
                    };
                    prop_assert!(count(after) <= count(before).max(1));
                }
            }
        }
    }

    #[test]
    fn messages_for_any_annotations_are_within_the_limits(networks in any::<String>(), default in any::<String>(), record in any::<String>()) {
        let mut pod = pod(&networks);
        pod["metadata"]["annotations"][DEFAULT_NETWORK] = json!(default);
        pod["metadata"]["annotations"][INJECTED_RESOURCES] = json!(record);
        for world in [world(false), world(true)] {
            if let Injection::Denied { errors, .. } = world.decide(&pod) {
                let message = join_errors(&errors, 0);
                prop_assert!(!message.contains(char::is_control), "{:?}", message);
                prop_assert!(message.len() < 20_000);
            }
        }
    }
}
