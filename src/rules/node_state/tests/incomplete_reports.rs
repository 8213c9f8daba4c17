//! A report that lacks a NIC, its name or its externally managed VFs.

use serde_json::{Value, json};

use super::{parsed, policy, summary, world};
use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::{
        model::{ParsedPolicy, nic_selector::Nic},
        node_state::{
            NodePlan, NodePlanInput, hash_spec, host::HostPlan, plan,
            spec_resources::spec_resources,
        },
    },
};

/// Returns the plan for `bm-0` after `change` has changed its NICs.
fn planned(
    policies: &[Value],
    stored: Option<&SriovNetworkNodeStateSpec>,
    change: impl FnOnce(&mut Vec<Nic>),
) -> NodePlan {
    let cluster = world();
    let policies = parsed(policies);
    let mut nics = cluster.nics("bm-0").unwrap().to_vec();
    change(&mut nics);
    plan(&NodePlanInput {
        nics: &nics,
        policies: &policies.iter().collect::<Vec<_>>(),
        nic_ids: cluster.nic_ids(),
        bridges: true,
        host: &HostPlan::default(),
        stored,
    })
}

fn first(nics: &mut [Nic]) -> &mut Nic {
    nics.iter_mut().find(|nic| &*nic.name == "ens1f0").unwrap()
}

fn omit(nics: &mut Vec<Nic>) {
    nics.retain(|nic| &*nic.name != "ens1f0");
}

fn fast(change: Value) -> Value {
    policy("10/fast", json!("ens1f0"), 4, "fast", change)
}

#[test]
fn a_missing_or_renamed_nic_keeps_its_settings_and_its_bridge() {
    let policies = [fast(
        json!({"eSwitchMode": "switchdev", "bridge": {"ovs": {}}}),
    )];
    let stored = planned(&policies, None, |_| {}).spec;
    assert!(stored.bridges.as_ref().unwrap().ovs.is_some());
    let changes: [fn(&mut Vec<Nic>); 3] = [
        omit,
        |nics| first(nics).name = "eth0".into(),
        |nics| {
            nics.retain(|nic| &*nic.name == "ens1f0");
            first(nics).name = "eth0".into();
        },
    ];
    for change in changes {
        let kept = planned(&policies, Some(&stored), change);
        assert_eq!(hash_spec(&kept.spec), hash_spec(&stored));
        assert!(kept.enabled && kept.resources.is_none());
        assert!(
            !planned(&policies, None, change).enabled,
            "a report that lasts"
        );
        assert!(
            !planned(&[], Some(&stored), change).enabled,
            "a deleted policy"
        );
    }
}

#[test]
fn a_policy_can_follow_the_new_name_of_its_nic() {
    let stored = planned(&[fast(json!({}))], None, |_| {}).spec;
    let renamed = [policy("10/fast", json!("eth0"), 4, "fast", json!({}))];
    let plan = planned(&renamed, Some(&stored), |nics| {
        first(nics).name = "eth0".into();
    });
    assert_eq!(summary(&plan), ["eth0 4; fast 0-3 fast"]);
}

#[test]
fn a_policy_follows_its_name_to_another_address() {
    let policies = [fast(json!({}))];
    let stored = planned(&policies, None, |_| {}).spec;
    let plan = planned(&policies, Some(&stored), |nics| {
        let other = nics.iter().position(|nic| &*nic.name == "ens1f1").unwrap();
        first(nics).name = "ens1f1".into();
        nics[other].name = "ens1f0".into();
    });
    assert_eq!(summary(&plan), ["ens1f0 4; fast 0-3 fast"]);
    assert_eq!(plan.spec.interfaces.unwrap()[0].pci_address, "0000:18:00.1");
}

#[test]
fn an_externally_managed_nic_keeps_its_vfs() {
    let policies = [fast(json!({"externallyManaged": true}))];
    let complete = planned(&policies, None, |nics| first(nics).num_vfs = 4);
    for existing in [0, 2] {
        let kept = planned(&policies, Some(&complete.spec), |nics| {
            first(nics).num_vfs = existing;
        });
        assert_eq!(
            (&kept.spec, &kept.resources),
            (&complete.spec, &complete.resources)
        );
        assert_eq!(kept.waiting[0].existing, existing);
    }
}

#[test]
fn other_nics_change_while_one_is_missing() {
    let stored = planned(&[fast(json!({}))], None, |_| {}).spec;
    let policies = [
        fast(json!({})),
        policy("10/new", json!("ens1f1"), 2, "new", json!({})),
    ];
    let plan = planned(&policies, Some(&stored), omit);
    assert_eq!(
        summary(&plan),
        ["ens1f1 2; new 0-1 new", "ens1f0 4; fast 0-3 fast"]
    );
    let resources = plan.resources.unwrap();
    let names: Vec<_> = resources.iter().map(|it| &*it.resource_name).collect();
    assert_eq!(names, ["new", "fast"]);
    assert_eq!(resources[1].selectors.root_devices, ["0000:18:00.0#0-3"]);
}

#[test]
fn a_spec_alone_gives_the_resources_of_the_device_plugin() {
    let names = json!(["ens1f0#0-1", "ens1f0#4-5", "ens1f1"]);
    let policies = [policy(
        "10/a",
        names,
        8,
        "a",
        json!({"needVhostNet": true, "isRdma": true}),
    )];
    let spec = planned(&policies, None, |_| {}).spec;
    let policies = parsed(&policies);
    let policies: Vec<&ParsedPolicy> = policies.iter().collect();
    let [resource] = &spec_resources(&spec, &[], &policies)[..] else {
        panic!("the spec has one resource");
    };
    let expected = json!({
        "rootDevices": ["0000:18:00.0#0-1,4-5", "0000:18:00.1#0-7"], "IsRdma": true, "NeedVhostNet": true,
    });
    assert_eq!(json!(resource.selectors), expected);

    let rejected = fast(json!({"isRdma": true, "vdpaType": "virtio", "eSwitchMode": "switchdev"}));
    let spec = planned(&[rejected], None, |_| {}).spec;
    assert_eq!(spec.interfaces.as_ref().unwrap().len(), 1);
    assert_eq!(spec_resources(&spec, &[], &[]), []);
}
