//! The objects of the components, and the finalizer of the config.

use anyhow::Result;
use futures::{StreamExt, stream};
use kube::api::DynamicObject;
use serde_json::Value;

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    api::{DEFAULT_CONFIG_NAME, OPERATOR_CONFIG_FINALIZER, SriovOperatorConfig},
    base::finalizers::FinalizerChange,
    caches::node_selector,
    certs::{bundle::Bundle, published::WebhookConfiguration},
    cli::input::cluster::FactReader,
    k8s::{
        apply::{Applier, Error, LiveWebhookConfiguration, ObjectRef, Preview},
        collection::Collection,
    },
    process::load_renderer,
    rules::{
        inject::VfNetworks,
        model::daemon_nodes::default_daemon_nodes,
        node::dra::{
            DRIVER_DAEMON_SET, UPSTREAM_GATE, describe_upstream_driver, is_upstream_driver,
        },
        render::{
            self, Component, DesiredComponent, Owners, RenderInput, WebhookRegistration, inventory,
            private_path,
        },
    },
    settings::CertificateMode,
};

/// The number of objects that are read at the same time.
const AT_ONCE: usize = 16;
/// The placeholder for a value that the operator creates when it runs.
const CREATED: &str = "(created by the operator)";

/// The action of the operator on one object.
enum ObjectAction {
    Apply(Value),
    CreateOnce(Value),
    Remove(ObjectRef),
}

/// Compares the objects of all components with what the config enables.
pub(super) async fn compare(cluster: &DiffCluster, report: &mut DiffReport) -> Result<()> {
    let config = cluster.config();
    let settings = &cluster.state.settings;
    let applier = Applier::new(
        cluster.connected.client.clone(),
        &cluster.connected.namespace,
    );
    let steps = if let Some(config) = &config {
        if let Some(uid) = &config.metadata.uid {
            applier.set_config_uid(uid);
        }
        if let Some(stored) = cluster.state.stored_config() {
            report.add(Preview::of_finalizer(
                stored,
                FinalizerChange::Add,
                OPERATOR_CONFIG_FINALIZER,
            ));
        }
        deployment_steps(cluster, config, report).await?
    } else {
        report.warnings.push(format!(
            "there is no SriovOperatorConfig {DEFAULT_CONFIG_NAME:?} in namespace {}, so the operator deploys nothing",
            cluster.connected.namespace
        ));
        let objects = |it| inventory::all_objects(it, settings.components.cluster_type);
        let objects = Component::ALL
            .map(objects)
            .into_iter()
            .flat_map(ObjectRef::all);
        objects.map(ObjectAction::Remove).collect()
    };
    let previews = steps.into_iter().map(async |step| match &step {
        ObjectAction::Apply(rendering) => applier.preview(rendering).await,
        ObjectAction::CreateOnce(rendering) => applier.preview_once(rendering).await,
        ObjectAction::Remove(object) => applier.preview_removal(object).await,
    });
    let mut previews = stream::iter(previews).buffered(AT_ONCE);
    while let Some(preview) = previews.next().await {
        match preview {
            Ok(mut preview) => {
                let objects = preview.before.iter_mut().chain(&mut preview.after);
                objects.for_each(private_path::hide_segments);
                if settings.certificate_mode() == CertificateMode::SelfSigned {
                    name_new_bundle(&mut preview);
                }
                report.add(preview);
            }
            Err(Error::Call(error)) => return Err(error.into()),
            // The operator reports the same in the conditions of the config.
            Err(error) => report.warnings.push(error.to_string()),
        }
    }
    Ok(())
}

/// Returns what the operator does to deploy the components that the config enables.
async fn deployment_steps(
    cluster: &DiffCluster,
    config: &SriovOperatorConfig,
    report: &mut DiffReport,
) -> Result<Vec<ObjectAction>> {
    let settings = &cluster.state.settings;
    let deployed = cluster.daemon.as_ref().and_then(node_selector);
    let [mutating, validating, injector] = registrations(cluster).await?;
    let platform = &cluster.platform;
    let input = RenderInput {
        config: &config.spec,
        settings,
        hypershift: platform.is_hosted,
        cluster_tls: platform.tls_profile.as_ref().map(|(options, _)| options),
        has_control_plane_nodes: cluster.state.cluster.nodes().has_control_plane(),
        default_nodes: &default_daemon_nodes(cluster.state.cluster.nodes(), deployed),
        operator_registration: &mutating,
        validating_registration: &validating,
        injector_registration: &injector,
        private_segment: Some(private_path::PLACEHOLDER),
        control_switches: &cluster.state.control_switches,
        vf_networks: &VfNetworks::new(
            &settings.components.resource_prefix,
            cluster.state.nads.by_name(),
        ),
    };
    let renderer = load_renderer(settings.components.templates_dir.as_deref())?;
    let name = &cluster.connected.namespace;
    let live = cluster.live("Namespace", "", name);
    let owners = Owners::new(
        config,
        name,
        live.and_then(|it| it["metadata"]["uid"].as_str()),
    );
    let namespace = live.and_then(|it| serde_json::from_value(it.clone()).ok());
    let volume = &cluster.state.plugin_volume;
    let needs_all_maps = volume.needs_all_maps(cluster.plugins.first());
    let cluster_type = settings.components.cluster_type;
    let has_upstream_driver = compare_dra(cluster, config, report).await?;
    let mut steps = Vec::new();
    for (component, desired) in render::all(&renderer, &input, &owners) {
        if component == Component::DevicePlugin && has_upstream_driver {
            continue;
        }
        let mut rendered = match desired {
            Ok(DesiredComponent::On(rendered)) => rendered,
            Ok(DesiredComponent::Off) => render::RenderedComponent::default(),
            Err(error) => {
                report.warnings.push(format!("{component}: {error}"));
                continue;
            }
        };
        rendered.adapt(namespace.as_ref(), needs_all_maps);
        let warnings = rendered.warnings.iter();
        report.warnings.extend(warnings.map(ToString::to_string));
        let mut others = ObjectRef::all(inventory::objects(component, cluster_type));
        let all = rendered.objects.iter().chain(&rendered.created_once);
        for kept in all.flat_map(ObjectRef::of) {
            others.retain(|object| *object != kept);
        }
        let once = rendered.created_once.into_iter();
        steps.extend(once.map(ObjectAction::CreateOnce));
        steps.extend(rendered.objects.into_iter().map(ObjectAction::Apply));
        steps.extend(others.into_iter().map(ObjectAction::Remove));
    }
    Ok(steps)
}

/// Adds a loss for the DRA mode of the upstream operator. Returns true if its driver exists.
async fn compare_dra(
    cluster: &DiffCluster,
    config: &SriovOperatorConfig,
    report: &mut DiffReport,
) -> Result<bool> {
    let reader = FactReader::new(&cluster.connected);
    let driver = reader.get_own(DRIVER_DAEMON_SET).await.required()?;
    let has_driver = driver.as_ref().is_some_and(is_upstream_driver);
    let gates = config.spec.feature_gates.as_ref();
    if has_driver || gates.is_some_and(|gates| gates.get(UPSTREAM_GATE) == Some(&true)) {
        let effect = describe_upstream_driver();
        let loss = format!("this operator lacks the feature gate {UPSTREAM_GATE}, and {effect}");
        report.losses.push(loss);
    }
    Ok(has_driver)
}

/// Returns how the operator registers each webhook after all steps of a migration or a rotation.
async fn registrations(cluster: &DiffCluster) -> Result<[WebhookRegistration; 3]> {
    let mode = cluster.state.settings.certificate_mode();
    let reader = FactReader::new(&cluster.connected);
    let mut registrations = <[WebhookRegistration; 3]>::default();
    for (registration, configuration) in registrations.iter_mut().zip(WebhookConfiguration::ALL) {
        let all = Collection::new(configuration.kind().path(""));
        let live = reader
            .get::<DynamicObject>(&all, configuration.name())
            .await;
        let live = live.required()?.map(LiveWebhookConfiguration::from);
        registration.ca_bundle = match &mode {
            CertificateMode::Provided(bundles) => {
                let pem = match configuration {
                    WebhookConfiguration::Injector => &bundles.injector,
                    _ => &bundles.operator,
                };
                Some(Bundle::from_live(pem.as_bytes()).to_pem())
            }
            // The operator replaces the bundle of the upstream operator by its own.
            CertificateMode::SelfSigned => live.filter(|live| live.is_own).and_then(published),
            // Another issuer writes the bundle.
            CertificateMode::CertManager | CertificateMode::ServiceCa => live.and_then(published),
        };
    }
    Ok(registrations)
}

fn published(live: LiveWebhookConfiguration) -> Option<String> {
    String::from_utf8(live.ca_bundle?).ok()
}

/// Sets the placeholder [`CREATED`] as the `caBundle` of each webhook that has none yet.
fn name_new_bundle(preview: &mut Preview) {
    let Some(after) = &mut preview.after else {
        return;
    };
    let webhooks = after.get_mut("webhooks").and_then(Value::as_array_mut);
    for webhook in webhooks.into_iter().flatten() {
        let client = &mut webhook["clientConfig"];
        if client["caBundle"].is_null() {
            client["caBundle"] = CREATED.into();
        }
    }
}
