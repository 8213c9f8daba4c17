//! The result of a reconcile of one key: errors, warnings, and when to reconcile again.

use std::{fmt::Display, time::Duration};

use crate::{
    api::{
        causes::{Cause, NOT_DEPLOYED, OTHER_WARNING},
        condition_reason::WAITING_FOR_YOUNG_PODS,
    },
    certs::secrets::SecretError,
    controllers::ReconcileOutcome,
    rules::workload::young_pods,
};

/// The longest time that a key waits if it asks for another reconcile.
const LONGEST_REQUEUE: Duration = Duration::from_secs(300);

/// The result of a reconcile, for the condition `Ready`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ConfigReadiness {
    /// Everything is as the config wants.
    Ready,
    /// The platform does not support the config.
    Unsupported(String),
    /// Nothing has failed, and a planned wait ends by itself. Has the reason and the message.
    Settling(&'static str, String),
    /// Something failed, and the operator tries it again.
    Failed(String),
}

/// Collects what a reconcile finds. The texts keep their order, and each text is contained once.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct KeyReport {
    errors: Vec<String>,
    /// Those of the errors that are planned waits.
    settling: Vec<String>,
    /// The reason of the first planned wait.
    settling_reason: Option<&'static str>,
    /// True if one of the errors is no wait.
    has_failure: bool,
    unsupported: Option<String>,
    warnings: Vec<String>,
    conflicts: Vec<String>,
    causes: Vec<Cause>,
    requeue_after: Option<Duration>,
    has_to_retry: bool,
}

impl KeyReport {
    /// Adds an error that a retry can resolve.
    pub(crate) fn add_error(&mut self, subject: impl Display, error: impl Display) {
        self.has_to_retry = true;
        self.add_lasting_error(subject, error);
    }

    /// Adds an error that lasts until somebody changes something. A watch shows the change.
    pub(crate) fn add_lasting_error(&mut self, subject: impl Display, error: impl Display) {
        self.add_failure(NOT_DEPLOYED, subject, error);
    }

    /// Like [`Self::add_lasting_error`], with the reason for the condition `Causes`.
    pub(crate) fn add_failure(&mut self, reason: &str, subject: impl Display, error: impl Display) {
        self.has_failure = true;
        self.add_unready(reason, subject, error);
    }

    fn add_unready(&mut self, reason: &str, subject: impl Display, text: impl Display) {
        push(&mut self.errors, format!("{subject}: {text}"));
        push(
            &mut self.causes,
            Cause::new(reason, Some(&subject.to_string())),
        );
    }

    /// Adds an error of a Secret. Only a transient error causes a retry.
    pub(crate) fn add_secret_error(&mut self, error: &SecretError) {
        if error.is_transient() {
            self.add_error("certificates", error);
        } else {
            self.add_lasting_error("certificates", error);
        }
    }

    /// Adds something that is missing and that a watch will show.
    pub(crate) fn wait_for(&mut self, subject: impl Display, missing: impl Display) {
        self.add_unready(NOT_DEPLOYED, subject, format_args!("waiting for {missing}"));
    }

    /// Adds a wait that ends by itself. `reason` is for the condition `Ready`.
    pub(crate) fn wait_as_planned(
        &mut self,
        reason: &'static str,
        subject: impl Display,
        missing: impl Display,
    ) {
        self.settling_reason.get_or_insert(reason);
        let text = format!("{subject}: waiting for {missing}");
        push(&mut self.settling, text.clone());
        push(&mut self.errors, text);
    }

    /// Adds the planned wait of a DaemonSet whose new pod template waits for young pods.
    pub(crate) fn wait_for_young_pods(&mut self, subject: impl Display, daemon_set: &str) {
        let missing = young_pods::describe_wait(daemon_set);
        self.wait_as_planned(WAITING_FOR_YOUNG_PODS, subject, missing);
    }

    /// Like [`Self::add_conflict`], for an object that works in spite of the changes.
    pub(crate) fn add_harmless_conflict(
        &mut self,
        subject: impl Display,
        text: impl Display,
        retry_in: Duration,
    ) {
        push(&mut self.conflicts, format!("{subject}: {text}"));
        self.add_warning(format!("{subject}: {text}"));
        self.requeue_within(retry_in);
    }

    /// Adds an object that another field manager keeps breaking. The operator repairs it again
    /// after `retry_in`.
    pub(crate) fn add_conflict(
        &mut self,
        subject: impl Display,
        error: impl Display,
        retry_in: Duration,
    ) {
        push(&mut self.conflicts, format!("{subject}: {error}"));
        self.add_lasting_error(subject, error);
        self.requeue_within(retry_in);
    }

    /// Records that the platform does not support the config.
    pub(crate) fn set_unsupported(&mut self, reason: impl Into<String>) {
        self.unsupported.get_or_insert(reason.into());
        push(&mut self.causes, Cause::new(NOT_DEPLOYED, None));
    }

    /// Adds something that works but needs attention.
    pub(crate) fn add_warning(&mut self, warning: impl Into<String>) {
        self.add_warnings([(Cause::new(OTHER_WARNING, None), warning.into())]);
    }

    /// Adds warnings whose causes the commands need.
    pub(crate) fn add_warnings(&mut self, warnings: impl IntoIterator<Item = (Cause, String)>) {
        for (cause, text) in warnings {
            push(&mut self.causes, cause);
            push(&mut self.warnings, text);
        }
    }

    /// Reconciles the key again after this time, even if nothing changes.
    pub(crate) fn requeue_within(&mut self, delay: Duration) {
        let before = self.requeue_after.unwrap_or(delay);
        self.requeue_after = Some(before.min(delay));
    }

    /// Adds the report of another key.
    pub(crate) fn merge(&mut self, other: Self) {
        for (into, from) in [
            (&mut self.errors, other.errors),
            (&mut self.settling, other.settling),
            (&mut self.warnings, other.warnings),
            (&mut self.conflicts, other.conflicts),
        ] {
            for text in from {
                push(into, text);
            }
        }
        for cause in other.causes {
            push(&mut self.causes, cause);
        }
        self.settling_reason = self.settling_reason.or(other.settling_reason);
        self.unsupported = self.unsupported.take().or(other.unsupported);
        if let Some(delay) = other.requeue_after {
            self.requeue_within(delay);
        }
        self.has_failure |= other.has_failure;
        self.has_to_retry |= other.has_to_retry;
    }

    /// Returns whether something has failed. A wait is no failure.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failure || self.unsupported.is_some()
    }

    /// Returns whether there is no error.
    pub(crate) fn is_ready(&self) -> bool {
        self.errors.is_empty() && self.unsupported.is_none()
    }

    /// The objects that another field manager keeps changing, one text each.
    pub(crate) fn conflicts(&self) -> &[String] {
        &self.conflicts
    }

    pub(crate) fn causes(&self) -> &[Cause] {
        &self.causes
    }

    /// The warnings for the condition `Degraded`.
    pub(crate) fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// The result for the condition `Ready`.
    pub(crate) fn readiness(&self) -> ConfigReadiness {
        let errors = self.errors.join("; ");
        match &self.unsupported {
            Some(reason) if errors.is_empty() => ConfigReadiness::Unsupported(reason.clone()),
            Some(reason) => ConfigReadiness::Unsupported(format!("{reason}; {errors}")),
            None if errors.is_empty() => ConfigReadiness::Ready,
            None => match self.settling_reason {
                Some(reason) if self.errors == self.settling => {
                    ConfigReadiness::Settling(reason, errors)
                }
                _ => ConfigReadiness::Failed(errors),
            },
        }
    }

    /// Returns the outcome, which decides when the key is reconciled again.
    pub(crate) fn outcome(&self) -> ReconcileOutcome {
        if self.has_to_retry {
            return ReconcileOutcome::Retry;
        }
        let delay = self.requeue_after.map(|delay| delay.min(LONGEST_REQUEUE));
        ReconcileOutcome::Done.requeue_within(delay)
    }
}

fn push<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if !list.contains(&item) {
        list.push(item);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_condition_has_all_errors_and_the_unsupported_one_first() {
        let mut report = KeyReport::default();
        assert_eq!(report.readiness(), ConfigReadiness::Ready);
        report.add_error("injector", "a");
        report.add_error("injector", "a");
        report.add_lasting_error("config-daemon", "b");
        assert_eq!(
            report.readiness(),
            ConfigReadiness::Failed("injector: a; config-daemon: b".into())
        );
        report.set_unsupported("no systemd mode here");
        assert_eq!(
            report.readiness(),
            ConfigReadiness::Unsupported(
                "no systemd mode here; injector: a; config-daemon: b".into()
            )
        );
    }

    #[test]
    fn the_reports_of_keys_are_merged() {
        let mut report = KeyReport::default();
        report.add_lasting_error("a", "x");
        report.requeue_within(Duration::from_secs(9));
        let mut other = KeyReport::default();
        assert!(other.is_ready());
        other.add_conflict("b", "y", Duration::from_secs(3));
        other.add_warning("w");
        report.merge(other);
        assert_eq!(
            report.readiness(),
            ConfigReadiness::Failed("a: x; b: y".into())
        );
        assert_eq!(report.conflicts(), ["b: y"]);
        assert_eq!(report.warnings(), ["w"]);
        assert_eq!(
            report.outcome(),
            ReconcileOutcome::RequeueAfter(Duration::from_secs(3))
        );
        let mut failed = KeyReport::default();
        failed.add_error("c", "z");
        report.merge(failed);
        assert_eq!(report.outcome(), ReconcileOutcome::Retry);
    }

    #[test]
    fn only_errors_that_can_end_are_retried() {
        let mut report = KeyReport::default();
        report.set_unsupported("x");
        report.add_lasting_error("a", "b");
        report.wait_for("a", "c");
        assert_eq!(report.outcome(), ReconcileOutcome::Done);
        report.requeue_within(Duration::from_secs(2));
        assert_eq!(
            report.outcome(),
            ReconcileOutcome::RequeueAfter(Duration::from_secs(2))
        );
        report.add_error("a", "d");
        assert_eq!(report.outcome(), ReconcileOutcome::Retry);
    }

    #[test]
    fn a_harmless_conflict_is_only_a_warning() {
        let mut report = KeyReport::default();
        let delay = Duration::from_secs(3);
        report.add_harmless_conflict("a", "x", delay);
        assert_eq!(report.readiness(), ConfigReadiness::Ready);
        assert_eq!([report.warnings(), report.conflicts()], [["a: x"]; 2]);
        assert_eq!(report.outcome(), ReconcileOutcome::RequeueAfter(delay));
    }

    #[test]
    fn a_planned_wait_is_no_failure_and_hides_none() {
        let mut report = KeyReport::default();
        let mut other = KeyReport::default();
        other.wait_as_planned("Reason", "a", "x");
        report.merge(other);
        assert_eq!(
            report.readiness(),
            ConfigReadiness::Settling("Reason", "a: waiting for x".into())
        );
        report.wait_for("b", "y");
        assert_eq!(
            report.readiness(),
            ConfigReadiness::Failed("a: waiting for x; b: waiting for y".into())
        );
        assert!(!report.has_failed());
        let mut failed = KeyReport::default();
        failed.add_lasting_error("c", "z");
        report.merge(failed);
        assert!(report.has_failed());
    }
}
