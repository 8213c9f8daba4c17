//! Tests the errors about texts that YAML reads as something else.

use super::*;

#[test]
fn one_mistake_gives_one_error() {
    for change in [
        json!({"nodeSelector": {"example.com/sriov": true}}),
        json!({"nicSelector": {"pfNames": [1]}}),
        json!({"nicSelector": {"pfNames": null, "pfName": ["ens1f0"]}}),
    ] {
        let policy = crate::testing::merged(policy("a", "ens1f0"), &json!({"spec": change}));
        let errors = report(&[policy]).objects.remove(0).errors;
        assert_eq!(errors.len(), 1, "{errors:#?}");
    }
}

#[test]
fn a_text_without_quotes_is_shown_as_the_user_wrote_it() {
    let text = "apiVersion: sriovnetwork.openshift.io/v1
kind: SriovNetworkNodePolicy
metadata: {name: a, labels: {version: 1.10}}
spec:
  resourceName: a
  numVfs: 1.5
  nodeSelector: {example.com/sriov: yes}
  nicSelector: {vendor: 14e4, deviceID: 1750}
";
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("policy.yaml");
    std::fs::write(&file, text).unwrap();
    let documents = input::read(&[file], FileLimit::Objects).unwrap();
    let errors = checker().check_all(&documents).remove(0).errors;
    let errors: Vec<String> = errors.iter().map(ToString::to_string).collect();
    for typed in ["14e4", "1750", "yes", "1.10"] {
        let advice = format!("value: {typed}: must be of type string; add quotes: \"{typed}\"");
        assert!(errors.iter().any(|it| it.ends_with(&advice)), "{errors:#?}");
    }
    let number = "1.5: must be of type integer";
    assert!(errors.iter().any(|it| it.ends_with(number)), "{errors:#?}");
}
