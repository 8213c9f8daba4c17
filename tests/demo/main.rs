//! Shows the main tasks of the operator on a real API server: `make demo`.
//!
//! The demo fails if a step fails, and leaves only the log of a failure behind. `KEEP=1` waits
//! before the end, so that you can try your own commands. `KUBECONFIG_DEMO` names a cluster to use
//! instead of a new one.

#![allow(clippy::disallowed_methods, reason = "real processes run in real time")]

/// The messages of the harness and the log of the operator. They matter only if a step fails.
static LOG: parking_lot::Mutex<Vec<String>> = parking_lot::Mutex::new(Vec::new());

/// Replaces the macro of the standard library in the modules below, so that the harness does not
/// print between the steps.
macro_rules! eprintln {
    ($($message:tt)*) => {
        crate::LOG.lock().push(format!($($message)*))
    };
}

#[allow(
    dead_code,
    reason = "the demo uses what it needs of the tests' harness"
)]
#[path = "../support/mod.rs"]
mod support;

mod certificates;
mod commands;
mod endpoints;
mod hints;
mod kubelet;
mod rollout;
mod sequence;
mod stage;
mod story;
mod stranger;
mod transcript;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use tokio::signal::unix::{SignalKind, signal};

use stage::Stage;
use support::config_daemons::ConfigDaemons;
use transcript::Transcript;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let transcript = Transcript::new();
    let Err(error) = run(&transcript).await else {
        return ExitCode::SUCCESS;
    };
    transcript.failure(&error);
    match save_log() {
        Ok(file) => transcript.note(&format!("The log is {}", file.display()), ""),
        Err(error) => transcript.failure(&error.context("failed to write the log")),
    }
    ExitCode::FAILURE
}

async fn run(transcript: &Transcript) -> Result<()> {
    transcript.title("sriov-operator on a real API server");
    let mut stage = Stage::prepare().await?;
    let result = run_steps(transcript, &mut stage).await;
    eprintln!("the operator's log:\n{}", stage.operator.log(usize::MAX));
    let cleaned = stage.clear().await;
    result?;
    cleaned?;
    transcript.end()
}

async fn run_steps(transcript: &Transcript, stage: &mut Stage) -> Result<()> {
    let mut daemons = ConfigDaemons::default();
    unless_interrupted(async {
        story::opening(transcript, stage).await?;
        transcript.heading("Part 1: The config and its webhooks");
        story::registration(transcript, stage).await?;
        story::admission(transcript, stage).await?;
        stranger::ask(transcript, stage).await?;
        story::toggle_and_repair(transcript, stage).await?;
        certificates::show_and_repair(transcript, stage).await?;
        if stage.cluster.is_some() {
            transcript.heading("Part 2: A safe change of a policy");
        }
        sequence::first_network(transcript, stage, &mut daemons).await?;
        rollout::rollout(transcript, stage, &mut daemons).await
    })
    .await?;
    if std::env::var("KEEP").is_ok_and(|keep| !matches!(keep.as_str(), "" | "0")) {
        transcript.note(
            "The cluster runs until you press Ctrl-C. In another shell, try:",
            &hints::all(stage),
        );
        tokio::select! {
            () = interrupted() => {}
            () = follow_user(stage, &mut daemons) => {}
        }
    }
    unless_interrupted(story::ending(transcript, stage)).await
}

/// Lets the nodes follow the changes of the user, and never ends.
async fn follow_user(stage: &Stage, daemons: &mut ConfigDaemons) {
    // The nodes of another cluster are not ours to change.
    while stage.cluster.is_some() {
        // A request can fail because the user has just deleted its object.
        let error = sequence::keep_turning(daemons, &stage.admin).await;
        eprintln!("failed to act as a config daemon: {error:#}");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    std::future::pending::<()>().await;
}

/// Writes the collected messages into a file that outlasts the demo.
fn save_log() -> Result<PathBuf> {
    let file = tempfile::Builder::new()
        .prefix("sriov-operator-demo-")
        .suffix(".log")
        .tempfile()?;
    std::fs::write(&file, LOG.lock().join("\n"))?;
    Ok(file.into_temp_path().keep()?)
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
