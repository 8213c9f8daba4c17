//! The controllers. All have the same shape:
//!
//! ```text
//! caches -> changes -> keys -> Queue -> reconcile(key): look at the caches -> pure plan -> calls -> record the answers
//! ```
//!
//! The function `new` of a controller names the caches that it reads, and the keys that a change
//! concerns. [`Controller::reconcile`] handles one key. `run` does the rest:
//!
//! - It runs the controller while this replica is the leader, after the caches are filled.
//! - It reconciles different keys side by side, but never one key twice at a time. After a failure,
//!   it backs off.
//! - If a key keeps failing, the condition `Degraded` of the config shows the error.
//! - All reconciles of a controller run in one task, so they interleave only at `.await`.
//!   Subscribers of caches run in other tasks.
//! - It reconciles each of [`Controller::keys`] every five minutes, which limits the damage of a
//!   change that woke nobody.
//!
//! A reconcile can end at any point, so the cluster contains everything that the next one needs. A
//! reconcile without a change sends no request.
//!
//! A module uses only the modules above it in this table, and no controller uses another one.
//!
//! | module | subject |
//! | --- | --- |
//! | `runtime` | runs a controller |
//! | `writes` | the writes that several controllers send |
//! | `shared` | the state that several controllers share |
//! | `config`, `policies`, `networks`, `pools`, `drain`, `dra`, `rollout_status` | the controllers |
//! | `resource_metrics`, `condition_metrics` | the metrics of the leader |
//!
//! To add a controller: add a folder here, implement [`Controller`], and add it to
//! `tasks_with_period`.

mod condition_metrics;
pub(crate) mod config;
mod dra;
pub(crate) mod drain;
pub(crate) mod networks;
pub(crate) mod policies;
pub(crate) mod pools;
mod resource_metrics;
pub(crate) mod rollout_status;
mod runtime;
mod shared;
mod writes;

use std::{sync::Arc, time::Duration};

use futures::{FutureExt, future::BoxFuture};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::{condition_metrics::ConditionMetrics, config::ConfigController};
pub(crate) use self::{
    runtime::{
        Controller, ControllerInputs, Queue, ReconcileOutcome,
        leader::{PERIOD, run},
    },
    shared::{ControllerContext, NodeDelays, SharedState},
};
use crate::k8s::lease::Leadership;

/// Returns the controllers, each with its name and the task that runs it until `shutdown`. If the
/// cluster has another installation, only the controller of the config runs.
pub(crate) fn tasks(
    context: &ControllerContext,
    leadership: &watch::Receiver<Leadership>,
    shutdown: &CancellationToken,
) -> Vec<NamedTask> {
    let (others, guarded) = watch::channel(Leadership::Following);
    let mut tasks = tasks_with_period(context, &guarded, shutdown, Some(PERIOD));
    let conditions = ConditionMetrics {
        caches: context.caches.clone(),
        delays: context.delays.clone(),
        leadership: leadership.clone(),
        guarded,
    };
    context
        .metrics
        .before_scrape(move |metrics, scraper| conditions.export(metrics, scraper));
    let config = task(
        move |context, inputs| ConfigController::new(context, inputs).guarding(others.clone()),
        (context, leadership, shutdown, Some(PERIOD)),
    );
    tasks.insert(0, config);
    tasks
}

/// Returns [`tasks`] except that of the config. Without a period, only changes trigger
/// reconciles.
pub(crate) fn tasks_with_period(
    context: &ControllerContext,
    leadership: &watch::Receiver<Leadership>,
    shutdown: &CancellationToken,
    period: Option<Duration>,
) -> Vec<NamedTask> {
    let arguments = (context, leadership, shutdown, period);
    let mut tasks = vec![
        task(policies::PolicyController::new, arguments),
        task(networks::NetworkController::new, arguments),
        task(pools::PoolController::new, arguments),
        task(drain::DrainController::new, arguments),
        task(rollout_status::RolloutStatusController::new, arguments),
        task(resource_metrics::ResourceMetricsController::new, arguments),
    ];
    if !context.settings.components.dra_driver_image.is_empty() {
        tasks.push(task(dra::DraController::new, arguments));
    }
    tasks
}

/// Returns the task of the controller that `start` creates for each leadership.
fn task<C: Controller>(
    start: impl Fn(&ControllerContext, &mut ControllerInputs<C::Key>) -> C + Send + 'static,
    (context, leadership, shutdown, period): TaskArguments<'_>,
) -> NamedTask {
    let metrics = Arc::clone(&context.metrics);
    let failures = context.shared.failures.clone();
    let context = context.clone();
    let start = move |inputs: &mut _| start(&context, inputs);
    let (leadership, shutdown) = (leadership.clone(), shutdown.clone());
    let run = run(start, leadership, metrics, failures, shutdown, period);
    (C::NAME, run.boxed())
}

type NamedTask = (&'static str, BoxFuture<'static, ()>);
type TaskArguments<'a> = (
    &'a ControllerContext,
    &'a watch::Receiver<Leadership>,
    &'a CancellationToken,
    Option<Duration>,
);
