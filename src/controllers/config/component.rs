//! Deploys one component: renders its objects, applies them in order, and deletes those that it no
//! longer has.

use std::{sync::Arc, time::Duration};

use serde_json::Value;
use tokio::time::Instant;

use super::{
    caches::ConfigCaches,
    certificates::IssuedCertificates,
    events::ConfigEvents,
    report::KeyReport,
    update_order::UpdateOrder,
    vf_networks::VfNetworkWatch,
    webhooks::{WebhookPlan, WebhookPlanner},
};
use crate::{
    api::{
        SriovOperatorConfig,
        condition_reason::{WAITING_FOR_CA_BUNDLE, WAITING_FOR_DEVICE_PLUGIN},
        event_reason::Reason,
    },
    caches::node_selector,
    certs::published::WebhookConfiguration,
    controllers::ControllerContext,
    k8s::apply::{Applier, ApplyOutcome, Error, ObjectRef, teardown},
    rules::{
        model::daemon_nodes::default_daemon_nodes,
        node::dra::describe_upstream_driver,
        render::{
            CONFIG_DAEMON, Component, ComponentError, DesiredComponent, Owners, RenderInput,
            RenderedComponent, inventory,
        },
        workload::{daemon_update::DaemonWait, young_pods},
    },
    settings::CertificateMode,
};

/// The interval at which waiting config daemons are compared with the cached device plugins.
const PLUGIN_CHECK: Duration = Duration::from_secs(2);

/// Deploys components.
pub(crate) struct ComponentDeployer {
    pub(crate) context: ControllerContext,
    pub(crate) caches: Arc<ConfigCaches>,
    pub(crate) applier: Arc<Applier>,
    pub(crate) order: UpdateOrder,
    pub(crate) networks: VfNetworkWatch,
    pub(crate) webhooks: WebhookPlanner,
    pub(crate) events: Arc<ConfigEvents>,
}

impl ComponentDeployer {
    /// Brings a component to the desired state. Returns `None` if it has to wait for its
    /// certificates or the networks, which trigger another reconcile.
    pub(crate) async fn deploy(
        &self,
        config: &SriovOperatorConfig,
        component: Component,
        issued: Option<&IssuedCertificates>,
    ) -> Option<KeyReport> {
        let webhook = if component.is_webhook() && component.is_enabled(&config.spec) {
            if component == Component::Injector {
                self.networks.current()?;
            }
            self.webhooks.plan(component, issued?).await?
        } else {
            self.webhooks.forget(component);
            WebhookPlan::default()
        };
        let is_secret_taken = self.is_secret_taken(config, component, issued)?;
        let started = Instant::now();
        let mut report = KeyReport::default();
        let mut desired = self.render(config, component, &webhook);
        if is_secret_taken && let Ok(DesiredComponent::On(rendered)) = &mut desired {
            rendered.omit_service_ca_request();
        }
        let deployed = match desired {
            Ok(DesiredComponent::Off) => {
                let has_changed = self.delete_unrendered(component, &[], &mut report).await;
                Some((false, has_changed))
            }
            Ok(DesiredComponent::On(rendered))
                if self.keep_pods(config, component, &rendered, &mut report) =>
            {
                None
            }
            Ok(DesiredComponent::On(rendered)) => {
                let has_changed = self
                    .apply_all(config, component, &webhook, rendered, &mut report)
                    .await;
                Some((true, has_changed))
            }
            Err(ComponentError::Unsupported(reason)) => {
                report.set_unsupported(reason);
                None
            }
            Err(error) => {
                report.add_lasting_error(component, error);
                None
            }
        };
        if component.is_enabled(&config.spec) {
            self.webhooks.test(component, &webhook);
        }
        // An unfinished component gets no Event, because the condition `Ready` reports it.
        if let Some((is_enabled, has_changed)) = deployed
            && report.is_ready()
        {
            self.events
                .record_component(config, component, is_enabled, has_changed);
        }
        let result = if report.has_failed() {
            "error"
        } else {
            "success"
        };
        let metrics = &self.context.metrics;
        let time = metrics
            .component_reconcile_time
            .with([component.name(), result]);
        time.observe(started.elapsed().as_secs_f64());
        Some(report)
    }

    /// Returns true if a Secret is in the way of OpenShift's service CA. Returns `None` if the
    /// Service of the component could ask for a certificate, and the Secrets are not checked yet.
    fn is_secret_taken(
        &self,
        config: &SriovOperatorConfig,
        component: Component,
        issued: Option<&IssuedCertificates>,
    ) -> Option<bool> {
        let can_ask = self.context.settings.certificate_mode() == CertificateMode::ServiceCa
            && (component.is_webhook() || component == Component::MetricsExporter)
            && component.is_enabled(&config.spec);
        Some(can_ask && issued?.taken.components.contains(&component))
    }

    /// Returns true and reports the waits if a node program must keep its pods for now.
    fn keep_pods(
        &self,
        config: &SriovOperatorConfig,
        component: Component,
        rendered: &RenderedComponent,
        report: &mut KeyReport,
    ) -> bool {
        let Some((name, rendering)) = component.daemon_set().zip(daemon_set(rendered)) else {
            return false;
        };
        if component == Component::DevicePlugin && self.order.has_upstream_driver() {
            report.add_lasting_error(component, describe_upstream_driver());
            return true;
        }
        // The condition `Ready` names the CRD.
        if self.caches.node_state_crd.is_outdated() && self.order.starts_pods(name, rendering) {
            return true;
        }
        // Both waits run at the same time, so that their limits do not add up.
        let has_young_pods = self
            .order
            .waits_for_young_pods(&self.applier, name, rendering);
        if component == Component::ConfigDaemon && self.wait_for_plugin(config, rendering, report) {
            return true;
        }
        if has_young_pods {
            report.wait_for_young_pods(component, name);
            report.requeue_within(young_pods::CHECK_INTERVAL);
        }
        has_young_pods
    }

    /// Returns true and reports the wait if the config daemons must wait for the device plugin.
    fn wait_for_plugin(
        &self,
        config: &SriovOperatorConfig,
        daemon: &Value,
        report: &mut KeyReport,
    ) -> bool {
        let render_plugin =
            || match self.render(config, Component::DevicePlugin, &WebhookPlan::default()) {
                Ok(DesiredComponent::On(plugin)) => daemon_set(&plugin).cloned(),
                _ => None,
            };
        let Some(wait) = self.order.daemon_wait(&self.applier, daemon, render_plugin) else {
            return false;
        };
        if matches!(wait, DaemonWait::Failing(_)) {
            report.wait_for(Component::ConfigDaemon, wait.describe());
        } else {
            report.wait_as_planned(
                WAITING_FOR_DEVICE_PLUGIN,
                Component::ConfigDaemon,
                wait.describe(),
            );
        }
        report.requeue_within(PLUGIN_CHECK);
        true
    }

    fn render(
        &self,
        config: &SriovOperatorConfig,
        component: Component,
        webhook: &WebhookPlan,
    ) -> Result<DesiredComponent, ComponentError> {
        let ControllerContext {
            settings,
            renderer,
            caches,
            cluster,
            control_switches,
            ..
        } = &self.context;
        let platform = caches.platform(settings.components.cluster_type);
        let loaded = control_switches.borrow().clone();
        let [mutating, validating, injector] =
            WebhookConfiguration::ALL.map(|configuration| webhook.registration(configuration));
        let daemon = caches.daemon_sets().get(caches.namespace(), CONFIG_DAEMON);
        let deployed = daemon
            .as_ref()
            .and_then(|daemon| node_selector(daemon.as_daemon_set()?));
        // The required entry can call a second time, and the upstream injector would then add its
        // volume twice.
        let vf_networks = self
            .networks
            .current()
            .filter(|_| !webhook.can_reach_upstream);
        let input = RenderInput {
            has_control_plane_nodes: cluster.read(|cluster| cluster.nodes().has_control_plane()),
            default_nodes: &cluster.read(|cluster| default_daemon_nodes(cluster.nodes(), deployed)),
            config: &config.spec,
            settings,
            hypershift: platform.is_hosted,
            cluster_tls: platform.tls_profile.as_ref().map(|(options, _)| options),
            operator_registration: &mutating,
            validating_registration: &validating,
            injector_registration: &injector,
            private_segment: webhook.private_segment.as_deref(),
            control_switches: &loaded.control_switches,
            vf_networks: &vf_networks.unwrap_or_default(),
        };
        let namespace = self.caches.namespace();
        let owners = Owners::new(
            config,
            caches.namespace(),
            namespace.as_ref().map(|it| &*it.uid),
        );
        let mut desired = component.render(renderer, &input, &owners)?;
        if let DesiredComponent::On(rendered) = &mut desired {
            let namespace = namespace.as_ref().map(|it| &it.body);
            rendered.adapt(namespace, caches.needs_all_plugin_maps());
            rendered.ignore_entries_without_bundle(|configuration, entry| {
                self.webhooks.has_live_bundle(configuration, entry)
            });
        }
        Ok(desired)
    }

    /// Applies the objects of an enabled component, and deletes those that it no longer has.
    /// Returns true if it has created an object.
    async fn apply_all(
        &self,
        config: &SriovOperatorConfig,
        component: Component,
        webhook: &WebhookPlan,
        rendered: RenderedComponent,
        report: &mut KeyReport,
    ) -> bool {
        for warning in &rendered.warnings {
            report.add_warning(warning.to_string());
        }
        match &webhook.waiting_for {
            Some(missing) if webhook.is_settling => {
                report.wait_as_planned(WAITING_FOR_CA_BUNDLE, component, missing);
            }
            Some(missing) => report.wait_for(component, missing),
            None => {}
        }
        if let Some(delay) = webhook.requeue_after {
            report.requeue_within(delay);
        }
        if let Some(error) = &webhook.bundle_error {
            report.add_warning(format!("{component}: {error}"));
        }
        if let Some(note) = &webhook.unreachable {
            self.events.record(config, Reason::WebhookUnreachable, note);
        }
        let mut kept = Vec::new();
        let mut has_created = false;
        let mut has_failed = false;
        let once = rendered.created_once.into_iter();
        let objects = rendered.objects.into_iter().map(|object| (object, false));
        for (object, once) in once.map(|object| (object, true)).chain(objects) {
            let reference = match ObjectRef::of(&object) {
                Ok(reference) => reference,
                Err(error) => {
                    report.add_lasting_error(component, error);
                    continue;
                }
            };
            if webhook.can_apply(&reference) {
                // During a conflict, each repair has a backoff. That backoff can end during the
                // apply, so read the conflict first, or nothing would requeue the skipped repair.
                let earlier = self.applier.harmless_conflict(&reference);
                let applied = if once {
                    self.applier.create_once(&object).await
                } else {
                    let version = webhook.required_version(&reference);
                    self.applier.apply(&object, version).await
                };
                has_created |= matches!(applied, Ok(ApplyOutcome::Created));
                has_failed |= !matches!(applied, Ok(_) | Err(Error::UnknownKind(_)));
                self.record_apply(config, component, &reference, applied, report);
                if let Some(conflict) = self.applier.harmless_conflict(&reference).or(earlier) {
                    let text = format!(
                        "field manager {} keeps changing {reference}, which still works",
                        conflict.manager
                    );
                    report.add_harmless_conflict(component, text, conflict.retry_in);
                }
            }
            kept.push(reference);
        }
        // Without its new binding, a component still needs the old one.
        if !has_failed && webhook.can_delete_old_objects() {
            self.delete_unrendered(component, &kept, report).await;
        }
        has_created
    }

    /// Records the result of an apply in the metrics, the Events and the report.
    fn record_apply(
        &self,
        config: &SriovOperatorConfig,
        component: Component,
        reference: &ObjectRef,
        applied: Result<ApplyOutcome, Error>,
        report: &mut KeyReport,
    ) {
        let metrics = &self.context.metrics;
        let result = match &applied {
            Ok(ApplyOutcome::Unchanged) => "skipped",
            Ok(_) => "applied",
            Err(_) => "failed",
        };
        metrics.applies.with([component.name(), result]).inc();
        match applied {
            Ok(ApplyOutcome::Created | ApplyOutcome::Applied | ApplyOutcome::Unchanged) => {}
            Ok(ApplyOutcome::Repaired(repair)) => {
                metrics.drift_repairs.with([component.name()]).inc();
                self.events.record_repair(config, reference, &repair);
            }
            // The component works without these objects, which for example the Prometheus operator
            // would use.
            Err(error @ Error::UnknownKind(_)) => {
                report.add_warning(format!("{component}: {error}"));
            }
            Err(error) => match error {
                Error::Conflict { retry_in, .. } => report.add_conflict(component, error, retry_in),
                Error::Call(_) => report.add_error(component, error),
                // A retry cannot help. If an object of others has the name, a watch shows when it
                // is deleted.
                _ => report.add_lasting_error(component, error),
            },
        }
    }

    /// Deletes the objects of a component that are not in `kept`. Returns true if there was one.
    async fn delete_unrendered(
        &self,
        component: Component,
        kept: &[ObjectRef],
        report: &mut KeyReport,
    ) -> bool {
        let cluster_type = self.context.settings.components.cluster_type;
        let mut others = ObjectRef::all(inventory::objects(component, cluster_type));
        others.retain(|object| !kept.contains(object));
        let removal = teardown::remove(&self.applier, others).await;
        for error in removal.errors {
            report.add_error(component, error);
        }
        !removal.removed.is_empty()
    }
}

fn daemon_set(component: &RenderedComponent) -> Option<&Value> {
    component
        .objects
        .iter()
        .find(|object| object["kind"] == "DaemonSet")
}
