//! Divides the reconciles between the namespaces. A user can store networks that the API server needs many seconds to write, and
//! these must not delay the networks of other namespaces.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// The number of reconciles that run at the same time in the operator's namespace, and in all other namespaces together.
const CONCURRENT_RECONCILES: usize = 4;

/// Lets one reconcile of each namespace of users run at a time. The namespaces take turns.
pub(super) struct NamespaceTurns {
    operator_namespace: String,
    of_operator: Semaphore,
    of_users: Semaphore,
    /// The namespaces of users with a reconcile that runs or waits.
    active: Mutex<HashMap<String, Arc<Semaphore>>>,
}

impl NamespaceTurns {
    pub(super) fn new(operator_namespace: &str) -> Self {
        Self {
            operator_namespace: operator_namespace.to_owned(),
            of_operator: Semaphore::new(CONCURRENT_RECONCILES),
            of_users: Semaphore::new(CONCURRENT_RECONCILES),
            active: Mutex::default(),
        }
    }

    /// Runs a reconcile in the turn of its namespace. The reconcile is created only then, so that waiting needs little memory.
    pub(super) async fn run<F: Future>(
        &self,
        namespace: &str,
        reconcile: impl FnOnce() -> F,
    ) -> F::Output {
        if namespace == self.operator_namespace {
            let _turn = self.of_operator.acquire().await;
            return Box::pin(reconcile()).await;
        }
        let own = {
            let mut active = self.active.lock();
            let own = active.entry(namespace.to_owned());
            Arc::clone(own.or_insert_with(|| Arc::new(Semaphore::new(1))))
        };
        let turn = (own.acquire_owned().await, self.of_users.acquire().await);
        let result = Box::pin(reconcile()).await;
        drop(turn);
        let mut active = self.active.lock();
        if active
            .get(namespace)
            .is_some_and(|own| Arc::strong_count(own) == 1)
        {
            active.remove(namespace);
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn slow_networks_delay_another_namespace_by_one_turn_at_most() {
        for (slow_namespaces, delay) in [(1, 0), (CONCURRENT_RECONCILES, 20)] {
            let (turns, began) = (NamespaceTurns::new("operator"), Instant::now());
            let slow = (0..20).map(async |number| {
                let namespace = (number % slow_namespaces).to_string();
                turns
                    .run(&namespace, || sleep(Duration::from_secs(20)))
                    .await;
            });
            let waited = async |namespace| {
                turns
                    .run(namespace, async || began.elapsed().as_secs())
                    .await
            };
            let (_, user, operator) =
                tokio::join!(join_all(slow), waited("user"), waited("operator"));
            assert_eq!((user, operator), (delay, 0));
            assert!(turns.active.lock().is_empty());
        }
    }
}
