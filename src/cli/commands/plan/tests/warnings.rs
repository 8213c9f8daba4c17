//! The warnings describe the state after the last document, and a correct installation gets none.

use proptest::{prelude::*, sample::subsequence, test_runner::RngSeed};

use super::*;
use crate::cli::preview::api_server::Checker;
use crate::testing::pod_with_networks;

const POLICY: &str = "SriovNetworkNodePolicy";
const CONFIG: &str = "SriovOperatorConfig";

/// Returns a policy for a part of `ens1f0`, whose resource has the name of the policy.
fn part(name: &str, range: &str, change: &Value) -> Value {
    let nics = json!({"pfNames": [format!("ens1f0#{range}")]});
    let spec = merged(json!({"resourceName": name, "nicSelector": nics}), change);
    merged(policy(&spec), &json!({"metadata": {"name": name}}))
}

fn halves(change: &Value) -> Vec<Value> {
    vec![part("a", "0-1", change), part("b", "2-3", change)]
}

fn object(kind: &str, name: &str, spec: Value) -> Value {
    custom_resource_in(NAMESPACE, kind, name, spec)
}

fn pool(name: &str, limit: &Value) -> Value {
    let workers = json!({"matchLabels": {"node-role.kubernetes.io/worker": ""}});
    let spec = json!({"maxUnavailable": limit, "nodeSelector": workers});
    object("SriovNetworkPoolConfig", name, spec)
}

fn network(resource: &str) -> Value {
    let spec = json!({"resourceName": resource, "networkNamespace": "default"});
    object("SriovNetwork", resource, spec)
}

fn pod(networks: &str, resource: &str) -> Value {
    let mut pod = pod_with_networks(networks);
    pod["spec"]["containers"][0]["resources"] =
        json!({"limits": {format!("openshift.io/{resource}"): "1"}});
    pod
}

fn config(has_webhooks: bool) -> Value {
    let spec = json!({"enableOperatorWebhook": has_webhooks, "enableInjector": has_webhooks});
    object(CONFIG, "default", spec)
}

fn documents(files: &[Value]) -> Vec<Document> {
    files
        .iter()
        .map(|file| Document::new("test", file.clone()))
        .collect()
}

/// Returns three Ubuntu nodes, in a cluster whose only policies and pools are those of `stored`.
fn cluster(has_webhooks: bool, stored: &[Value]) -> ClusterState {
    let (_, state) = dump_with(|items| {
        items.retain(|it| it["kind"] != POLICY && it["kind"] != "SriovNetworkPoolConfig");
        each(items, CONFIG, &config(has_webhooks));
        each(
            items,
            "Node",
            &json!({"status": {"nodeInfo": {"osImage": "Ubuntu"}}}),
        );
        each(
            items,
            "SriovNetworkNodeState",
            &json!({"spec": {"interfaces": null}}),
        );
        for nics in items
            .iter_mut()
            .filter_map(|it| it.pointer_mut("/status/interfaces"))
        {
            let second =
                json!({"name": "ens1f1", "pciAddress": "0000:99:00.0", "numVfs": 0, "Vfs": null});
            *nics = json!([nics[0], merged(nics[0].clone(), &second)]);
        }
    })
    .unwrap();
    let mut checker = Checker::new(state);
    checker.accept_all(&documents(stored)).unwrap();
    checker.state
}

fn of_plan(state: &ClusterState, files: &[Value]) -> Vec<String> {
    let report = command(&[])
        .unwrap()
        .plan(state.clone(), &documents(files))
        .unwrap();
    assert_eq!(report.findings.errors, [""; 0]);
    let mut warnings = [report.findings.warnings, report.warnings].concat();
    warnings.sort();
    warnings
}

/// Returns `None` if an object is denied.
fn of_check(state: &ClusterState, files: &[Value]) -> Option<Vec<String>> {
    let mut warnings = Vec::new();
    for checked in Checker::new(state.clone()).check_all(&documents(files)) {
        let name = checked.allowed.then_some(checked.name)?;
        warnings.extend(
            checked
                .warnings
                .iter()
                .map(|text| format!("{name}: {text}")),
        );
    }
    warnings.sort();
    Some(warnings)
}

#[test]
fn a_correct_installation_gets_no_warning() {
    for has_webhooks in [true, false] {
        let installation = |num_vfs: u8| {
            let template = json!({"template": pod("b", "b")});
            let mut files = vec![
                json!({"kind": "Deployment", "metadata": {"name": "app"}, "spec": template}),
                network("a"),
                network("b"),
            ];
            files.extend(halves(&json!({"numVfs": num_vfs})));
            files.extend([
                pool("workers", &json!(1)),
                config(has_webhooks),
                pod("a", "a"),
            ]);
            files
        };
        let empty = cluster(has_webhooks, &[]);
        let installed = cluster(has_webhooks, &installation(4));
        for (state, num_vfs) in [(&empty, 4), (&installed, 4), (&installed, 8)] {
            assert_eq!(of_plan(state, &installation(num_vfs)), [""; 0]);
        }
    }
}

#[test]
fn a_pair_is_named_once_and_only_if_it_differs_in_the_end() {
    let state = cluster(true, &halves(&json!({"mtu": 1500})));
    let jumbo = halves(&json!({"mtu": 9000}));
    assert_eq!(of_plan(&state, &jumbo), [""; 0]);
    for (files, said) in [
        (vec![jumbo[0].clone()], "policy \"b\" has another value"),
        (
            vec![jumbo[0].clone(), part("b", "2-3", &json!({"mtu": 4000}))],
            "policy \"a\" has another value",
        ),
        (
            vec![pool("x", &json!(1)), pool("y", &json!(1))],
            "a node with two pools",
        ),
        (
            halves(&json!({"mtu": 1500, "deviceType": "vfio-pci"})),
            "reboot in a loop",
        ),
    ] {
        let warnings = of_plan(&state, &files);
        assert!(
            matches!(&warnings[..], [only] if only.contains(said)),
            "{warnings:?}"
        );
    }
}

#[test]
fn check_names_the_drains_of_two_policies_with_the_pace_of_a_later_pool() {
    let state = cluster(true, &halves(&json!({})));
    let mut files = halves(&json!({"numVfs": 8}));
    files.push(pool("workers", &json!("100%")));
    let warnings = of_check(&state, &files).unwrap();
    assert!(
        warnings[0].starts_with("a: 2 nodes will be drained at the same time"),
        "{warnings:?}"
    );
    // The NICs still have 4 VFs, so this revert changes none of them.
    let reverted = of_check(&cluster(true, &files), &halves(&json!({})));
    assert_eq!(reverted.unwrap(), [""; 0]);
}

#[test]
fn check_gives_each_policy_the_drains_of_its_own_nic() {
    let state = cluster(true, &halves(&json!({})));
    let second = |change| {
        part(
            "c",
            "",
            &merged(json!({"nicSelector": {"pfNames": ["ens1f1"]}}), change),
        )
    };
    let warned = |files: &[Value], about| {
        let mut warnings = of_check(&state, files).unwrap();
        warnings.retain(|it| it.contains(about));
        warnings.iter().map(|it| &it[..1]).collect::<String>()
    };
    let vfio = json!({"deviceType": "vfio-pci"});
    assert_eq!(
        warned(&[part("a", "0-1", &vfio), second(&vfio)], "may reboot"),
        "ac"
    );
    let gate = json!({"spec": {"featureGates": {"parallelNicConfig": true}}});
    let usual = json!({});
    let files = [
        part("a", "0-1", &json!({"numVfs": 8})),
        second(&usual),
        merged(config(true), &gate),
    ];
    assert_eq!(warned(&files, "drained"), "a");
}

#[test]
fn an_invalid_object_that_the_cluster_stores_has_one_error_and_its_effects() {
    let state = cluster(false, &halves(&json!({})));
    let plan = |files: &[Value]| {
        command(&[])
            .unwrap()
            .plan(state.clone(), &documents(files))
            .unwrap()
    };
    let huge = merged(
        network("a"),
        &json!({"kind": "OVSNetwork", "spec": {"mtu": 90_000}}),
    );
    let findings = plan(&[huge, pod("a", "a")]).findings;
    assert_eq!(findings.errors.len(), 1);
    assert!(
        !findings.warnings.concat().contains("not exist"),
        "{findings:?}"
    );

    let external = json!({"externallyManaged": true, "mtu": 90_000});
    let errors = plan(&[part("a", "0-1", &external)]).findings.errors;
    assert_eq!(errors[0].matches("spec.mtu:").count(), 1, "{errors:?}");

    let selector = json!({"spec": {"configDaemonNodeSelector": {"a b": "c"}}});
    let notes = plan(&[merged(config(false), &selector)]).notes;
    assert!(notes[0].starts_with("no node changes"), "{notes:?}");
}

#[test]
fn without_the_injector_only_a_pod_that_lacks_vfs_gets_a_warning() {
    let stored = [halves(&json!({})), vec![network("a")]].concat();
    for (has_webhooks, namespace) in [(false, "default"), (true, "kube-system")] {
        let state = cluster(has_webhooks, &stored);
        for (networks, requested, lacks) in [
            ("default/a", "a", false),
            ("default/a", "typo", true),
            ("default/a,default/a", "a", true),
        ] {
            let pod = merged(
                pod(networks, requested),
                &json!({"metadata": {"namespace": namespace}}),
            );
            let warnings = of_plan(&state, &[pod]);
            assert_eq!(warnings.len(), usize::from(lacks), "{warnings:?}");
            assert!(
                warnings
                    .iter()
                    .all(|it| it.contains("1 more of openshift.io/a"))
            );
        }
    }
    // Nothing denies this pod, and Multus tries again.
    assert_eq!(
        of_plan(&cluster(false, &stored), &[pod("b", "b"), network("b")]),
        [""; 0]
    );
}

/// Returns distinct objects, many of which cause or resolve a warning of another one.
fn objects() -> impl Strategy<Value = Vec<Value>> {
    let of = |values: &[Value]| prop::sample::select(values.to_vec());
    let changes = of(&[
        json!({}),
        json!({"numVfs": 8}),
        json!({"mtu": 9000}),
        json!({"mtu": 4000, "numVfs": 6}),
        json!({"deviceType": "vfio-pci"}),
        json!({"resourceName": "shared", "needVhostNet": true}),
        json!({"resourceName": "shared"}),
        json!({"eSwitchMode": "switchdev", "bridge": {"ovs": {}}}),
        json!({"nicSelector": {"pfNames": null, "vendor": "8086"}}),
    ]);
    let limits = of(&[json!(0), json!(1), json!("100%")]);
    let configs = of(&[
        json!({"disableDrain": true}),
        json!({"configurationMode": "systemd"}),
        json!({"featureGates": {"manageSoftwareBridges": true}}),
    ]);
    ([changes.clone(), changes.clone(), changes], limits, configs).prop_flat_map(
        |([a, b, c], limit, config)| {
            let all = vec![
                part("a", "0-1", &a),
                part("b", "2-3", &b),
                part("c", "4-5", &merged(json!({"numVfs": 6}), &c)),
                pool("x", &limit),
                pool("y", &json!(2)),
                object(CONFIG, "default", config),
                network("a"),
                network("c"),
                network("shared"),
            ];
            subsequence(all, 3..=9)
        },
    )
}

#[test]
#[ignore = "slow: make test-all"]
fn each_accepted_order_of_the_documents_gives_the_same_warnings() {
    let stored = [halves(&json!({})), vec![network("b")]].concat();
    let states = [true, false].map(|has_webhooks| cluster(has_webhooks, &stored));
    let orders = objects().prop_flat_map(|files| (Just(files.clone()), Just(files).prop_shuffle()));
    let settings = ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::with_cases(32)
    };
    proptest!(settings, |((first, second) in orders, state in 0..2_usize)| {
        let state = &states[state];
        let orders = [first, second].map(|files| [files, vec![pod("b", "typo")]].concat());
        let [first, second] = orders.each_ref().map(|files| of_check(state, files));
        prop_assume!(first.is_some() && second.is_some());
        prop_assert_eq!(first, second);
        prop_assert_eq!(of_plan(state, &orders[0]), of_plan(state, &orders[1]));
    });
}

#[test]
fn check_and_plan_name_each_webhook_that_goes_off() {
    // `kubectl apply` removes only the fields that it has applied before.
    let state = cluster(true, &[config(true)]);
    for (file, said) in [
        (config(false), "this update turns it off"),
        (
            object(CONFIG, "default", json!({"logLevel": 1})),
            "absent means off",
        ),
    ] {
        let files = [file];
        for warnings in [of_plan(&state, &files), of_check(&state, &files).unwrap()] {
            for field in ["enableInjector", "enableOperatorWebhook"] {
                let said = format!("spec.{field}: {said}");
                assert!(warnings.iter().any(|it| it.contains(&said)), "{warnings:?}");
            }
        }
    }
}
