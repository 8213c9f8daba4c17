//! The targets: one function for each kind of input, with the properties that hold for all inputs.

use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

use axum::{Router, body::Body};
use base64::{Engine, prelude::BASE64_STANDARD};
use http_body_util::BodyExt;
use serde_json::{Value, json};
use sriov_operator::{
    api::SriovOperatorConfigSpec, api::annotations::NETWORKS, internals::Metrics,
    internals::Schema, internals::Settings, internals::admission,
    internals::admission::AdmissionWebhook, internals::admission::DefaultingWebhook,
    internals::admission::ReviewLimits, internals::inject::ControlSwitches,
    internals::inject::Injection, internals::inject::PodReview, internals::inject::VfNetworks,
    internals::inject::match_condition, internals::inject::parse_selection, internals::join_errors,
    internals::render, internals::render::DesiredComponent, internals::render::Owners,
    internals::render::RenderInput, internals::render::Renderer,
    internals::render::WebhookRegistration, internals::validate, internals::validate::ResourceKind,
    internals::validate::ValidationSubject,
};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use crate::world::{Injecting, NAMESPACE, Validating, World};

const PATHS: [&str; 3] = [
    "/mutate",
    "/mutating-custom-resource",
    "/validating-custom-resource",
];

static WORLD: LazyLock<Arc<World>> = LazyLock::new(|| Arc::new(World::recorded()));

/// Sends any bytes to a webhook. The answer is a review with the uid of the request, or an HTTP
/// error with a `Status`. A patch applies to the object of the request.
pub(crate) fn review(route: usize, body: &[u8]) {
    static ROUTER: LazyLock<Router> = LazyLock::new(|| {
        let webhooks: [Arc<dyn AdmissionWebhook>; 3] = [
            Arc::new(DefaultingWebhook),
            Arc::new(Validating(Arc::clone(&WORLD))),
            Arc::new(Injecting(Arc::clone(&WORLD))),
        ];
        let metrics = Metrics::new();
        admission::router(
            webhooks,
            ReviewLimits::default(),
            CancellationToken::new(),
            &metrics,
        )
    });
    static RUNTIME: LazyLock<tokio::runtime::Runtime> = LazyLock::new(|| {
        tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap()
    });
    let request = http::Request::post(PATHS[route])
        .header("Content-Type", "application/json")
        .body(Body::from(body.to_vec()))
        .unwrap();
    let (code, answer) = RUNTIME.block_on(async {
        let response = ROUTER.clone().oneshot(request).await.unwrap();
        let code = response.status().as_u16();
        (
            code,
            response.into_body().collect().await.unwrap().to_bytes(),
        )
    });
    let answer: Value = serde_json::from_slice(&answer).unwrap();
    if code != 200 {
        assert_eq!(code, 400, "{answer}");
        assert_eq!(answer["kind"], "Status", "{answer}");
        assert!(!answer["message"].as_str().unwrap().is_empty());
        return;
    }
    let asked: Option<Value> = serde_json::from_slice(body).ok();
    let response = &answer["response"];
    if let Some(uid) = asked
        .as_ref()
        .and_then(|asked| asked["request"]["uid"].as_str())
    {
        assert_eq!(response["uid"], uid);
    } else {
        // If the review does not decode, the answer has the uid that the webhook found in the text.
        let uid = response["uid"].as_str().unwrap();
        assert!(contains_text(body, uid), "{uid:?}");
    }
    if response["allowed"] == true {
        assert!(response.get("status").is_none());
        if let Some(encoded) = response["patch"].as_str() {
            assert_eq!(response["patchType"], "JSONPatch");
            let patch = BASE64_STANDARD.decode(encoded).unwrap();
            // The webhook does not notice invalid JSON in a part that it does not use.
            if let Some(asked) = asked {
                apply(&patch, &asked["request"]["object"]);
            }
        }
    } else {
        let status = &response["status"];
        assert_ne!(status["code"], 500, "a bug of the operator: {status}");
        assert!(!status["message"].as_str().unwrap().is_empty());
    }
    for warning in response["warnings"].as_array().into_iter().flatten() {
        assert_warning(warning.as_str().unwrap());
    }
}

/// Returns true if the body has the text, either as it is or as a JSON string with escapes.
fn contains_text(body: &[u8], text: &str) -> bool {
    (0..body.len()).map(|start| &body[start..]).any(|rest| {
        let mut strings = serde_json::Deserializer::from_slice(rest).into_iter::<String>();
        rest.starts_with(text.as_bytes()) || matches!(strings.next(), Some(Ok(it)) if it == text)
    })
}

/// Parses any text as a network annotation. The selected names are safe in a path.
pub(crate) fn selection(text: &str) {
    match parse_selection(NETWORKS, text) {
        Ok(selections) => {
            for selected in selections.networks {
                for name in selected.namespace.iter().chain([&selected.name]) {
                    let safe =
                        |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c);
                    assert!(
                        !name.is_empty() && name.len() <= 253 && name.chars().all(safe),
                        "{name:?}"
                    );
                }
            }
        }
        Err(errors) => assert!(!errors.is_empty()),
    }
}

/// Injects resources into any pod. The patch applies to the pod, and the patched pod needs no
/// second patch.
pub(crate) fn injection(pod: &Value, [hugepages, honor_existing]: [bool; 2]) {
    let control_switches = ControlSwitches {
        hugepages,
        honor_existing,
        injections: WORLD.control_switches.injections.clone(),
    };
    let decide = |pod: &Value| {
        let raw = pod.to_string();
        PodReview::new("default", &raw)
            .ok()
            .map(|pod| WORLD.inject(&pod, &control_switches))
    };
    match decide(pod) {
        Some(Injection::Patched { patch, warnings }) => {
            let patched = apply(&patch, pod);
            let again = decide(&patched);
            assert!(
                matches!(again, Some(Injection::Unchanged { .. })),
                "{patched}: {again:?}"
            );
            assert_warnings(&warnings);
        }
        Some(Injection::Unchanged { warnings }) => {
            assert_warnings(&warnings);
        }
        Some(Injection::Denied { errors, .. }) => {
            let message = join_errors(&errors, 0);
            assert!(!message.is_empty() && !message.contains(char::is_control));
        }
        Some(other) => panic!("{other:?}"),
        None => {}
    }
    assert!(!match_condition(&control_switches).is_empty());
}

/// Validates any object as every kind, as a new object and as an update, in a cluster with another
/// changed object.
pub(crate) fn validation(object: &Value, old: &Value, stored: &Value) {
    let mut cluster = WORLD.cluster.clone();
    cluster.insert_object(stored, NAMESPACE);
    for kind in ResourceKind::ALL {
        let schema = Schema::of(kind);
        let mut completed = object.clone();
        schema.complete(&mut completed);
        schema.unknown_fields(&completed);
        for error in schema.errors(&completed) {
            assert!(!error.to_string().contains(char::is_control));
        }
        for stored in [None, Some(old)] {
            let subject = ValidationSubject::new(kind, object, stored);
            if let Some(patch) = validate::default_node_policy(&subject) {
                apply(&patch, object);
            }
            let validation = validate::validate(&subject, (&cluster).into(), &WORLD.rules);
            assert_eq!(validation.is_allowed(), validation.causes().is_empty());
            assert!(!validation.status_message().contains(char::is_control));
            for cause in validation.causes() {
                assert!(!cause.field.is_empty() && !cause.message.is_empty());
            }
            assert_warnings(&validation.warnings());
            if let Some(policy) = validation.admitted() {
                validate::claims(policy, (&cluster).into(), &WORLD.rules);
            }
        }
    }
}

/// Renders the components for any config. Each component returns objects with a kind, a name and no
/// null, or an error.
pub(crate) fn rendering(config: &Value, openshift: bool) {
    static RENDERER: LazyLock<Renderer> = LazyLock::new(|| Renderer::embedded().unwrap());
    let Ok(spec) = serde_json::from_value::<SriovOperatorConfigSpec>(config["spec"].clone()) else {
        return;
    };
    let images = Settings::image_variables();
    let cluster_type = if openshift { "openshift" } else { "kubernetes" };
    let environment = images
        .iter()
        .map(|name| (name.as_str(), "example.com/image"));
    let environment = environment.chain([
        ("NAMESPACE", NAMESPACE),
        ("CLUSTER_TYPE", cluster_type),
        ("RESOURCE_PREFIX", "openshift.io"),
    ]);
    let settings = Settings::from_variables(environment).unwrap();
    let registration = WebhookRegistration::default();
    let facts = RenderInput {
        config: &spec,
        settings: &settings,
        hypershift: false,
        cluster_tls: None,
        operator_registration: &registration,
        validating_registration: &registration,
        injector_registration: &registration,
        private_segment: None,
        control_switches: &WORLD.control_switches,
        vf_networks: &VfNetworks::default(),
        has_control_plane_nodes: true,
        default_nodes: &BTreeMap::new(),
    };
    for (component, outcome) in render::all(&RENDERER, &facts, &Owners::default()) {
        match outcome {
            Ok(DesiredComponent::On(rendered)) => {
                for object in rendered.objects.iter().chain(&rendered.created_once) {
                    assert!(object["kind"].is_string() && object["metadata"]["name"].is_string());
                    assert!(!has_null(object), "{component}: {object}");
                }
            }
            Ok(DesiredComponent::Off) => {}
            Err(error) => assert!(!error.to_string().is_empty()),
        }
    }
}

fn has_null(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(items) => items.iter().any(has_null),
        Value::Object(fields) => fields.values().any(has_null),
        _ => false,
    }
}

/// Returns the object after the patch, which must not be empty.
fn apply(patch: &[u8], object: &Value) -> Value {
    let patch: json_patch::Patch = serde_json::from_slice(patch).unwrap();
    assert!(!patch.is_empty(), "the patch is empty");
    let mut patched = object.clone();
    json_patch::patch(&mut patched, &patch)
        .unwrap_or_else(|error| panic!("{error}: {} on {object}", json!(patch)));
    patched
}

fn assert_warnings(warnings: &[String]) {
    for warning in warnings {
        assert_warning(warning);
    }
}

fn assert_warning(warning: &str) {
    assert!(
        warning.len() <= 256 && !warning.contains(char::is_control),
        "{warning:?}"
    );
}
