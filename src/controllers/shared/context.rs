//! The parts of the process that each controller gets.

use std::sync::Arc;

use kube::Client;
use tokio::sync::watch;

use super::{NodeDelays, NodeTable, node_table::SharedNodeTable};
use crate::{
    caches::{Caches, ClusterStores},
    certs::{published::PublishedWebhooks, serving::ServingStore},
    controllers::runtime::ReconcileFailures,
    k8s::events::Events,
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
    pub(crate) failures: ReconcileFailures,
    /// True while the new pod template of the DRA driver waits for young pods. The controller of
    /// the driver writes this, and that of the config reports it.
    pub(crate) driver_wait: watch::Sender<bool>,
    /// The ConfigMaps of other programs whose names the device plugins need. The controller of
    /// policies writes this, and that of the config reports it.
    pub(crate) foreign_plugin_maps: watch::Sender<Vec<&'static str>>,
    /// The uid of the config that has been checked for a kept pause.
    pub(crate) checked_for_pause: Arc<tokio::sync::Mutex<Box<str>>>,
    table: SharedNodeTable,
}

impl ControllerContext {
    /// Returns the table of the nodes. The controllers of one leadership share it, so keep it until
    /// the leadership ends.
    pub(crate) fn node_table(&self) -> Arc<NodeTable> {
        self.shared
            .table
            .get(&self.caches, &self.settings.components)
    }
}
