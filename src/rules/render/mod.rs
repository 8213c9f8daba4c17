//! Renders the objects of the components that the config deploys.
//!
//! ```text
//! RenderInput -> one context -> templates/<component>/NNN-name.yaml -> objects -> label, owner
//! ```
//!
//! All templates read the same context ([`RenderInput`]). The files in `components` define when a
//! component is enabled, and add the few values that a template cannot compute. The reconciler
//! renders each [`Component`] alone, and `sriov-operator render` calls [`all`].

mod catalog;
mod components;
mod conditions;
mod context;
mod definition;
mod error;
mod images;
pub(crate) mod inventory;
pub(crate) mod machine_config;
pub(crate) mod objects;
pub(crate) mod plugin_volume;
pub(crate) mod private_path;
mod renderer;
#[cfg(test)]
mod tests;

use serde_json::{Value, json};

use super::model::NamespaceSummary;
use crate::{
    api::{RESERVED_CPUS, dry_run::is_test_entry},
    base::object::ObjectName,
};
pub use catalog::CONTROL_SWITCHES;
pub(crate) use catalog::{
    CONFIG_DAEMON, DEVICE_PLUGIN, DEVICE_PLUGIN_CONFIG, EXPORTER_SERVICE, INJECTOR_PATH,
    INJECTOR_SERVICE, INJECTOR_WEBHOOK_CONFIG, MUTATING_PATH, OPERATOR_SERVICE,
    OPERATOR_WEBHOOK_CONFIG, VALIDATING_PATH,
};
pub use components::Component;
pub(crate) use components::{REQUIRED_ENTRY, skipped_namespaces};
pub(crate) use context::Owner;
pub use context::{Owners, RenderInput, WebhookRegistration};
pub(crate) use error::{ComponentError, RenderError, RenderWarning};
pub use renderer::Renderer;

/// The desired state of a component.
#[derive(Clone, Debug, PartialEq)]
pub enum DesiredComponent {
    /// The component is disabled. The operator deletes all of [`Component::objects`].
    Off,
    /// The component is enabled.
    On(RenderedComponent),
}

/// The objects of an enabled component.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RenderedComponent {
    /// The objects to apply, in this order. The operator deletes the other [`Component::objects`].
    pub objects: Vec<Value>,
    /// The objects to create if they are missing. Afterwards, the operator changes only their
    /// metadata.
    pub created_once: Vec<Value>,
    pub warnings: Vec<RenderWarning>,
}

impl RenderedComponent {
    /// Makes the API server ignore each entry that will have no `caBundle` after the apply, because
    /// each of its calls fails. `has_live_bundle` gets the configuration and the name of the entry.
    /// The test entry keeps its policy, so that it reports the failure.
    pub(crate) fn ignore_entries_without_bundle(
        &mut self,
        has_live_bundle: impl Fn(&Value, &Value) -> bool,
    ) {
        for object in &mut self.objects {
            let entries = object["webhooks"].as_array().into_iter().flatten();
            let lacks_bundle = |entry: &Value| {
                entry["clientConfig"]["caBundle"].is_null()
                    && !is_test_entry(entry)
                    && !has_live_bundle(object, &entry["name"])
            };
            let ignored: Vec<bool> = entries.map(lacks_bundle).collect();
            for (index, _) in ignored.iter().enumerate().filter(|(_, it)| **it) {
                object["webhooks"][index]["failurePolicy"] = json!("Ignore");
            }
        }
    }

    /// Removes the annotations with which a Service asks OpenShift's service CA for a certificate.
    pub(crate) fn omit_service_ca_request(&mut self) {
        let patch = json!({"metadata": {"annotations": {
            "service.alpha.openshift.io/serving-cert-secret-name": null,
            "service.beta.openshift.io/serving-cert-secret-name": null,
        }}});
        for object in self.objects.iter_mut().filter(|it| it["kind"] == "Service") {
            json_patch::merge(object, &patch);
        }
    }

    /// Adds the parts that depend on the operator's namespace, and on the number of the ConfigMaps
    /// of the device plugin.
    pub(crate) fn adapt(&mut self, namespace: Option<&NamespaceSummary>, needs_all_maps: bool) {
        if namespace.is_some_and(NamespaceSummary::allows_reserved_cpus) {
            self.use_reserved_cpus();
        }
        if needs_all_maps {
            plugin_volume::extend_plugin_volume(&mut self.objects);
        }
    }

    /// Asks OpenShift to run the pods on the CPUs that workload partitioning reserves. In a
    /// namespace that does not allow this, the annotation would replace the pods without an effect.
    fn use_reserved_cpus(&mut self) {
        let annotations = json!({RESERVED_CPUS: r#"{"effect": "PreferredDuringScheduling"}"#});
        let patch = json!({"spec": {"template": {"metadata": {"annotations": annotations}}}});
        for object in self
            .objects
            .iter_mut()
            .filter(|it| it["kind"] == "DaemonSet")
        {
            json_patch::merge(object, &patch);
        }
    }
}

impl Component {
    /// Renders the objects of the component, if the config enables it.
    ///
    /// # Errors
    /// The component is enabled, but cannot be deployed.
    pub fn render(
        self,
        renderer: &Renderer,
        input: &RenderInput<'_>,
        owners: &Owners,
    ) -> Result<DesiredComponent, ComponentError> {
        if !self.is_enabled(input.config) {
            return Ok(DesiredComponent::Off);
        }
        let missing = self.missing_images(input.config, input.settings);
        if !missing.is_empty() {
            return Err(ComponentError::ImageNotSet(missing));
        }
        let Some(own) = (self.definition().values)(input)? else {
            return Ok(DesiredComponent::Off);
        };
        let mut context = input.context()?;
        context.extend(own.values);
        let mut objects = renderer.objects(self.name(), &context)?;
        for object in &mut objects {
            if object["metadata"]["name"] == INJECTOR_WEBHOOK_CONFIG {
                components::add_required_entry(object, input);
            }
            if self.is_webhook() {
                components::set_service_port(
                    object,
                    input.settings.components.port_of_webhook_services,
                );
            }
            objects::set_label_and_owner(object, owners);
        }
        let (created_once, objects) = objects
            .into_iter()
            .partition(|object| CONTROL_SWITCHES.is_name_of(object));
        Ok(DesiredComponent::On(RenderedComponent {
            objects,
            created_once,
            warnings: own.warnings,
        }))
    }
}

/// Renders every component, in the order in which the operator reconciles them. An error affects
/// only its component.
pub fn all(
    renderer: &Renderer,
    input: &RenderInput<'_>,
    owners: &Owners,
) -> Vec<(Component, Result<DesiredComponent, ComponentError>)> {
    let render = |component: Component| (component, component.render(renderer, input, owners));
    Component::ALL.into_iter().map(render).collect()
}
