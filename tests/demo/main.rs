//! Shows the main tasks of the operator on a real API server: `make demo`.
//!
//! The demo fails if a step fails, and leaves nothing behind. `KEEP=1` waits before the end, so
//! that you can try your own commands. `KUBECONFIG_DEMO` names a cluster to use instead of a new
//! one.

#![allow(clippy::disallowed_methods, reason = "real processes run in real time")]

/// The messages of the harness, such as each moment in which the operator is not ready. They matter
/// only if a step fails.
static HARNESS_LOG: parking_lot::Mutex<Vec<String>> = parking_lot::Mutex::new(Vec::new());

/// Replaces the macro of the standard library in the modules below, so that the harness does not
/// print between the steps.
macro_rules! eprintln {
    ($($message:tt)*) => {
        crate::HARNESS_LOG.lock().push(format!($($message)*))
    };
}

#[allow(
    dead_code,
    reason = "the demo uses what it needs of the tests' harness"
)]
#[path = "../support/mod.rs"]
mod support;

mod endpoints;
mod rollout;
mod sequence;
mod stage;
mod story;
mod transcript;

use std::process::ExitCode;

use anyhow::Result;
use tokio::signal::unix::{SignalKind, signal};

use stage::Stage;
use support::config_daemons::ConfigDaemons;
use transcript::Transcript;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let transcript = Transcript::new();
    match run(&transcript).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            transcript.failure(&error);
            ExitCode::FAILURE
        }
    }
}

async fn run(transcript: &Transcript) -> Result<()> {
    transcript.title("sriov-operator on a real API server");
    let mut stage = Stage::prepare().await?;
    let result = run_steps(transcript, &mut stage).await;
    if result.is_err() {
        let messages = HARNESS_LOG.lock().join("\n");
        transcript.note("The messages of the harness:", &messages);
        transcript.note(
            "The last lines of the operator's log:",
            &stage.operator.log(30),
        );
    }
    let cleaned = stage.clear().await;
    result?;
    cleaned?;
    transcript.end()
}

async fn run_steps(transcript: &Transcript, stage: &mut Stage) -> Result<()> {
    unless_interrupted(async {
        story::opening(transcript, stage).await?;
        story::registration(transcript, stage).await?;
        story::admission(transcript, stage).await?;
        story::toggle_and_repair(transcript, stage).await?;
        let mut daemons = ConfigDaemons::default();
        sequence::first_network(transcript, stage, &mut daemons).await?;
        rollout::rollout(transcript, stage, &mut daemons).await
    })
    .await?;
    if std::env::var("KEEP").is_ok_and(|keep| !matches!(keep.as_str(), "" | "0")) {
        transcript.note(
            "The cluster runs until you press Ctrl-C. In another shell, try:",
            &stage.hints(),
        );
        interrupted().await;
    }
    unless_interrupted(story::ending(transcript, stage)).await
}

/// Fails as soon as the user presses Ctrl-C.
async fn unless_interrupted(steps: impl Future<Output = Result<()>>) -> Result<()> {
    tokio::select! {
        result = steps => result,
        () = interrupted() => Err(anyhow::anyhow!("interrupted")),
    }
}

async fn interrupted() {
    let Ok(mut terminate) = signal(SignalKind::terminate()) else {
        return std::future::pending().await;
    };
    tokio::select! {
        _ = terminate.recv() => {}
        _ = tokio::signal::ctrl_c() => {}
    }
}
