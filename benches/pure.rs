//! Measures the time of pure functions, such as an injection or a validation.

use std::{
    collections::BTreeMap,
    hint::black_box,
    time::{Duration, Instant},
};

use anyhow::{Result, bail};
use serde_json::{Value, json};
use sriov_operator::{
    api::SriovOperatorConfigSpec, internals::Cluster, internals::Settings, internals::inject,
    internals::inject::ControlSwitches, internals::inject::Injection, internals::inject::KnownNads,
    internals::inject::Nad, internals::inject::Nads, internals::inject::PodReview,
    internals::inject::VfNetworks, internals::render, internals::render::Owners,
    internals::render::RenderInput, internals::render::Renderer,
    internals::render::WebhookRegistration, internals::validate, internals::validate::ResourceKind,
    internals::validate::ValidationSettings, internals::validate::ValidationSubject,
};

use crate::{
    answered::{self, Injector},
    report::{Limit, Report},
    served::middle,
    support::NAMESPACE,
    world,
};

/// The names of the functions.
const PATHS: [&str; 14] = [
    "inject-without-networks",
    "inject-two-networks",
    "answer-without-networks",
    "answer-two-networks",
    "default-policy",
    "validate-among-100",
    "validate-among-1000",
    "validate-among-5000",
    "validate-among-10000",
    "validate-900-of-1000",
    "validate-900-of-1000-mixed",
    "validate-one-of-5000-policies",
    "validate-all-of-5000-policies",
    "render-everything",
];
/// The duration of the measurement of one function.
const TIME: Duration = Duration::from_millis(400);

/// Measures all functions.
pub(crate) fn measure(report: &mut Report) -> Result<()> {
    for name in PATHS {
        let micros = time(&*path(name)?);
        report.add_without_limit(format!("{name}, one call"), micros, "us");
    }
    let (large, small) = (path("validate-among-10000")?, path("validate-among-1000")?);
    // In turns, because the speed of the processor can change.
    let growth = middle((0..5).map(|_| time(&*large) / time(&*small)));
    report.figure(
        "validation with 10000 nodes, compared to 1000 nodes",
        growth,
        "times",
        Limit::AtMost(1.5),
    );
    Ok(())
}

/// Returns the time of a call in microseconds. A tenth of the calls is faster, because other work
/// of the machine makes calls slower.
fn time(call: &dyn Fn()) -> f64 {
    let start = Instant::now();
    let mut times = Vec::new();
    while start.elapsed() < TIME || times.len() < 20 {
        let begin = Instant::now();
        call();
        times.push(begin.elapsed());
    }
    times.sort_unstable();
    times[times.len() / 10].as_secs_f64() * 1e6
}

/// Returns the function with this name, with prepared input.
pub(crate) fn path(name: &str) -> Result<Box<dyn Fn()>> {
    if let Some(nodes) = name.strip_prefix("validate-among-") {
        return Ok(validate(
            world::cluster(nodes.parse()?),
            world::asked_policy(),
            "",
        ));
    }
    Ok(match name {
        "inject-without-networks" => inject(None),
        "inject-two-networks" => inject(Some(&two_networks())),
        "answer-without-networks" => {
            let review = world::review(&world::pod(None));
            answered::answer(injector(), review, r#""allowed":true}}"#)?
        }
        "answer-two-networks" => {
            let review = world::review(&world::pod(Some(&two_networks())));
            answered::answer(injector(), review, "JSONPatch")?
        }
        "validate-900-of-1000" => {
            let policy = world::policy_for("wide", &json!({ "wide": "yes" }), "ens1f0");
            let cluster = world::cluster_of_teams(world::state);
            validate(cluster, policy, "900 nodes will be drained")
        }
        // The policy changes the firmware of a ConnectX card.
        "validate-900-of-1000-mixed" => {
            let mut policy = world::policy_for("wide", &json!({ "wide": "yes" }), "ens1f2");
            policy["spec"]["nicSelector"]["vendor"] = "15b3".into();
            let cluster = world::cluster_of_teams(world::mixed_state);
            validate(cluster, policy, "900 nodes will reboot")
        }
        "validate-one-of-5000-policies" => {
            let policy = world::policy_for("one", &world::host(7), "ens1f0");
            validate(
                world::cluster_of_hosts(5_000),
                policy,
                "1 node will be drained",
            )
        }
        "validate-all-of-5000-policies" => {
            let policy = world::policy_for("all", &json!({}), "ens1f0");
            validate(world::cluster_of_hosts(5_000), policy, "at least")
        }
        "default-policy" => default_policy(),
        "render-everything" => render_everything()?,
        _ => bail!(
            "there is no function {name}; the functions are {}",
            PATHS.join(", ")
        ),
    })
}

fn two_networks() -> String {
    format!("{},{}", world::nad_name(0), world::nad_name(1))
}

fn injector() -> Injector {
    let mut nads = Nads::default();
    for number in 0..2 {
        let object = world::nad(number);
        let annotations = &object["metadata"]["annotations"];
        let keys = ["k8s.v1.cni.cncf.io/resourceName".to_owned()];
        let nad = Nad::new(&keys, |key| annotations[key].as_str());
        nads.insert("default", &world::nad_name(number), nad);
    }
    let control_switches = ControlSwitches {
        hugepages: true,
        ..ControlSwitches::default()
    };
    Injector {
        nads,
        control_switches,
    }
}

fn inject(networks: Option<&str>) -> Box<dyn Fn()> {
    let pod = world::pod(networks).to_string();
    let Injector {
        nads,
        control_switches,
    } = injector();
    let patched = networks.is_some();
    Box::new(move || {
        let review = PodReview::new("default", &pod);
        let outcome = review.map(|pod| {
            inject::decide(
                &pod,
                KnownNads::watched(&nads),
                &control_switches,
                sriov_operator::internals::MULTUS_NAMESPACE,
            )
        });
        let expected = match outcome {
            Ok(Injection::Patched { .. }) => patched,
            Ok(Injection::Unchanged { .. }) => !patched,
            _ => false,
        };
        assert!(expected, "unexpected result of the injection");
    })
}

fn rules() -> ValidationSettings {
    ValidationSettings {
        namespace: NAMESPACE.to_owned(),
        dev_mode: false,
    }
}

fn subject(object: &Value) -> ValidationSubject<'_> {
    ValidationSubject {
        namespace: NAMESPACE,
        ..ValidationSubject::new(ResourceKind::NodePolicy, object, None)
    }
}

/// Returns the validation of an allowed policy. Its warnings must begin with `warning`.
fn validate(cluster: Cluster, object: Value, warning: &'static str) -> Box<dyn Fn()> {
    let rules = rules();
    Box::new(move || {
        let validation = validate::validate(&subject(&object), (&cluster).into(), &rules);
        assert!(validation.is_allowed(), "{}", validation.status_message());
        let warnings = validation.warnings().concat();
        assert!(warnings.starts_with(warning), "{warnings}");
    })
}

fn default_policy() -> Box<dyn Fn()> {
    let mut object = world::asked_policy();
    if let Some(spec) = object["spec"].as_object_mut() {
        spec.remove("isRdma");
    }
    Box::new(move || {
        assert!(validate::default_node_policy(&subject(&object)).is_some());
    })
}

fn render_everything() -> Result<Box<dyn Fn()>> {
    let images = Settings::image_variables();
    let environment = images
        .iter()
        .map(|name| (name.as_str(), "example.com/image"));
    let environment = environment.chain([
        ("NAMESPACE", NAMESPACE),
        ("CLUSTER_TYPE", "kubernetes"),
        ("RESOURCE_PREFIX", "openshift.io"),
    ]);
    let settings = Settings::from_variables(environment)?;
    let spec: SriovOperatorConfigSpec = serde_json::from_value(json!({
        "enableInjector": true, "enableOperatorWebhook": true, "featureGates": {"metricsExporter": true},
    }))?;
    let renderer = Renderer::embedded()?;
    Ok(Box::new(move || {
        let registration = WebhookRegistration::default();
        let facts = RenderInput {
            config: &spec,
            settings: &settings,
            hypershift: false,
            cluster_tls: None,
            operator_registration: &registration,
            validating_registration: &registration,
            injector_registration: &registration,
            private_segment: Some("0123456789abcdef0123456789abcdef"),
            control_switches: &ControlSwitches::default(),
            vf_networks: &VfNetworks::default(),
            has_control_plane_nodes: true,
            default_nodes: &BTreeMap::new(),
        };
        for (component, rendered) in render::all(&renderer, &facts, &Owners::default()) {
            assert!(black_box(rendered).is_ok(), "{component}");
        }
    }))
}
