//! `make soak` runs two replicas under load for a limited time (`SOAK_SECONDS`, default 600).
//! Certificates rotate, the config and other objects change, the API server restarts twice, and a
//! replica is killed every half minute.
//!
//! ```text
//! schedule        the times of the kills
//! installation    the cluster, the replicas, and the changes of the config
//! object_changes  the changes of other objects
//! history         the state of the cluster at each time
//! calls           admission requests at a constant rate
//! model           the correct outcome of a request in a state
//! results         the counts of correct, wrong and failed calls
//! processes       the memory, files, tasks and connections of the replicas
//! writes          the writes in the audit log
//! report          text, and JSON (SOAK_JSON=file)
//! ```
//!
//! `SOAK_SEED` is the seed of the random numbers (default 1).

#![allow(clippy::disallowed_methods, reason = "real processes run in real time")]

#[allow(
    dead_code,
    reason = "the soak test uses only parts of the test support"
)]
#[path = "../support/mod.rs"]
mod support;

mod calls;
mod history;
mod installation;
mod model;
mod object_changes;
mod processes;
mod random;
mod report;
mod results;
mod run;
mod schedule;
mod writes;

use std::process::ExitCode;
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::{Context, Result};

/// The replicas stop with the thread that started them, so that they start in this thread.
#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> ExitCode {
    let outcome = async {
        let seconds = number("SOAK_SECONDS", 600)?;
        let seed = number("SOAK_SEED", 1)?;
        tokio::select! {
            passed = run::run(seconds, seed) => passed,
            _ = tokio::signal::ctrl_c() => Err(anyhow::anyhow!("interrupted")),
        }
    };
    match outcome.await {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("soak: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn number(variable: &str, default: u64) -> Result<u64> {
    match std::env::var(variable) {
        Ok(text) if !text.is_empty() => text
            .parse()
            .with_context(|| format!("{variable}: invalid value {text:?}: it must be a number")),
        _ => Ok(default),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
