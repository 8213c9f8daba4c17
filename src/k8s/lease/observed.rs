//! Finds out if the Lease has a living holder, for a process that takes no part in the election.
//!
//! The clocks of the holder and of this process can be wrong, so the age of a renewal comes from
//! the API server. A proxy or a second API server has its own clock too. So a holder counts as gone
//! only after this process has seen the Lease stand still.

use std::time::Duration;

use http::header::DATE;
use http_body_util::BodyExt;
use jiff::{Timestamp, fmt::rfc2822::DateTimeParser};
use k8s_openapi::api::coordination::v1::Lease;
use kube::{Client, Resource, api::GetParams, client::Body, core::Request};
use tokio::time::{Instant, sleep};

use crate::{
    base::time::{self, span},
    k8s::{
        call::{CallError, call},
        collection::Collection,
    },
};

const READ_EVERY: Duration = Duration::from_millis(500);
/// The longest wait for a renewal, because the Lease can name any duration.
const LONGEST_WAIT: Duration = Duration::from_secs(30);
/// The time by which a renewal can seem to follow the answer, because both have whole seconds.
const ROUNDING: Duration = Duration::from_secs(1);

/// A Lease, and the verdict about its holder.
#[derive(Clone, Debug)]
pub(crate) struct ObservedLease {
    pub(crate) lease: Lease,
    /// False if the holder has released the Lease, or does not renew it.
    pub(crate) is_held: bool,
    /// The last renewal by the clock of the API server, if the answer shows it.
    pub(crate) stored_at: Option<Timestamp>,
}

impl ObservedLease {
    /// Reads a Lease. If it seems to have expired, waits some seconds for a renewal.
    pub(crate) async fn read(
        client: &Client,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Self>, CallError> {
        Self::observe(|| LeaseAnswer::read(client, namespace, name)).await
    }

    /// Returns `local`, or the time of the API server if the renewals show that `local` is wrong.
    pub(crate) fn correct_time(&self, local: Timestamp) -> Timestamp {
        let is_far =
            |at: &Timestamp| local.duration_since(*at).unsigned_abs() > duration(&self.lease);
        self.stored_at
            .filter(|at| self.is_held && is_far(at))
            .unwrap_or(local)
    }

    async fn observe<F>(read: impl Fn() -> F) -> Result<Option<Self>, CallError>
    where
        F: Future<Output = Result<Option<LeaseAnswer>, CallError>>,
    {
        let Some(mut answer) = read().await? else {
            return Ok(None);
        };
        let first = answer.renewed();
        let mut is_renewed = answer.is_recent();
        let end = Instant::now() + answer.patience();
        while answer.has_holder() && !is_renewed && Instant::now() < end {
            sleep(READ_EVERY).await;
            let Some(next) = read().await? else {
                return Ok(None);
            };
            answer = next;
            is_renewed = answer.renewed() != first;
        }
        Ok(Some(Self {
            is_held: answer.has_holder() && is_renewed,
            stored_at: answer.server_times().map(|(stored, _)| stored),
            lease: answer.lease,
        }))
    }
}

/// A Lease, and the header `Date` of the answer that contained it.
struct LeaseAnswer {
    lease: Lease,
    date: Option<Timestamp>,
}

impl LeaseAnswer {
    async fn read(client: &Client, namespace: &str, name: &str) -> Result<Option<Self>, CallError> {
        let request =
            Request::new(Lease::url_path(&(), Some(namespace))).get(name, &GetParams::default());
        let dated = async {
            let request = request.map_err(kube::Error::BuildRequest)?;
            let (head, body) = client.send(request.map(Body::from)).await?.into_parts();
            if !head.status.is_success() {
                return Ok(None);
            }
            let body = body.collect().await?.to_bytes();
            let date = head.headers.get(DATE);
            Ok(Some(Self {
                lease: serde_json::from_slice(&body).map_err(kube::Error::SerdeError)?,
                date: date.and_then(|it| DateTimeParser::new().parse_timestamp(it).ok()),
            }))
        };
        if let Some(answer) = call("read", format!("leases/{name}"), dated).await? {
            return Ok(Some(answer));
        }
        // kube decodes an error only for a request that hides the headers.
        let lease = Collection::of::<Lease>(Some(namespace))
            .get(client, name)
            .await?;
        Ok(lease.map(|lease| Self { lease, date: None }))
    }

    fn has_holder(&self) -> bool {
        let spec = self.lease.spec.as_ref();
        spec.and_then(|it| it.holder_identity.as_ref())
            .is_some_and(|it| !it.is_empty())
    }

    /// Returns the last renewal by the clock of the holder.
    fn renewed(&self) -> Option<Timestamp> {
        Some(self.lease.spec.as_ref()?.renew_time.as_ref()?.0)
    }

    /// Returns the times of the last renewal and of the answer, by the clock of the API server.
    fn server_times(&self) -> Option<(Timestamp, Timestamp)> {
        let entries = self.lease.metadata.managed_fields.iter().flatten();
        let times = entries.filter_map(|entry| {
            entry.fields_v1.as_ref()?.0.pointer("/f:spec/f:renewTime")?;
            Some(entry.time.as_ref()?.0)
        });
        times.max().zip(self.date)
    }

    /// Returns true if the last renewal is within the duration of the Lease. Without the times of
    /// the API server, two clocks that agree are sufficient.
    fn is_recent(&self) -> bool {
        let times = self
            .server_times()
            .or_else(|| Some((self.renewed()?, time::now())));
        times.is_some_and(|(renewed, now)| {
            span(renewed, now) < duration(&self.lease) && span(now, renewed) <= ROUNDING
        })
    }

    /// Returns how long the Lease must stand still. If the API server shows that it has expired, a
    /// third of its duration is enough, which has two renewals with the default settings.
    fn patience(&self) -> Duration {
        let lasts = duration(&self.lease);
        match self.server_times() {
            Some((renewed, now)) if span(renewed, now) >= lasts => (lasts / 3).min(LONGEST_WAIT),
            _ => lasts.min(LONGEST_WAIT),
        }
    }
}

fn duration(lease: &Lease) -> Duration {
    let seconds = lease.spec.as_ref().and_then(|it| it.lease_duration_seconds);
    Duration::from_secs(seconds.and_then(|it| it.try_into().ok()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;
    use serde_json::json;

    use super::*;
    use crate::testing::object;

    /// The seconds by which the clocks of the holder, the API server and the header are fast.
    type Offsets = (i64, i64, Option<i64>);

    const OFFSETS: [(Offsets, bool); 8] = [
        ((0, 0, Some(0)), true),
        ((-20, 0, Some(0)), true),
        ((7200, 0, Some(0)), true),
        ((-7200, -7200, Some(-7200)), true),
        ((0, 0, Some(20)), false),
        ((0, 0, Some(-7200)), false),
        ((0, 0, None), true),
        ((-20, 0, None), false),
    ];

    /// Observes a holder that renews every 2 seconds, or that stopped a minute ago. Also returns
    /// the virtual time that this takes.
    async fn observe(holder: &str, is_alive: bool, offsets: Offsets) -> (ObservedLease, Duration) {
        let began = time::now();
        let read = || {
            let at = |seconds: i64| began + SignedDuration::from_secs(seconds);
            let elapsed = time::now().duration_since(began).as_secs();
            let renewed = if is_alive { elapsed / 2 * 2 } else { -60 };
            let entries = json!([
                {"time": at(renewed + offsets.1), "fieldsV1": {"f:spec": {"f:renewTime": {}}}},
                {"time": at(elapsed + offsets.1), "fieldsV1": {"f:metadata": {}}},
            ]);
            let spec = json!({
                "holderIdentity": holder, "leaseDurationSeconds": 15,
                "renewTime": at(renewed + offsets.0),
            });
            std::future::ready(Ok(Some(LeaseAnswer {
                lease: object(json!({"metadata": {"managedFields": entries}, "spec": spec})),
                date: offsets.2.map(|offset| at(elapsed + offset)),
            })))
        };
        let observed = ObservedLease::observe(read).await.unwrap().unwrap();
        (observed, span(began, time::now()))
    }

    #[tokio::test(start_paused = true)]
    async fn no_clock_changes_the_verdict() {
        for (offsets, is_immediate) in OFFSETS {
            let (alive, wait) = observe("a", true, offsets).await;
            assert!(alive.is_held, "{offsets:?}");
            assert_eq!(wait.is_zero(), is_immediate, "{offsets:?}");
            let (gone, wait) = observe("a", false, offsets).await;
            assert!(!gone.is_held && wait.as_secs() >= 5, "{offsets:?}");
            let (released, wait) = observe("", true, offsets).await;
            assert!(!released.is_held && wait.is_zero(), "{offsets:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_living_holder_corrects_the_local_clock() {
        for (is_alive, server, expected) in [(true, 7200, 7200), (true, 5, 0), (false, 7200, 0)] {
            let (lease, _) = observe("a", is_alive, (0, server, Some(server))).await;
            let now = time::now();
            assert_eq!(span(now, lease.correct_time(now)).as_secs(), expected);
        }
    }
}
