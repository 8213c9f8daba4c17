//! The trait that each controller implements.

use std::{fmt::Debug, hash::Hash, time::Duration};

use futures::future;

use super::ReconcileOutcome;
use crate::k8s::call::CallError as Error;

/// One controller, for one leadership.
pub(crate) trait Controller: Sized + Send + Sync + 'static {
    /// The subject of a reconcile, such as one object or one node.
    type Key: Clone + Debug + Eq + Hash + Ord + Send + Sync + 'static;

    /// The name in logs and in the label `controller` of metrics.
    const NAME: &'static str;

    /// The task of the controller, such as "drain nodes". The condition `Degraded` names it with
    /// each lasting error.
    const DUTY: &'static str;

    /// The number of keys that are reconciled side by side.
    const WORKERS: usize;

    /// The longest backoff between two attempts for a key that fails.
    const LONGEST_RETRY: Duration = Duration::from_secs(30);

    /// True if the first reconcile waits until all caches are filled. Otherwise, the controller has
    /// to check `ControllerInputs::lists`.
    const WAITS_FOR_LISTS: bool = true;

    /// Returns the node that a key is about, so that its errors do not count for other nodes.
    fn node_of(_key: &Self::Key) -> Option<&str> {
        None
    }

    /// Adds keys to the queue for changes that no cache shows. Runs beside the reconciles, for as
    /// long as this replica is the leader.
    fn follow(&self) -> impl Future<Output = ()> + Send {
        future::ready(())
    }

    /// Returns the keys of all objects that exist now, for the periodic reconcile.
    fn keys(&self) -> Vec<Self::Key> {
        Vec::new()
    }

    /// Returns true if the last reconcile of `key` has stopped before its writes, and the next one
    /// continues it. Such a reconcile is no success, so earlier failures of the key still count.
    fn is_suspended(&self, _key: &Self::Key) -> bool {
        false
    }

    /// Brings the objects of `key` to the desired state. Two reconciles of one key never run at the
    /// same time.
    ///
    /// An error that lasts reaches the condition `Degraded` of the config. Return
    /// [`ReconcileOutcome::Retry`] instead only if another condition shows the error.
    fn reconcile(
        &self,
        key: &Self::Key,
    ) -> impl Future<Output = Result<ReconcileOutcome, Error>> + Send;
}
