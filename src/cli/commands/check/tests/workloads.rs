//! Tests the pod templates of workloads.

use super::{limits::check_offline, *};
use crate::{
    api::annotations::{DEFAULT_NETWORK, NETWORKS, RESTART_AFTER_DRAIN},
    testing::{merged, pod_with_networks},
};

const KINDS: [(&str, &str); 9] = [
    ("apps/v1", "DaemonSet"),
    ("apps/v1", "Deployment"),
    ("apps/v1", "ReplicaSet"),
    ("apps/v1", "StatefulSet"),
    ("batch/v1", "CronJob"),
    ("batch/v1", "Job"),
    ("v1", "PodTemplate"),
    ("v1", "ReplicationController"),
    ("argoproj.io/v1alpha1", "Rollout"),
];

fn workload(version: &str, kind: &str, template: &Value) -> Value {
    let spec = json!({"template": template});
    let body = match kind {
        "CronJob" => json!({"spec": {"jobTemplate": {"spec": spec}}}),
        "PodTemplate" => spec,
        _ => json!({"spec": spec}),
    };
    merged(
        json!({"apiVersion": version, "kind": kind, "metadata": {"name": "app"}}),
        &body,
    )
}

fn deployment(networks: &str) -> Value {
    workload("apps/v1", "Deployment", &pod_with_networks(networks))
}

fn network() -> Value {
    let spec = json!({"resourceName": "fast", "networkNamespace": "default"});
    custom_resource("SriovNetwork", "net", spec)
}

#[test]
fn the_template_of_each_kind_is_checked_like_a_pod() {
    for (version, kind) in KINDS {
        let [right, wrong] =
            ["net", "nte"].map(|it| workload(version, kind, &pod_with_networks(it)));
        // The network can follow its workload.
        let report = report(&[right, wrong, network()]);
        let [_, right, wrong] = &report.objects[..] else {
            panic!("{report:?}");
        };
        assert!(report.allowed && wrong.errors.is_empty(), "{report:?}");
        assert!(
            right.patch.is_some() && right.warnings.is_empty(),
            "{right:?}"
        );
        let warning = wrong.warnings.concat();
        for said in [
            "would be denied",
            "template.metadata.annotations[",
            "default/nte does not",
        ] {
            assert!(warning.contains(said), "{kind}: {warning}");
        }
    }
    assert!(run(&[deployment("nte")], &[]).unwrap());
}

#[test]
fn without_a_cluster_the_unknown_network_is_named() {
    let checked = check_offline(&[network(), deployment("net,nte")]);
    assert!(
        checked[1].warnings[0].ends_with("of the pod: default/nte"),
        "{checked:?}"
    );
}

#[test]
fn an_annotation_outside_of_the_template_gets_a_warning() {
    let plain = json!({"spec": {"containers": [{"name": "c"}]}});
    let metadata = |field: &str, key: &str| json!({"metadata": {field: {key: "fast"}}});
    let networks = metadata("annotations", NETWORKS);
    for (kind, change, said) in [
        (
            "Deployment",
            networks.clone(),
            "to spec.template.metadata.annotations",
        ),
        (
            "Job",
            metadata("annotations", DEFAULT_NETWORK),
            DEFAULT_NETWORK,
        ),
        (
            "Job",
            json!({"spec": {"template": metadata("labels", NETWORKS)}}),
            "metadata.labels[",
        ),
        ("Job", metadata("labels", NETWORKS), "metadata.labels["),
        (
            "Job",
            metadata("annotations", "k8s.v1.cni.cncf.io/network"),
            "/networks in spec.template.",
        ),
        (
            "CronJob",
            json!({"spec": {"jobTemplate": networks}}),
            "spec.jobTemplate.metadata.",
        ),
    ] {
        let report = report(&[merged(workload("batch/v1", kind, &plain), &change)]);
        let warnings = &report.objects[0].warnings;
        assert!(report.allowed && warnings.len() == 1, "{report:?}");
        assert!(warnings[0].contains(said), "{warnings:?}");
    }
    let in_both = report(&[merged(deployment("fast"), &networks)]);
    assert_eq!(in_both.objects[0].warnings, [""; 0]);
}

#[test]
fn a_pod_and_each_workload_get_a_warning_about_an_annotation_without_effect() {
    let typo = "k8s.v1.cni.cncf.io/network";
    let spec = json!({"containers": [{"name": "c"}]});
    let plain = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": spec});
    for (change, said) in [
        (
            json!({"metadata": {"annotations": {typo: "fast"}}}),
            "did you mean",
        ),
        (
            json!({"metadata": {"labels": {NETWORKS: "fast"}}}),
            "move it to",
        ),
        (json!({"metadata": {"labels": {typo: "fast"}}}), "; set k8s"),
        (json!({"metadata": {NETWORKS: "fast"}}), "move it to"),
        (
            json!({"spec": {"annotations": {NETWORKS: "fast"}}}),
            "move it to",
        ),
        (
            json!({"metadata": {"annotations": {RESTART_AFTER_DRAIN: "yes"}}}),
            "\"yes\" has no effect",
        ),
    ] {
        let pod = merged(plain.clone(), &change);
        let workloads = KINDS.map(|(version, kind)| workload(version, kind, &pod));
        for object in workloads.iter().chain([&pod]) {
            let checked = check_offline(std::slice::from_ref(object));
            assert!(
                matches!(&checked[0].warnings[..], [only] if only.contains(said)),
                "{object}: {checked:?}"
            );
        }
    }
    let copies = json!({"metadata": {"annotations": {typo: "fast"}, "labels": {NETWORKS: "fast"}}});
    let report = report(&[merged(pod_with_networks("fast"), &copies)]);
    assert_eq!(report.objects[0].warnings, [""; 0]);
}

/// Returns the warnings about the keys of a changed Deployment with these annotations of its pods.
fn key_warnings(annotations: &Value, change: &Value) -> Vec<String> {
    let spec = json!({"containers": [{"name": "c"}]});
    let template = json!({"metadata": {"annotations": annotations}, "spec": spec});
    let object = merged(workload("apps/v1", "Deployment", &template), change);
    let checked = check_offline(&[object]).into_iter();
    let warnings = checked.flat_map(|it| it.warnings);
    warnings.filter(|it| it.contains("has no effect")).collect()
}

fn in_template(field: &str, key: &str) -> Value {
    json!({"spec": {"template": {"metadata": {field: {key: "other"}}}}})
}

#[test]
fn a_similar_key_is_no_mistake_beside_the_right_annotation() {
    let attached = json!({NETWORKS: "fast"});
    for change in [
        in_template("annotations", "sriov.example.com/network"),
        in_template("annotations", "networks"),
        json!({"metadata": {"labels": {NETWORKS: "true"}}}),
    ] {
        assert_eq!(key_warnings(&attached, &change), [""; 0]);
        for without in [json!({}), json!({NETWORKS: ""})] {
            assert_eq!(key_warnings(&without, &change).len(), 1, "{change}");
        }
    }
    for change in [
        in_template("annotations", "k8s.v1.cni.cncf.io/network"),
        json!({"metadata": {"annotations": {NETWORKS: "other"}}}),
    ] {
        assert_eq!(key_warnings(&attached, &change).len(), 1, "{change}");
    }
}

#[test]
fn each_key_for_multus_is_named_on_a_pod_without_networks() {
    for (key, said) in [
        ("k8s.io/networks", "did you mean"),
        ("cni.k8s.io/networks", "did you mean"),
        ("k8s.v1.cni.cncf.io/nets", "name the networks in"),
        ("k8s.v1.cni.cncf.io/resourceName", "name the networks in"),
        ("k8s.cni.cncf.io/networks", "did you mean"),
    ] {
        for (field, said) in [("annotations", said), ("labels", NETWORKS)] {
            let change = in_template(field, key);
            let warnings = key_warnings(&json!({}), &change);
            assert!(
                matches!(&warnings[..], [only] if only.contains(key) && only.contains(said)),
                "{change}: {warnings:?}"
            );
            assert_eq!(key_warnings(&json!({NETWORKS: "fast"}), &change), [""; 0]);
        }
    }
}

#[test]
fn the_right_key_is_found_at_any_depth_of_a_built_in_workload() {
    for path in [
        "spec",
        "spec.annotations",
        "spec.metadata.annotations",
        "metadata.labels.annotations",
        "spec.template.spec.metadata.annotations",
        "spec.template.metadata.labels.annotations",
    ] {
        let nest = |inner: Value, field: &str| json!({field: inner});
        let change = path.rsplit('.').fold(json!({NETWORKS: "fast"}), nest);
        let said = "has no effect on the pods; move it to spec.template.metadata.annotations";
        assert_eq!(
            key_warnings(&json!({}), &change),
            [format!("{path}[{NETWORKS}]: {said}")]
        );
        assert_eq!(key_warnings(&json!({NETWORKS: "fast"}), &change), [""; 0]);
    }
}

#[test]
fn keys_with_another_purpose_get_no_warning() {
    let managed = json!([{"fieldsV1": {format!("f:{NETWORKS}"): {}}}]);
    for change in [
        in_template("annotations", "k8s.v1.cni.cncf.io/network-status"),
        in_template("annotations", "k8s.v1.cni.cncf.io/networks-status"),
        in_template("annotations", "cni.projectcalico.org/ipAddrs"),
        in_template("labels", "multus.example.com/network"),
        json!({"metadata": {"managedFields": managed}}),
        json!({"spec": {"selector": {"matchLabels": {NETWORKS: "fast"}}}}),
    ] {
        assert_eq!(key_warnings(&json!({}), &change), [""; 0]);
    }
    let template = json!({"spec": {"containers": [{"name": "c"}]}});
    let spec = json!({"podAnnotations": {NETWORKS: "fast"}, "template": template});
    assert!(check_offline(&[custom("App", &json!({"spec": spec}))]).is_empty());
}

#[test]
fn a_workload_without_networks_is_skipped() {
    let plain = json!({"spec": {"containers": [{"name": "c"}]}});
    let mut foreign = workload("example.com/v1", "Job", &json!({}));
    foreign["metadata"]["annotations"] = json!({NETWORKS: "fast"});
    let templates = [plain, Value::Null, json!(5)];
    let mut objects = templates
        .map(|it| workload("apps/v1", "Deployment", &it))
        .to_vec();
    objects.push(foreign);
    assert_eq!(json(&report(&objects))["skipped"], 4);
}

#[test]
fn a_mistyped_network_is_named_where_the_injector_is_not_called() {
    let mut skipped = deployment("default/nte");
    skipped["metadata"]["namespace"] = "kube-system".into();
    let report = report(&[skipped]);
    let warning = report.objects[0].warnings.concat();
    assert!(report.allowed && !warning.contains("denied"), "{report:?}");
    assert!(warning.contains("default/nte does not"), "{warning}");
}

fn custom(kind: &str, body: &Value) -> Value {
    let metadata = json!({"name": "app"});
    merged(
        json!({"apiVersion": "example.com/v1", "kind": kind, "metadata": metadata}),
        body,
    )
}

#[test]
fn templates_are_found_at_any_depth() {
    let [right, wrong] = ["net", "nte"].map(|it| json!({"template": pod_with_networks(it)}));
    let job = |spec: &Value| json!({"template": {"spec": spec}});
    for (kind, spec, patched, denied) in [
        (
            "MPIJob",
            json!({"mpiReplicaSpecs": {"Launcher": right, "Worker": wrong}}),
            "/spec/mpiReplicaSpecs/Launcher/template/",
            "spec.mpiReplicaSpecs.Worker.template.metadata.",
        ),
        (
            "Job",
            json!({"tasks": [wrong, right]}),
            "/spec/tasks/1/template/",
            "spec.tasks[0].template.metadata.",
        ),
        (
            "JobSet",
            json!({"replicatedJobs": [job(&right), job(&wrong)]}),
            "/spec/replicatedJobs/0/template/spec/template/",
            "spec.replicatedJobs[1].template.spec.template.metadata.",
        ),
    ] {
        let report = report(&[
            network(),
            custom(kind, &json!({"spec": spec, "status": wrong})),
        ]);
        assert_eq!(json(&report)["skipped"], 0);
        let checked = &report.objects[1];
        assert!(
            checked.allowed && checked.warnings.len() == 1,
            "{checked:?}"
        );
        assert!(checked.warnings[0].contains(denied), "{checked:?}");
        let path = checked.patch.as_ref().unwrap()[0]["path"].as_str().unwrap();
        assert!(path.starts_with(patched), "{path}");
    }
}

#[test]
fn an_embedded_workload_keeps_its_namespace() {
    let inner = merged(
        deployment("net"),
        &json!({"metadata": {"namespace": "team"}}),
    );
    let report = report(&[custom("Template", &json!({"objects": [inner]}))]);
    assert!(
        report.objects[0].warnings[0].contains("team/net does not"),
        "{report:?}"
    );
}

#[test]
fn a_patch_of_a_built_in_workload_counts_without_containers() {
    let template = json!({"metadata": {"annotations": {NETWORKS: "nte"}}});
    let report = report(&[workload("apps/v1", "Deployment", &template)]);
    assert_eq!(report.objects[0].kind, "Deployment");
}

#[test]
fn a_misplaced_annotation_of_several_templates_is_named_once() {
    let plain = json!({"template": {"spec": {"containers": [{"name": "c"}]}}});
    let attached = json!({"template": pod_with_networks("fast")});
    for (worker, warnings) in [(&plain, 1), (&attached, 0)] {
        let metadata = json!({"annotations": {NETWORKS: "fast"}});
        let body = json!({"metadata": metadata, "spec": {"tasks": [plain, worker]}});
        let report = report(&[custom("Job", &body)]);
        assert_eq!(report.objects[0].warnings.len(), warnings, "{report:?}");
    }
}
