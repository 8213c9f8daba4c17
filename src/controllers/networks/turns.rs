//! Divides the reconciles between the namespaces. A user can store objects that the API server
//! needs many seconds to write, and these must not delay the networks of other namespaces.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// Limits the reconciles that run at the same time, in total and in each namespace. The namespaces
/// take turns.
pub(super) struct NamespaceTurns {
    total: Semaphore,
    per_namespace: usize,
    /// The namespaces with a reconcile that runs or waits.
    active: Mutex<HashMap<String, Arc<Semaphore>>>,
}

impl NamespaceTurns {
    /// The number of namespaces that can use their whole limit at the same time.
    const NAMESPACES: usize = 4;

    pub(super) fn new(per_namespace: usize) -> Self {
        Self {
            total: Semaphore::new(per_namespace * Self::NAMESPACES),
            per_namespace,
            active: Mutex::default(),
        }
    }

    /// Runs a reconcile in the turn of a namespace. The reconcile is created only then, so that
    /// waiting needs little memory.
    pub(super) async fn run<F: Future>(
        &self,
        namespace: &str,
        reconcile: impl FnOnce() -> F,
    ) -> F::Output {
        let own = {
            let mut active = self.active.lock();
            let own = active.entry(namespace.to_owned());
            Arc::clone(own.or_insert_with(|| Arc::new(Semaphore::new(self.per_namespace))))
        };
        let turn = (own.acquire_owned().await, self.total.acquire().await);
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
        let all = NamespaceTurns::NAMESPACES;
        for (per_namespace, slow_namespaces, delay) in
            [(1, 1, 0), (1, all, 20), (4, 1, 0), (4, all, 20)]
        {
            let turns = NamespaceTurns::new(per_namespace);
            let began = Instant::now();
            let slow = (0..80).map(async |number| {
                let namespace = (number % slow_namespaces).to_string();
                turns
                    .run(&namespace, || sleep(Duration::from_secs(20)))
                    .await;
            });
            let other = async {
                sleep(Duration::from_millis(1)).await;
                turns.run("other", async || began.elapsed().as_secs()).await
            };
            assert_eq!(tokio::join!(join_all(slow), other).1, delay);
            assert!(turns.active.lock().is_empty());
        }
    }
}
