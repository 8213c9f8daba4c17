//! Tests the networks whose name another `NetworkAttachmentDefinition` has.

use super::{limits::check_offline, repository::with_seed, *};
use crate::testing::pod_with_networks;

fn network(kind: &str, resource: &str) -> Value {
    let spec = json!({"resourceName": resource, "networkNamespace": "default"});
    custom_resource(kind, "fast", spec)
}

fn is_taken(checked: &CheckedObject, said: &str) -> bool {
    assert!(checked.allowed, "{checked:?}");
    let has_warning = checked.warnings.concat().contains(said);
    assert_eq!(checked.nad.is_none(), has_warning, "{checked:?}");
    has_warning
}

#[test]
fn the_definition_of_a_user_keeps_its_name_and_its_pods() {
    let tenant = custom_resource_in(
        "default",
        "OVSNetwork",
        "fast",
        json!({"resourceName": "r"}),
    );
    for network in [
        network("SriovNetwork", "r"),
        network("SriovIBNetwork", "r"),
        tenant,
    ] {
        let report = with_seed(&[network, pod_with_networks("fast")], &[]).unwrap();
        assert!(is_taken(
            &report.objects[0],
            "default/fast exists, and the operator did not"
        ));
        assert!(
            json!(report.objects[1].patch)
                .to_string()
                .contains("fast_nics")
        );
    }
}

#[test]
fn the_first_of_two_networks_gets_the_name() {
    let checked = check_offline(&[
        network("SriovNetwork", "a"),
        network("OVSNetwork", "a"),
        network("SriovNetwork", "changed"),
    ]);
    let taken = checked
        .iter()
        .map(|it| is_taken(it, "belongs to SriovNetwork"));
    assert_eq!(taken.collect::<Vec<_>>(), [false, true, false]);
}

#[test]
fn the_field_managers_of_a_definition_show_if_it_is_only_a_copy() {
    let own = check_offline(&[network("SriovNetwork", "a")])
        .remove(0)
        .nad
        .unwrap();
    for (manager, resource, expected) in [
        (crate::api::FIELD_MANAGER, "changed", false),
        ("velero", "a", false),
        ("velero", "changed", true),
    ] {
        let mut nad = own.clone();
        nad["metadata"]["managedFields"] = json!([{"manager": manager, "operation": "Update"}]);
        let checked = check_offline(&[nad, network("SriovNetwork", resource)]);
        assert_eq!(
            is_taken(&checked[0], "adopts it"),
            expected,
            "{manager} {resource}"
        );
    }
}

#[test]
fn a_network_that_moves_to_another_namespace_frees_its_name() {
    let mut moved = network("SriovNetwork", "a");
    moved["spec"]["networkNamespace"] = "other".into();
    let first = network("SriovNetwork", "a");
    let checked = check_offline(&[first, moved, network("OVSNetwork", "a")]);
    assert!(!is_taken(&checked[2], "belongs to"));
}

#[test]
fn a_stored_network_keeps_the_unmarked_definition_of_an_older_upstream_operator() {
    let metadata = json!({"namespace": "default", "name": "fast"});
    let nad = json!({"kind": "NetworkAttachmentDefinition", "metadata": metadata});
    let mut stored = network("SriovNetwork", "a");
    stored["metadata"]["namespace"] = NAMESPACE.into();
    for (dump, expected) in [(vec![&nad, &stored], false), (vec![&nad], true)] {
        let changed = network("SriovNetwork", "changed");
        let mut state = ClusterState::new(settings(&[])).expecting(&[document(&nad)]);
        for object in dump {
            state.insert(object);
        }
        let checked = check(&mut Checker::new(state), &changed);
        assert_eq!(is_taken(&checked, "did not create it"), expected);
    }
}
