//! Tests the MachineConfigs for pools with hardware offload.

use super::*;

const NAMED: OffloadPool<'static> = OffloadPool {
    name: "pool",
    offload: Some("workers"),
    custom: None,
    is_terminating: false,
    has_finalizer: true,
};
/// The drop-in of the versions 0.10.0 and 0.11.0, and of the upstream operator 1.6.
const RELEASED: &str = "[Service]\nExecStartPre=/bin/ovs-vsctl --no-wait set Open_vSwitch . \
    other_config:hw-offload=true\n";

fn view<'a>(
    pools: &[OffloadPool<'a>],
    machine_pools: &[&'a str],
    configs: &[&'a str],
) -> ExistingObjects<'a> {
    ExistingObjects {
        is_installed: true,
        pools: pools.to_vec(),
        machine_pools: Some(machine_pools.iter().copied().collect()),
        machine_configs: configs.iter().map(|name| (*name, Some(RELEASED))).collect(),
    }
}

fn done(plan: &MachineConfigPlan) -> String {
    let mut words = Vec::new();
    let applied = plan
        .apply
        .iter()
        .map(|it| it.machine_pool.clone())
        .collect();
    for (verb, names) in [
        ("+finalizer", &plan.add_finalizer),
        ("apply", &applied),
        ("delete", &plan.delete),
        ("-finalizer", &plan.remove_finalizer),
    ] {
        words.extend(names.iter().map(|name| format!("{verb} {name}")));
    }
    words.extend(
        plan.missing
            .iter()
            .map(|(pool, machine_pool)| format!("{pool} lacks {machine_pool}")),
    );
    words.join(", ")
}

const CONFIG: &str = "00-workers-ovs-hw-offload";
const OTHER_CONFIG: &str = "00-others-ovs-hw-offload";

#[test]
fn the_plan_follows_the_existing_objects() {
    let new = OffloadPool {
        has_finalizer: false,
        ..NAMED
    };
    let cleared = OffloadPool {
        offload: None,
        ..NAMED
    };
    let deleted = OffloadPool {
        is_terminating: true,
        ..NAMED
    };
    let changed = OffloadPool {
        offload: Some("others"),
        ..NAMED
    };
    let second = OffloadPool {
        name: "second",
        ..NAMED
    };
    let control_plane = OffloadPool {
        offload: Some("master"),
        ..new
    };
    let plain = OffloadPool {
        offload: None,
        ..new
    };
    let both: &[&str] = &["workers", "others"];
    for (what, view, expected) in [
        (
            "new",
            view(&[new], both, &[]),
            "+finalizer pool, apply workers",
        ),
        ("as wanted", view(&[NAMED], both, &[CONFIG]), ""),
        ("deleted", view(&[NAMED], both, &[]), "apply workers"),
        ("without offload", view(&[plain], both, &[]), ""),
        (
            "the control plane's",
            view(&[control_plane], &["master"], &[]),
            "+finalizer pool",
        ),
        (
            "no such pool",
            view(&[new], &[], &[]),
            "+finalizer pool, pool lacks workers",
        ),
        (
            "its pool went",
            view(&[NAMED], &[], &[CONFIG]),
            "pool lacks workers",
        ),
        (
            "deleted",
            view(&[deleted], both, &[CONFIG]),
            format!("delete {CONFIG}, -finalizer pool").as_str(),
        ),
        (
            "deleted after its pool",
            view(&[deleted], &[], &[CONFIG]),
            &format!("delete {CONFIG}, -finalizer pool"),
        ),
        (
            "deleted with nothing left",
            view(&[deleted], &[], &[]),
            "-finalizer pool",
        ),
        (
            "name cleared",
            view(&[cleared], both, &[CONFIG]),
            &format!("delete {CONFIG}, -finalizer pool"),
        ),
        (
            "name changed",
            view(&[changed], both, &[CONFIG]),
            &format!("apply others, delete {CONFIG}"),
        ),
        (
            "one of two deleted",
            view(&[deleted, second], both, &[CONFIG]),
            "-finalizer pool",
        ),
        (
            "all deleted without an operator",
            view(&[], both, &[CONFIG, OTHER_CONFIG]),
            &format!("delete {OTHER_CONFIG}, delete {CONFIG}"),
        ),
    ] {
        assert_eq!(done(&plan(&view)), expected, "{what}");
    }
}

#[test]
fn without_machine_configs_only_finalizers_change() {
    for (pool, expected) in [
        (
            OffloadPool {
                has_finalizer: false,
                ..NAMED
            },
            "+finalizer pool",
        ),
        (NAMED, ""),
        (
            OffloadPool {
                is_terminating: true,
                ..NAMED
            },
            "-finalizer pool",
        ),
        (
            OffloadPool {
                offload: None,
                ..NAMED
            },
            "-finalizer pool",
        ),
    ] {
        let view = ExistingObjects {
            machine_pools: None,
            ..view(&[pool], &[], &[])
        };
        assert_eq!(done(&plan(&view)), expected, "{pool:?}");
    }
}

#[test]
fn a_changed_machine_config_is_applied_again() {
    let mut view = view(&[NAMED], &["workers"], &[]);
    view.machine_configs.insert(CONFIG, None);
    assert_eq!(done(&plan(&view)), "apply workers");
}

#[test]
fn machine_configs_of_both_operators_are_current() {
    let mut created = machine_config(&plan(&view(&[NAMED], &["workers"], &[])).apply[0]);
    assert_eq!(created["metadata"]["name"], CONFIG);
    assert_eq!(live_drop_in(&created).as_deref(), Some(RELEASED));
    created["metadata"]["labels"] = json!({ ROLE: "others" });
    assert_eq!(live_drop_in(&created), None);
    // The object of the upstream operator has no label of this operator, and has more fields.
    created["metadata"]["labels"] = json!({ ROLE: "workers" });
    created["spec"]["fips"] = json!(false);
    created["spec"]["kernelArguments"] = Value::Null;
    assert_eq!(live_drop_in(&created).as_deref(), Some(RELEASED));
    created["spec"]["config"]["systemd"]["units"][0]["dropins"] = json!([]);
    assert_eq!(live_drop_in(&created), None);
}

fn plan_for(custom: &Value, live: Option<&str>) -> MachineConfigPlan {
    let custom: Option<OtherConfig> = serde_json::from_value(custom.clone()).unwrap();
    let pool = OffloadPool {
        custom: custom.as_ref(),
        ..NAMED
    };
    let mut view = view(&[pool], &["workers"], &[]);
    view.machine_configs.insert(CONFIG, live);
    plan(&view)
}

#[test]
fn only_other_entries_change_a_machine_config() {
    let entries = [
        json!({"hw-offload": "true", "tc-policy": "skip_sw"}),
        json!({"hw-offload": "true", "tc-policy": "none"}),
        json!({"tc-policy": "skip_sw"}),
        Value::Null,
    ];
    let mut live = RELEASED.to_owned();
    for (index, custom) in entries.iter().enumerate() {
        live = plan_for(custom, Some(&live)).apply.remove(0).drop_in;
        // The return to the default must remove the keys too.
        assert!(
            live.contains("remove Open_vSwitch . other_config"),
            "{live}"
        );
        for (other, wanted) in entries.iter().enumerate() {
            let plan = plan_for(wanted, Some(&live));
            assert_eq!(plan.apply.is_empty(), other == index, "{wanted} for {live}");
        }
    }
}

#[test]
fn a_drop_in_of_the_upstream_operator_1_7_stays() {
    let live = "[Service]\nExecStartPre=:/bin/bash -c 'removes the earlier keys'\n\
        ExecStartPre=:/bin/ovs-vsctl --no-wait -t 5 set Open_vSwitch . \
        \"external_ids:sriov-operator-owned-keys=hw-offload\"\n\
        ExecStartPre=:/bin/ovs-vsctl --no-wait set Open_vSwitch . \
        \"other_config:hw-offload=true\" \n";
    assert_eq!(plan_for(&Value::Null, Some(live)).apply, []);
}

#[test]
fn a_value_stays_one_argument() {
    let plan = plan_for(&json!({"a": "50% \"$b\"\nExecStart=\\"}), None);
    let last = plan.apply[0].drop_in.lines().last().unwrap();
    assert!(
        last.ends_with(r#". "other_config:a=50%% \"$b\"\nExecStart=\\""#),
        "{last}"
    );
}

#[test]
fn invalid_entries_keep_the_machine_config() {
    let plan = plan_for(&json!({"a b": "c"}), Some(RELEASED));
    assert_eq!(done(&plan), "");
    assert!(plan.ignored[0].1.contains("\"a b\""), "{plan:?}");
}

#[test]
fn the_name_of_a_machine_config_contains_its_pool() {
    assert_eq!(machine_pool_of(CONFIG), Some("workers"));
    for other in [
        "00-ovs-hw-offload",
        "00--ovs-hw-offload",
        "01-workers-ovs-hw-offload",
        "00-workers",
        "rendered-workers",
    ] {
        assert_eq!(machine_pool_of(other), None, "{other}");
    }
}
