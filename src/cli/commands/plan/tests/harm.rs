//! The resources that shrink, and the reboots that no limit or hold of the operator covers.

use super::*;

pub(super) fn report(
    change: impl FnOnce(&mut Vec<Value>),
    flags: &[&str],
    objects: &[Value],
) -> PlanReport {
    let (_, state) = dump_with(change).unwrap();
    let documents: Vec<Document> = objects
        .iter()
        .map(|it| Document::new("test", it.clone()))
        .collect();
    command(flags).unwrap().plan(state, &documents).unwrap()
}

/// Returns the text without its line breaks and its alignment.
pub(super) fn words(report: &PlanReport) -> String {
    let text = report.text(false).unwrap();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn config(spec: Value) -> Value {
    custom_resource_in(NAMESPACE, "SriovOperatorConfig", "default", spec)
}

fn pool(name: &str, spec: Value) -> Value {
    custom_resource_in(NAMESPACE, "SriovNetworkPoolConfig", name, spec)
}

#[test]
fn a_resource_that_disappears_is_shown_beside_another_change_of_its_nic() {
    let renamed = policy(&json!({"resourceName": "other", "numVfs": 2}));
    let report = report(|_| {}, &[], &[renamed]);
    assert_eq!(
        json!(report)["shrinkingResources"],
        json!([{
            "resource": "fast_nics", "certain": true, "before": 8, "after": 0,
            "nodes": [
                {"name": "worker-0", "before": 4, "after": 0},
                {"name": "worker-1", "before": 4, "after": 0},
            ],
        }])
    );
    assert!(words(&report).contains("fast_nics: 8 -> 0 VFs, with fewer on worker-0, worker-1"));
}

#[test]
fn each_way_to_lose_vfs_is_shown() {
    let one_node = json!({"kubernetes.io/hostname": "worker-0"});
    let label =
        json!({"metadata": {"labels": {"sriovnetwork.openshift.io/device-plugin": "Enabled"}}});
    let narrower = config(json!({"configDaemonNodeSelector": one_node}));
    for (object, expected) in [
        // The new node makes up for the total, but a pod can need its own node.
        (
            policy(&json!({"numVfs": 3})),
            "8 -> 9 VFs, with fewer on worker-0, worker-1",
        ),
        (
            policy(&json!({"nicSelector": {"pfNames": ["ens1f0#0-0"]}})),
            "8 -> 3 VFs",
        ),
        (
            policy(&json!({"nodeSelector": one_node})),
            "8 -> 4 VFs, with fewer on worker-1",
        ),
        (
            policy(&json!({"isRdma": true})),
            "shrink: maybe fast_nics: 8 -> 0 VFs, if the device plugin omits",
        ),
        (narrower.clone(), "8 -> 4 VFs, with fewer on worker-1"),
        (narrower, "do not hold the change of worker-1,"),
    ] {
        let text = words(&report(|it| each(it, "Node", &label), &[], &[object]));
        assert!(text.contains(expected), "{text}");
    }
    assert!(words(&report(|_| {}, &["--delete", "fast"], &[])).contains("8 -> 0 VFs"));
    assert!(report(|_| {}, &[], &[]).shrinking_resources.is_empty());
}

#[test]
fn without_drains_all_nodes_reboot_at_once() {
    let off = json!({"spec": {"disableDrain": true}});
    let plan = |object| report(|it| each(it, "SriovOperatorConfig", &off), &[], &[object]);
    let rdma = plan(pool("workers", json!({"rdmaMode": "exclusive"})));
    let text = words(&rdma);
    assert!(
        text.contains("- all worker-0, worker-1, worker-2 no limit:"),
        "{text}"
    );
    assert!(!text.contains("do not hold"), "{text}");
    assert_eq!(rdma.drains[0].at_once, Some(3));
    assert!(rdma.evictions().is_empty());
    let text = words(&plan(config(json!({"configurationMode": "systemd"}))));
    assert!(
        text.contains("do not hold the change of worker-0"),
        "{text}"
    );
}

#[test]
fn the_plan_shows_no_limit_for_an_external_drainer() {
    let (command, mut state) = dump_with(|_| {}).unwrap();
    state.settings.components.use_external_drainer = true;
    let plan = plan_of(state, &command, &[policy(&json!({"numVfs": 16}))]).unwrap();
    assert_eq!(plan["drains"][0]["atOnce"], 2);
    assert!(
        plan["drains"][0]["unlimited"]
            .to_string()
            .contains("external drainer")
    );
}

/// Gives the cluster MachineConfigPools, and two nodes without a config daemon.
fn make_openshift(items: &mut Vec<Value>) {
    let of_pool = |pool: &str| {
        let key = "machineconfiguration.openshift.io/desiredConfig";
        json!({"metadata": {"annotations": {key: format!("rendered-{pool}-0a1b")}}})
    };
    each(items, "Node", &of_pool("worker"));
    for pool in ["master", "worker-rt"] {
        items.push(merged(node(pool, &json!({})), &of_pool(pool)));
    }
}

fn offload_pool(machine_pool: &str) -> Value {
    pool(
        "offload",
        json!({"ovsHardwareOffloadConfig": {"name": machine_pool}}),
    )
}

#[test]
fn a_machine_config_reboots_its_machine_config_pool() {
    let created = report(make_openshift, &[], &[offload_pool("worker")]);
    let text = words(&created);
    for part in [
        "OpenShift reboots the nodes of the MachineConfigPool worker,",
        "do not hold these reboots",
        "if the MachineConfigPool worker-rt inherits it",
        "3 reboot, 0 drain, 0 change without a drain, 0 stay, 1 unclear",
    ] {
        assert!(text.contains(part), "{text}");
    }
    assert!(created.drains.is_empty());
    let typo = words(&report(make_openshift, &[], &[offload_pool("wroker")]));
    assert!(
        typo.contains("no node belongs to a MachineConfigPool wroker"),
        "{typo}"
    );

    let with_pool = |items: &mut Vec<Value>| {
        make_openshift(items);
        items.push(offload_pool("worker-rt"));
    };
    let deleted = json!(report(with_pool, &["--delete", "pool/offload"], &[]));
    assert_eq!(
        effects(&deleted),
        ["worker-2 configure", "worker-rt restart"]
    );
    assert_eq!(
        deleted["machineConfigs"],
        json!([{"name": "00-worker-rt-ovs-hw-offload", "machineConfigPool": "worker-rt", "action": "delete"}])
    );
    assert_eq!(
        report(with_pool, &[], &[offload_pool("worker-rt")])
            .summary
            .restart,
        0
    );
}

#[test]
fn the_end_of_systemd_mode_reboots_the_workers_of_openshift() {
    let with_systemd = |items: &mut Vec<Value>| {
        make_openshift(items);
        each(
            items,
            "SriovOperatorConfig",
            &json!({"spec": {"configurationMode": "systemd"}}),
        );
    };
    let report = report(
        with_systemd,
        &[],
        &[config(json!({"configurationMode": "daemon"}))],
    );
    assert!(words(&report).contains("will delete the MachineConfig sriov-config-service"));
    assert_eq!(report.summary.restart, 3);
}

#[test]
fn kubernetes_and_a_hosted_control_plane_have_no_machine_configs() {
    let (command, mut hosted) = dump_with(make_openshift).unwrap();
    hosted.is_hosted = true;
    for state in [hosted, dump_with(|_| {}).unwrap().1] {
        let plan = plan_of(state, &command, &[offload_pool("worker")]).unwrap();
        assert_eq!(plan["machineConfigs"], json!([]));
    }
}

#[test]
fn a_possible_reboot_has_its_pace() {
    let vfio = policy(&json!({"deviceType": "vfio-pci"}));
    let report = report(|_| {}, &[], &[vfio]);
    assert_eq!(effects(&json!(report))[2], "worker-2 configure");
    assert_eq!(report.drains[0].nodes, ["worker-0", "worker-1", "worker-2"]);
}

#[test]
fn a_smaller_resource_may_keep_only_the_vfs_that_the_device_plugin_omits() {
    let offer = json!({"status": {"allocatable": {"openshift.io/fast_nics": "2"}}});
    let half = policy(&json!({"nicSelector": {"pfNames": ["ens1f0#0-1"]}}));
    let text = words(&report(|it| each(it, "Node", &offer), &[], &[half]));
    assert!(
        text.contains("shrink: maybe fast_nics: 4 -> 2 VFs"),
        "{text}"
    );
}

#[test]
fn an_invalid_object_that_the_cluster_stores_gets_its_error_and_its_plan() {
    let off = json!({"spec": {"enableOperatorWebhook": false}});
    let idle = merged(
        policy(&json!({"nodeSelector": {"kind": "other"}})),
        &json!({"metadata": {"name": "idle"}}),
    );
    let typo = policy(&json!({"nicSelector": {"pfNames": ["ens1fO"]}}));
    for (files, said) in [
        (vec![idle, policy(&json!({"numVfs": 8}))], "numVfs: 4 -> 8"),
        (
            vec![typo],
            "correct or delete SriovNetworkNodePolicy fast: spec.nicSelector.pfNames",
        ),
        (vec![policy(&json!({"numVfs": 0}))], "fast_nics: 8 -> 0 VFs"),
    ] {
        for flags in [&[][..], &["--prune"]] {
            let report = report(|it| each(it, "SriovOperatorConfig", &off), flags, &files);
            let text = words(&report);
            assert!(
                text.contains(said) && !text.contains("valid only"),
                "{text}"
            );
            assert_eq!(
                (report.findings.errors.len(), report.findings.warnings.len()),
                (1, 0)
            );
        }
    }
}

/// Lets the policy and the first two nodes have a setting already.
fn apply_setting(items: &mut [Value], field: &str, value: &Value) {
    each(
        items,
        "SriovNetworkNodePolicy",
        &json!({"spec": {field: value}}),
    );
    for state in items
        .iter_mut()
        .filter(|it| it["spec"]["interfaces"].is_array())
    {
        state["spec"]["interfaces"][0][field] = value.clone();
        state["spec"]["interfaces"][0]["vfGroups"][0][field] = value.clone();
        state["status"]["interfaces"][0][field] = value.clone();
    }
}

#[test]
fn the_spare_vfs_of_an_externally_managed_nic_stay_unless_a_range_omits_them() {
    for (name, after) in [("ens1f0", None), ("ens1f0#0-1", Some(4))] {
        let fewer =
            json!({"externallyManaged": true, "numVfs": 2, "nicSelector": {"pfNames": [name]}});
        let report = report(
            |it| apply_setting(it, "externallyManaged", &json!(true)),
            &[],
            &[policy(&fewer)],
        );
        assert_eq!(report.shrinking_resources.first().map(|it| it.after), after);
    }
}

#[test]
fn an_mtu_that_stays_until_the_next_reboot_is_named() {
    for (mtu, said) in [
        (Value::Null, Some("mtu stays 9000 until the node reboots")),
        (
            json!(1500),
            Some("mtu of the PF stays 9000 until the node reboots"),
        ),
        (json!(9000), None),
        (json!(9100), None),
    ] {
        let mut file = policy(&json!({}));
        file["spec"]["mtu"] = mtu;
        let text = words(&report(
            |it| apply_setting(it, "mtu", &json!(9000)),
            &[],
            &[file],
        ));
        assert_eq!(
            text.contains(said.unwrap_or(" stays ")),
            said.is_some(),
            "{text}"
        );
    }
}

#[test]
fn vfs_that_leave_their_resource_without_a_drain_are_named() {
    for (names, num_vfs, is_named) in [
        (&["ens1f0#0-1"][..], 4, true),
        (&["ens1f0#0-1", "ens1f0#2-3"], 4, false),
        (&["ens1f0#0-1"], 2, false),
    ] {
        let file = policy(&json!({"numVfs": num_vfs, "nicSelector": {"pfNames": names}}));
        let text = words(&report(|_| {}, &[], &[file]));
        assert_eq!(
            text.contains("VFs leave the resource fast_nics"),
            is_named,
            "{text}"
        );
    }
}

#[test]
fn in_systemd_mode_the_plan_names_a_failed_node_that_can_stop_its_drains() {
    for (mode, is_named) in [("systemd", true), ("daemon", false)] {
        let change = |items: &mut Vec<Value>| {
            each(
                items,
                "SriovOperatorConfig",
                &config(json!({"configurationMode": mode})),
            );
            for item in items {
                if item["kind"] == "Node" {
                    item["metadata"]["labels"]["name"] = item["metadata"]["name"].clone();
                } else if item["metadata"]["name"] == "worker-0" {
                    item["status"]["syncStatus"] = "Failed".into();
                    item["status"]["lastSyncError"] = "no script".into();
                }
            }
        };
        let mut other = policy(&json!({"numVfs": 8, "priority": 1, "resourceName": "other"}));
        other["spec"]["nicSelector"] = json!({"vendor": "8086"});
        other["spec"]["nodeSelector"] = json!({"name": "worker-1"});
        other["metadata"]["name"] = "other".into();
        let text = words(&report(change, &[], &[other]));
        assert_eq!(
            text.contains("toward maxUnavailable: worker-0"),
            is_named,
            "{text}"
        );
    }
}

#[test]
fn a_renamed_policy_without_an_mtu_leaves_the_mtu_of_its_vfs() {
    let mut file = policy(&json!({}));
    file["metadata"]["name"] = "renamed".into();
    let jumbo = |items: &mut Vec<Value>| apply_setting(items, "mtu", &json!(9000));
    let text = words(&report(jumbo, &["--delete", "fast"], &[file]));
    assert!(text.contains("mtu stays 9000"), "{text}");
}

#[test]
fn spare_vfs_that_leave_their_resource_are_named() {
    let with_spare_vfs = |items: &mut Vec<Value>| {
        apply_setting(items, "externallyManaged", &json!(true));
        let offers = json!({"allocatable": {"openshift.io/fast_nics": "8"}});
        each(items, "Node", &json!({"status": offers}));
        for count in items
            .iter_mut()
            .filter_map(|it| it.pointer_mut("/status/interfaces/0/numVfs"))
        {
            *count = 8.into();
        }
    };
    let range = json!({"externallyManaged": true, "nicSelector": {"pfNames": ["ens1f0#0-3"]}});
    let text = words(&report(with_spare_vfs, &[], &[policy(&range)]));
    assert!(text.contains("Delete the pods of fast_nics"), "{text}");
}
