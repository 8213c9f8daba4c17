//! Tests names, labels, owners, images and templates of every object of every component.

use crate::api::{MANAGED_BY, MANAGED_BY_LABEL};
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{
    super::{
        CONTROL_SWITCHES, Component, ComponentError, DesiredComponent, ObjectName, Owners,
        RenderError, Renderer,
    },
    World, variants,
};

#[test]
fn a_new_cluster_gets_webhooks_daemon_and_device_plugin() {
    let on: Vec<Component> = World::new()
        .all()
        .into_iter()
        .filter(|(_, outcome)| matches!(outcome, Ok(DesiredComponent::On(_))))
        .map(|(component, _)| component)
        .collect();
    let expected = [
        Component::OperatorWebhook,
        Component::Injector,
        Component::ConfigDaemon,
        Component::DevicePlugin,
    ];
    assert_eq!(on, expected);
}

#[test]
fn the_catalog_lists_exactly_the_rendered_objects() {
    let mut seen: BTreeMap<Component, BTreeSet<(String, String, String)>> = BTreeMap::new();
    let mut control_switches = BTreeSet::new();
    let key = |object: &Value| {
        let text = |pointer| {
            object
                .pointer(pointer)
                .and_then(Value::as_str)
                .unwrap()
                .to_owned()
        };
        (text("/apiVersion"), text("/kind"), text("/metadata/name"))
    };
    for (_, world) in variants::all() {
        for (component, outcome) in world.all() {
            if let Ok(DesiredComponent::On(rendered)) = outcome {
                seen.entry(component)
                    .or_default()
                    .extend(rendered.objects.iter().map(key));
                control_switches.extend(rendered.created_once.iter().map(key));
                let positions: Vec<usize> = rendered
                    .objects
                    .iter()
                    .map(key)
                    .map(|rendered| {
                        component
                            .objects()
                            .iter()
                            .position(|o| {
                                (o.api_version, o.kind, o.name)
                                    == (&rendered.0, &rendered.1, &rendered.2)
                            })
                            .unwrap()
                    })
                    .collect();
                assert!(
                    positions.is_sorted(),
                    "{component} in the order of the catalog"
                );
            }
        }
    }
    let name = |o: &ObjectName| {
        (
            o.api_version.to_owned(),
            o.kind.to_owned(),
            o.name.to_owned(),
        )
    };
    for component in Component::ALL {
        let listed: BTreeSet<_> = component.objects().iter().map(name).collect();
        assert_eq!(seen.remove(&component), Some(listed), "{component}");
    }
    assert_eq!(control_switches, BTreeSet::from([name(&CONTROL_SWITCHES)]));
}

#[test]
fn every_object_has_the_label_and_the_owner() {
    for (variant, mut world) in variants::all() {
        world.owners = World::new().owners;
        for (component, outcome) in world.all() {
            let Ok(DesiredComponent::On(rendered)) = outcome else {
                continue;
            };
            for object in rendered.objects.iter().chain(&rendered.created_once) {
                let metadata = &object["metadata"];
                assert_eq!(
                    metadata["labels"][MANAGED_BY_LABEL], MANAGED_BY,
                    "{variant} {component}"
                );
                let owner = &metadata["ownerReferences"][0]["kind"];
                match (metadata["namespace"].as_str(), object["kind"].as_str()) {
                    (Some(namespace), _) => {
                        assert_eq!((namespace, owner), ("sriov", &json!("SriovOperatorConfig")));
                    }
                    (None, Some("MachineConfig")) => assert_eq!(owner, &Value::Null),
                    (None, _) => assert_eq!(owner, "Namespace"),
                }
            }
        }
    }
}

#[test]
fn every_daemon_set_has_an_update_strategy() {
    for (variant, world) in variants::all() {
        for (component, outcome) in world.all() {
            let Ok(DesiredComponent::On(rendered)) = outcome else {
                continue;
            };
            for object in rendered
                .objects
                .iter()
                .filter(|it| it["kind"] == "DaemonSet")
            {
                // The default is one pod at a time, so one node that is down stops the update.
                let update = &object["spec"]["updateStrategy"]["rollingUpdate"];
                let is_share =
                    |limit: &str| update[limit].as_str().is_some_and(|it| it.ends_with('%'));
                assert!(
                    is_share("maxUnavailable") || is_share("maxSurge"),
                    "{variant} {component}"
                );
            }
        }
    }
}

#[test]
fn printed_objects_have_no_owner() {
    let mut world = World::new();
    world.owners = Owners::default();
    for object in world.rendered(Component::OperatorWebhook).objects {
        assert_eq!(object["metadata"].get("ownerReferences"), None);
    }
}

#[test]
fn a_missing_image_affects_only_its_component() {
    for (variable, failing) in [
        (
            "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE",
            vec![Component::ConfigDaemon, Component::DevicePlugin],
        ),
        ("SRIOV_CNI_IMAGE", vec![Component::ConfigDaemon]),
        ("SRIOV_INFINIBAND_CNI_IMAGE", vec![Component::ConfigDaemon]),
        ("SRIOV_DEVICE_PLUGIN_IMAGE", vec![Component::DevicePlugin]),
        ("METRICS_EXPORTER_IMAGE", vec![Component::MetricsExporter]),
        (
            "METRICS_EXPORTER_KUBE_RBAC_PROXY_IMAGE",
            vec![Component::MetricsExporter],
        ),
        (
            "SRIOV_NETWORK_WEBHOOK_IMAGE",
            vec![Component::OperatorWebhook],
        ),
        (
            "NETWORK_RESOURCES_INJECTOR_IMAGE",
            vec![Component::Injector],
        ),
    ] {
        let world = World::new()
            .gate("metricsExporter", true)
            .with("ADMISSION_SERVING", "dedicated")
            .with(variable, "");
        for (component, outcome) in world.all() {
            let expected = failing
                .contains(&component)
                .then_some(ComponentError::ImageNotSet(vec![variable]));
            assert_eq!(outcome.err(), expected, "{component} without {variable}");
        }
    }
    let in_process = World::new().with("SRIOV_NETWORK_WEBHOOK_IMAGE", "");
    assert!(
        in_process.outcome(Component::OperatorWebhook).is_ok(),
        "it needs no image"
    );
}

#[test]
fn a_directory_of_templates_replaces_the_built_in_templates() {
    let directory = tempfile::tempdir().unwrap();
    for component in Component::ALL {
        let path = directory.path().join(component.name());
        std::fs::create_dir(&path).unwrap();
        let text = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: only\n  namespace: {{ namespace }}\n";
        std::fs::write(path.join("010-only.yaml"), text).unwrap();
        std::fs::write(path.join("README.md"), "not a template {{").unwrap();
    }
    let renderer = crate::process::load_renderer(Some(directory.path())).unwrap();
    let context = json!({"namespace": "a: b"});
    let objects = renderer.objects("injector", &context).unwrap();
    assert_eq!(objects[0]["metadata"]["namespace"], "a: b");

    let file = directory.path().join("injector/010-only.yaml");
    std::fs::write(&file, "a: 1\nb: {{ namespace }}\nc: {{ nobody }}\n").unwrap();
    let renderer = crate::process::load_renderer(Some(directory.path())).unwrap();
    let error = renderer.objects("injector", &context).unwrap_err();
    assert_eq!(
        error.to_string(),
        "template injector/010-only.yaml, line 3: undefined value: `nobody` is undefined"
    );
    let error = |renderer: Result<Renderer, RenderError>| renderer.err().unwrap().to_string();
    std::fs::write(&file, "a: {{ }").unwrap();
    let invalid = error(crate::process::load_renderer(Some(directory.path())));
    assert!(
        invalid.starts_with("template injector/010-only.yaml, line 1"),
        "{invalid}"
    );
    std::fs::remove_file(&file).unwrap();
    let missing = error(crate::process::load_renderer(Some(directory.path())));
    assert!(missing.contains("injector"), "{missing}");
}
