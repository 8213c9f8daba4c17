//! Runs the controllers with the released [`ControllerContext`].

use std::sync::{Arc, Weak};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use crate::{
    controllers::{
        Controller, ControllerContext, OperatorContext, PERIOD, ReconcileFailures, SharedState,
        all_tasks, run_started_by,
    },
    k8s::lease::Leadership,
    observe::metrics::Metrics,
    settings::AddedSettings,
};

/// The state for each released context, by the identity of its `delays`. A caller can start
/// each controller with a clone of one context, and these controllers must share their state.
static SHARED: Mutex<Vec<(Weak<Notify>, SharedState)>> = Mutex::new(Vec::new());

impl From<&ControllerContext> for OperatorContext {
    fn from(released: &ControllerContext) -> Self {
        let mut context = Self::new(released.clone(), AddedSettings::default());
        let identity = Arc::downgrade(&released.delays.changed);
        let mut shared = SHARED.lock();
        shared.retain(|(known, _)| known.strong_count() > 0);
        match shared.iter().find(|(known, _)| known.ptr_eq(&identity)) {
            Some((_, state)) => context.shared = state.clone(),
            None => shared.push((identity, context.shared.clone())),
        }
        context
    }
}

/// Returns the controllers, each with its name and the task that runs it until `shutdown`.
pub fn tasks(
    context: &ControllerContext,
    leadership: &watch::Receiver<Leadership>,
    shutdown: &CancellationToken,
) -> Vec<(&'static str, BoxFuture<'static, ()>)> {
    all_tasks(&context.into(), leadership, shutdown)
}

/// Runs a controller while this replica is the leader, until `shutdown`.
pub async fn run<C: Controller>(
    context: C::Context,
    leadership: watch::Receiver<Leadership>,
    metrics: Arc<Metrics>,
    shutdown: CancellationToken,
) {
    let start = |inputs: &mut _| C::start(&context, inputs);
    let failures = ReconcileFailures::default();
    run_started_by(start, leadership, metrics, failures, shutdown, Some(PERIOD)).await;
}
