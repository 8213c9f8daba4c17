//! Detects that others have changed an object, and limits how often the operator repairs it.
//!
//! An object has drifted if it differs from the desired state that this leader wrote or found.
//! Controllers use this for objects whose content they compare themselves.
//! [`crate::k8s::apply::Applier`] does the same for objects that come from templates.

use std::{collections::HashMap, hash::Hash, sync::Arc};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    base::fingerprint::fingerprint,
    k8s::apply::{FieldManagerConflict, Repairs},
    observe::metrics::Metrics,
};

/// The reason to write an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteCause {
    /// The desired state is new.
    Wanted,
    /// Others have changed the object.
    Drifted,
}

/// The last known desired state `W` of each object `K`.
pub(crate) struct Drift<K, W> {
    /// The label in metrics.
    component: &'static str,
    metrics: Arc<Metrics>,
    last_wanted: Mutex<HashMap<K, W>>,
    /// The repairs of each object, by the fingerprint of the damage.
    repairs: Mutex<HashMap<K, Repairs<u64>>>,
}

impl<K: Clone + Eq + Hash, W: PartialEq> Drift<K, W> {
    pub(crate) fn new(component: &'static str, metrics: &Arc<Metrics>) -> Self {
        Self {
            component,
            metrics: Arc::clone(metrics),
            last_wanted: Mutex::default(),
            repairs: Mutex::default(),
        }
    }

    /// Records that the object has the desired state.
    pub(crate) fn record_unchanged(&self, what: &K, wanted: W) {
        self.metrics.applies.with([self.component, "skipped"]).inc();
        self.last_wanted.lock().insert(what.clone(), wanted);
    }

    /// Returns the reason to write an object that differs from its desired state. `damage` says
    /// which parts differ. Each damage has its own backoff, so a contested part delays no other
    /// repair.
    ///
    /// # Errors
    /// Others keep causing this damage, and the next repair has to wait.
    pub(crate) fn find_cause(
        &self,
        what: &K,
        wanted: &W,
        damage: impl Hash,
    ) -> Result<WriteCause, FieldManagerConflict> {
        if self.last_wanted.lock().get(what) != Some(wanted) {
            return Ok(WriteCause::Wanted);
        }
        if let Some(repairs) = self.repairs.lock().get(what) {
            repairs.check_repair(&fingerprint(damage), Instant::now().into_std())?;
        }
        Ok(WriteCause::Drifted)
    }

    /// Records a write. `manager` is the field manager that had changed the object, if it is known.
    pub(crate) fn record_write(
        &self,
        what: &K,
        wanted: W,
        change: WriteCause,
        damage: impl Hash,
        manager: Option<String>,
    ) {
        self.last_wanted.lock().insert(what.clone(), wanted);
        self.metrics.applies.with([self.component, "applied"]).inc();
        if change == WriteCause::Drifted {
            self.repairs
                .lock()
                .entry(what.clone())
                .or_default()
                .record_repair(&fingerprint(damage), manager, Instant::now().into_std());
            self.metrics.drift_repairs.with([self.component]).inc();
        }
    }

    /// Counts a failed write.
    pub(crate) fn record_failure(&self) {
        self.metrics.applies.with([self.component, "failed"]).inc();
    }

    /// Forgets an object that the operator no longer writes.
    pub(crate) fn forget(&self, what: &K) {
        self.last_wanted.lock().remove(what);
        self.repairs.lock().remove(what);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_by_others_is_drift_and_repeated_repairs_have_to_wait() {
        let drift: Drift<&str, u8> = Drift::new("networks", &Arc::default());
        assert_eq!(drift.find_cause(&"a", &1, "spec"), Ok(WriteCause::Wanted));
        drift.record_write(&"a", 1, WriteCause::Wanted, "spec", None);
        assert_eq!(
            drift.find_cause(&"a", &2, "spec"),
            Ok(WriteCause::Wanted),
            "the desired state is new"
        );
        for _ in 0..5 {
            assert_eq!(drift.find_cause(&"a", &1, "spec"), Ok(WriteCause::Drifted));
            drift.record_write(&"a", 1, WriteCause::Drifted, "spec", Some("kubectl".into()));
        }
        assert_eq!(
            drift.find_cause(&"a", &1, "spec").unwrap_err().manager,
            "kubectl"
        );
        assert_eq!(
            drift.find_cause(&"a", &1, "deleted"),
            Ok(WriteCause::Drifted)
        );
        drift.record_unchanged(&"b", 1);
        assert_eq!(drift.find_cause(&"b", &1, "spec"), Ok(WriteCause::Drifted));
        drift.forget(&"a");
        assert_eq!(drift.find_cause(&"a", &1, "spec"), Ok(WriteCause::Wanted));
    }
}
