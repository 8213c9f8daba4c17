//! Tests that the command keeps little of other manifests, and still prints the same report.

use super::*;
use crate::{
    api::annotations::NETWORKS,
    cli::input::{cluster::operator_deployment::OPERATOR_VARIABLE, files::input::Retention},
    rules::{inject::CONFIG_KEY, render::CONTROL_SWITCHES},
    testing::{merged, pod_with_networks},
};

fn object(kind: &str, name: &str, body: &Value) -> Value {
    let metadata = json!({"name": name, "namespace": "team"});
    merged(
        json!({"apiVersion": "v1", "kind": kind, "metadata": metadata}),
        body,
    )
}

fn deployment(name: &str, template: &Value) -> Value {
    let plain = json!({"spec": {"containers": [{"name": "app"}]}});
    let spec = json!({"selector": {}, "template": merged(plain, template)});
    let body = json!({"apiVersion": "apps/v1", "spec": spec});
    object("Deployment", name, &body)
}

fn with_label(name: &str) -> Value {
    deployment(name, &json!({"metadata": {"labels": {"fast": "true"}}}))
}

/// Returns objects of a repository, each with the part that the command keeps.
fn repository() -> Vec<(Value, Retention)> {
    let variables = json!([{"name": OPERATOR_VARIABLE, "value": "image"}]);
    let operator = json!({"spec": {"containers": [{"name": "app", "env": variables}]}});
    let mistyped = json!({"metadata": {"annotations": {"k8s.v1.cni.cncf.io/network": "a"}}});
    let claims = json!({"spec": {"resourceClaims": [{"name": "a", "resourceClaimName": "a"}]}});
    let whole = [
        policy("a", "ens1f0"),
        pod_with_networks("net"),
        deployment("networks", &pod_with_networks("net")),
        deployment("operator", &operator),
        deployment("mistyped", &mistyped),
        deployment("claims", &claims),
        merged(with_label("custom"), &json!({"kind": "Rollout"})),
        object("NetworkAttachmentDefinition", "net", &json!({})),
        object("ConfigMap", "supported-nic-ids", &json!({})),
    ];
    let others = [
        (with_label("plain"), Retention::Text),
        (object("Service", "a", &json!({})), Retention::Nothing),
        (object("ConfigMap", "a", &json!({})), Retention::Nothing),
    ];
    let whole = whole.into_iter().map(|it| (it, Retention::Whole));
    whole.chain(others).collect()
}

fn write(objects: impl IntoIterator<Item = Value>) -> tempfile::NamedTempFile {
    let texts = objects
        .into_iter()
        .map(|it| serde_saphyr::to_string(&it).unwrap());
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, texts.collect::<Vec<_>>().join("---\n")).unwrap();
    file
}

/// Returns the report, which must equal the one for the whole objects.
fn compare(line: &[&str]) -> Value {
    let command = command(line);
    let mut input = command.directories.read(&command.files).unwrap();
    let state = command.cluster_state(&mut input.documents).unwrap();
    let expected = json(&CheckReport::new(
        &mut Checker::new(state),
        &input.documents,
    ));
    assert_eq!(json(&command.check().unwrap()), expected);
    expected
}

#[test]
fn only_the_objects_that_can_change_the_report_stay_whole() {
    let rule = crate::cli::commands::check::retention::rule().unwrap();
    for (object, expected) in repository() {
        assert_eq!(rule(&document(&object)), expected, "{object}");
    }
    let file = write(repository().into_iter().map(|it| it.0));
    let line = ["check", "--offline", file.path().to_str().unwrap()];
    assert_eq!(compare(&line)["skipped"], 8);

    let command = command(&line);
    let input = command.directories.read_retaining(&command.files, &rule);
    let input = input.unwrap();
    assert_eq!(input.dropped, 2);
    let plain = &input.documents.last().unwrap().object;
    assert!(plain["kind"] == "Deployment" && plain["spec"].is_null());
}

#[test]
fn a_skipped_object_keeps_the_warnings_about_its_text() {
    let rule = crate::cli::commands::check::retention::rule().unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "kind: SriovNetwork\nkind: Service\n").unwrap();
    let command = command(&["check", file.path().to_str().unwrap()]);
    let input = command.directories.read_retaining(&command.files, &rule);
    assert!(input.unwrap().documents[0].warnings[0].contains("is repeated"));
}

#[test]
fn a_workload_is_checked_if_an_injection_gives_it_a_network() {
    let injection = json!({"op": "add", "path": "/metadata/annotations", "value": {NETWORKS: "a"}});
    let config = json!({"user-defined-injections": {"fast": injection}}).to_string();
    let body = json!({"metadata": {"namespace": NAMESPACE}, "data": {CONFIG_KEY: config}});
    let switches = object("ConfigMap", CONTROL_SWITCHES.name, &body);
    let workloads = [deployment("plain", &json!({})), with_label("injected")];
    let seed = format!("--cluster-state={}", data_path("seed.yaml").display());
    let files = [
        write(workloads.clone()),
        write([switches.clone()]),
        write(workloads.into_iter().chain([switches])),
    ];
    let [workloads, switches, both] = files.each_ref().map(|it| it.path().to_str().unwrap());
    for line in [
        &["check", &seed, both][..],
        &["check", &seed, "--cluster-state", switches, workloads],
    ] {
        let warning = compare(line)["objects"][0]["warnings"][0].to_string();
        let has_line = warning.contains("would be denied: line ");
        assert!(has_line && warning.contains("team/a"), "{warning}");
    }
}
