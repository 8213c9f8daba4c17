//! Limits the repairs of a change that another field manager keeps making. Pure.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// The number of times that an object is repaired without a backoff.
const REPAIRS_AT_ONCE: u32 = 5;
/// The first backoff between two repairs. It doubles up to [`LONGEST_BACKOFF`].
const FIRST_BACKOFF: Duration = Duration::from_secs(2);
const LONGEST_BACKOFF: Duration = Duration::from_secs(300);
/// After this time without a repair, the count begins again.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(600);

/// The repairs of each subject. `K` names an object, or one change of an object.
#[derive(Debug)]
pub(crate) struct Repairs<K>(BTreeMap<K, RepairHistory>);

#[derive(Debug)]
struct RepairHistory {
    count: u32,
    last: Instant,
    manager: Option<String>,
}

/// Another field manager keeps changing an object.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FieldManagerConflict {
    /// The other field manager.
    pub manager: String,
    /// The time until the next repair.
    pub(crate) retry_in: Duration,
}

impl<K> Default for Repairs<K> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<K: Clone + Ord> Repairs<K> {
    /// Checks that an object can be repaired now. The error says how long the next repair has to
    /// wait.
    pub(crate) fn check_repair(
        &self,
        object: &K,
        now: Instant,
    ) -> Result<(), FieldManagerConflict> {
        let Some(repaired) = self.0.get(object) else {
            return Ok(());
        };
        let passed = now.duration_since(repaired.last);
        if repaired.count < REPAIRS_AT_ONCE || passed > FORGOTTEN_AFTER {
            return Ok(());
        }
        let doublings = (repaired.count - REPAIRS_AT_ONCE).min(16);
        let backoff = FIRST_BACKOFF
            .saturating_mul(1 << doublings)
            .min(LONGEST_BACKOFF);
        if passed >= backoff {
            return Ok(());
        }
        Err(FieldManagerConflict {
            manager: repaired
                .manager
                .clone()
                .unwrap_or_else(|| "(unknown)".to_owned()),
            retry_in: backoff.saturating_sub(passed),
        })
    }

    /// Returns the subjects whose next repair has to wait.
    pub(crate) fn delayed(&self, now: Instant) -> impl Iterator<Item = (&K, FieldManagerConflict)> {
        self.0
            .keys()
            .filter_map(move |key| Some((key, self.check_repair(key, now).err()?)))
    }

    /// Counts a successful repair. `manager` is the field manager that had changed the object, if
    /// it is known.
    pub(crate) fn record_repair(&mut self, object: &K, manager: Option<String>, now: Instant) {
        self.0
            .retain(|_, repaired| now.duration_since(repaired.last) <= FORGOTTEN_AFTER);
        let repaired = self
            .0
            .entry(object.clone())
            .or_insert_with(|| RepairHistory {
                count: 0,
                last: now,
                manager: None,
            });
        repaired.manager = manager.or(repaired.manager.take());
        repaired.count += 1;
        repaired.last = now;
    }

    /// Forgets the repairs of an object.
    pub(crate) fn forget(&mut self, object: &K) {
        self.0.remove(object);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_repairs_are_backed_off_until_the_object_is_left_alone() {
        let mut repairs = Repairs::default();
        let start = tokio::time::Instant::now().into_std();
        for _ in 0..REPAIRS_AT_ONCE {
            assert_eq!(repairs.check_repair(&1, start), Ok(()));
            repairs.record_repair(&1, Some("other".into()), start);
        }
        let conflict = |retry_in| {
            Err(FieldManagerConflict {
                manager: "other".into(),
                retry_in,
            })
        };
        assert_eq!(repairs.check_repair(&1, start), conflict(FIRST_BACKOFF));
        assert_eq!(repairs.check_repair(&2, start), Ok(()));
        assert!(repairs.delayed(start).map(|(key, _)| key).eq([&1]));
        assert_eq!(repairs.delayed(start + FIRST_BACKOFF).count(), 0);
        let later = start + FIRST_BACKOFF;
        assert_eq!(repairs.check_repair(&1, later), Ok(()));
        repairs.record_repair(&1, None, later);
        assert_eq!(repairs.check_repair(&1, later), conflict(FIRST_BACKOFF * 2));
        let forgotten = later + FORGOTTEN_AFTER * 2;
        repairs.record_repair(&1, None, forgotten);
        assert_eq!(repairs.check_repair(&1, forgotten), Ok(()));
        repairs.forget(&1);
        assert_eq!(repairs.check_repair(&1, later), Ok(()));
    }

    #[test]
    fn failed_attempts_do_not_count() {
        let repairs = Repairs::default();
        let start = tokio::time::Instant::now().into_std();
        for _ in 0..REPAIRS_AT_ONCE * 2 {
            assert_eq!(repairs.check_repair(&1, start), Ok(()));
        }
    }
}
