//! The controllers. All have the same shape:
//!
//! ```text
//! caches -> changes -> keys -> Queue -> reconcile(key): look at the caches -> pure plan -> calls -> record the answers
//! ```
//!
//! A controller says in [`Controller::start`] which caches it reads and which keys a change concerns, and in
//! [`Controller::reconcile`] what it does about one key. [`run`] does the rest. It runs the controller while this replica is the
//! leader, waits until the caches are filled, handles each key once at a time and different keys side by side, and backs off
//! from failures. A reconcile can end at any point, so what it needs to continue is in the cluster. A reconcile without a change
//! sends no request.
//!
//! To add a controller: add a folder here, implement [`Controller`], and add it to [`tasks`].

mod calls;
pub mod config;
pub mod drain;
mod drift;
mod inputs;
mod leader;
pub mod networks;
mod node_delays;
pub mod policies;
pub mod pools;
mod queue;
pub mod rollout_status;

use std::{fmt::Debug, hash::Hash, sync::Arc, time::Duration};

use futures::{
    FutureExt,
    future::{self, BoxFuture},
};
use kube::Client;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

pub use self::{
    inputs::{Inputs, Lists},
    leader::run,
    node_delays::NodeDelays,
    queue::Queue,
};
pub use crate::k8s::call::CallError as Error;
use crate::{
    certs::{published::PublishedWebhooks, serving::ServingStore},
    health::HealthChecks,
    inject::LoadedSwitches,
    k8s::{events::Events, lease::Leadership},
    metrics::Metrics,
    render::Renderer,
    settings::Settings,
    stores::{Caches, ClusterStores},
};

/// A new leader starts no drain and releases no held node for this time. After it, the caches show all writes of the previous leader.
const LEADER_SETTLE: Duration = Duration::from_secs(3);

/// The parts of the process that the controllers share.
#[derive(Clone)]
pub struct Context {
    /// The client.
    pub client: Client,
    /// A client that does not repeat a request if the API server answers with a temporary error.
    pub client_without_retry: Client,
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
    /// Why the changes of nodes are delayed.
    pub delays: NodeDelays,
    /// The templates of the components.
    pub renderer: Arc<Renderer>,
    /// The certificates that this replica serves.
    pub serving: Arc<ServingStore>,
    /// The live webhook configurations.
    pub published: PublishedWebhooks,
    /// The readiness checks of this process.
    pub readiness: Arc<HealthChecks>,
    /// The `ConfigMap` `nri-control-switches`.
    pub switches: watch::Receiver<Arc<LoadedSwitches>>,
}

/// The controllers, each with its name and the task that runs it until `shutdown`.
pub fn tasks(
    context: &Context,
    leadership: &watch::Receiver<Leadership>,
    shutdown: &CancellationToken,
) -> Vec<(&'static str, BoxFuture<'static, ()>)> {
    fn task<C: Controller<Context = Context>>(
        context: &Context,
        leadership: &watch::Receiver<Leadership>,
        shutdown: &CancellationToken,
    ) -> (&'static str, BoxFuture<'static, ()>) {
        let metrics = Arc::clone(&context.metrics);
        let run = run::<C>(
            context.clone(),
            leadership.clone(),
            metrics,
            shutdown.clone(),
        );
        (C::NAME, run.boxed())
    }
    vec![
        task::<config::ConfigController>(context, leadership, shutdown),
        task::<policies::NodePolicies>(context, leadership, shutdown),
        task::<networks::Networks>(context, leadership, shutdown),
        task::<pools::Pools>(context, leadership, shutdown),
        task::<drain::Drains>(context, leadership, shutdown),
        task::<rollout_status::RolloutStatus>(context, leadership, shutdown),
    ]
}

/// The result of a reconcile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Nothing to do until a cache changes.
    Done,
    /// Reconcile again after this time, even if no cache changes.
    Again(Duration),
    /// Something failed that may work later. Reconcile again after a pause that grows with each failure in a row.
    Retry,
}

/// One controller, for one leadership.
pub trait Controller: Sized + Send + Sync + 'static {
    /// The subject of a reconcile, such as one object or one node.
    type Key: Clone + Debug + Eq + Hash + Ord + Send + Sync + 'static;

    /// The parts of the process that the controller uses: [`Context`], except in tests.
    type Context: Send + Sync + 'static;

    /// The name in logs and in the label `controller` of metrics.
    const NAME: &'static str;

    /// The task of the controller, such as "drain nodes". The condition `Degraded` names this if the operator lacks a right.
    const DUTY: &'static str;

    /// How many keys are reconciled side by side.
    const WORKERS: usize;

    /// The longest pause between two attempts for a key that fails.
    const LONGEST_RETRY: Duration = Duration::from_secs(30);

    /// If the first reconcile waits until all caches are filled. If not, the controller has to look at [`Inputs::lists`].
    const WAITS_FOR_LISTS: bool = true;

    /// Creates the controller at the beginning of a leadership. `inputs` connects it to the caches.
    fn start(context: &Self::Context, inputs: &mut Inputs<Self::Key>) -> Self;

    /// Adds keys to the queue for changes that no cache shows. Runs beside the reconciles, for as long as this replica is the
    /// leader.
    fn follow(&self) -> impl Future<Output = ()> + Send {
        future::ready(())
    }

    /// Brings the cluster to the wanted state as far as `key` is concerned. Never runs twice at a time for one key.
    fn reconcile(&self, key: &Self::Key) -> impl Future<Output = Result<Outcome, Error>> + Send;
}
