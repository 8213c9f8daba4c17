//! The reconciles that keep failing. The condition `Degraded` of the config shows their errors.

use std::{collections::BTreeMap, fmt::Debug, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    api::causes::{Cause, DUTY_BLOCKED},
    base::text::{ShortList, shorten},
    k8s::{call::CallError, health::LASTING_AFTER},
};

/// The time after which a repeated denial counts as a lasting error. The time is short, because a
/// retry rarely fixes a request that the API server denies.
const DENIAL_LASTS_AFTER: Duration = Duration::from_secs(10);
/// The longest error that is shown, so that the condition has room for several controllers.
const MAX_ERROR_BYTES: usize = 600;

/// The keys whose reconciles fail, grouped by `Controller::DUTY`, such as "drain nodes". Clones
/// share the same map.
#[derive(Clone, Default)]
pub(crate) struct ReconcileFailures(Arc<Mutex<BTreeMap<&'static str, FailingKeys>>>);

type FailingKeys = BTreeMap<String, FailingKey>;

struct FailingKey {
    /// The time of the first failure after the last success.
    since: Instant,
    node: Option<Box<str>>,
    lasting_error: Option<String>,
}

impl ReconcileFailures {
    /// Records a failed reconcile. Returns true if the error is lasting, which means that the key
    /// has been failing for at least [`lasts_after`].
    pub(crate) fn record(
        &self,
        duty: &'static str,
        key: &impl Debug,
        node: Option<&str>,
        error: &CallError,
    ) -> bool {
        let mut duties = self.0.lock();
        let failing = duties
            .entry(duty)
            .or_default()
            .entry(format!("{key:?}"))
            .or_insert_with(|| FailingKey {
                since: Instant::now(),
                node: node.map(Box::from),
                lasting_error: None,
            });
        let is_lasting = failing.since.elapsed() >= lasts_after(error);
        if is_lasting {
            failing.lasting_error = Some(shorten(&error.to_string(), MAX_ERROR_BYTES).into_owned());
        }
        is_lasting
    }

    /// Forgets the failures of a key whose reconcile has ended without an error.
    pub(crate) fn forget_key(&self, duty: &str, key: &impl Debug) {
        if let Some(keys) = self.0.lock().get_mut(duty)
            && !keys.is_empty()
        {
            keys.remove(&format!("{key:?}"));
        }
    }

    /// Forgets the failures of a controller that has stopped.
    pub(crate) fn forget_duty(&self, duty: &str) {
        self.0.lock().remove(duty);
    }

    /// Returns one warning for each controller that has lasting errors.
    pub(crate) fn warnings(&self) -> Vec<(Cause, String)> {
        let duties = self.0.lock();
        let warnings = duties.iter().filter_map(|(duty, keys)| {
            let mut lasting = keys.values().filter(|key| key.lasting_error.is_some());
            let mut errors = ShortList::new(1).with_noun("failure");
            errors.extend(lasting.clone().flat_map(|key| &key.lasting_error));
            let cause = Cause {
                node: lasting
                    .next()?
                    .node
                    .clone()
                    .filter(|_| lasting.next().is_none()),
                ..Cause::new(DUTY_BLOCKED, Some(duty))
            };
            Some((
                cause,
                format!("the operator cannot {duty}: {}", errors.join(", ")),
            ))
        });
        warnings.collect()
    }
}

/// Returns how long a key must fail before `Degraded` shows this error. Conflicts and outages get
/// more time, because they usually end by themselves.
fn lasts_after(error: &CallError) -> Duration {
    let is_denial = error
        .status()
        .is_some_and(|status| matches!(status.code, 400 | 403 | 413 | 422));
    if is_denial && !error.is_outdated() {
        DENIAL_LASTS_AFTER
    } else {
        LASTING_AFTER
    }
}

#[cfg(test)]
mod tests {
    use kube::core::Status;
    use tokio::time::sleep;

    use super::*;

    fn error(code: u16) -> CallError {
        let status = Status::failure("not today", "Reason").with_code(code);
        CallError::denied("patch", "Node a", Box::new(status))
    }

    #[tokio::test(start_paused = true)]
    async fn an_error_lasts_if_a_late_retry_fails_too() {
        for (code, seconds) in [(400, 10), (403, 10), (422, 10), (409, 60), (500, 60)] {
            let failures = ReconcileFailures::default();
            let fail = || failures.record("drain nodes", &"a", Some("a"), &error(code));
            assert!(!fail());
            sleep(Duration::from_secs(seconds - 1)).await;
            assert!(!fail(), "{code}");
            sleep(Duration::from_secs(1)).await;
            assert_eq!(failures.warnings(), [], "the next retry can succeed");
            assert!(fail(), "{code}");
            let (cause, text) = failures.warnings().remove(0);
            assert_eq!(
                text,
                "the operator cannot drain nodes: failed to patch Node a: not today"
            );
            assert_eq!(cause.node.as_deref(), Some("a"));
            failures.forget_key("drain nodes", &"a");
            assert!(!fail());
            assert_eq!(failures.warnings(), []);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn many_failing_keys_give_one_warning_until_the_controller_stops() {
        let failures = ReconcileFailures::default();
        for _ in 0..2 {
            for key in 0..100 {
                failures.record("drain nodes", &key, Some("a"), &error(403));
            }
            sleep(DENIAL_LASTS_AFTER).await;
        }
        failures.forget_key("drain nodes", &0);
        let warnings = failures.warnings();
        assert_eq!(warnings.len(), 1);
        assert_eq!(warnings[0].0, Cause::new(DUTY_BLOCKED, Some("drain nodes")));
        assert!(warnings[0].1.ends_with("not today, and 98 more failures"));
        failures.forget_duty("drain nodes");
        assert_eq!(failures.warnings(), []);
    }
}
