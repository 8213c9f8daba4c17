//! Leader election: the replica that holds the Lease is the leader.
//!
//! `Election` decides what to do next, and [`Elector`] does it and publishes [`Leadership`]. The
//! leader gives up at the renew deadline, even if the API server does not answer. A watch shows a
//! released Lease at once.
//!
//! `kube-lease-manager` is not sufficient, because it notices a released Lease only when the Lease
//! expires.

mod election;
mod observed;
mod succession;
#[cfg(test)]
mod tests;

use std::{convert::Infallible, time::Duration};

use futures::future::BoxFuture;
use k8s_openapi::{
    api::{authentication::v1::SelfSubjectReview, coordination::v1::Lease},
    apimachinery::pkg::apis::meta::v1::OwnerReference,
};
use kube::{
    Client, ResourceExt,
    api::{Api, PostParams},
};
use tokio::{
    sync::watch,
    time::{Instant, sleep_until, timeout_at},
};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use self::{
    election::{Election, ElectionStep},
    succession::Successor,
};
pub(crate) use self::{observed::ObservedLease, succession::Standing};
use super::{
    cache::{Cache, from_json},
    call::{CallError, call, call_within, found},
    collection::Collection,
};
use crate::{base::time, settings::LeaderElection};

/// The time for which the process waits for its ServiceAccount. Without it, the Lease has no owner
/// reference.
const ACCOUNT_TIMEOUT: Duration = Duration::from_secs(5);
/// The name of the Lease in the operator's namespace.
pub(crate) const LEASE_NAME: &str = "sriov-operator";
const LEASE: &str = "Lease sriov-operator";

/// The role of this replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leadership {
    /// Another replica is the leader, or there is none yet.
    Following,
    /// This replica is the leader, and can write to the cluster.
    Leading,
}

/// Takes part in the election for as long as it runs.
pub(crate) struct Elector {
    /// The replica, and the watch of the Lease. `None` if there is no election.
    candidate: Option<(LeaseCandidate, BoxFuture<'static, Infallible>)>,
    leadership: watch::Sender<Leadership>,
}

impl Elector {
    /// Takes part as `identity`, which has to be unique among the replicas.
    #[must_use]
    pub(crate) fn new(
        client: Client,
        namespace: &str,
        identity: String,
        durations: LeaderElection,
    ) -> Self {
        let leases = Collection::of::<Lease>(Some(namespace)).named(LEASE_NAME);
        let (cache, watch) = Cache::new(&client, leases, from_json);
        let candidate = LeaseCandidate {
            api: Api::namespaced(client, namespace),
            namespace: namespace.to_owned(),
            cache,
            election: Election::new(identity, durations),
            account: None,
            standing: Box::new(|| None),
            has_failed: false,
            has_written: false,
        };
        Self {
            candidate: Some((candidate, watch)),
            leadership: watch::Sender::new(Leadership::Following),
        }
    }

    /// Makes this account the owner of the Lease. Kubernetes then deletes the Lease with the
    /// account. The last replica cannot do that, because an uninstallation deletes its roles first.
    #[must_use]
    pub(crate) fn owned_by(mut self, account: Option<OwnerReference>) -> Self {
        if let Some((candidate, _)) = &mut self.candidate {
            candidate.account = account;
        }
        self
    }

    /// Lets a leader with a fault pass the Lease to a replica of a higher rank. `standing` returns
    /// `None` while this replica has no fault.
    #[must_use]
    pub(crate) fn with_standing(
        mut self,
        standing: impl Fn() -> Option<Standing> + Send + Sync + 'static,
    ) -> Self {
        if let Some((candidate, _)) = &mut self.candidate {
            candidate.standing = Box::new(standing);
        }
        self
    }

    /// Leads without an election: `--leader-elect=false`.
    #[must_use]
    pub(crate) fn without_election() -> Self {
        Self {
            candidate: None,
            leadership: watch::Sender::new(Leadership::Following),
        }
    }

    /// Follows the role of this replica. It begins as [`Leadership::Following`].
    #[must_use]
    pub(crate) fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    /// Runs until `shutdown`, and then releases the Lease.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let Some((candidate, watch)) = self.candidate else {
            self.leadership.send_replace(Leadership::Leading);
            shutdown.cancelled().await;
            self.leadership.send_replace(Leadership::Following);
            return;
        };
        tokio::select! {
            never = watch => match never {},
            () = candidate.run(&self.leadership, shutdown) => {}
        }
    }
}

struct LeaseCandidate {
    api: Api<Lease>,
    namespace: String,
    /// The Lease as the watch shows it, or as this replica has read or written it since.
    cache: Cache<Lease>,
    election: Election,
    account: Option<OwnerReference>,
    standing: Box<dyn Fn() -> Option<Standing> + Send + Sync>,
    /// The last request has failed. Only the first failure in a row is a warning.
    has_failed: bool,
    /// This replica has written the Lease, and may hold it.
    has_written: bool,
}

impl LeaseCandidate {
    async fn run(mut self, leadership: &watch::Sender<Leadership>, shutdown: CancellationToken) {
        let mut changes = self.cache.changes();
        let patience = self.election.retry_period();
        let mut release_by = None;
        while release_by.is_none() {
            // Each renewal wakes each replica, so the standing needs no timer.
            self.election.record_standing((self.standing)());
            match self.election.next(Instant::now().into_std()) {
                ElectionStep::Wait(until) => tokio::select! {
                    () = shutdown.cancelled() => release_by = Some(Instant::now() + patience),
                    Ok(()) = changes.changed() => self.observe(),
                    () = sleep_until(Instant::from_std(until)) => {}
                },
                step => {
                    let mut request = std::pin::pin!(self.run_step(step));
                    tokio::select! {
                        () = &mut request => {}
                        // The request can make this replica the holder, which then has to release
                        // the Lease.
                        () = shutdown.cancelled() => {
                            let end = Instant::now() + patience;
                            release_by = Some(end);
                            let _ = timeout_at(end, request).await;
                        }
                    }
                }
            }
            let role = if self.election.is_leading() {
                Leadership::Leading
            } else {
                Leadership::Following
            };
            leadership.send_if_modified(|before| std::mem::replace(before, role) != role);
        }
        leadership.send_replace(Leadership::Following);
        if let Some(end) = release_by
            && self.has_written
        {
            match timeout_at(end, self.release()).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => warn!(%error, "failed to release the Lease, so it expires later"),
                Err(_) => warn!("failed to release the Lease in time, so it expires later"),
            }
        }
    }

    /// Passes the Lease from the cache to the election, and logs a new holder.
    fn observe(&mut self) {
        let lease = self.cache.get(&self.namespace, LEASE_NAME);
        let before = self.election.holder().map(str::to_owned);
        let lease = lease.map(|lease| lease.body.clone());
        self.election.record_lease(lease, Instant::now().into_std());
        let holder = self.election.holder();
        if holder != before.as_deref() && !self.election.is_leading() {
            info!(holder, "the Lease has another holder");
        }
    }

    async fn run_step(&mut self, step: ElectionStep) {
        let asked = Instant::now();
        let result = match step {
            ElectionStep::Wait(_) => Ok(()),
            ElectionStep::Resign => {
                let holder = self.election.holder();
                warn!(holder, "this replica is no longer the leader");
                self.election.resign();
                if let Some(Successor { identity, .. }) = self.election.successor() {
                    info!(identity, "passing the Lease to a replica that repairs more");
                    // The controllers need a moment to stop.
                    self.election.fail(asked.into_std());
                }
                Ok(())
            }
            ElectionStep::Read => self.read().await,
            ElectionStep::HandOver => self.replace(self.election.hand_over(time::now())).await,
            ElectionStep::Offer => self.replace(self.election.offer()).await,
            ElectionStep::Create | ElectionStep::Take | ElectionStep::Renew => {
                self.write(step, asked).await
            }
        };
        if let Err(error) = result {
            if self.has_failed {
                debug!(%error, "failed to read or write the Lease again");
            } else {
                warn!(%error, is_leading = self.election.is_leading(), "failed to read or write the Lease");
            }
            self.has_failed = true;
            self.election.fail(asked.into_std());
        }
    }

    async fn read(&mut self) -> Result<(), CallError> {
        let lease = self.api.get(LEASE_NAME);
        let lease = found(call_within(self.time_limit(), "read", LEASE, lease).await)?;
        if let Some(lease) = &lease {
            self.cache.record_write(lease);
        }
        self.election.record_lease(lease, Instant::now().into_std());
        Ok(())
    }

    /// Reads the Lease after a denied write, and returns true if another replica was faster. The
    /// next attempt must not wait then. All replicas write with the same period, so the other one
    /// could be faster each time.
    async fn has_lost_race(&mut self, denied: &Lease) -> Result<bool, CallError> {
        self.read().await?;
        let current = self.election.lease().and_then(Lease::resource_version);
        Ok(current != denied.resource_version())
    }

    /// Writes a Lease that does not make this replica the leader.
    async fn replace(&mut self, lease: Option<Lease>) -> Result<(), CallError> {
        let Some(lease) = lease else {
            return Ok(());
        };
        let params = PostParams::default();
        let written = self.api.replace(LEASE_NAME, &params, &lease);
        match call_within(self.time_limit(), "write", LEASE, written).await {
            Ok(lease) => {
                self.cache.record_write(&lease);
                self.election
                    .record_lease(Some(lease), Instant::now().into_std());
            }
            Err(error) if error.is_outdated() => {
                if self.has_lost_race(&lease).await? {
                    return Ok(());
                }
            }
            Err(error) => return Err(error),
        }
        // The next write waits for the retry period, even if this one had no effect.
        self.election.fail(Instant::now().into_std());
        Ok(())
    }

    /// Makes this replica the holder, or renews the Lease.
    async fn write(&mut self, step: ElectionStep, asked: Instant) -> Result<(), CallError> {
        self.has_written = true;
        let known = if step == ElectionStep::Create {
            None
        } else {
            self.election.lease()
        };
        let mut lease = known.cloned().unwrap_or_default();
        lease.spec = Some(self.election.claim(time::now()));
        Successor::write(None, &mut lease);
        if let Some(account) = &self.account {
            lease.metadata.owner_references = Some(vec![account.clone()]);
        }
        let api = &self.api;
        let params = PostParams::default();
        let limit = self.time_limit();
        let written = if lease.metadata.resource_version.is_some() {
            call_within(
                limit,
                "write",
                LEASE,
                api.replace(LEASE_NAME, &params, &lease),
            )
            .await
        } else {
            lease.metadata.name = Some(LEASE_NAME.to_owned());
            lease.metadata.namespace = Some(self.namespace.clone());
            call_within(limit, "create", LEASE, api.create(&params, &lease)).await
        };
        match written {
            Ok(lease) => {
                if !self.election.is_leading() {
                    info!("this replica is the leader");
                }
                self.has_failed = false;
                self.cache.record_write(&lease);
                self.election.record_acquired(lease, asked.into_std());
                Ok(())
            }
            // If the Lease is not found when it is created, the namespace does not exist.
            Err(error)
                if error.is_conflict()
                    || (error.is_not_found() && step != ElectionStep::Create) =>
            {
                debug!(%error, "the Lease has changed");
                // The leader tries again at once, because of the renew deadline.
                if !self.has_lost_race(&lease).await? && !self.election.is_leading() {
                    self.election.fail(asked.into_std());
                }
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// The time limit of a request. A leader does not wait longer than until the renew deadline.
    fn time_limit(&self) -> Duration {
        let limit = self.election.request_limit();
        let deadline = self.election.deadline().map(Instant::from_std);
        deadline.map_or(limit, |deadline| {
            limit.min(deadline.saturating_duration_since(Instant::now()))
        })
    }

    /// Removes this replica from the Lease, so that another one does not have to wait for its
    /// expiry.
    async fn release(&mut self) -> Result<(), CallError> {
        while let Some(lease) = self.election.release(time::now()) {
            let params = PostParams::default();
            let released = self.api.replace(LEASE_NAME, &params, &lease);
            match call("release", LEASE, released).await {
                // A renewal has succeeded although its answer did not arrive.
                Err(error) if error.is_conflict() => self.read().await?,
                released => return released.map(|_| info!("released the Lease")),
            }
        }
        Ok(())
    }
}

/// Returns the ServiceAccount of this process, if it has one in the namespace.
pub(crate) async fn service_account(client: Client, namespace: &str) -> Option<OwnerReference> {
    let reviews: Api<SelfSubjectReview> = Api::all(client);
    let params = PostParams::default();
    let review = SelfSubjectReview::default();
    let answer = reviews.create(&params, &review);
    let answer = call_within(ACCOUNT_TIMEOUT, "look up", "the ServiceAccount", answer).await;
    let answer =
        answer.inspect_err(|error| warn!(%error, "creating the Lease without an owner reference"));
    let user = answer.ok()?.status?.user_info?;
    let username = user.username?;
    let name = username.strip_prefix(&format!("system:serviceaccount:{namespace}:"))?;
    Some(OwnerReference {
        api_version: "v1".into(),
        kind: "ServiceAccount".into(),
        name: name.into(),
        uid: user.uid?,
        ..OwnerReference::default()
    })
}
