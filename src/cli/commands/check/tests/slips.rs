//! Tests the warnings about slips that kubectl accepts.

use super::*;
use crate::testing::merged;

/// Returns the warnings with this text, which `check` and the other previews must both have.
fn warnings_with(text: &str, objects: &[&Value]) -> Vec<String> {
    let documents: Vec<Document> = ('a'..)
        .zip(objects)
        .map(|(name, object)| Document::new(&format!("{name}.yaml"), (*object).clone()))
        .collect();
    let checker = || Checker::new(ClusterState::unknown(settings(&[]), &documents));
    let report = CheckReport::new(&mut checker(), &documents);
    assert!(report.allowed, "{report:?}");
    let of_check = report.objects.iter().flat_map(|it| &it.warnings);
    let mut warnings = checker().accept_all(&documents).unwrap().warnings;
    warnings.retain(|it| it.contains(text));
    assert_eq!(
        of_check.filter(|it| it.contains(text)).count(),
        warnings.len()
    );
    warnings
}

#[test]
fn a_label_without_a_value_is_named_in_each_selector() {
    for (value, count) in [(Value::Null, 1), (json!(""), 0)] {
        let labels = json!({"node-role.kubernetes.io/sriov": value});
        let mut policy = policy("a", "ens1f0");
        policy["spec"]["nodeSelector"] = labels.clone();
        let pool = json!({"nodeSelector": {"matchLabels": labels}});
        let config = json!({"configDaemonNodeSelector": labels});
        for object in [
            policy,
            custom_resource("SriovNetworkPoolConfig", "a", pool),
            custom_resource("SriovOperatorConfig", "default", config),
        ] {
            let found = warnings_with("[node-role.kubernetes.io/sriov]: has no value", &[&object]);
            assert_eq!(found.len(), count, "{object}");
        }
    }
}

#[test]
fn a_list_of_nics_without_a_value_is_named_unless_it_removes_a_stored_one() {
    let stored = policy("a", "ens1f0");
    let mut empty = stored.clone();
    empty["spec"]["nicSelector"] = json!({"vendor": "8086", "pfNames": null});
    assert_eq!(warnings_with("pfNames: has no value", &[&empty]).len(), 1);
    assert_eq!(warnings_with("has no value", &[&stored, &empty]), [""; 0]);
}

#[test]
fn a_selector_or_a_criterion_without_a_value_is_named() {
    let mut policy = policy("a", "ens1f0");
    policy["spec"]["nicSelector"]["deviceID"] = Value::Null;
    let config = json!({"configDaemonNodeSelector": null});
    for object in [
        policy,
        custom_resource("SriovNetworkPoolConfig", "a", json!({"nodeSelector": null})),
        custom_resource("SriovOperatorConfig", "default", config),
    ] {
        assert_eq!(
            warnings_with("has no value", &[&object]).len(),
            1,
            "{object}"
        );
    }
}

#[test]
fn a_short_pci_address_is_named_without_a_cluster() {
    let mut policy = policy("a", "ens1f0");
    policy["spec"]["nicSelector"] = json!({"rootDevices": ["3b:00.0"]});
    assert_eq!(warnings_with("\"0000:3b:00.0\"", &[&policy]).len(), 1);
}

#[test]
fn two_different_documents_for_one_object_name_both_files() {
    let network = custom_resource("SriovNetwork", "a", json!({"resourceName": "fast"}));
    let other = json!({"resourceName": "other"});
    for original in [policy("a", "ens1f0"), network] {
        for (change, count) in [
            (json!({"spec": other}), 1),
            (
                json!({"spec": other, "metadata": {"namespace": NAMESPACE}}),
                1,
            ),
            (json!({"metadata": {"annotations": {"a": "b"}}}), 1),
            (json!({}), 0),
            (json!({"spec": other, "metadata": {"namespace": "team"}}), 0),
        ] {
            let copy = merged(original.clone(), &change);
            let found = warnings_with("a.yaml and b.yaml have different", &[&original, &copy]);
            assert_eq!(found.len(), count, "{copy}");
        }
    }
}
