//! Runs the tasks of the process, and stops them in order.
//!
//! If a task exits unexpectedly, the process stops with an error. When the process stops, it is no
//! longer ready, and the tasks that write stop first, so that another replica can write at once.
//! After a delay in which the API server notices this, the other stages stop.

use std::{collections::HashMap, fmt, io, time::Duration};

use tokio::{
    signal::unix::{SignalKind, signal},
    sync::mpsc,
    task::{Id, JoinError, JoinSet},
    time::{Instant, sleep_until, timeout_at},
};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use crate::base::text::panic_message;

/// The error of a task.
pub(crate) type TaskError = Box<dyn std::error::Error + Send + Sync>;

/// The stages of the shutdown. A stage stops after all tasks of the previous stage have exited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum ShutdownStage {
    /// Tasks that write to the cluster while this replica holds the Lease.
    Writing,
    /// The leader election. It releases the Lease, so that another replica does not wait for the
    /// later stages.
    Electing,
    /// The webhook listener. This stage stops after the delay.
    Serving,
    /// Tasks that the others need, such as watches, probes and metrics.
    Supporting,
}

impl ShutdownStage {
    const ORDER: [Self; 4] = [
        Self::Writing,
        Self::Electing,
        Self::Serving,
        Self::Supporting,
    ];
}

/// The time limit of the shutdown.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ShutdownTimes {
    /// Time for which an unready process still serves, so that the endpoints of the Services can
    /// change first.
    pub(crate) delay: Duration,
    /// Time limit of each stage.
    pub timeout: Duration,
}

/// The limits after a task has failed. There is no delay, and enough time to release the Lease.
const STOP_AFTER_FAILURE: ShutdownTimes = ShutdownTimes {
    delay: Duration::ZERO,
    timeout: Duration::from_secs(2),
};

/// The reason why the process exits with an error.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TaskFailure {
    #[error("{task} failed: {source}")]
    Failed { task: String, source: TaskError },
    #[error("{task} panicked: {message}")]
    Panicked { task: String, message: String },
    #[error("{task} exited unexpectedly")]
    Ended { task: String },
    #[error("{tasks} did not stop within {within:?}")]
    Stuck { tasks: String, within: Duration },
    #[error("stopped at once by a second signal")]
    Forced,
}

/// The tasks of the process.
#[derive(Debug)]
pub(crate) struct Supervisor {
    tasks: JoinSet<Result<(), TaskError>>,
    names: HashMap<Id, (String, ShutdownStage)>,
    leaving: CancellationToken,
    stages: [CancellationToken; 4],
}

impl Default for Supervisor {
    fn default() -> Self {
        Self::new()
    }
}

impl Supervisor {
    /// Returns a supervisor without tasks.
    #[must_use]
    pub(crate) fn new() -> Self {
        Self {
            tasks: JoinSet::new(),
            names: HashMap::new(),
            leaving: CancellationToken::new(),
            stages: std::array::from_fn(|_| CancellationToken::new()),
        }
    }

    /// Returns a token that is canceled when the shutdown begins. From then on, the process is not
    /// ready, but still serves.
    #[must_use]
    pub(crate) fn shutdown_token(&self) -> CancellationToken {
        self.leaving.clone()
    }

    /// Returns a token that is canceled when the tasks of the stage must exit.
    #[must_use]
    pub(crate) fn stop_token(&self, stage: ShutdownStage) -> CancellationToken {
        let [writing, electing, serving, supporting] = &self.stages;
        match stage {
            ShutdownStage::Writing => writing,
            ShutdownStage::Electing => electing,
            ShutdownStage::Serving => serving,
            ShutdownStage::Supporting => supporting,
        }
        .clone()
    }

    /// Starts a task that runs until [`Self::stop_token`] of its stage is canceled. If the task
    /// exits before, the process fails.
    pub(crate) fn spawn<F, E>(&mut self, name: impl Into<String>, stage: ShutdownStage, task: F)
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Into<TaskError>,
    {
        let handle = self
            .tasks
            .spawn(async move { task.await.map_err(Into::into) });
        self.names.insert(handle.id(), (name.into(), stage));
    }

    /// Runs until a signal or a failure, and then stops the stages in their order.
    ///
    /// After a second signal, this returns [`TaskFailure::Forced`] at once and aborts the running
    /// tasks.
    pub(crate) async fn run(
        mut self,
        mut signals: mpsc::Receiver<StopSignal>,
        stop: ShutdownTimes,
    ) -> Result<(), TaskFailure> {
        let outcome = tokio::select! {
            signal = next_signal(&mut signals) => {
                info!(%signal, delay = ?stop.delay, "stopping");
                Ok(())
            }
            failure = self.wait_for_first_exit() => Err(failure),
        };
        self.leaving.cancel();
        let patience = match &outcome {
            Ok(()) => stop,
            Err(failure) => {
                error!(%failure, "a task has exited, stopping");
                STOP_AFTER_FAILURE
            }
        };
        let stopped = tokio::select! {
            biased;
            _ = next_signal(&mut signals) => {
                error!("received a second signal, exiting at once");
                Err(TaskFailure::Forced)
            }
            stopped = self.stop(patience) => stopped,
        };
        outcome.and(stopped)
    }

    /// Waits for the first task to exit. Without tasks, this never returns.
    async fn wait_for_first_exit(&mut self) -> TaskFailure {
        match self.tasks.join_next_with_id().await {
            Some(ended) => self.failure(ended),
            None => std::future::pending().await,
        }
    }

    /// Returns the failure of a task that exited before its stage stopped.
    fn failure(&mut self, ended: Result<(Id, Result<(), TaskError>), JoinError>) -> TaskFailure {
        match ended {
            Ok((id, Ok(()))) => TaskFailure::Ended {
                task: self.forget(id),
            },
            Ok((id, Err(source))) => TaskFailure::Failed {
                task: self.forget(id),
                source,
            },
            Err(error) => TaskFailure::Panicked {
                task: self.forget(error.id()),
                message: join_error_message(error),
            },
        }
    }

    fn forget(&mut self, id: Id) -> String {
        let known = self.names.remove(&id);
        known.map_or_else(|| "a task".to_owned(), |(name, _)| name)
    }

    /// Stops the stages in their order. Returns the first failure after all stages have stopped.
    async fn stop(&mut self, stop: ShutdownTimes) -> Result<(), TaskFailure> {
        let serves_until = Instant::now() + stop.delay;
        let mut outcome = Ok(());
        for stage in ShutdownStage::ORDER {
            if stage == ShutdownStage::Serving {
                let lingered = self.linger(serves_until).await;
                outcome = outcome.and(lingered);
            }
            self.stop_token(stage).cancel();
            let ended = self.wait_for_stage(stage, stop.timeout).await;
            outcome = outcome.and(ended);
        }
        outcome
    }

    /// Waits until this time, or until a task fails.
    async fn linger(&mut self, until: Instant) -> Result<(), TaskFailure> {
        tokio::select! {
            () = sleep_until(until) => Ok(()),
            failure = self.wait_for_first_exit() => {
                error!(%failure, "a task has exited before its stage stopped");
                Err(failure)
            }
        }
    }

    /// Waits until no task of the stage runs. It is a failure if a task of a later stage exits.
    async fn wait_for_stage(
        &mut self,
        stage: ShutdownStage,
        within: Duration,
    ) -> Result<(), TaskFailure> {
        let deadline = Instant::now() + within;
        let mut outcome = Ok(());
        while self.names.values().any(|(_, of)| *of <= stage) {
            let Ok(Some(ended)) = timeout_at(deadline, self.tasks.join_next_with_id()).await else {
                return outcome.and(Err(self.abandon_stage(stage, within)));
            };
            let id = match &ended {
                Ok((id, _)) => *id,
                Err(error) => error.id(),
            };
            let Some((_, of)) = self.names.get(&id) else {
                continue; // A task of an earlier stage that did not stop in time.
            };
            let asked = *of <= stage && matches!(ended, Ok((_, Ok(()))));
            let failure = self.failure(ended);
            if !asked {
                error!(%failure, "a task failed while the process stops");
                outcome = outcome.and(Err(failure));
            }
        }
        outcome
    }

    /// Forgets the tasks of the stage, so that the later stages still stop in order.
    fn abandon_stage(&mut self, stage: ShutdownStage, within: Duration) -> TaskFailure {
        let mut tasks: Vec<_> = Vec::new();
        self.names.retain(|_, (name, of)| {
            let keep = *of > stage;
            if !keep {
                tasks.push(std::mem::take(name));
            }
            keep
        });
        tasks.sort_unstable();
        let tasks = tasks.join(", ");
        warn!(
            tasks,
            ?within,
            "tasks did not stop in time, continuing with the next stage"
        );
        TaskFailure::Stuck { tasks, within }
    }
}

async fn next_signal(signals: &mut mpsc::Receiver<StopSignal>) -> StopSignal {
    match signals.recv().await {
        Some(signal) => signal,
        // No signal can arrive, because the sender is dropped.
        None => std::future::pending().await,
    }
}

fn join_error_message(error: JoinError) -> String {
    match error.try_into_panic() {
        Ok(panic) => panic_message(panic.as_ref()).to_owned(),
        Err(error) => error.to_string(),
    }
}

/// A signal that stops the process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StopSignal {
    /// `SIGTERM`, which the kubelet sends.
    Terminate,
    /// `SIGINT`, which a terminal sends.
    Interrupt,
}

impl fmt::Display for StopSignal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Terminate => "SIGTERM",
            Self::Interrupt => "SIGINT",
        })
    }
}

/// Returns the signals of this process, which no longer end the process by themselves.
pub(crate) fn stop_signals() -> io::Result<mpsc::Receiver<StopSignal>> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let (sender, receiver) = mpsc::channel(2);
    tokio::spawn(async move {
        loop {
            let signal = tokio::select! {
                Some(()) = terminate.recv() => StopSignal::Terminate,
                Some(()) = interrupt.recv() => StopSignal::Interrupt,
                else => return,
            };
            if sender.send(signal).await.is_err() {
                return;
            }
        }
    });
    Ok(receiver)
}

#[cfg(test)]
mod tests;
