//! Waits for a running operator or takes its Lease, and deletes the Lease in the end.

use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use kube::Api;
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;

use super::{CHECK_EVERY, CONFIG, Cleaner, problem::CleanupProblem};
use crate::{
    cli::output,
    k8s::{
        call::CallError,
        lease::{Elector, LEASE_NAME, Leadership, ObservedLease},
    },
    settings::LeaderElection,
};

/// The time for which the command is silent while it waits for an operator.
const SILENT_WAIT: Duration = Duration::from_secs(2);

impl Cleaner {
    /// Waits until a running operator has deleted everything. If there is none, this process takes
    /// the Lease and does it.
    pub(super) async fn delete_everything(
        &mut self,
        election: LeaderElection,
        timeout: Duration,
    ) -> Vec<CleanupProblem> {
        let identity = format!("cleanup_{}", std::process::id());
        let elector = Elector::new(self.client.clone(), &self.namespace, identity, election);
        let leadership = elector.leadership();
        let stop = CancellationToken::new();
        let deleted = async {
            let problems = self.delete_as_leader(leadership, timeout).await;
            stop.cancel();
            problems
        };
        tokio::join!(deleted, elector.run(stop.clone())).0
    }

    async fn delete_as_leader(
        &mut self,
        mut leadership: watch::Receiver<Leadership>,
        timeout: Duration,
    ) -> Vec<CleanupProblem> {
        let began = Instant::now();
        // Without the permission to read the Lease, this process cannot wait for it.
        let may_lead = !matches!(self.lease().await, Err(error) if error.is_forbidden());
        let mut waiting = Vec::new();
        let mut has_printed = false;
        loop {
            let leads = !may_lead || *leadership.borrow_and_update() == Leadership::Leading;
            let mut problems = Vec::new();
            // If the running operator has not finished after half of the timeout, this process
            // deletes the objects too.
            if leads || began.elapsed() >= timeout / 2 {
                problems = self.tear_down().await;
            }
            let (remaining, unreadable) = self.remaining_objects().await;
            if problems.is_empty() {
                problems = unreadable;
            }
            // Waiting does not help if no operator runs and all problems are missing permissions.
            let lacks_permissions = leads
                && !problems.is_empty()
                && problems.iter().all(|problem| problem.is_forbidden)
                && remaining
                    .iter()
                    .all(|remaining| remaining.object.starts_with(CONFIG));
            problems.extend(remaining.iter().map(CleanupProblem::from));
            if problems.is_empty() || lacks_permissions || began.elapsed() >= timeout {
                return problems;
            }
            if !leads {
                if !has_printed && began.elapsed() > SILENT_WAIT {
                    output::print_progress(
                        "waiting for the running operator to delete its objects",
                    );
                    has_printed = true;
                }
            } else if problems != waiting {
                for problem in &problems {
                    output::print_progress(format_args!("waiting for {}", problem.text));
                }
                waiting = problems;
            }
            tokio::select! {
                () = sleep(CHECK_EVERY) => {}
                Ok(()) = leadership.changed() => {}
            }
        }
    }

    async fn lease(&self) -> Result<Option<Lease>, CallError> {
        self.read(&self.namespaced(), "Lease", LEASE_NAME).await
    }

    /// Deletes the Lease, unless an operator holds it. Ignores errors, because a remaining Lease
    /// blocks nothing.
    pub(super) async fn delete_lease(&mut self) {
        let observed = ObservedLease::read(&self.client, &self.namespace, LEASE_NAME).await;
        let Ok(Some(ObservedLease { lease, is_held, .. })) = observed else {
            return;
        };
        let api: Api<Lease> = self.namespaced();
        if !is_held && self.delete(&api, "Lease", &lease.metadata).await.is_ok() {
            self.print_step(&format!("remove Lease {LEASE_NAME}"));
        }
    }
}
