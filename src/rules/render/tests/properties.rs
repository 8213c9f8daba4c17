//! Tests that every text of a user is rendered without changes.

use std::collections::BTreeMap;

use proptest::{prelude::*, test_runner::TestRunner};
use serde_json::{Value, json};

use super::{
    super::{Component, Owners, Renderer},
    World,
};
use crate::{
    api::SriovOperatorConfigSpec,
    rules::{
        inject::{ControlSwitches, VfNetworks},
        model::daemon_nodes::linux_workers,
        render::{RenderInput, WebhookRegistration},
    },
    settings::Settings,
};

/// Texts that break templates: quotes, escapes, things that look like other types, template syntax,
/// line separators.
fn text() -> impl Strategy<Value = String> {
    let words = prop::sample::select(vec![
        "true",
        "~",
        "null",
        "007",
        "1e3",
        ".inf",
        "0x1F",
        "a: b",
        "- a",
        "# a",
        "&a *b",
        "!!int 1",
        "{{ a }}",
        "{% if %}",
        "{# a #}",
        "\"",
        "'",
        "\\",
        "\\n",
        "\n",
        "\r\n",
        "\t",
        " ",
        "",
        "---",
        "...",
        "|",
        ">-",
        "<<",
        "=",
        "2001-01-01",
        "$(A)",
        "\u{85}",
        "\u{a0}",
        "\u{2028}",
        "\u{2029}",
        "\u{feff}",
        "\u{7f}",
        "\u{0}",
        "\u{fffe}",
        "\u{1f600}",
        "é",
        "@a",
        "`a`",
        "%a",
        "[a, b]",
        "{a: b}",
        "yes",
        "NO",
    ]);
    prop_oneof![
        any::<String>(),
        ".{0,300}",
        words.clone().prop_map(str::to_owned),
        prop::collection::vec(words, 1..6).prop_map(|words| words.concat()),
    ]
}

/// Returns the context of each component, with everything enabled.
fn contexts() -> Vec<(Component, Value)> {
    let world = World::new()
        .openshift()
        .gate("metricsExporter", true)
        .config("configurationMode", json!("systemd"))
        .config("useCDI", json!(true))
        .config("configDaemonEnvVars", json!({"A": "b"}))
        .with("OVS_CNI_IMAGE", "a")
        .with("RDMA_CNI_IMAGE", "a")
        .with("IMAGE_PULL_SECRETS", "a")
        .with("ADMISSION_SERVING", "dedicated")
        .with("METRICS_EXPORTER_PROMETHEUS_OPERATOR_ENABLED", "true")
        .with("METRICS_EXPORTER_PROMETHEUS_DEPLOY_RULES", "true");
    let spec: SriovOperatorConfigSpec = serde_json::from_value(world.config.clone()).unwrap();
    let settings = Settings::from_variables(world.environment.clone()).unwrap();
    let registration = WebhookRegistration::default();
    let input = RenderInput {
        config: &spec,
        settings: &settings,
        hypershift: false,
        cluster_tls: None,
        has_control_plane_nodes: true,
        default_nodes: &linux_workers(),
        operator_registration: &registration,
        validating_registration: &registration,
        injector_registration: &registration,
        private_segment: None,
        control_switches: &ControlSwitches::default(),
        vf_networks: &VfNetworks::default(),
    };
    let context = |component: Component| {
        let mut context = input.context().unwrap();
        let enabled = (component.definition().values)(&input).unwrap().unwrap();
        context.extend(enabled.values);
        (component, Value::Object(context))
    };
    Component::ALL.map(context).to_vec()
}

/// Collects the paths of all texts in a value.
fn texts(value: &Value, path: &str, found: &mut Vec<String>) {
    match value {
        Value::String(_) => found.push(path.to_owned()),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                texts(item, &format!("{path}/{index}"), found);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                let name = name.replace('~', "~0").replace('/', "~1");
                texts(field, &format!("{path}/{name}"), found);
            }
        }
        _ => {}
    }
}

/// Replaces a text everywhere, also inside another text.
fn replace(value: &mut Value, from: &str, to: &str) {
    match value {
        Value::String(text) if text.contains(from) => *text = text.replace(from, to),
        Value::Array(items) => items.iter_mut().for_each(|item| replace(item, from, to)),
        Value::Object(fields) => fields
            .values_mut()
            .for_each(|field| replace(field, from, to)),
        _ => {}
    }
}

const MARK: &str = "harmless-mark";

/// Returns every text in every context.
fn places(contexts: &[(Component, Value)]) -> Vec<(Component, &Value, String)> {
    let mut all = Vec::new();
    for (component, context) in contexts {
        let mut found = Vec::new();
        texts(context, "", &mut found);
        all.extend(found.into_iter().map(|place| (*component, context, place)));
    }
    all
}

fn render_with(
    renderer: &Renderer,
    component: Component,
    input: &Value,
    place: &str,
    text: &str,
) -> Vec<Value> {
    let mut input = input.clone();
    *input.pointer_mut(place).unwrap() = text.into();
    renderer.objects(component.name(), &input).unwrap()
}

/// Renders both texts, and compares the objects after it has replaced one text with the other.
fn expected(harmless: &[Value], text: &str) -> Vec<Value> {
    let mut expected = Value::Array(harmless.to_vec());
    replace(&mut expected, MARK, text);
    expected.as_array().cloned().unwrap()
}

#[test]
#[ignore = "slow: make test-all"]
fn unusual_texts_are_rendered_without_changes() {
    let renderer = Renderer::embedded().unwrap();
    let contexts = contexts();
    let texts = [
        "a: \"b\" \\ #\n'c' {{ namespace }}",
        "007",
        "\u{2028}\u{1f600}\u{0}",
    ];
    let mut rendered = 0;
    for (component, context, place) in places(&contexts) {
        let harmless = render_with(&renderer, component, context, &place, MARK);
        if !json!(harmless).to_string().contains(MARK) {
            continue;
        }
        rendered += 1;
        for text in texts {
            let with_text = render_with(&renderer, component, context, &place, text);
            assert_eq!(with_text, expected(&harmless, text), "{component} {place}");
        }
    }
    assert!(rendered > 50, "only {rendered} texts are rendered");
}

#[test]
#[ignore = "slow: make test-all"]
fn any_text_is_rendered_without_changes() {
    let renderer = Renderer::embedded().unwrap();
    let contexts = contexts();
    let places = places(&contexts);
    let not_empty = text().prop_filter("an empty text disables things", |t| !t.is_empty());
    let mut runner = TestRunner::new(ProptestConfig::with_cases(200));
    let strategy = (
        not_empty,
        prop::sample::select((0..places.len()).collect::<Vec<_>>()),
    );
    runner
        .run(&strategy, |(text, index)| {
            let (component, context, place) = &places[index];
            let harmless = render_with(&renderer, *component, context, place, MARK);
            let with_text = render_with(&renderer, *component, context, place, &text);
            prop_assert_eq!(
                with_text,
                expected(&harmless, &text),
                "{} {}",
                component,
                place
            );
            Ok(())
        })
        .unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn any_variables_and_selectors_are_rendered(
        variables in prop::collection::btree_map(text(), text(), 0..5),
        selector in prop::collection::btree_map(text(), text(), 0..5),
    ) {
        let world = World::new()
            .config("configDaemonEnvVars", json!(variables))
            .config("configDaemonNodeSelector", json!(selector));
        let daemon_set = world.object(Component::ConfigDaemon, "DaemonSet");
        let pod = super::pod(&daemon_set);
        if !selector.is_empty() {
            prop_assert_eq!(&pod["nodeSelector"], &json!(selector));
        }
        let env: BTreeMap<&str, &str> = pod["containers"][0]["env"]
            .as_array()
            .unwrap()
            .iter()
            .skip(4)
            .map(|variable| (variable["name"].as_str().unwrap(), variable["value"].as_str().unwrap()))
            .collect();
        let given: BTreeMap<&str, &str> = variables.iter().map(|(k, v)| (k.as_str(), v.as_str())).collect();
        prop_assert_eq!(env, given);
    }

    #[test]
    fn any_owner_is_rendered(uid in text()) {
        let mut world = World::new();
        world.owners = Owners {
            config_uid: Some(uid.clone()),
            namespace: None,
        };
        let service = world.object(Component::Injector, "Service");
        let owner = &service["metadata"]["ownerReferences"][0];
        prop_assert_eq!(&owner["name"], "default");
        prop_assert_eq!(&owner["uid"], &json!(uid));
    }
}
