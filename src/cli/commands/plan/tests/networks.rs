//! The plan names the networks that lose their resource, and the workloads that lose their network.

use super::{webhook::rival, *};
use crate::{
    api::annotations::{OWNER_ANNOTATION, RESOURCE_ANNOTATION},
    testing::pod_with_networks,
};

fn network(name: &str, change: &Value) -> Value {
    let spec = json!({"resourceName": "fast_nics", "networkNamespace": "default"});
    custom_resource_in(NAMESPACE, "SriovNetwork", name, merged(spec, change))
}

fn definition() -> Value {
    let owner = format!("SriovNetwork.sriovnetwork.openshift.io/{NAMESPACE}/net");
    let annotations =
        json!({OWNER_ANNOTATION: owner, RESOURCE_ANNOTATION: "openshift.io/fast_nics"});
    let metadata = json!({"namespace": "default", "name": "net", "annotations": annotations});
    json!({"kind": "NetworkAttachmentDefinition", "metadata": metadata})
}

fn deployment() -> Value {
    let spec = json!({"template": pod_with_networks("net")});
    json!({"kind": "Deployment", "metadata": {"name": "app"}, "spec": spec})
}

fn plan_beside(stored: &Value, flags: &[&str], files: &[Value]) -> Value {
    let (_, state) = dump_with(|it| it.push(stored.clone())).unwrap();
    plan_of(state, &command(flags).unwrap(), files).unwrap()
}

#[test]
fn a_network_that_loses_its_resource_is_named() {
    let stronger = |vendor: &str| {
        let spec = json!({"priority": 1, "nicSelector": {"vendor": vendor}});
        merged(
            rival(),
            &json!({"metadata": {"name": vendor}, "spec": spec}),
        )
    };
    let unowned = json!({"metadata": {"annotations": {OWNER_ANNOTATION: null}}});
    let own = format!("SriovNetwork {NAMESPACE}/net");
    for (stored, named) in [
        (network("net", &json!({})), own.as_str()),
        (definition(), &own),
        (
            merged(definition(), &unowned),
            "NetworkAttachmentDefinition default/net",
        ),
    ] {
        for (flags, files) in [
            (
                &[][..],
                vec![policy(&json!({"resourceName": "new", "numVfs": 2}))],
            ),
            (&[], vec![stronger("8086"), stronger("15b3")]),
            (&["--delete", "fast"], vec![]),
            (&["--prune"], vec![rival()]),
        ] {
            let said = plan_beside(&stored, flags, &files)["warnings"].to_string();
            assert!(
                said.contains("resource fast_nics") && said.contains(named),
                "{files:?}: {said}"
            );
        }
    }
}

#[test]
fn a_network_that_follows_its_resource_or_keeps_some_vfs_is_not_named() {
    let renamed = json!({"resourceName": "new"});
    let moved = "the resource fast_nics disappears, and the plan cannot see which pods use the VFs";
    for (files, warnings) in [
        (
            vec![policy(&renamed), network("net", &renamed), deployment()],
            json!([moved]),
        ),
        (vec![policy(&json!({"numVfs": 2}))], json!([])),
    ] {
        assert_eq!(
            plan_beside(&definition(), &[], &files)["warnings"],
            warnings
        );
    }
}

#[test]
fn a_workload_that_loses_its_network_is_named() {
    let moved = network("net", &json!({"networkNamespace": "team"}));
    for (flags, network) in [
        (&["--prune"][..], network("uplink", &json!({}))),
        (&[], moved),
    ] {
        let files = [
            policy(&json!({})),
            pod_with_networks("net"),
            network,
            deployment(),
        ];
        let plan = plan_beside(&definition(), flags, &files);
        let said = "the namespace default loses the network net, so new pods of Pod default/p, \
                    Deployment default/app do not start";
        assert_eq!(plan["warnings"], json!([said]));
        assert_eq!(plan["pruned"][1]["name"] == "net", !flags.is_empty());
    }
}

#[test]
fn files_without_networks_prune_none_and_name_the_used_ones() {
    let files = [policy(&json!({})), deployment()];
    for (files, is_named) in [(&files[..1], false), (&files[..], true)] {
        let plan = plan_beside(&definition(), &["--prune"], files);
        assert_eq!(plan["pruned"][1], Value::Null);
        assert_eq!(plan["notes"].to_string().contains("not pruned"), is_named);
    }
}

#[test]
fn the_network_of_a_tenant_prunes_no_central_one() {
    let mut own = network("own", &json!({"networkNamespace": null}));
    own["metadata"]["namespace"] = "team".into();
    let plan = plan_beside(&definition(), &["--prune"], &[policy(&json!({})), own]);
    assert_eq!(plan["pruned"][1], Value::Null);
}

#[test]
fn a_virtual_machine_that_loses_its_network_is_named() {
    for name in ["net", "default/net"] {
        let template = json!({"spec": {"networks": [{"multus": {"networkName": name}}]}});
        let machine = json!({"kind": "VirtualMachine", "metadata": {"name": "vm"}, "spec": {"template": template}});
        let files = [
            network("net", &json!({"networkNamespace": "team"})),
            machine,
        ];
        let said = plan_beside(&definition(), &[], &files)["warnings"].to_string();
        assert!(said.contains("pods of VirtualMachine default/vm"), "{said}");
    }
}

#[test]
fn a_kept_namespace_of_a_network_is_named() {
    let file = network("net", &json!({"networkNamespace": null}));
    let said = plan_beside(&network("net", &json!({})), &[], &[file])["warnings"].to_string();
    assert!(
        said.contains("keeps spec.networkNamespace of SriovNetwork"),
        "{said}"
    );
}

#[test]
fn a_moved_network_is_named_without_its_workloads_unless_it_had_no_definition() {
    let moved = [network("net", &json!({"networkNamespace": "other"}))];
    let unready = json!({"status": {"conditions": [{"type": "Ready", "status": "False"}]}});
    let said = "the namespace default loses the network net, so new pods that use it do not start";
    for (stored, warnings) in [
        (definition(), json!([said])),
        (network("net", &json!({})), json!([said])),
        (merged(network("net", &json!({})), &unready), json!([])),
    ] {
        assert_eq!(plan_beside(&stored, &[], &moved)["warnings"], warnings);
    }
}
