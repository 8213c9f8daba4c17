//! Waits for a condition. The error explains why the condition is still false.

use std::collections::HashSet;
use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use tokio::time::Instant;

const PAUSE: Duration = Duration::from_millis(25);
/// A long wait asks less often. Otherwise, the waiting tests of a busy machine take the CPU from
/// what they wait for.
const LONGEST_PAUSE: Duration = Duration::from_millis(250);
/// The time in which a busy machine reaches a new state.
pub(crate) const PATIENCE: Duration = Duration::from_secs(30);
/// The time after which a wait fails although it still sees new states.
const HARD_LIMIT: Duration = Duration::from_secs(600);

/// A wait that continues while it sees new states, so that it fails if something is stuck, and not
/// if the machine is slow.
pub(crate) struct Wait {
    what: String,
    patience: Duration,
    limit: Duration,
    start: Instant,
    last_progress: Instant,
    /// The hashes of all states so far. A return to an earlier state is no progress.
    seen: HashSet<u64>,
}

impl Wait {
    /// Starts a wait that fails after `patience` without a new state.
    pub(crate) fn new(patience: Duration, what: &str) -> Self {
        let start = Instant::now();
        Self {
            what: what.to_owned(),
            patience,
            limit: HARD_LIMIT,
            start,
            last_progress: start,
            seen: HashSet::new(),
        }
    }

    /// Records a state that is not yet the wanted one. Fails with this state if the wait is over.
    pub(crate) fn sees(&mut self, state: &impl Debug) -> Result<()> {
        let state = format!("{state:?}");
        match self.reason_to_end(&state) {
            Some(reason) => bail!("{reason}: {state}"),
            None => Ok(()),
        }
    }

    fn reason_to_end(&mut self, state: &str) -> Option<String> {
        let mut hasher = DefaultHasher::new();
        state.hash(&mut hasher);
        if self.seen.insert(hasher.finish()) {
            self.last_progress = Instant::now();
        }
        let (waited, stuck) = (self.start.elapsed(), self.last_progress.elapsed());
        (waited >= self.limit || stuck >= self.patience).then(|| {
            let (waited, stuck) = (waited.as_secs_f32(), stuck.as_secs_f32());
            format!(
                "waited {waited:.1} s for {}, and the last new state is {stuck:.1} s old",
                self.what
            )
        })
    }

    async fn repeat<T>(mut self, mut attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
        loop {
            let error = match attempt().await {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            if let Some(reason) = self.reason_to_end(&format!("{error:#}")) {
                return Err(error.context(reason));
            }
            tokio::time::sleep((self.start.elapsed() / 10).clamp(PAUSE, LONGEST_PAUSE)).await;
        }
    }
}

/// Repeats `attempt` until it succeeds. The text of its error is the state. After `patience`
/// without a new one, fails with the last error.
pub(crate) async fn eventually<T>(
    patience: Duration,
    what: &str,
    attempt: impl AsyncFnMut() -> Result<T>,
) -> Result<T> {
    Wait::new(patience, what).repeat(attempt).await
}

/// Repeats `attempt` until it succeeds. After `limit`, fails with the last error. Use this function
/// if the time is the subject of the test, or if the test waits for changes to end.
pub(crate) async fn within<T>(
    limit: Duration,
    what: &str,
    attempt: impl AsyncFnMut() -> Result<T>,
) -> Result<T> {
    let wait = Wait {
        limit,
        ..Wait::new(limit, what)
    };
    wait.repeat(attempt).await
}

/// How long changes took to apply. Only the tests in `tests/timed` compare these times with a
/// limit.
#[derive(Debug, Default)]
pub(crate) struct Delays(Vec<(String, Duration)>);

impl Delays {
    /// Repeats `attempt` until it succeeds, and remembers how long this took.
    pub(crate) async fn measure<T>(
        &mut self,
        what: &str,
        attempt: impl AsyncFnMut() -> Result<T>,
    ) -> Result<T> {
        let start = Instant::now();
        let value = eventually(PATIENCE, what, attempt).await?;
        self.0.push((what.to_owned(), start.elapsed()));
        Ok(value)
    }

    /// Fails if a change took longer than the time limit, or if there was none.
    pub(crate) fn are_within(&self, limit: Duration) -> Result<()> {
        ensure!(!self.0.is_empty(), "no change was measured");
        let late: Vec<_> = self.0.iter().filter(|(_, took)| *took > limit).collect();
        ensure!(
            late.is_empty(),
            "these changes took longer than {limit:?}: {late:?}"
        );
        Ok(())
    }
}

/// Fails as soon as `attempt` does, and succeeds after the time limit.
pub(crate) async fn throughout(
    time: Duration,
    what: &str,
    mut attempt: impl AsyncFnMut() -> Result<()>,
) -> Result<()> {
    let start = Instant::now();
    while start.elapsed() < time {
        attempt()
            .await
            .with_context(|| format!("{what} held for {} s only", start.elapsed().as_secs_f32()))?;
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}
