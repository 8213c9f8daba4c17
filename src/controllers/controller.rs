//! The trait that each controller implements, and the parts of the process that a controller gets.

use std::{fmt::Debug, hash::Hash, sync::Arc, time::Duration};

use futures::future;
use kube::Client;
use tokio::sync::watch;

use super::{
    failures::ReconcileFailures,
    node_delays::NodeDelays,
    node_table::{NodeTable, SharedNodeTable},
    queue::ReconcileOutcome,
};
use crate::{
    caches::{Caches, ClusterStores},
    certs::{published::PublishedWebhooks, serving::ServingStore},
    k8s::{call::CallError as Error, events::Events},
    observe::{health::HealthChecks, metrics::Metrics},
    rules::{inject::LoadedControlSwitches, render::Renderer},
    settings::Settings,
};

/// The parts of the process that the controllers share.
#[derive(Clone)]
pub(crate) struct ControllerContext {
    pub client: Client,
    /// A client that does not repeat a request if the API server answers with a temporary error.
    pub(crate) client_without_retry: Client,
    /// The settings of the process.
    pub settings: Arc<Settings>,
    /// The watched objects.
    pub caches: Caches,
    /// Nodes, node states and policies with their indexes.
    pub cluster: Arc<ClusterStores>,
    /// Records Events.
    pub events: Events,
    /// The metrics of the process.
    pub metrics: Arc<Metrics>,
    /// The reason why the changes of nodes are delayed.
    pub(crate) delays: NodeDelays,
    /// The templates of the components.
    pub renderer: Arc<Renderer>,
    /// The certificates that this replica serves.
    pub serving: Arc<ServingStore>,
    /// The live webhook configurations.
    pub(crate) published: PublishedWebhooks,
    /// The readiness checks of this process.
    pub(crate) readiness: Arc<HealthChecks>,
    /// The `ConfigMap` `nri-control-switches`.
    pub control_switches: watch::Receiver<Arc<LoadedControlSwitches>>,
    pub shared: SharedState,
}

/// The state that several controllers read and write. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct SharedState {
    /// The reconciles of all controllers that keep failing.
    pub(super) failures: ReconcileFailures,
    /// True while the new pod template of the DRA driver waits for young pods. The controller of
    /// the driver writes this, and that of the config reports it.
    pub(super) driver_wait: watch::Sender<bool>,
    /// The ConfigMaps of other programs whose names the device plugins need. The controller of
    /// policies writes this, and that of the config reports it.
    pub(super) foreign_plugin_maps: watch::Sender<Vec<&'static str>>,
    /// The uid of the config that has been checked for a kept pause.
    pub(super) checked_for_pause: Arc<tokio::sync::Mutex<Box<str>>>,
    table: SharedNodeTable,
}

impl ControllerContext {
    /// Returns the table of the nodes. The controllers of one leadership share it, so keep it until
    /// the leadership ends.
    pub(super) fn node_table(&self) -> Arc<NodeTable> {
        self.shared
            .table
            .get(&self.caches, &self.settings.components)
    }
}

/// One controller, for one leadership.
pub(crate) trait Controller: Sized + Send + Sync + 'static {
    /// The subject of a reconcile, such as one object or one node.
    type Key: Clone + Debug + Eq + Hash + Ord + Send + Sync + 'static;

    /// The name in logs and in the label `controller` of metrics.
    const NAME: &'static str;

    /// The task of the controller, such as "drain nodes". The condition `Degraded` names it with
    /// each lasting error.
    const DUTY: &'static str;

    /// The number of keys that are reconciled side by side.
    const WORKERS: usize;

    /// The longest backoff between two attempts for a key that fails.
    const LONGEST_RETRY: Duration = Duration::from_secs(30);

    /// True if the first reconcile waits until all caches are filled. Otherwise, the controller has
    /// to check `ControllerInputs::lists`.
    const WAITS_FOR_LISTS: bool = true;

    /// Adds keys to the queue for changes that no cache shows. Runs beside the reconciles, for as
    /// long as this replica is the leader.
    fn follow(&self) -> impl Future<Output = ()> + Send {
        future::ready(())
    }

    /// Returns the keys of all objects that exist now, for the periodic reconcile.
    fn keys(&self) -> Vec<Self::Key> {
        Vec::new()
    }

    /// Returns true if the last reconcile of `key` has stopped before its writes, and the next one
    /// continues it. Such a reconcile is no success, so earlier failures of the key still count.
    fn is_suspended(&self, _key: &Self::Key) -> bool {
        false
    }

    /// Brings the objects of `key` to the desired state. Two reconciles of one key never run at the
    /// same time.
    ///
    /// An error that lasts reaches the condition `Degraded` of the config. Return
    /// [`ReconcileOutcome::Retry`] instead only if another condition shows the error.
    fn reconcile(
        &self,
        key: &Self::Key,
    ) -> impl Future<Output = Result<ReconcileOutcome, Error>> + Send;
}
