//! Waits for a condition. The error explains why the condition is still false.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

const PAUSE: Duration = Duration::from_millis(25);
/// A long wait asks less often. Otherwise, the waiting tests of a busy machine take the CPU from what they wait for.
const LONGEST_PAUSE: Duration = Duration::from_millis(250);
/// The time limit for a reconcile on a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(30);

/// Repeats `attempt` until it succeeds. After `within`, fails with the last error.
pub(crate) async fn eventually<T>(
    within: Duration,
    what: &str,
    mut attempt: impl AsyncFnMut() -> Result<T>,
) -> Result<T> {
    let start = Instant::now();
    loop {
        match attempt().await {
            Ok(value) => return Ok(value),
            Err(error) if start.elapsed() >= within => {
                return Err(error)
                    .with_context(|| format!("waited {} s for {what}", within.as_secs_f32()));
            }
            Err(_) => tokio::time::sleep((start.elapsed() / 10).clamp(PAUSE, LONGEST_PAUSE)).await,
        }
    }
}

/// How long changes took to apply. Only the tests in `tests/timed` compare these times with a limit.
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
