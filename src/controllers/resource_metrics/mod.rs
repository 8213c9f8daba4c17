//! The controller of the metrics of resources. It exports how many VFs the nodes offer, and how
//! many the pods hold.
//!
//! ```text
//! policies, Nodes -> capacity of each resource -+-> gauges
//! pods -> PodWatch: VFs by pod -> use ----------'
//! ```
//!
//! The use needs a watch of all pods, so it has a feature gate. The controller writes nothing to
//! the cluster.

mod series;

use std::time::Duration;

use kube::Client;
use parking_lot::Mutex;

use self::series::ResourceSeries;
use super::{
    runtime::{Controller, ControllerInputs, Queue, ReconcileOutcome},
    shared::ControllerContext,
};
use crate::{
    api::{SriovOperatorConfig, features::Feature},
    caches::PodWatch,
    k8s::{cache::Cache, call::CallError as Error},
    rules::{
        model::{
            NodeSummary,
            vf_totals::{HeldVfs, VfTotals, capacities},
        },
        rollout::stored::StoredPolicy,
    },
};

/// The time for which the controller collects changes, because each reconcile reads all nodes.
const BATCH_DELAY: Duration = Duration::from_secs(1);
/// The interval at which the controller checks that the watch of the pods still works.
const WATCH_CHECK: Duration = Duration::from_secs(30);

/// The controller of the metrics of resources.
pub(super) struct ResourceMetricsController {
    client: Client,
    prefix: String,
    config: Cache<SriovOperatorConfig>,
    nodes: Cache<NodeSummary>,
    policies: Cache<StoredPolicy>,
    queue: Queue<()>,
    /// `None` without the feature gate.
    pods: Mutex<Option<PodWatch<HeldVfs>>>,
    capacity: ResourceSeries,
    used: ResourceSeries,
}

impl Controller for ResourceMetricsController {
    type Key = ();
    const NAME: &'static str = "resource-metrics";
    const DUTY: &'static str = "export the metrics of resources";
    const WORKERS: usize = 1;

    fn keys(&self) -> Vec<()> {
        vec![()]
    }

    async fn reconcile(&self, (): &()) -> Result<ReconcileOutcome, Error> {
        let policies = self.policies.list();
        let policies = policies.iter().filter_map(|it| it.parsed.as_deref().ok());
        let capacity = self.nodes.read(|nodes| {
            capacities(
                &self.prefix,
                policies,
                nodes.values().map(|node| &node.body),
            )
        });
        let (used, outcome) = self.find_use(&capacity);
        self.capacity.replace(capacity);
        self.used.replace(used);
        Ok(outcome)
    }
}

impl ResourceMetricsController {
    /// Creates the controller at the beginning of a leadership.
    pub(super) fn new(context: &ControllerContext, inputs: &mut ControllerInputs<()>) -> Self {
        let caches = &context.caches;
        Self {
            client: context.client.clone(),
            prefix: context.settings.components.resource_prefix.clone(),
            config: inputs.watch(caches.config(), |change, queue| {
                if change.has_changed(|config| &config.spec.feature_gates) {
                    queue.add(());
                }
            }),
            nodes: inputs.watch(caches.nodes(), |change, queue| {
                if change.has_changed(|node| &node.devices) {
                    queue.add_after((), BATCH_DELAY);
                }
            }),
            policies: inputs.watch(caches.policies(), |change, queue| {
                if change.has_changed(|policy| &policy.parsed) {
                    queue.add_after((), BATCH_DELAY);
                }
            }),
            queue: inputs.queue().clone(),
            pods: Mutex::default(),
            capacity: ResourceSeries::new(&context.metrics.resource_capacity),
            used: ResourceSeries::new(&context.metrics.resource_use),
        }
    }

    /// Starts or stops the watch of the pods, and returns the use of the resources. The use is
    /// empty while it is unknown.
    fn find_use(&self, resources: &VfTotals) -> (VfTotals, ReconcileOutcome) {
        let config = self.config.current();
        let features = config.map(|config| config.spec.features());
        let mut pods = self.pods.lock();
        if !features.is_some_and(|it| it.is_enabled(Feature::ResourceUseMetrics)) {
            *pods = None;
            return (VfTotals::new(), ReconcileOutcome::Done);
        }
        let pods = pods.get_or_insert_with(|| {
            let queue = self.queue.clone();
            let on_change = move |_: Option<&str>| queue.add_after((), BATCH_DELAY);
            PodWatch::start(&self.client, &self.prefix, on_change)
        });
        match pods.read(|held| held.totals(resources.keys())) {
            Some(used) => (used, ReconcileOutcome::RequeueAfter(WATCH_CHECK)),
            None => (VfTotals::new(), ReconcileOutcome::RequeueAfter(BATCH_DELAY)),
        }
    }
}
