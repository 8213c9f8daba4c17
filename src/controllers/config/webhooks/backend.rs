//! The backends of the webhooks: which one a Service leads to, and if the wanted one can answer.
//!
//! By default, the pods of the operator answer. With dedicated serving, each webhook has a
//! DaemonSet. The upstream operator has DaemonSets with the same names, whose pods listen on
//! another port.

use std::{net::IpAddr, sync::Arc};

use k8s_openapi::{
    api::{apps::v1::DaemonSet, core::v1::Service},
    apimachinery::pkg::util::intstr::IntOrString,
};

use super::super::ConfigKey;
use crate::{
    api::OPERATOR_LABEL,
    caches::has_no_node,
    controllers::{ControllerContext, ControllerInputs},
    k8s::{
        apply::{LiveObject, is_managed},
        cache::Cache,
    },
    observe::health::HealthChecks,
    rules::render::Component,
    settings::AdmissionServing,
};

/// The parts of a Service that decide which pods answer.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct LiveService {
    pub(super) address: Option<IpAddr>,
    /// The label selector of its pods.
    pub(super) selector: String,
    is_managed: bool,
    /// The pods of the operator answer, and not those of a DaemonSet.
    is_in_process: bool,
    /// The Service uses the name of the port, which only the pods of this operator have.
    has_port_name: bool,
}

impl From<&Service> for LiveService {
    fn from(service: &Service) -> Self {
        let spec = service.spec.clone().unwrap_or_default();
        let port = spec
            .ports
            .iter()
            .flatten()
            .next()
            .and_then(|port| port.target_port.as_ref());
        let labels = spec.selector.iter().flatten();
        let labels: Vec<String> = labels
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        Self {
            selector: labels.join(","),
            address: spec.cluster_ip.and_then(|address| address.parse().ok()),
            is_managed: is_managed(&service.metadata),
            is_in_process: spec
                .selector
                .is_some_and(|selector| selector.contains_key(OPERATOR_LABEL)),
            has_port_name: matches!(port, Some(IntOrString::String(_))),
        }
    }
}

impl LiveService {
    /// Returns true if the Service leads to the pods of the upstream operator.
    pub(super) const fn is_upstream(&self) -> bool {
        !self.is_in_process && !self.has_port_name
    }
}

/// Reads the Services and the backends of both webhooks.
pub(super) struct Backends {
    namespace: String,
    readiness: Arc<HealthChecks>,
    services: Cache<LiveObject>,
    /// The DaemonSets that are wanted as backends. `None` if the operator answers.
    daemon_sets: Option<Cache<LiveObject>>,
}

impl Backends {
    pub(super) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<ConfigKey>,
    ) -> Self {
        let settings = &context.settings;
        let caches = &context.caches;
        let namespace = &settings.process.namespace;
        let is_dedicated = settings.components.serving == AdmissionServing::Dedicated;
        let daemon_sets = is_dedicated.then(|| {
            inputs.watch(caches.daemon_sets(), |change, queue| {
                for component in [Component::OperatorWebhook, Component::Injector] {
                    if component.daemon_set() == Some(&*change.key.name) {
                        queue.add(ConfigKey::Component(component));
                    }
                }
            })
        });
        Self {
            namespace: namespace.clone(),
            readiness: Arc::clone(&context.readiness),
            services: inputs.watch(caches.services(), |change, queue| {
                if change.has_changed(|live| live.as_service().map(LiveService::from)) {
                    queue.add(ConfigKey::Component(Component::OperatorWebhook));
                    queue.add(ConfigKey::Component(Component::Injector));
                }
            }),
            daemon_sets,
        }
    }

    /// Returns a Service, unless it belongs to others.
    pub(super) fn service(&self, name: &str) -> Option<LiveService> {
        let live = self.services.get(&self.namespace, name)?;
        let service = live.as_service().map(LiveService::from);
        service.filter(|service| service.is_managed)
    }

    /// Returns whether a Service leads to another backend than the wanted one.
    pub(super) fn is_other(&self, service: &LiveService) -> bool {
        let wants_in_process = self.daemon_sets.is_none();
        service.is_in_process != wants_in_process || service.is_upstream()
    }

    /// Returns whether no node can run a pod of the wanted DaemonSet. In this case, no pod reports
    /// a problem.
    pub(super) fn has_no_node(&self, component: Component) -> bool {
        let wanted = self.daemon_sets.as_ref().zip(component.daemon_set());
        let live = wanted.and_then(|(all, name)| all.get(&self.namespace, name));
        live.is_some_and(|live| live.as_daemon_set().is_some_and(has_no_node))
    }

    /// Returns what the operator waits for before the wanted backend can answer calls. `old` is the
    /// Service while it leads to another backend.
    pub(super) async fn missing(
        &self,
        component: Component,
        old: Option<&LiveService>,
    ) -> Option<String> {
        let Some(daemon_sets) = &self.daemon_sets else {
            let report = self.readiness.run().await;
            let (name, error) = report.first_error()?;
            return Some(format!("this process to be ready: {name}: {error}"));
        };
        // The DaemonSet of the upstream operator has the same name, but its pods lack the new port.
        let replaces_pods = old.is_some_and(|old| !old.is_in_process);
        let live = daemon_sets
            .get(&self.namespace, component.daemon_set()?)
            .filter(|live| live.is_managed);
        let live = live.as_ref().and_then(|live| live.as_daemon_set());
        let is_ready =
            live.is_some_and(|live| is_ready(live) && (!replaces_pods || is_replaced(live)));
        (!is_ready).then(|| "the pods of its DaemonSet to be ready".to_owned())
    }
}

fn is_ready(daemon_set: &DaemonSet) -> bool {
    daemon_set
        .status
        .as_ref()
        .is_some_and(|status| status.number_ready > 0)
}

/// Returns whether all pods have the template of this operator.
fn is_replaced(daemon_set: &DaemonSet) -> bool {
    // Only the template of this operator gives the port a name.
    let port_name = || {
        let pod = daemon_set.spec.as_ref()?.template.spec.as_ref()?;
        pod.containers
            .first()?
            .ports
            .as_ref()?
            .first()?
            .name
            .as_ref()
    };
    port_name().is_some()
        && daemon_set.status.as_ref().is_some_and(|status| {
            status.observed_generation >= daemon_set.metadata.generation
                && status.updated_number_scheduled.unwrap_or_default()
                    >= status.desired_number_scheduled
        })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn pods_of_the_upstream_operator_are_replaced_before_the_service_changes() {
        let daemon_set = |port: Value, updated: u8| -> DaemonSet {
            serde_json::from_value(json!({
                "metadata": {"generation": 2},
                "spec": {"selector": {}, "template": {"spec": {"containers": [{"name": "a", "ports": [port]}]}}},
                "status": {"observedGeneration": 2, "desiredNumberScheduled": 2, "numberReady": 2,
                    "currentNumberScheduled": 2, "numberMisscheduled": 0, "updatedNumberScheduled": updated},
            }))
            .unwrap()
        };
        let named = json!({"name": "webhook", "containerPort": 6443});
        assert!(!is_replaced(&daemon_set(json!({"containerPort": 6443}), 2)));
        assert!(!is_replaced(&daemon_set(named.clone(), 1)));
        assert!(is_replaced(&daemon_set(named, 2)));
    }
}
