//! Sends pods and policies to the API server at a constant rate, as dry runs, and compares each
//! response with the model.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

use crate::history::History;
use crate::model::{Model, NETWORKS, NODES, TestRequest};
use crate::random::Random;
use crate::results::Results;
use crate::support::user::User;

/// The highest number of concurrent calls. A slow machine sends fewer calls per second.
const AT_A_TIME: usize = 16;

/// The API server, and the history for the comparison.
#[derive(Clone)]
pub(crate) struct Checker {
    pub(crate) admin: User,
    pub(crate) model: Arc<Model>,
    pub(crate) history: Arc<History>,
    pub(crate) results: Arc<Results>,
}

/// The running calls. They stop when this is dropped.
pub(crate) struct Calls {
    stop: Arc<AtomicBool>,
    tasks: JoinSet<()>,
}

impl Calls {
    /// Starts `rate` calls per second.
    pub(crate) fn start(checker: Checker, rate: u32, random: Random) -> Self {
        let stop = Arc::default();
        let mut tasks = JoinSet::new();
        tasks.spawn(run(checker, rate, random, Arc::clone(&stop)));
        Self { stop, tasks }
    }

    /// Stops new calls, and waits for the running ones.
    pub(crate) async fn stop(mut self) {
        self.stop.store(true, Ordering::Relaxed);
        while self.tasks.join_next().await.is_some() {}
    }
}

async fn run(checker: Checker, rate: u32, mut random: Random, stop: Arc<AtomicBool>) {
    let permits = Arc::new(Semaphore::new(AT_A_TIME));
    let mut ticks = interval(Duration::from_secs(1) / rate);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut calls = JoinSet::new();
    while !stop.load(Ordering::Relaxed) {
        ticks.tick().await;
        let Ok(permit) = Arc::clone(&permits).acquire_owned().await else {
            return;
        };
        let (checker, request) = (checker.clone(), random_request(&mut random));
        calls.spawn(async move {
            checker.check(&request).await;
            drop(permit);
        });
        while calls.try_join_next().is_some() {}
    }
    while calls.join_next().await.is_some() {}
}

/// Returns a random request. Half of them create pods.
fn random_request(random: &mut Random) -> TestRequest {
    let node = random.below(NODES);
    match random.below(8) {
        0 => TestRequest::Large(node),
        1 => TestRequest::Overlapping(node),
        2 => TestRequest::Unsupported(node),
        3 => TestRequest::Invalid(node),
        _ => TestRequest::Pod {
            networks: (0..=random.below(2))
                .map(|_| random.below(NETWORKS))
                .collect(),
            labeled: random.below(4) == 0,
        },
    }
}

impl Checker {
    async fn check(&self, request: &TestRequest) {
        let from = Instant::now();
        let answer = self.admin.ask_create(&request.object()).await;
        let to = Instant::now();
        let observed = match answer {
            Err(error) => Err(format!("{error:#}")),
            Ok(answer) => request.observed(&answer),
        };
        let observed = match observed {
            Ok(observed) => observed,
            Err(failure) => {
                let what = format!("{request:?}: {failure}");
                return self.results.failed(from, to, &what);
            }
        };
        let facts = request.facts();
        self.history.wait_until_known(&facts).await;
        let mut expected = Vec::new();
        for candidate in self.history.candidates(&facts, from, to) {
            match self.model.outcome(request, &candidate.state) {
                Ok(outcome) => expected.push((outcome, candidate.age)),
                Err(error) => return self.results.wrong(&format!("{request:?}: {error:#}")),
            }
        }
        let right = expected.iter().find(|(outcome, _)| *outcome == observed);
        if let Some((_, age)) = right {
            let only_one = expected.iter().all(|(outcome, _)| *outcome == observed);
            let interrupted = self.history.is_interrupted(from);
            return self.results.right(*age, only_one, interrupted, (from, to));
        }
        // The failure policy allows the pod without changes if no injector responds.
        if observed == request.outcome_without_webhook()
            && self.results.cause_of_loss(from, to).is_some()
        {
            return self
                .results
                .failed(from, to, "no webhook denied the policy");
        }
        let expected = expected.first().map(|(outcome, _)| outcome);
        self.results
            .wrong(&format!("{request:?}: {observed:?}, and not {expected:?}"));
    }
}
