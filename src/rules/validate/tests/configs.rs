//! The rules of `SriovOperatorConfig`.

use serde_json::{Value, json};

use super::support::{TestObject, assert_allowed, assert_denied, assert_no_warnings, rules, world};
use crate::{
    rules::{
        model::{Cluster, installation::Installation},
        validate::ResourceKind,
    },
    settings::ClusterType,
};

fn config(spec: Value) -> TestObject {
    TestObject::config(spec)
}

#[test]
fn only_the_default_config_is_allowed() {
    assert_allowed(&config(json!({})).validation(&world(), &rules()), &[]);
    let mut bare = config(json!({}));
    bare.object.as_object_mut().unwrap().remove("spec");
    assert_allowed(&bare.validation(&world(), &rules()), &[]);
    let second = TestObject::create(ResourceKind::OperatorConfig, "second", json!({}));
    assert_denied(
        &second.validation(&world(), &rules()),
        &[
            "metadata.name: Invalid value: \"second\": the operator reads only the SriovOperatorConfig \"default\" in namespace \"sriov-network-operator\"",
        ],
    );
    let elsewhere = config(json!({})).in_namespace("tenant-a");
    assert_denied(
        &elsewhere.validation(&world(), &rules()),
        &["metadata.namespace: Invalid value: \"tenant-a\""],
    );
    let both = second
        .in_namespace("tenant-a")
        .validation(&world(), &rules());
    assert_denied(&both, &["metadata.name", "metadata.namespace"]);
}

/// Returns the recorded cluster while the config daemon configures `nodes`.
fn in_progress(nodes: &[&str]) -> Cluster {
    let mut cluster = world();
    for node in nodes {
        let state = json!({"syncStatus": "InProgress"});
        cluster.insert_state(node, serde_json::from_value(state).unwrap());
    }
    cluster
}

#[test]
fn drains_cannot_be_disabled_while_a_node_is_configured() {
    let switch = |cluster: &Cluster, from: Value, to: Value| {
        TestObject::update(ResourceKind::OperatorConfig, "default", from, to)
            .validation(cluster, &rules())
    };
    let on = || json!({"disableDrain": true});
    let off = || json!({"disableDrain": false});
    let warning = "spec.disableDrain: the config daemon changes NICs without a drain";
    for from in [off(), json!({})] {
        let validation = switch(&in_progress(&["bm-1"]), from, on());
        assert_denied(
            &validation,
            &[
                "spec.disableDrain: Forbidden: must stay false until the config daemon has configured bm-1; try again later",
            ],
        );
        assert!(validation.is_temporary(), "the user can try again later");
        assert_eq!(validation.warnings().len(), 1);
    }
    let many = switch(&in_progress(&["a", "b", "c", "d", "e"]), off(), on());
    assert_denied(&many, &["has configured a, b, c, and 2 more;"]);

    assert_allowed(&switch(&world(), off(), on()), &[warning]);
    assert_allowed(
        &switch(
            &in_progress(&["bm-1"]),
            on(),
            json!({"disableDrain": true, "logLevel": 1}),
        ),
        &[warning],
    );
    assert_allowed(&switch(&in_progress(&["bm-1"]), on(), off()), &[]);
    assert_allowed(
        &config(on()).validation(&in_progress(&["bm-1"]), &rules()),
        &[warning],
    );

    let mut cluster = in_progress(&["bm-1"]);
    cluster.insert_state("bm-1", json!({}));
    assert_allowed(&switch(&cluster, off(), on()), &[]);
    let mut cluster = in_progress(&["bm-1"]);
    cluster.remove_state("bm-1");
    assert_allowed(&switch(&cluster, off(), on()), &[]);
}

#[test]
fn variables_of_the_config_daemon_are_checked() {
    let with = |name: &str| {
        config(json!({"configDaemonEnvVars": {name: "x"}})).validation(&world(), &rules())
    };
    for valid in [
        "A",
        "A_B",
        "a.b",
        "a-b",
        "-a",
        ".a",
        "_",
        "NAMESPACE_",
        "node_name",
    ] {
        let validation = with(valid);
        assert_allowed(&validation, &[]);
        assert_no_warnings(&validation);
    }
    for newer in ["A B", "1A", "a/b", "a:b", "..", ".", "..a", "a\"b"] {
        assert_allowed(
            &with(newer),
            &["spec.configDaemonEnvVars: only newer API servers accept the name"],
        );
    }
    for invalid in ["", "A=B", "é", "a\tb", "a\nb", "\u{7f}"] {
        assert_denied(
            &with(invalid),
            &["spec.configDaemonEnvVars[", "Invalid value"],
        );
    }
    for reserved in [
        "NODE_NAME",
        "NAMESPACE",
        "CLUSTER_TYPE",
        "DEV_MODE",
        "USE_EXTERNAL_DRAINER",
    ] {
        assert_denied(
            &with(reserved),
            &[&format!("spec.configDaemonEnvVars[{reserved}]: Forbidden")],
        );
    }
}

#[test]
fn the_node_selector_of_the_config_daemon_is_checked() {
    let with = |selector: Value| {
        config(json!({"configDaemonNodeSelector": selector})).validation(&world(), &rules())
    };
    assert_allowed(
        &with(json!({"node-role.kubernetes.io/worker": "", "a": "b"})),
        &[],
    );
    assert_denied(
        &with(json!({"a b": "c"})),
        &["spec.configDaemonNodeSelector[a b]: Invalid value"],
    );
    assert_denied(
        &with(json!({"a": "x y", "b": "z/"})),
        &["configDaemonNodeSelector[a]", "configDaemonNodeSelector[b]"],
    );
}

#[test]
fn a_node_selector_that_selects_no_node_causes_a_warning() {
    let validate = |cluster: &Cluster, selector: Value| {
        config(json!({"configDaemonNodeSelector": selector})).validation(cluster, &rules())
    };
    let mut cluster = Cluster::default();
    assert_no_warnings(&validate(&cluster, json!({"rack": "a"})));
    cluster.insert_node("a", [("rack", "a")], "");
    cluster.insert_node("b", [("nic", "fast")], "");
    assert_no_warnings(&validate(&cluster, json!({"rack": "a"})));
    assert_no_warnings(&validate(&cluster, json!({})));
    assert_allowed(
        &validate(&cluster, json!({"nic": "fast", "rack": "a"})),
        &["no node has the labels nic=fast,rack=a"],
    );
}

#[test]
fn unknown_feature_gates_cause_a_warning() {
    let with = |gates: Value| config(json!({"featureGates": gates})).validation(&world(), &rules());
    let known = with(json!({"parallelNicConfig": true, "metricsExporter": false}));
    assert_allowed(&known, &[]);
    assert_no_warnings(&known);
    assert_allowed(
        &with(json!({"ParallelNicConfig": true})),
        &[
            "spec.featureGates: \"ParallelNicConfig\" is unknown; use one of parallelNicConfig, ",
            // The last one shows that the list is within the length of a warning.
            "resourceUseMetrics",
        ],
    );
    assert_eq!(with(json!({"a\nb": true, "c": true})).warnings().len(), 2);
}

#[test]
fn the_systemd_mode_warns_about_the_control_plane_of_openshift() {
    let warns = |cluster_type: ClusterType, roles: &[&str], spec: Value| {
        let mut cluster = Cluster::default();
        cluster.set_installation(Installation {
            cluster_type: Some(cluster_type),
            ..Installation::default()
        });
        let roles: Vec<String> = roles
            .iter()
            .map(|it| format!("node-role.kubernetes.io/{it}"))
            .collect();
        let linux = ("kubernetes.io/os", "linux");
        cluster.insert_node(
            "a",
            roles.iter().map(|role| (role.as_str(), "")).chain([linux]),
            "",
        );
        cluster.insert_node("b", [("node-role.kubernetes.io/worker", ""), linux], "");
        let validation = config(spec).validation(&cluster, &rules());
        assert_allowed(&validation, &[]);
        validation
            .warnings()
            .iter()
            .any(|it| it.ends_with("reboot in a loop: a"))
    };
    let systemd = || json!({"configurationMode": "systemd"});
    let selecting = |key: &str, value: &str| json!({"configurationMode": "systemd", "configDaemonNodeSelector": {key: value}});
    let openshift = ClusterType::OpenShift;
    let compact = ["master", "worker"];
    assert!(warns(openshift, &compact, systemd()));
    assert!(warns(
        openshift,
        &["master"],
        selecting("kubernetes.io/os", "linux")
    ));
    assert!(!warns(openshift, &["master"], systemd()));
    assert!(!warns(openshift, &compact, selecting("rack", "b")));
    assert!(!warns(openshift, &compact, json!({})));
    assert!(!warns(ClusterType::Kubernetes, &compact, systemd()));
}

#[test]
fn a_webhook_that_goes_off_or_is_left_out_gets_a_warning() {
    let [on, off] = [Some(true), Some(false)];
    for field in ["enableInjector", "enableOperatorWebhook"] {
        let new = |toggle: Option<bool>| config(json!({field: toggle}));
        let update = |old: Option<bool>, toggle| TestObject {
            old: Some(config(json!({field: old, "logLevel": 1})).object),
            ..new(toggle)
        };
        for (object, expected) in [
            (update(on, off), Some("this update turns it off")),
            (update(on, None), Some("absent means off")),
            (new(None), Some("absent means off")),
            (new(off), None),
            (new(on), None),
            (update(on, on), None),
            (update(None, on), None),
            (update(off, off), None),
            (update(off, None), None),
            (update(None, None), None),
        ] {
            let warnings = object.validation(&world(), &rules()).warnings();
            let causes: Vec<_> = warnings
                .iter()
                .filter_map(|it| it.split(';').next())
                .collect();
            let expected = Vec::from_iter(expected.map(|cause| format!("spec.{field}: {cause}")));
            assert_eq!(causes, expected, "{:?} {}", object.old, object.object);
        }
    }
}
