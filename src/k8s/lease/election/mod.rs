//! Decides what a replica does next about the Lease. Pure.
//!
//! The clocks of the replicas can differ. So a replica measures the expiry of the Lease from the
//! moment when it saw the last change. The leader gives up one renew deadline after it has sent its
//! last successful request, and other replicas wait for the longer lease duration.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use k8s_openapi::{
    api::coordination::v1::{Lease, LeaseSpec},
    apimachinery::pkg::apis::meta::v1::MicroTime,
};

use super::succession::{Standing, Successor};
use crate::settings::LeaderElection;

/// The next thing to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ElectionStep {
    /// Read the Lease, because nothing is known about it.
    Read,
    /// Create the Lease with this replica as its holder.
    Create,
    /// Become the holder of a Lease that is free or expired.
    Take,
    /// Renew the Lease of this replica.
    Renew,
    /// Stop leading, because another replica holds the Lease or is to get it, or because no renewal
    /// has succeeded in time.
    Resign,
    /// Make the successor the holder. This replica has stopped leading before.
    HandOver,
    /// Name this replica as the successor.
    Offer,
    /// Do nothing until then, unless the Lease changes.
    Wait(Instant),
}

/// The state of the Lease as far as this replica knows it.
#[derive(Debug)]
enum KnownLease {
    Unknown,
    Absent,
    /// `changed` is the time when this replica saw the last change of the content.
    Present {
        lease: Box<Lease>,
        changed: Instant,
    },
}

/// The election as one replica sees it.
#[derive(Debug)]
pub(super) struct Election {
    identity: String,
    durations: LeaderElection,
    known: KnownLease,
    /// The time when this replica sent its last successful write. `None` if it is not the leader.
    renewed: Option<Instant>,
    /// The time when this replica sent the last request, if that has failed.
    failed: Option<Instant>,
    /// `None` if this replica has no fault.
    standing: Option<Standing>,
}

impl Election {
    pub(super) fn new(identity: String, durations: LeaderElection) -> Self {
        Self {
            identity,
            durations,
            known: KnownLease::Unknown,
            renewed: None,
            failed: None,
            standing: None,
        }
    }

    /// The time limit of a request. Two requests fit into the renew deadline.
    pub(super) fn request_limit(&self) -> Duration {
        self.durations.renew_deadline / 2
    }

    /// The time between two attempts.
    pub(super) fn retry_period(&self) -> Duration {
        self.durations.retry_period
    }

    pub(super) fn is_leading(&self) -> bool {
        self.renewed.is_some()
    }

    /// Returns the holder of the Lease.
    pub(super) fn holder(&self) -> Option<&str> {
        let spec = self.lease()?.spec.as_ref()?;
        spec.holder_identity
            .as_deref()
            .filter(|holder| !holder.is_empty())
    }

    /// Returns the Lease, with the version that a write has to name.
    pub(super) fn lease(&self) -> Option<&Lease> {
        match &self.known {
            KnownLease::Present { lease, .. } => Some(lease),
            KnownLease::Unknown | KnownLease::Absent => None,
        }
    }

    /// Returns when the leadership ends, unless a renewal succeeds before.
    pub(super) fn deadline(&self) -> Option<Instant> {
        let renewed = self.renewed?;
        Some(renewed + self.durations.renew_deadline)
    }

    /// Records the Lease as the API server shows it.
    pub(super) fn record_lease(&mut self, lease: Option<Lease>, now: Instant) {
        self.known = match (lease, &self.known) {
            (None, _) => KnownLease::Absent,
            (Some(lease), known) => {
                let changed = match known {
                    KnownLease::Present {
                        lease: before,
                        changed,
                    } if before.spec == lease.spec => *changed,
                    _ => now,
                };
                let lease = Box::new(lease);
                KnownLease::Present { lease, changed }
            }
        };
    }

    /// Records that this replica holds the Lease. `asked` is the time when it sent the request.
    pub(super) fn record_acquired(&mut self, lease: Lease, asked: Instant) {
        self.known = KnownLease::Present {
            lease: Box::new(lease),
            changed: asked,
        };
        self.renewed = Some(asked);
        self.failed = None;
    }

    pub(super) fn record_standing(&mut self, standing: Option<Standing>) {
        self.standing = standing;
    }

    /// Records a failed request. The next one waits for the retry period.
    pub(super) fn fail(&mut self, asked: Instant) {
        self.failed = Some(asked);
    }

    /// Ends the leadership of this replica.
    pub(super) fn resign(&mut self) {
        self.renewed = None;
    }

    /// Returns what to do now.
    pub(super) fn next(&self, now: Instant) -> ElectionStep {
        let step = match self.renewed {
            Some(renewed) => self.next_of_leader(renewed, now),
            None => self.next_of_follower(now),
        };
        let Some(failed) = self.failed else {
            return step;
        };
        let retry = failed + self.durations.retry_period;
        let retry = self
            .deadline()
            .map_or(retry, |deadline| retry.min(deadline));
        match step {
            ElectionStep::Resign | ElectionStep::Wait(_) => step,
            _ if now < retry => ElectionStep::Wait(retry),
            _ => step,
        }
    }

    fn next_of_leader(&self, renewed: Instant, now: Instant) -> ElectionStep {
        let due = renewed + self.durations.retry_period;
        match &self.known {
            _ if now >= renewed + self.durations.renew_deadline => ElectionStep::Resign,
            KnownLease::Present { .. } if !self.is_holder() => ElectionStep::Resign,
            KnownLease::Present { .. } if self.successor().is_some() => ElectionStep::Resign,
            KnownLease::Absent => ElectionStep::Create,
            _ if now < due => ElectionStep::Wait(due),
            KnownLease::Unknown | KnownLease::Present { .. } => ElectionStep::Renew,
        }
    }

    fn next_of_follower(&self, now: Instant) -> ElectionStep {
        match &self.known {
            KnownLease::Unknown => ElectionStep::Read,
            KnownLease::Absent => ElectionStep::Create,
            KnownLease::Present { lease, changed } => {
                let expires = *changed + self.duration_of(lease);
                if self.is_holder() && self.successor().is_some() {
                    ElectionStep::HandOver
                } else if self.holder().is_none() || self.is_holder() || now >= expires {
                    ElectionStep::Take
                } else if self.offer().is_some() {
                    ElectionStep::Offer
                } else {
                    ElectionStep::Wait(expires)
                }
            }
        }
    }

    /// Returns the lease duration of the holder, which can have other settings than this replica.
    fn duration_of(&self, lease: &Lease) -> Duration {
        let spec = lease.spec.as_ref();
        spec.and_then(|spec| spec.lease_duration_seconds)
            .and_then(|seconds| u64::try_from(seconds).ok())
            .map_or(self.durations.lease_duration, Duration::from_secs)
    }

    fn is_holder(&self) -> bool {
        self.holder() == Some(&self.identity)
    }

    /// Returns the content of the Lease that makes this replica the holder, or renews it. `now` is
    /// the time that others read.
    pub(super) fn claim(&self, now: Timestamp) -> LeaseSpec {
        let before = self
            .lease()
            .and_then(|lease| lease.spec.clone())
            .unwrap_or_default();
        let (acquired, transitions) = if self.is_holder() {
            (before.acquire_time.clone(), before.lease_transitions)
        } else if self.lease().is_some() {
            let transitions = before.lease_transitions.unwrap_or(0);
            (None, Some(transitions.saturating_add(1)))
        } else {
            (None, Some(0))
        };
        LeaseSpec {
            holder_identity: Some(self.identity.clone()),
            lease_duration_seconds: whole_seconds(self.durations.lease_duration),
            acquire_time: acquired.or(Some(MicroTime(now))),
            renew_time: Some(MicroTime(now)),
            lease_transitions: transitions,
            ..before
        }
    }

    /// Returns the replica to which this one must pass the Lease.
    pub(super) fn successor(&self) -> Option<Successor> {
        Successor::read(self.lease()?)
            .filter(|it| it.identity != self.identity && it.outranks(self.standing))
    }

    /// Returns the Lease with the successor as its holder.
    pub(super) fn hand_over(&self, now: Timestamp) -> Option<Lease> {
        let successor = self.successor()?;
        let mut lease = self.lease()?.clone();
        Successor::write(None, &mut lease);
        let spec = lease.spec.get_or_insert_default();
        spec.holder_identity = Some(successor.identity);
        spec.acquire_time = Some(MicroTime(now));
        spec.renew_time = Some(MicroTime(now));
        spec.lease_transitions = Some(spec.lease_transitions.unwrap_or(0).saturating_add(1));
        Some(lease)
    }

    /// Returns the Lease with this follower as the successor, if it wants that.
    pub(super) fn offer(&self) -> Option<Lease> {
        let successor = Successor::offer(self.lease()?, &self.identity, self.standing?)?;
        let mut lease = self.lease()?.clone();
        Successor::write(Some(&successor), &mut lease);
        Some(lease)
    }

    /// Returns the Lease without a holder. `None` if this replica does not hold it.
    pub(super) fn release(&self, now: Timestamp) -> Option<Lease> {
        if !self.is_holder() {
            return None;
        }
        let mut lease = self.lease()?.clone();
        let spec = lease.spec.get_or_insert_default();
        spec.holder_identity = Some(String::new());
        spec.renew_time = Some(MicroTime(now));
        Some(lease)
    }
}

/// Rounds up, because a Lease contains whole seconds.
fn whole_seconds(duration: Duration) -> Option<i32> {
    let rest = u64::from(duration.subsec_nanos() > 0);
    i32::try_from(duration.as_secs().saturating_add(rest)).ok()
}

#[cfg(test)]
mod tests;
