//! Checks each requirement with plain facts.

use std::{fs, path::Path};

use serde_json::{Value, json};

use super::{
    checks::{self, DEFAULT_CNI_DIRECTORY, OLDEST_KUBERNETES},
    facts::{ClusterFacts, FoundOperator, NetworkDaemonSets},
    permissions::{IN_CLUSTER, IN_NAMESPACE},
    report::PreflightResult::{self, Failed, Passed, Unknown, Warning},
};
use crate::{
    cli::{
        input::{cluster::Readable, files::input},
        output::Report,
    },
    rules::model::{Nodes, operating_system::OperatingSystem},
};

const MULTUS: &str = "ghcr.io/k8snetworkplumbingwg/multus-cni:v4";

/// Returns the DaemonSets with these images, each with its ready pods of two.
fn daemon_sets(found: &[(&str, i32)], directory: &str) -> Readable<NetworkDaemonSets> {
    let mut daemon_sets = NetworkDaemonSets::default();
    for (image, ready) in found {
        let volume = json!({"name": "cnibin", "hostPath": {"path": directory}});
        let pod = json!({"containers": [{"name": "c", "image": image}], "volumes": [volume]});
        let daemon_set = json!({
            "metadata": {"name": "ds", "namespace": "kube-system"},
            "spec": {"selector": {}, "template": {"spec": pod}},
            "status": {"numberReady": ready, "desiredNumberScheduled": 2},
        });
        daemon_sets.add(&serde_json::from_value(daemon_set).unwrap());
    }
    Readable::Read(daemon_sets)
}

fn operator(namespace: &str, label: &str) -> Readable<Vec<FoundOperator>> {
    let container = json!({"name": "c", "env": [{"name": "SRIOV_NETWORK_CONFIG_DAEMON_IMAGE"}]});
    let template = json!({"metadata": {"labels": {"app.kubernetes.io/name": label}}, "spec": {"containers": [container]}});
    let deployment = json!({"metadata": {"name": "op", "namespace": namespace}, "spec": {"selector": {}, "template": template}});
    let found = FoundOperator::new(&serde_json::from_value(deployment).unwrap());
    Readable::Read(found.into_iter().collect())
}

fn level(level: &str) -> Readable<Option<std::collections::BTreeMap<String, String>>> {
    Readable::Read(Some(
        [("pod-security.kubernetes.io/enforce".into(), level.into())].into(),
    ))
}

fn ready_cluster() -> ClusterFacts {
    let mut nodes = Nodes::default();
    nodes.insert(
        "a",
        [("kubernetes.io/os", "linux")].into_iter().collect(),
        "",
    );
    ClusterFacts {
        namespace: "sriov".into(),
        version: "v1.30.0-eks-1".into(),
        api_groups: ["k8s.cni.cncf.io".into(), "whereabouts.cni.cncf.io".into()].into(),
        namespace_labels: level("privileged"),
        nodes: Readable::Read(nodes),
        daemon_sets: daemon_sets(&[(MULTUS, 2), ("example.com/other", 0)], "/opt/cni/bin/"),
        has_exclusive_cilium: Readable::Read(false),
        operators: Readable::Read(Vec::new()),
        webhooks: Readable::Read(Vec::new()),
        missing_permissions: Readable::Read(Vec::new()),
        other_injectors: Vec::new(),
        listed_webhooks: Readable::Read(()),
        kept_states: None,
        cleanup_jobs: Vec::new(),
        terminating: Vec::new(),
    }
}

/// Fails unless a change of a ready cluster gives one check this result, and the report contains
/// the text.
#[track_caller]
fn finds(name: &str, result: PreflightResult, said: &str, change: impl FnOnce(&mut ClusterFacts)) {
    let mut facts = ready_cluster();
    change(&mut facts);
    let report = checks::run(&facts);
    let text = report.text(false).unwrap();
    for check in &report.checks {
        let expected = if check.name == name { result } else { Passed };
        assert_eq!(check.finding.result, expected, "{}: {text}", check.name);
        assert_eq!(
            check.finding.fix.is_empty(),
            matches!(expected, Passed | Unknown)
        );
    }
    assert_eq!(report.ready, matches!(result, Passed | Warning));
    assert!(text.contains(said), "{text}");
}

#[test]
fn the_version_and_the_nodes_are_checked() {
    finds("kubernetes", Passed, "The cluster is ready", |_| {});
    finds("kubernetes", Passed, "v2.0.0", |it| {
        it.version = "v2.0.0".into();
    });
    finds("kubernetes", Failed, "1.30 or newer", |it| {
        it.version = "v1.9.31+k3s1".into();
    });
    finds("kubernetes", Unknown, "could not run", |it| {
        it.version = "latest".into();
    });
    finds("kubernetes", Warning, "clusterType=openshift", |it| {
        it.api_groups.insert("config.openshift.io".into());
    });
    finds("nodes", Warning, "0 of 0 nodes", |it| {
        it.nodes = Readable::Read(Nodes::default());
    });
    finds("nodes", Unknown, "no permission to list nodes", |it| {
        it.nodes = Readable::from_failure("you have no permission to list nodes");
    });
}

#[test]
fn the_remains_of_an_installation_are_named() {
    finds("terminating", Failed, "Namespace sriov", |it| {
        it.terminating = vec!["Namespace sriov".into()];
    });
    // `cleanup` would remove an installation that works.
    finds("terminating", Failed, "kubectl sriov status", |it| {
        it.terminating = vec!["CRD network-attachment-definitions.k8s.cni.cncf.io".into()];
        it.operators = operator(&it.namespace, "sriov-operator");
    });
    finds("otherOperator", Warning, "No operator answers", |it| {
        it.webhooks = Readable::Read(vec![(
            "MutatingWebhookConfiguration a".into(),
            "sriov".into(),
        )]);
    });
}

#[test]
fn multus_must_exist_and_run() {
    finds("multus", Failed, "The cluster is not ready", |it| {
        it.api_groups.remove("k8s.cni.cncf.io");
    });
    for (result, said, found, directory) in [
        (Warning, "no DaemonSet runs Multus", &[][..], ""),
        (Failed, "0 of 2 pods", &[(MULTUS, 0)], "/opt/cni/bin"),
        (
            Warning,
            "-n kube-system describe daemonset ds",
            &[(MULTUS, 1)],
            "/opt/cni/bin",
        ),
        (
            Warning,
            "cniBinPath to \"/var/lib/cni/bin\"",
            &[(MULTUS, 2)],
            "/var/lib/cni/bin",
        ),
    ] {
        finds("multus", result, said, |it| {
            it.daemon_sets = daemon_sets(found, directory);
        });
    }
    finds("ipam", Warning, "same addresses", |it| {
        it.api_groups.remove("whereabouts.cni.cncf.io");
    });
}

#[test]
fn the_namespace_must_allow_privileged_pods() {
    for (result, said, labels) in [
        (Passed, "does not exist yet", Readable::Read(None)),
        (Warning, "has no level", Readable::Read(Some([].into()))),
        (
            Failed,
            "namespace sriov pod-security.kubernetes.io/enforce=privileged",
            level("baseline"),
        ),
    ] {
        finds("podSecurity", result, said, |it| {
            it.namespace_labels = labels;
        });
    }
}

#[test]
fn missing_permissions_stop_only_a_new_installation() {
    let missing = || Readable::Read(vec!["bind clusterroles".to_owned()]);
    finds("permissions", Failed, "bind clusterroles", |it| {
        it.missing_permissions = missing();
    });
    finds("permissions", Warning, "installed already", |it| {
        (it.missing_permissions, it.operators) = (missing(), operator("sriov", "sriov-operator"));
    });
}

#[test]
fn other_installations_are_found() {
    let name = "otherOperator";
    finds(name, Failed, "Migrate", |it| {
        it.operators = operator("sriov", "upstream");
    });
    finds(name, Failed, "old/op runs this operator", |it| {
        it.operators = operator("old", "sriov-operator");
    });
    finds(
        name,
        Failed,
        "kubectl delete mutatingwebhookconfiguration a",
        |it| {
            it.webhooks = Readable::Read(vec![(
                "MutatingWebhookConfiguration a".into(),
                "old".into(),
            )]);
        },
    );
    finds(name, Warning, "kube-system/ds", |it| {
        it.daemon_sets = daemon_sets(
            &[(MULTUS, 2), ("sriov-network-device-plugin", 2)],
            "/opt/cni/bin",
        );
    });
}

#[test]
fn another_injector_is_a_warning() {
    finds("otherInjector", Warning, "Deployment a/b", |it| {
        it.other_injectors = vec!["Deployment a/b".into()];
    });
    finds("otherInjector", Warning, "no permission", |it| {
        it.listed_webhooks = Readable::from_failure("no permission");
    });
}

#[test]
fn the_limits_of_operating_systems_are_warnings() {
    for (os_image, result, said) in [
        ("Ubuntu 24.04.2 LTS", Warning, "a reboot loop of a (Ubuntu)"),
        ("Talos (v1.9.0)", Warning, "cannot work on a (Talos)"),
        ("Rocky Linux 9.4 (Blue Onyx)", Passed, "1 of 1 node"),
    ] {
        finds("nodes", result, said, |facts| {
            let mut nodes = facts.nodes.read().unwrap().clone();
            nodes.set_operating_system("a", OperatingSystem::parse(os_image));
            facts.nodes = Readable::Read(nodes);
        });
    }
}

#[test]
fn k0s_needs_the_directory_of_its_kubelet() {
    let says = "operator.kubeletRootDir to /var/lib/k0s/kubelet";
    finds("kubernetes", Warning, says, |facts| {
        facts.version = "v1.34.3+k0s".into();
    });
    for (is_set, result) in [(false, Warning), (true, Passed)] {
        finds("kubernetes", result, "v1.34.3+k0s", |facts| {
            facts.version = "v1.34.3+k0s".into();
            facts.operators = operator("sriov", "sriov-operator").map(|mut found| {
                found[0].has_kubelet_directory = is_set;
                found
            });
        });
    }
}

#[test]
fn settings_that_disable_multus_or_hide_the_plugins_are_warnings() {
    finds("multus", Warning, "cni.exclusive=false", |facts| {
        facts.has_exclusive_cilium = Readable::Read(true);
    });
    finds(
        "multus",
        Warning,
        "/var/lib/rancher/k3s/data/cni",
        |facts| {
            facts.version = "v1.31.4+k3s1".into();
            facts.daemon_sets = daemon_sets(&[], "");
        },
    );
    finds(
        "multus",
        Warning,
        "cniBinPath to \"/opt/cni/bin\"",
        |facts| {
            facts.operators = operator("sriov", "sriov-operator").map(|mut found| {
                found[0].cni_directory = Some("/elsewhere".into());
                found
            });
        },
    );
}

#[test]
fn the_requirements_are_those_of_the_chart() {
    let read = |path: &str| -> Vec<Value> {
        let path = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("deploy")
            .join(path);
        input::parse(&fs::read_to_string(path).unwrap()).unwrap()
    };
    let (major, minor) = OLDEST_KUBERNETES;
    assert_eq!(
        read("chart/Chart.yaml")[0]["kubeVersion"],
        format!(">={major}.{minor}.0-0")
    );
    assert_eq!(
        read("chart/values.yaml")[0]["operator"]["cniBinPath"],
        DEFAULT_CNI_DIRECTORY
    );
    for object in read("install.yaml").iter().filter(|it| !it.is_null()) {
        let kind = object["kind"].as_str().unwrap().to_lowercase();
        let plural = kind
            .strip_suffix('y')
            .map_or(format!("{kind}s"), |stem| format!("{stem}ies"));
        let version = object["apiVersion"].as_str().unwrap();
        let group = version.split_once('/').map_or("", |(group, _)| group);
        let asked = if object["metadata"]["namespace"].is_null() {
            IN_CLUSTER
        } else {
            IN_NAMESPACE
        };
        assert!(
            asked.iter().any(|it| *it == ("create", group, &*plural)),
            "{plural}"
        );
    }
}
