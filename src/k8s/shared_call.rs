//! One call to the API server for everybody who asks before it begins.
//!
//! Reviews use it for objects that a watch has not shown yet. The number of calls does not depend
//! on the number of reviews, so that a flood of reviews cannot overload the API server. Each call
//! runs in its own task, because a request that nobody polls would block its connection and the
//! client.

use std::{sync::Arc, time::Duration};

use futures::{
    FutureExt as _,
    future::{BoxFuture, Shared},
};
use parking_lot::Mutex;
use tokio::{sync::oneshot, time::sleep};

/// The delay between two calls.
pub(crate) const DELAY: Duration = Duration::from_millis(250);

/// A call that returns `T` to everybody who asked before it began. At most one runs at a time.
pub(crate) struct SharedCall<T>(Arc<SharedCallState<T>>);

struct SharedCallState<T> {
    call: Box<dyn Fn() -> BoxFuture<'static, T> + Send + Sync>,
    /// The outcome of the call that has not begun yet, if somebody waits for one.
    next: Mutex<Option<Shared<oneshot::Receiver<T>>>>,
    /// Held during a call and the delay after it.
    turn: tokio::sync::Mutex<()>,
}

impl<T: Clone + Send + Sync + 'static> SharedCall<T> {
    /// Creates the shared call. `call` must have a time limit.
    pub(crate) fn new<F>(call: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = T> + Send + 'static,
    {
        Self(Arc::new(SharedCallState {
            call: Box::new(move || Box::pin(call())),
            next: Mutex::new(None),
            turn: tokio::sync::Mutex::new(()),
        }))
    }

    /// Returns the outcome of a call that begins from now on.
    pub(crate) async fn outcome(&self) -> T {
        loop {
            // Fails if the call panicked. Then another one is due.
            if let Ok(outcome) = self.next().await {
                return outcome;
            }
        }
    }

    fn next(&self) -> Shared<oneshot::Receiver<T>> {
        let mut next = self.0.next.lock();
        if let Some(next) = &*next {
            return next.clone();
        }
        let (sender, receiver) = oneshot::channel();
        let receiver = receiver.shared();
        *next = Some(receiver.clone());
        let state = Arc::clone(&self.0);
        tokio::spawn(async move {
            let _turn = state.turn.lock().await;
            // Whoever asks from here on waits for a later call.
            *state.next.lock() = None;
            // Fails if nobody waits any more.
            let _ = sender.send((state.call)().await);
            sleep(DELAY).await;
        });
        receiver
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use futures::future::join_all;
    use tokio::time::{Instant, timeout};

    use super::*;

    const DURATION: Duration = Duration::from_secs(1);

    /// A call of a second that returns its number.
    fn numbered() -> (SharedCall<u32>, Arc<AtomicU32>) {
        let calls = Arc::new(AtomicU32::new(0));
        let counted = Arc::clone(&calls);
        let call = SharedCall::new(move || {
            let number = counted.fetch_add(1, Ordering::Relaxed) + 1;
            async move {
                sleep(DURATION).await;
                number
            }
        });
        (call, calls)
    }

    #[tokio::test(start_paused = true)]
    async fn callers_at_the_same_time_share_a_call() {
        let (call, calls) = numbered();
        let outcomes = join_all((0..1000).map(|_| call.outcome())).await;
        assert!(outcomes.iter().all(|number| *number == 1));
        assert_eq!(calls.load(Ordering::Relaxed), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_caller_during_a_call_gets_the_next_one() {
        let (call, _) = numbered();
        let late = async {
            sleep(DURATION / 2).await;
            call.outcome().await
        };
        assert_eq!(futures::join!(call.outcome(), late), (1, 2));
    }

    #[tokio::test(start_paused = true)]
    async fn many_callers_cause_one_call_at_a_time() {
        let (call, calls) = numbered();
        let began = Instant::now();
        let asking = (0..100).map(|_| async {
            while began.elapsed() < Duration::from_secs(60) {
                call.outcome().await;
            }
        });
        join_all(asking).await;
        assert!(calls.load(Ordering::Relaxed) <= 50);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_without_callers_ends() {
        let (call, calls) = numbered();
        assert!(timeout(DURATION / 2, call.outcome()).await.is_err());
        sleep(DURATION + DELAY).await;
        assert!(call.0.turn.try_lock().is_ok(), "its task has ended");
        assert_eq!(call.outcome().await, 2);
        assert_eq!(calls.load(Ordering::Relaxed), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_panics_is_followed_by_another() {
        let calls = AtomicU32::new(0);
        let call = SharedCall::new(move || {
            let number = calls.fetch_add(1, Ordering::Relaxed);
            async move {
                assert!(number > 0, "the first call panics");
                number
            }
        });
        assert_eq!(call.outcome().await, 1);
    }
}
