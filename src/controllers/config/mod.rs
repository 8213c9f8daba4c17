//! The controller of the `SriovOperatorConfig` named `default`: deploys the components that the
//! config enables.
//!
//! ```text
//! key            reconcile                                                     triggers
//! Config         adds the finalizer, checks that no other installation exists  all other keys
//! Certificates   writes the Secrets with the CA and the serving certificates   the webhooks
//! Component(x)   applies the objects of one component                          Status
//! Status         writes the conditions from the last report of each key
//! ```
//!
//! Each key is reconciled on its own, so that a slow or failing component delays no other one. The
//! exception is `update_order`, which lets the config daemons wait for a new device plugin. A
//! reconcile without a change sends no request, because the caches show the live objects.
//!
//! When the config is deleted, each key deletes what it created: first the components, then the
//! certificates. `Config` comes last. It releases the nodes and removes the finalizer.

mod caches;
mod certificates;
mod component;
mod deploy;
mod events;
mod finalizer;
mod guard;
mod key;
mod pods;
mod progress;
mod remove;
mod report;
mod service_ca;
mod status;
mod update_order;
mod vf_networks;
mod warnings;
mod webhooks;

use std::{sync::Arc, time::Duration};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::Resource;
use parking_lot::Mutex;
use tokio::sync::watch;

pub(crate) use self::key::ConfigKey;
use self::{
    caches::{ConfigCaches, ConfigGoal},
    certificates::CertificateReconciler,
    component::ComponentDeployer,
    events::ConfigEvents,
    guard::InstallationGuard,
    key::add_all,
    pods::ComponentPods,
    progress::ConfigProgress,
    status::ConfigStatusWriter,
    update_order::UpdateOrder,
    vf_networks::VfNetworkWatch,
    warnings::ClusterWarnings,
    webhooks::{WebhookPlanner, WebhookTester},
};
use super::{
    runtime::{Controller, ControllerInputs, Queue, ReconcileOutcome, inputs::FirstLists},
    shared::ControllerContext,
};
use crate::{
    api::SriovOperatorConfig,
    certs::dry_run::WebhookTest,
    k8s::{
        apply::{self, Applier, Kind, ObjectRef},
        call::CallError as Error,
        lease::Leadership,
    },
    rules::{
        model::node_state_crd,
        node::dra::DRIVER_DAEMON_SET,
        render::{Component, inventory},
    },
    settings::{ComponentSettings, Settings},
};

/// The time for which the operator waits for the reports of all keys before the condition `Ready`
/// names those that are missing.
const REPORT_TIMEOUT: Duration = Duration::from_secs(10);

/// The controller for one leadership.
pub(crate) struct ConfigController {
    context: ControllerContext,
    caches: Arc<ConfigCaches>,
    /// The lists that the operator needs before it deploys a component.
    lists: FirstLists,
    applier: Arc<Applier>,
    guard: InstallationGuard,
    certificates: CertificateReconciler,
    deployer: ComponentDeployer,
    status: ConfigStatusWriter,
    events: Arc<ConfigEvents>,
    progress: Mutex<ConfigProgress>,
    queue: Queue<ConfigKey>,
}

impl ConfigController {
    /// Creates the controller at the beginning of a leadership.
    pub(super) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<ConfigKey>,
    ) -> Self {
        let ControllerContext {
            client,
            settings,
            caches,
            ..
        } = context;
        let namespace = &settings.process.namespace;
        let queue = inputs.queue().clone();
        let applier = Arc::new(Applier::watching(
            client.clone(),
            namespace,
            caches.reflectors(),
            &watched_objects(settings),
            {
                let queue = queue.clone();
                move || add_all(&queue)
            },
        ));
        let config_caches = Arc::new(ConfigCaches::new(context, inputs));
        let events = Arc::new(ConfigEvents::new(context.events.clone()));
        let webhook_tester = Arc::new(WebhookTester::new());
        Self {
            certificates: CertificateReconciler::new(context, inputs),
            deployer: ComponentDeployer {
                context: context.clone(),
                caches: Arc::clone(&config_caches),
                applier: Arc::clone(&applier),
                order: UpdateOrder::new(caches),
                networks: VfNetworkWatch::new(caches.nads(), &settings.components.resource_prefix),
                webhooks: WebhookPlanner::new(context, inputs, Arc::clone(&webhook_tester)),
                events: Arc::clone(&events),
            },
            status: ConfigStatusWriter {
                webhook_tester,
                context: context.clone(),
                caches: Arc::clone(&config_caches),
                events: Arc::clone(&events),
                pods: ComponentPods::new(context, queue.clone()),
                warnings: ClusterWarnings::new(context),
            },
            context: context.clone(),
            caches: config_caches,
            lists: inputs.lists().clone(),
            applier,
            guard: InstallationGuard::new(context),
            events,
            progress: Mutex::new(ConfigProgress::new()),
            queue,
        }
    }

    /// Passes the leadership on to `others` while the cluster has no other installation.
    pub(super) fn guarding(mut self, others: watch::Sender<Leadership>) -> Self {
        self.guard.others = others;
        self
    }

    /// Sends the dry runs, and triggers [`ConfigKey::Status`] after each new result.
    async fn test_webhooks(&self) {
        let namespace = self.context.caches.namespace();
        let run = |configuration| WebhookTest::run(&self.context.client, namespace, configuration);
        self.status
            .webhook_tester
            .follow(run, || self.queue.add(ConfigKey::Status))
            .await;
    }

    /// Writes the conditions while the components are deployed.
    async fn report(&self, config: &SriovOperatorConfig) -> Result<ReconcileOutcome, Error> {
        let (mut report, missing, since) = self.progress.lock().summarize(config);
        let rest = REPORT_TIMEOUT.saturating_sub(since);
        let is_complete =
            missing.is_empty() && self.status.pods.is_listed() && self.status.warnings.is_listed();
        if !(rest.is_zero() || is_complete) {
            return Ok(ReconcileOutcome::RequeueAfter(rest));
        }
        for key in missing {
            report.wait_for(key, "an answer of the API server");
        }
        if self.caches.node_state_crd.is_outdated() {
            report.add_lasting_error("crds", node_state_crd::OUTDATED);
        }
        if *self.context.shared.driver_wait.borrow() {
            report.wait_for_young_pods("dra-driver", DRIVER_DAEMON_SET);
        }
        for name in self.context.shared.foreign_plugin_maps.borrow().iter() {
            let map = ObjectRef {
                kind: &Kind::CONFIG_MAP,
                name: (*name).into(),
            };
            report.add_lasting_error(Component::DevicePlugin, apply::Error::OfOthers(map));
        }
        self.status.reconcile(config, report).await
    }

    /// Writes the conditions of a config that is being deleted, if something cannot be deleted.
    async fn report_removal(
        &self,
        config: &SriovOperatorConfig,
    ) -> Result<ReconcileOutcome, Error> {
        let (report, ..) = self.progress.lock().summarize(config);
        if !report.is_ready() {
            self.status.write(config, report).await?;
        }
        Ok(ReconcileOutcome::Done)
    }
}

impl Controller for ConfigController {
    type Key = ConfigKey;
    const NAME: &'static str = "sriovoperatorconfig";
    const DUTY: &'static str = "deploy the components";
    // One for each key, so that no key waits for another one.
    const WORKERS: usize = Component::ALL.len() + 3;
    const LONGEST_RETRY: Duration = Duration::from_secs(10);
    // The condition `Ready` names the missing lists.
    const WAITS_FOR_LISTS: bool = false;

    async fn follow(&self) {
        let add_all = || add_all(&self.queue);
        add_all();
        let add_status = || self.queue.add(ConfigKey::Status);
        let shared = &self.context.shared;
        let listed = async {
            self.status.pods.wait_listed().await;
            self.status.warnings.wait_listed().await;
            self.queue.add(ConfigKey::Status);
        };
        tokio::join!(
            self.guard.follow(|| self.queue.add(ConfigKey::Config)),
            self.applier.follow_kinds(),
            self.test_webhooks(),
            self.certificates
                .follow(|| self.queue.add(ConfigKey::Certificates)),
            self.lists.follow(add_all),
            self.deployer
                .networks
                .follow(|| self.queue.add(ConfigKey::Component(Component::Injector))),
            follow(self.context.serving.changes(), add_all),
            follow(self.context.control_switches.clone(), add_all),
            follow(shared.driver_wait.subscribe(), add_status),
            follow(shared.foreign_plugin_maps.subscribe(), add_status),
            listed,
            self.status
                .warnings
                .follow(|| self.queue.add(ConfigKey::Status))
        );
    }

    fn keys(&self) -> Vec<ConfigKey> {
        ConfigKey::reporting().chain([ConfigKey::Status]).collect()
    }

    async fn reconcile(&self, key: &ConfigKey) -> Result<ReconcileOutcome, Error> {
        let goal = self.caches.goal();
        let (config, report) = match &goal {
            ConfigGoal::Unknown => return Ok(ReconcileOutcome::Done),
            ConfigGoal::Deploy(config) if *key == ConfigKey::Status => {
                return self.report(config).await;
            }
            ConfigGoal::Remove(Some(config)) if *key == ConfigKey::Status => {
                return self.report_removal(config).await;
            }
            ConfigGoal::Deploy(config) => (Some(config), self.deploy(*key, config).await?),
            ConfigGoal::Remove(config) => {
                (config.as_ref(), self.remove(*key, config.as_deref()).await?)
            }
        };
        let Some(report) = report else {
            return Ok(ReconcileOutcome::Done);
        };
        let outcome = report.outcome();
        if let Some(config) = config {
            let has_changed = self.progress.lock().record_report(*key, config, report);
            if has_changed {
                self.queue.add(ConfigKey::Status);
            }
        }
        Ok(outcome)
    }
}

impl Drop for ConfigController {
    /// Removes the metrics of the CA, because only the leader reports them.
    fn drop(&mut self) {
        self.certificates.forget();
    }
}

/// Returns the objects whose changes trigger a reconcile.
fn watched_objects(settings: &Settings) -> Vec<ObjectRef> {
    let ComponentSettings {
        cluster_type,
        metrics_exporter,
        ..
    } = &settings.components;
    let objects = Component::ALL
        .into_iter()
        .flat_map(|component| ObjectRef::all(inventory::watched_objects(component, *cluster_type)));
    // Without the Prometheus operator, the operator creates no objects of its kinds.
    let has_prometheus_operator = metrics_exporter.prometheus_operator;
    objects
        .filter(|object| has_prometheus_operator || object.kind.group != "monitoring.coreos.com")
        .collect()
}

/// Returns the owner reference of the Secrets. Unlike that of other objects, it does not block the
/// deletion of the config.
fn owner_of_secrets(config: &SriovOperatorConfig) -> OwnerReference {
    config.controller_owner_ref(&()).unwrap_or_default()
}

/// Calls `on_change` after each change.
async fn follow<T>(mut changes: watch::Receiver<T>, on_change: impl Fn()) {
    changes.mark_unchanged();
    while changes.changed().await.is_ok() {
        on_change();
    }
}
