//! The waits of the harness, on a paused clock. If these tests fail, the results of the other tests
//! do not count.

use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::time::Instant;

use crate::support::wait::{PATIENCE, Wait, eventually, within};

/// Waits for a state that depends on the seconds so far, until it is `None`. Returns the seconds
/// and the error.
async fn wait_for(state: fn(u64) -> Option<u64>) -> (u64, Option<String>) {
    let start = Instant::now();
    let result = eventually(PATIENCE, "the end", async || {
        let state = state(start.elapsed().as_secs());
        ensure!(state.is_none(), "the state is {state:?}");
        Ok(())
    })
    .await;
    let error = result.err().map(|error| format!("{error:#}"));
    (start.elapsed().as_secs(), error)
}

#[tokio::test(start_paused = true)]
async fn a_wait_continues_while_it_sees_new_states() {
    let slow = |seconds| (seconds < 300).then_some(seconds / 20);
    assert_eq!(wait_for(slow).await, (300, None));
}

#[tokio::test(start_paused = true)]
async fn a_wait_fails_with_the_state_in_which_it_is_stuck() {
    let (seconds, error) = wait_for(|seconds| Some(seconds.min(100))).await;
    let error = error.unwrap_or_default();
    assert_eq!(seconds, 130);
    assert!(error.contains("for the end"), "{error}");
    assert!(error.ends_with("the state is Some(100)"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_return_to_an_earlier_state_is_no_progress() {
    let (seconds, error) = wait_for(|seconds| Some(seconds % 2)).await;
    assert_eq!((seconds, error.is_some()), (31, true));
}

#[tokio::test(start_paused = true)]
async fn a_wait_fails_after_ten_minutes_of_new_states() {
    let (seconds, error) = wait_for(Some).await;
    assert_eq!((seconds, error.is_some()), (600, true));
}

#[tokio::test(start_paused = true)]
async fn new_states_do_not_extend_a_time_limit() {
    let start = Instant::now();
    let result = within(PATIENCE, "the end", async || {
        ensure!(start.elapsed() > 2 * PATIENCE, "{:?}", start.elapsed());
        Ok(())
    })
    .await;
    assert_eq!((start.elapsed().as_secs(), result.is_err()), (30, true));
}

#[tokio::test(start_paused = true)]
async fn a_loop_fails_only_without_new_states() -> Result<()> {
    let mut wait = Wait::new(PATIENCE, "the nodes");
    for state in ["one", "one", "two", "two"] {
        wait.sees(&state)?;
        tokio::time::sleep(Duration::from_secs(20)).await;
    }
    ensure!(wait.sees(&"two").is_err());
    Ok(())
}
