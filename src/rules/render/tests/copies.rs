//! Copies of the templates, as users pass them with `--templates-dir`.

use std::path::Path;

use super::*;
use crate::process::load_renderer;

fn objects(
    outcomes: Vec<(Component, Result<DesiredComponent, ComponentError>)>,
) -> BTreeMap<String, Value> {
    let objects = outcomes
        .into_iter()
        .flat_map(|(_, outcome)| match outcome {
            Ok(DesiredComponent::On(rendered)) => rendered.objects,
            Err(ComponentError::Render(error)) => panic!("{error}"),
            _ => Vec::new(),
        })
        .filter(|it| it["apiVersion"] != "rbac.authorization.k8s.io/v1");
    objects
        .map(|it| (format!("{} {}", it["kind"], it["metadata"]["name"]), it))
        .collect()
}

/// Reads the folder of the built-in templates like the copy of a user.
fn full_copy() -> Renderer {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("templates");
    load_renderer(Some(&directory)).unwrap()
}

#[test]
#[ignore = "slow: make test-all"]
fn a_copy_gets_the_values_of_the_built_in_templates() {
    let renderer = full_copy();
    for (variant, world) in variants::all() {
        assert_eq!(world.all_with(&renderer), world.all(), "{variant}");
    }
}

/// Returns a directory with these built-in files of the injector, each under the second name and
/// with another timeout.
fn partial_copy(files: &[(&str, &str)]) -> tempfile::TempDir {
    let built_in = Path::new(env!("CARGO_MANIFEST_DIR")).join("templates/injector");
    let directory = tempfile::tempdir().unwrap();
    let folder = directory.path().join("injector");
    std::fs::create_dir(&folder).unwrap();
    for (from, to) in files {
        let text = std::fs::read_to_string(built_in.join(from)).unwrap();
        let text = text.replace("{{ settings.injector_webhook.timeout_seconds }}", "29");
        std::fs::write(folder.join(to), text).unwrap();
    }
    directory
}

#[test]
fn missing_folders_and_files_fall_back_to_the_built_in_ones() {
    let service = "010-service.yaml";
    let webhook = "080-mutating.yaml";
    for files in [
        &[(webhook, webhook)][..],
        &[(service, service), (webhook, "090-moved.yaml")],
    ] {
        let renderer = load_renderer(Some(partial_copy(files).path())).unwrap();
        let mut expected = World::new().all();
        let Ok(DesiredComponent::On(injector)) = &mut expected[1].1 else {
            panic!("{expected:?}");
        };
        // The required entry is a copy of the first one.
        for entry in [0, 2] {
            injector.objects.last_mut().unwrap()["webhooks"][entry]["timeoutSeconds"] = 29.into();
        }
        assert_eq!(World::new().all_with(&renderer), expected, "{files:?}");
    }
}

#[test]
fn a_directory_without_any_template_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let error = |path: &Path| load_renderer(Some(path)).err().unwrap().to_string();
    assert!(error(directory.path()).contains("no file named"));
    assert!(error(&directory.path().join("missing")).contains("No such file"));
}

/// Returns the entries of the injector.
fn injector_entries(world: &World, renderer: &Renderer) -> Vec<Value> {
    let name = r#""MutatingWebhookConfiguration" "network-resources-injector-config""#;
    objects(world.all_with(renderer))[name]["webhooks"]
        .as_array()
        .unwrap()
        .clone()
}

#[test]
fn a_required_injector_has_one_more_entry_with_all_templates() {
    let requiring = |value| World::new().with("REQUIRE_INJECTOR", value);
    for renderer in [Renderer::embedded().unwrap(), full_copy()] {
        let default = injector_entries(&World::new(), &renderer);
        let usual = injector_entries(&requiring("false"), &renderer);
        assert_eq!(default[usual.len()]["failurePolicy"], "Fail");
        let ignoring = World::new().with("INJECTOR_FAILURE_POLICY", "Ignore");
        assert_eq!(injector_entries(&ignoring, &renderer), usual);
        let ignoring = ignoring.with("REQUIRE_INJECTOR", "true");
        assert_eq!(injector_entries(&ignoring, &renderer).len(), default.len());
        let mut world = requiring("true");
        let mut entries = injector_entries(&world, &renderer);
        let required = entries.pop().unwrap();
        assert_eq!(entries, usual);
        assert_eq!(required["failurePolicy"], "Fail");
        assert_eq!(required["matchConditions"][0]["name"], "requires-injector");
        for field in ["clientConfig", "namespaceSelector", "rules"] {
            assert_eq!(required[field], usual[0][field]);
        }

        // Another issuer has not written its bundle yet.
        world.injector.failure_policy = Some(crate::settings::FailurePolicy::Ignore);
        let waiting = injector_entries(&world, &renderer);
        assert_eq!(waiting[usual.len()]["failurePolicy"], "Ignore");

        // The first entry denies the pods already.
        let failing = requiring("true").with("INJECTOR_FAILURE_POLICY", "Fail");
        assert_eq!(injector_entries(&failing, &renderer).len(), usual.len());
    }
}

#[test]
fn another_service_port_replaces_each_default_port_with_all_templates() {
    for renderer in [Renderer::embedded().unwrap(), full_copy()] {
        let text =
            |world: World| serde_json::to_string(&objects(world.all_with(&renderer))).unwrap();
        let usual = text(World::new());
        assert!(usual.contains(r#""port":443"#));
        assert_eq!(
            text(World::new().with("PORT_OF_WEBHOOK_SERVICES", "17443")),
            usual.replace(r#""port":443"#, r#""port":17443"#)
        );
    }
}

#[test]
fn a_template_reads_the_settings() {
    let template = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: read}\ndata:\n  \
        text: {{ settings.cluster_type ~ ' ' ~ settings.port_of_webhook_services }}";
    let texts = vec![("device-plugin/090-own.yaml".to_owned(), template.to_owned())];
    let renderer = Renderer::from_texts(texts).unwrap();
    let world = World::new().with("PORT_OF_WEBHOOK_SERVICES", "17443");
    let rendered = objects(world.all_with(&renderer));
    let read = rendered
        .values()
        .find(|it| it["metadata"]["name"] == "read");
    assert_eq!(read.unwrap()["data"]["text"], "kubernetes 17443");
}
