//! Runs a controller while this replica is the leader, and reconciles the keys in its queue.

use std::{hash::Hash, sync::Arc, time::Duration};

use futures::{
    StreamExt,
    future::{self, Either},
    stream::FuturesUnordered,
};
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, debug, info, info_span, warn};

use super::{Controller, ControllerInputs, Queue, ReconcileFailures, ReconcileOutcome};
use crate::{k8s::lease::Leadership, observe::metrics::Metrics};

/// The time in which each key is reconciled once, even without a change. The upstream operator uses
/// the same time.
pub(crate) const PERIOD: Duration = Duration::from_secs(300);
/// The most parts into which the keys of one period are divided.
const MAX_SLICES: u32 = 60;
/// The delay of the periodic reconcile while other work waits.
const BUSY_DELAY: Duration = Duration::from_secs(1);

/// Runs a controller while this replica is the leader, until `shutdown`. `start` creates the
/// controller for each leadership. Without a period, only changes trigger reconciles.
pub(crate) async fn run<C: Controller>(
    start: impl Fn(&mut ControllerInputs<C::Key>) -> C,
    mut leadership: watch::Receiver<Leadership>,
    metrics: Arc<Metrics>,
    failures: ReconcileFailures,
    shutdown: CancellationToken,
    period: Option<Duration>,
) {
    loop {
        let leading = leadership.wait_for(|leadership| *leadership == Leadership::Leading);
        match future::select(Box::pin(shutdown.cancelled()), Box::pin(leading)).await {
            Either::Right((Ok(_), _)) => {}
            Either::Left(_) | Either::Right((Err(_), _)) => return,
        }
        let mut inputs = ControllerInputs::new(C::LONGEST_RETRY, C::DUTY);
        let controller = start(&mut inputs);
        let mut lost = leadership.clone();
        let lost = lost.wait_for(|leadership| *leadership != Leadership::Leading);
        tokio::select! {
            biased;
            () = shutdown.cancelled() => return,
            _ = lost => info!(controller = C::NAME, "this replica is no longer the leader"),
            () = lead(&controller, inputs, &metrics, &failures, period) => return,
        }
        failures.forget_duty(C::DUTY);
    }
}

/// Reconciles the keys in the queue until this future is dropped.
async fn lead<C: Controller>(
    controller: &C,
    inputs: ControllerInputs<C::Key>,
    metrics: &Metrics,
    failures: &ReconcileFailures,
    period: Option<Duration>,
) {
    let ControllerInputs {
        queue,
        lists,
        subscriptions: _subscriptions,
        ..
    } = inputs;
    let work = async {
        if C::WAITS_FOR_LISTS {
            lists.wait(C::NAME).await;
        }
        info!(
            controller = C::NAME,
            "this replica is the leader, reconciling"
        );
        let mut running = FuturesUnordered::new();
        loop {
            tokio::select! {
                biased;
                Some(()) = running.next() => {}
                key = queue.next(), if running.len() < C::WORKERS => {
                    let span = info_span!("reconcile", controller = C::NAME, ?key);
                    let reconciled = reconcile(controller, key, &queue, metrics, failures);
                    running.push(reconciled.instrument(span));
                }
            }
        }
    };
    let repeat = async {
        while let Some(period) = period {
            add_slowly(controller.keys(), &queue, period).await;
        }
    };
    tokio::join!(controller.follow(), work, repeat);
}

/// Adds the keys to the queue, spread over the period. Keys that are due for a change go first.
async fn add_slowly<K: Clone + Eq + Hash + Ord>(keys: Vec<K>, queue: &Queue<K>, period: Duration) {
    let slices = u32::try_from(keys.len())
        .unwrap_or(u32::MAX)
        .clamp(1, MAX_SLICES);
    let size = keys.len().div_ceil(slices as usize);
    let mut keys = keys.into_iter();
    for _ in 0..slices {
        sleep(period / slices).await;
        while queue.has_due_key() {
            sleep(BUSY_DELAY).await;
        }
        keys.by_ref().take(size).for_each(|key| queue.add(key));
    }
}

async fn reconcile<C: Controller>(
    controller: &C,
    key: C::Key,
    queue: &Queue<C::Key>,
    metrics: &Metrics,
    failures: &ReconcileFailures,
) {
    let started = Instant::now();
    let outcome = controller.reconcile(&key).await;
    let is_suspended = controller.is_suspended(&key);
    let (outcome, result) = match outcome {
        Ok(outcome) if is_suspended => (outcome, "requeue_after"),
        Ok(outcome) => {
            failures.forget_key(C::DUTY, &key);
            let result = match outcome {
                ReconcileOutcome::Done => "success",
                ReconcileOutcome::RequeueAfter(_) => "requeue_after",
                ReconcileOutcome::Retry => "error",
            };
            (outcome, result)
        }
        Err(error) => {
            let is_lasting = failures.record(C::DUTY, &key, C::node_of(&key), &error);
            if error.is_outdated() && !is_lasting {
                debug!(controller = C::NAME, ?key, %error, "an object changed during the reconcile, retrying");
                (ReconcileOutcome::Retry, "requeue_after")
            } else {
                warn!(controller = C::NAME, ?key, %error, "failed to reconcile");
                (ReconcileOutcome::Retry, "error")
            }
        }
    };
    let took = started.elapsed();
    metrics.record_reconcile(C::NAME, result, took);
    debug!(controller = C::NAME, ?key, result, ?took, "reconciled");
    if is_suspended {
        queue.release(key, outcome);
    } else {
        queue.done(key, outcome);
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::atomic::{AtomicBool, Ordering},
        time::Duration,
    };

    use http::StatusCode;
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        k8s::{
            cache::Cache, call::CallError as Error, collection::Collection, reflectors::Reflectors,
        },
        testing::fake_api::FakeApi,
    };

    const THINGS: &str = "/api/v1/things";

    struct Recorder {
        things: Cache<Value>,
        reconciled: Reconciled,
    }

    type Reconciled = Arc<parking_lot::Mutex<Vec<String>>>;

    impl Controller for Recorder {
        type Key = Box<str>;
        const NAME: &'static str = "recorder";
        const DUTY: &'static str = "record";
        const WORKERS: usize = 1;

        fn keys(&self) -> Vec<Box<str>> {
            self.things.names()
        }

        async fn reconcile(&self, name: &Box<str>) -> Result<ReconcileOutcome, Error> {
            let size = self.things.get("", name).map(|thing| thing["size"].clone());
            self.reconciled.lock().push(format!("{name} {size:?}"));
            Ok(ReconcileOutcome::Done)
        }
    }

    /// Waits in each odd reconcile, and fails in each even one.
    #[derive(Default)]
    struct DeniedWriter(AtomicBool);

    impl Controller for DeniedWriter {
        type Key = u8;
        const NAME: &'static str = "writer";
        const DUTY: &'static str = "write";
        const WORKERS: usize = 1;

        fn is_suspended(&self, _: &u8) -> bool {
            self.0.load(Ordering::SeqCst)
        }

        async fn reconcile(&self, _: &u8) -> Result<ReconcileOutcome, Error> {
            if !self.0.fetch_not(Ordering::SeqCst) {
                return Ok(ReconcileOutcome::RequeueAfter(Duration::ZERO));
            }
            let status = kube::core::Status::failure("no", "Forbidden").with_code(403);
            Err(Error::denied("patch", "Node a", Box::new(status)))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_before_each_denied_write_keeps_the_error_and_the_backoff() {
        let writer = DeniedWriter::default();
        let queue = Queue::new(DeniedWriter::LONGEST_RETRY);
        let (metrics, failures) = (Metrics::default(), ReconcileFailures::default());
        queue.add(0);
        // Only a growing backoff lets seven failures last long enough for a warning.
        for _ in 0..15 {
            reconcile(&writer, queue.next().await, &queue, &metrics, &failures).await;
        }
        assert_eq!(
            failures.warnings()[0].1,
            "the operator cannot write: failed to patch Node a: no"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_controller_reconciles_while_it_leads_and_after_the_first_list() {
        let api = FakeApi::default();
        let thing = |size: u8| json!({"metadata": {"name": "a"}, "size": size});
        api.put(THINGS, thing(1));
        api.fail("GET", Some(StatusCode::FORBIDDEN));
        let (reflectors, watches) = Reflectors::new(api.client());
        let reconciled = Reconciled::default();
        let (leads, leadership) = watch::channel(Leadership::Following);
        let shutdown = CancellationToken::new();
        let recorded = Arc::clone(&reconciled);
        let start = move |inputs: &mut ControllerInputs<Box<str>>| {
            let things = reflectors.cache(Collection::new(THINGS));
            Recorder {
                things: inputs.watch(things, |change, queue| queue.add(change.key.name.clone())),
                reconciled: Arc::clone(&recorded),
            }
        };
        let failures = ReconcileFailures::default();
        let controller = run(
            start,
            leadership,
            Arc::default(),
            failures,
            shutdown.clone(),
            Some(PERIOD),
        );
        let watches = tokio::spawn(watches);
        let controller = tokio::spawn(controller);
        let news = async || {
            sleep(Duration::from_secs(20)).await;
            std::mem::take(&mut *reconciled.lock())
        };
        assert_eq!(news().await, [""; 0]);
        assert!(api.requests("").is_empty(), "only the leader watches");
        leads.send_replace(Leadership::Leading);
        assert_eq!(news().await, [""; 0], "the list is forbidden");
        api.fail("GET", None);
        assert_eq!(news().await, ["a Some(Number(1))"]);
        leads.send_replace(Leadership::Following);
        sleep(Duration::from_secs(1)).await;
        api.put(THINGS, thing(2));
        assert_eq!(news().await, [""; 0]);
        leads.send_replace(Leadership::Leading);
        assert_eq!(
            news().await,
            ["a Some(Number(2))"],
            "a new leader looks at everything"
        );
        sleep(PERIOD).await;
        assert_eq!(news().await, ["a Some(Number(2))"], "once in each period");
        shutdown.cancel();
        controller.await.unwrap();
        watches.abort();
    }

    /// A controller whose writes have conflicts until this time.
    struct Contested(Instant);

    impl Controller for Contested {
        type Key = ();
        const NAME: &'static str = "contested";
        const DUTY: &'static str = "drain nodes";
        const WORKERS: usize = 1;

        async fn reconcile(&self, (): &()) -> Result<ReconcileOutcome, Error> {
            if Instant::now() < self.0 {
                return Err(Error::conflict("patch", "Node a"));
            }
            Ok(ReconcileOutcome::Done)
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_conflict_is_an_error_only_while_no_retry_solves_it() {
        for (seconds, is_error) in [(5, false), (200, true)] {
            let metrics = Arc::new(Metrics::new());
            let failures = ReconcileFailures::default();
            let (_leads, leadership) = watch::channel(Leadership::Leading);
            let controller = tokio::spawn(run(
                {
                    let until = Instant::now() + Duration::from_secs(seconds);
                    move |inputs: &mut ControllerInputs<()>| {
                        inputs.queue().add(());
                        Contested(until)
                    }
                },
                leadership,
                Arc::clone(&metrics),
                failures.clone(),
                CancellationToken::new(),
                None,
            ));
            let count = |result: &'static str| metrics.reconciles.with(["contested", result]).get();
            sleep(Duration::from_secs(150)).await;
            assert_eq!(count("error") > 0, is_error);
            assert_eq!(failures.warnings().len(), usize::from(is_error));
            sleep(Duration::from_secs(150)).await;
            assert_eq!(count("success"), 1);
            assert_eq!(failures.warnings(), []);
            controller.abort();
        }
    }

    #[tokio::test(start_paused = true)]
    async fn periodic_keys_are_spread_and_wait_for_other_work() {
        let queue = Queue::new(PERIOD);
        let start = Instant::now();
        queue.add(0);
        let work = async {
            sleep(PERIOD).await;
            let mut found = Vec::new();
            for _ in 0..4 {
                found.push((queue.next().await, start.elapsed().as_secs() / 10));
            }
            found
        };
        let ((), found) = tokio::join!(add_slowly(vec![1, 2, 3], &queue, PERIOD), work);
        assert_eq!(found, [(0, 30), (1, 30), (2, 40), (3, 50)]);
    }
}
