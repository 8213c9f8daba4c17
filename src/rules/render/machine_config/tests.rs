//! Tests the MachineConfigs for pools with hardware offload.

use super::*;

const NAMED: OffloadPool<'static> = OffloadPool {
    name: "pool",
    offload: Some("workers"),
    is_terminating: false,
    has_finalizer: true,
};

fn view<'a>(
    pools: &[OffloadPool<'a>],
    machine_pools: &[&'a str],
    configs: &[&'a str],
) -> ExistingObjects<'a> {
    ExistingObjects {
        is_installed: true,
        pools: pools.to_vec(),
        machine_pools: Some(machine_pools.iter().copied().collect()),
        machine_configs: configs.iter().map(|name| (*name, true)).collect(),
    }
}

fn done(plan: &MachineConfigPlan) -> String {
    let mut words = Vec::new();
    for (verb, names) in [
        ("+finalizer", &plan.add_finalizer),
        ("apply", &plan.apply),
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
    view.machine_configs.insert(CONFIG, false);
    assert_eq!(done(&plan(&view)), "apply workers");
}

#[test]
fn machine_configs_of_both_operators_are_current() {
    let mut created = machine_config("workers");
    assert_eq!(created["metadata"]["name"], CONFIG);
    assert!(is_current(&created, "workers"));
    assert!(!is_current(&created, "others"));
    // The object of the upstream operator has no label of this operator, and has more fields.
    created["metadata"]["labels"] = json!({ ROLE: "workers" });
    created["spec"]["fips"] = json!(false);
    created["spec"]["kernelArguments"] = Value::Null;
    assert!(is_current(&created, "workers"));
    created["spec"]["config"]["systemd"]["units"][0]["dropins"] = json!([]);
    assert!(!is_current(&created, "workers"));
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
