//! Sends admission requests to the API server at a constant rate, as dry runs. Half of them are
//! policies, which the API server denies if no webhook responds. The others are pods, which do not
//! change if no webhook responds. So the result always shows if a webhook responded.

use std::sync::Arc;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

use super::kinds::POLICY;
use super::user::User;
use super::wait::eventually;
use super::world;

/// The highest number of concurrent calls. A slow machine sends fewer calls per second.
const AT_A_TIME: usize = 24;

/// The time limit until the API server calls the webhooks.
const LED_WITHIN: Duration = Duration::from_secs(30);

/// The webhooks that a load calls.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Called {
    Both,
    OperatorWebhook,
    Injector,
}

/// A running load. It stops when it is dropped.
pub(crate) struct Load {
    shared: Arc<Shared>,
    tasks: JoinSet<()>,
}

#[derive(Default)]
struct Shared {
    stop: AtomicBool,
    answered: AtomicUsize,
    failed: Mutex<Vec<String>>,
}

/// Waits until the API server calls the webhooks. After a start or a new registration, this takes a
/// moment.
pub(crate) async fn is_answered(admin: &User) -> Result<()> {
    eventually(LED_WITHIN, "the webhooks to be called", async || {
        create_pod(admin).await?;
        create_policy(admin).await
    })
    .await
}

/// The results of the calls.
#[derive(Debug)]
pub(crate) struct Tally {
    /// The number of correct responses.
    pub(crate) answered: usize,
    /// The failures with the time since the start.
    pub(crate) failed: Vec<String>,
}

impl Load {
    /// Starts `rate` calls per second after the webhooks respond.
    pub(crate) async fn start(admin: &User, rate: u32) -> Result<Self> {
        Self::start_for(admin, rate, Called::Both).await
    }

    /// Does the same with calls of only these webhooks.
    pub(crate) async fn start_for(admin: &User, rate: u32, called: Called) -> Result<Self> {
        is_answered(admin).await?;
        let shared = Arc::new(Shared::default());
        let mut tasks = JoinSet::new();
        tasks.spawn(run(admin.clone(), rate, called, Arc::clone(&shared)));
        Ok(Self { shared, tasks })
    }

    /// Returns the number of failed calls.
    pub(crate) fn failures(&self) -> usize {
        lock(&self.shared.failed).len()
    }

    /// Returns the number of successful calls.
    pub(crate) fn answered(&self) -> usize {
        self.shared.answered.load(Ordering::Relaxed)
    }

    /// Stops new calls, and waits for the running ones.
    pub(crate) async fn stop(mut self) -> Tally {
        self.shared.stop.store(true, Ordering::Relaxed);
        while self.tasks.join_next().await.is_some() {}
        Tally {
            answered: self.answered(),
            failed: lock(&self.shared.failed).clone(),
        }
    }
}

impl Tally {
    /// Fails if a call failed, or if there were fewer than `least` calls.
    pub(crate) fn has_no_failures(&self, at_least: usize) -> Result<()> {
        let Self { answered, failed } = self;
        println!("{answered} calls were answered, {} failed", failed.len());
        ensure!(
            failed.is_empty(),
            "{} of {} calls failed: {:#?}",
            failed.len(),
            answered + failed.len(),
            failed.iter().take(5).collect::<Vec<_>>()
        );
        ensure!(*answered >= at_least, "only {answered} calls were answered");
        Ok(())
    }
}

async fn run(admin: User, rate: u32, called: Called, shared: Arc<Shared>) {
    let start = Instant::now();
    let permits = Arc::new(Semaphore::new(AT_A_TIME));
    let mut ticks = interval(Duration::from_secs(1) / rate);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut calls = JoinSet::new();
    let mut number = 0_u32;
    while !shared.stop.load(Ordering::Relaxed) {
        ticks.tick().await;
        let Ok(permit) = Arc::clone(&permits).acquire_owned().await else {
            return;
        };
        number += 1;
        let (admin, shared) = (admin.clone(), Arc::clone(&shared));
        calls.spawn(async move {
            let _place = permit;
            let result = match called {
                Called::Both if number.is_multiple_of(2) => create_policy(&admin).await,
                Called::OperatorWebhook => create_policy(&admin).await,
                Called::Both | Called::Injector => create_pod(&admin).await,
            };
            match result {
                Ok(()) => drop(shared.answered.fetch_add(1, Ordering::Relaxed)),
                Err(error) => {
                    let at = start.elapsed().as_secs_f32();
                    lock(&shared.failed).push(format!("call {number} after {at:.3} s: {error:#}"));
                }
            }
        });
        while calls.try_join_next().is_some() {}
    }
    while calls.join_next().await.is_some() {}
}

async fn create_policy(admin: &User) -> Result<()> {
    let spec = json!({
        "resourceName": "fast_nics",
        "nodeSelector": { "node-role.kubernetes.io/worker": "" },
        "numVfs": 8,
        "nicSelector": { "pfNames": ["ens1f0"] },
    });
    let policy = world::custom(POLICY, "under-load", &spec);
    let answered = admin.ask_create(&policy).await?.object()?;
    ensure!(answered["spec"]["priority"] == 99, "not defaulted");
    Ok(())
}

/// Fails unless the injector gives a pod its VF.
pub(crate) async fn create_pod(admin: &User) -> Result<()> {
    let pod = world::pod("under-load", "fast");
    let answered = admin.ask_create(&pod).await?.object()?;
    let limits = &answered["spec"]["containers"][0]["resources"]["limits"];
    ensure!(limits["openshift.io/fast_nics"] == "1", "not injected");
    Ok(())
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}
