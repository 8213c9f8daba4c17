//! Tests the files of a whole repository: those of other programs, and partial manifests.

use super::*;
use crate::testing::{node, pod_with_networks};

#[test]
fn a_file_of_another_program_hides_no_verdict() {
    let root = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(root.path().join(name), text).unwrap();
    let command = command(&["check", "--offline", root.path().to_str().unwrap()]);
    write(
        "kustomization.yaml",
        "resources: [z.yaml]\ngroup: sriovnetwork.openshift.io",
    );
    write("chart.yaml", "{{- if .Values.a }}\nb: [");
    write("values.json", "[1]");
    write("z.yaml", &policy("a", "ens1f0").to_string());
    assert!(command.check().unwrap().allowed);

    let input = command.directories.read(&command.files).unwrap();
    let report = CheckReport::new(&mut checker(), &input.documents).with_files(&input);
    let text = printed(&report, ReportFormat::Text);
    assert_eq!(text.matches("ignored: ").count(), 3, "{text}");
    assert!(text.contains("kustomization.yaml: line 1") && text.contains("kubectl kustomize"));

    write("broken.yaml", "kind: SriovNetwork\nspec: [");
    let error = command.check().unwrap_err().to_string();
    assert!(error.contains("broken.yaml must contain YAML"), "{error}");
    assert!(command.directories.read_all(&command.files).is_err());
    write(
        "z.yaml",
        &format!("a: b\n---\n{}", policy("a", "ens1f0#1-0")),
    );
    assert!(
        !command.check().unwrap().allowed,
        "a denial decides the exit code"
    );
}

/// Returns the report about these documents with the seed as a dump.
pub(super) fn with_seed(objects: &[Value], flags: &[&str]) -> Result<CheckReport> {
    let mut documents: Vec<Document> = objects.iter().map(document).collect();
    let seed = format!("--cluster-state={}", data_path("seed.yaml").display());
    let state = command(&[&["check", "-", &seed], flags].concat()).cluster_state(&mut documents)?;
    Ok(CheckReport::new(&mut Checker::new(state), &documents))
}

#[test]
fn a_partial_manifest_is_merged_into_the_stored_object() {
    let node = node("worker-0", &json!({"row": "7"}));
    let nics = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "data": {"own": "1234 5678 9abc"},
        "metadata": {"name": "supported-nic-ids", "namespace": NAMESPACE},
    });
    let mut policy = policy("a", "ens1f0");
    policy["spec"]["nodeSelector"]["row"] = "7".into();
    let report = json(&with_seed(&[node, nics, policy], &[]).unwrap());
    assert_eq!(report["allowed"], true, "{report:#}");
    assert_eq!(report["objects"][0]["claims"][0]["node"], "worker-0");
}

#[test]
fn a_dump_of_another_namespace_is_an_error() {
    let error = with_seed(&[policy("a", "ens1f0")], &["-n", "team"]).unwrap_err();
    let said = format!("the operator is in namespace {NAMESPACE}, but --namespace names team");
    assert!(error.to_string().starts_with(&said), "{error}");
}

#[test]
fn an_injector_that_is_off_injects_nothing() {
    let pod = pod_with_networks("fast");
    for is_on in [true, false] {
        let spec = json!({"enableInjector": is_on});
        let config = custom_resource("SriovOperatorConfig", "default", spec);
        let report = with_seed(&[config, pod.clone()], &[]).unwrap();
        let pod = &report.objects[1];
        assert_eq!(pod.patch.is_some(), is_on, "{pod:?}");
        let is_named = matches!(&pod.warnings[..], [only] if only.contains("the injector is off"));
        assert_eq!(is_named, !is_on, "{pod:?}");
    }
}
