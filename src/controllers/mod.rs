//! The controllers. All have the same shape:
//!
//! ```text
//! caches -> changes -> keys -> Queue -> reconcile(key): look at the caches -> pure plan -> calls -> record the answers
//! ```
//!
//! [`Controller::start`] names the caches that a controller reads, and the keys that a change concerns. [`Controller::reconcile`]
//! handles one key. [`run`] does the rest:
//!
//! - It runs the controller while this replica is the leader, after the caches are filled.
//! - It reconciles different keys side by side, but never one key twice at a time. After a failure, it backs off.
//! - All reconciles of a controller run in one task, so they interleave only at `.await`. Subscribers of caches run in other tasks.
//!
//! A reconcile can end at any point, so the cluster contains everything that the next one needs. A reconcile without a change sends
//! no request.
//!
//! To add a controller: add a folder here, implement [`Controller`], and add it to [`tasks`].

mod calls;
pub mod config;
mod controller;
mod dra;
pub mod drain;
mod drift;
mod inputs;
mod leader;
pub mod networks;
mod node_delays;
pub mod policies;
pub mod pools;
mod queue;
mod resource_metrics;
pub mod rollout_status;

use std::sync::Arc;

use futures::{FutureExt, future::BoxFuture};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

pub use self::{
    controller::{Controller, ControllerContext, Error},
    inputs::{ControllerInputs, FirstLists},
    leader::run,
    node_delays::NodeDelays,
    queue::{Queue, ReconcileOutcome},
};
use crate::k8s::lease::Leadership;

/// The controllers, each with its name and the task that runs it until `shutdown`.
pub fn tasks(
    context: &ControllerContext,
    leadership: &watch::Receiver<Leadership>,
    shutdown: &CancellationToken,
) -> Vec<(&'static str, BoxFuture<'static, ()>)> {
    fn task<C: Controller<Context = ControllerContext>>(
        context: &ControllerContext,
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
    let mut tasks = vec![
        task::<config::ConfigController>(context, leadership, shutdown),
        task::<policies::PolicyController>(context, leadership, shutdown),
        task::<networks::NetworkController>(context, leadership, shutdown),
        task::<pools::PoolController>(context, leadership, shutdown),
        task::<drain::DrainController>(context, leadership, shutdown),
        task::<rollout_status::RolloutStatusController>(context, leadership, shutdown),
        task::<resource_metrics::ResourceMetricsController>(context, leadership, shutdown),
    ];
    if !context.settings.components.dra_driver_image.is_empty() {
        tasks.push(task::<dra::DraController>(context, leadership, shutdown));
    }
    tasks
}
