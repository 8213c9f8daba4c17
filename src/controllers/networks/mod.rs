//! The controller of networks: gives each `SriovNetwork`, `SriovIBNetwork` and `OVSNetwork` its `NetworkAttachmentDefinition`.
//!
//! ```text
//! networks, NetworkAttachmentDefinitions, namespaces -> caches -> plan (pure) -> writer
//! ```
//!
//! Only networks in the operator's namespace can have a `NetworkAttachmentDefinition` in another namespace. The controller
//! changes and deletes a `NetworkAttachmentDefinition` only if it belongs to the network, see `StoredNad::owner`.
//! It does not write an object that has the wanted content already.

mod caches;
pub(crate) mod objects;
pub(crate) mod plan;
mod turns;
mod writer;

use std::mem;

use jiff::Timestamp;
use tracing::info;

use self::{
    caches::NetworkCaches,
    objects::StoredNetwork,
    plan::{LastNamespaceChange, NadWrite, NetworkPlan, NetworkReady, NetworkView, StaleNad, plan},
    turns::NamespaceTurns,
    writer::NetworkWriter,
};
use super::{
    calls::ResourceRef,
    controller::{Controller, ControllerContext, Error},
    drift::{Drift, WriteCause},
    inputs::ControllerInputs,
    queue::ReconcileOutcome,
};
use crate::{
    api::{Condition, condition::READY},
    fingerprint::fingerprint,
    k8s::{
        apply::{FinalizerChange, RepairReason},
        cache::Cached,
        call::Deletion,
        events::{Events, Reason},
    },
    network_definition::{NetworkRef, NetworkSettings, WantedNad},
};

/// The label of the metrics about `NetworkAttachmentDefinition`s.
const COMPONENT: &str = "networks";

/// The controller of networks.
pub struct NetworkController {
    settings: NetworkSettings,
    caches: NetworkCaches,
    writer: NetworkWriter,
    turns: NamespaceTurns,
    events: Events,
    /// The fingerprint of the `NetworkAttachmentDefinition` that each network has.
    drift: Drift<NetworkRef, u64>,
}

impl Controller for NetworkController {
    type Key = NetworkRef;
    type Context = ControllerContext;
    const NAME: &'static str = "networks";
    const DUTY: &'static str = "create NetworkAttachmentDefinitions";
    // `NamespaceTurns` limits the number of concurrent reconciles.
    const WORKERS: usize = usize::MAX;

    fn start(context: &ControllerContext, inputs: &mut ControllerInputs<NetworkRef>) -> Self {
        let namespace = context.caches.namespace();
        Self {
            settings: NetworkSettings::new(&context.settings, namespace),
            caches: NetworkCaches::new(&context.caches, inputs),
            writer: NetworkWriter::new(context.client.clone()),
            turns: NamespaceTurns::new(namespace),
            events: context.events.clone(),
            drift: Drift::new(COMPONENT, &context.metrics),
        }
    }

    async fn reconcile(&self, network: &NetworkRef) -> Result<ReconcileOutcome, Error> {
        self.turns
            .run(&network.namespace, || self.reconcile_network(network))
            .await
    }
}

impl NetworkController {
    async fn reconcile_network(&self, network: &NetworkRef) -> Result<ReconcileOutcome, Error> {
        let object = self
            .caches
            .networks(network.kind)
            .get(&network.namespace, &network.name);
        let marked = self.caches.marked_namespaces(network);
        let plan = plan(&NetworkView {
            network,
            object: object.as_deref(),
            settings: &self.settings,
            nad: &|namespace| self.caches.nads.get(namespace, &network.name),
            marked: &marked,
            is_installed: self.caches.config.installed().is_some(),
            namespace: &|namespace| self.caches.namespaces.get("", namespace),
        });
        match &object {
            Some(object) => self.apply(network, object, plan).await,
            None => self.clean_up(network, &plan).await,
        }
    }

    /// Deletes what a deleted network has left, after the API server has confirmed that the network does not exist.
    async fn clean_up(
        &self,
        network: &NetworkRef,
        plan: &NetworkPlan,
    ) -> Result<ReconcileOutcome, Error> {
        self.drift.forget(network);
        if !plan.delete.is_empty() && self.writer.is_deleted(network).await? {
            self.delete(network, &plan.delete).await?;
        }
        Ok(ReconcileOutcome::Done)
    }

    async fn apply(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        mut plan: NetworkPlan,
    ) -> Result<ReconcileOutcome, Error> {
        if plan.finalizer == Some(FinalizerChange::Add) {
            let answer = self
                .writer
                .change_finalizer(network, object, FinalizerChange::Add)
                .await?;
            self.record_network(network, answer);
        }
        // A user can put the owner annotation of any network on an object, and make its deletion fail. So the objects in namespaces
        // that the network does not name are deleted last, where they cannot block a write.
        let stale = mem::take(&mut plan.delete).into_iter();
        let (named, others): (Vec<_>, Vec<_>) = stale.partition(|stale| {
            let mut named = object.named_namespaces(&network.namespace);
            named.any(|namespace| namespace == stale.namespace)
        });
        let deleted = self.delete(network, &named).await;
        if deleted.is_err() {
            // The next reconcile needs the finalizer and the annotation to delete these objects.
            plan.finalizer = None;
            plan.last_namespace = LastNamespaceChange::None;
        }
        let outcome = self.write(network, object, plan).await;
        deleted.and(self.delete(network, &others).await)?;
        outcome
    }

    /// Writes the `NetworkAttachmentDefinition` and the network.
    async fn write(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        plan: NetworkPlan,
    ) -> Result<ReconcileOutcome, Error> {
        if plan.finalizer == Some(FinalizerChange::Remove) {
            let answer = self
                .writer
                .change_finalizer(network, object, FinalizerChange::Remove)
                .await?;
            self.record_network(network, answer);
            return Ok(ReconcileOutcome::Done);
        }
        let Some(ready) = &plan.ready else {
            return Ok(ReconcileOutcome::Done);
        };
        if let (Some(wanted), Some(write)) = (&plan.wanted, &plan.write) {
            match self.write_nad(network, object, wanted, write).await {
                Ok(None) => {}
                Ok(Some((conflict, outcome))) => {
                    self.write_ready(network, object, &conflict).await?;
                    return Ok(outcome);
                }
                Err(error) if error.is_outdated() => return Err(error),
                Err(error) => {
                    self.drift.record_failure();
                    let ready = NetworkReady::invalid(error.to_string());
                    self.write_ready(network, object, &ready).await?;
                    return Err(error);
                }
            }
        } else if let Some(wanted) = plan.wanted.filter(|_| ready.status) {
            self.drift.record_unchanged(network, fingerprint(&wanted));
        }
        let last_namespace = match &plan.last_namespace {
            LastNamespaceChange::None => None,
            LastNamespaceChange::Set(namespace) => Some(Some(namespace.as_str())),
            LastNamespaceChange::Remove => Some(None),
        };
        if let Some(namespace) = last_namespace {
            let answer = self
                .writer
                .set_last_namespace(network, object, namespace)
                .await?;
            self.record_network(network, answer);
        }
        self.write_ready(network, object, ready).await?;
        Ok(ReconcileOutcome::Done)
    }

    /// Tries to delete each object, and returns the first error.
    async fn delete(&self, network: &NetworkRef, stale: &[StaleNad]) -> Result<(), Error> {
        let mut result = Ok(());
        for stale in stale {
            let deleted = self.writer.delete(&network.name, stale).await;
            if let Ok(Deletion::Finished) = deleted {
                self.caches
                    .nads
                    .record_deletion(&stale.namespace, &network.name, &stale.uid);
            }
            if deleted.is_ok() {
                // If the network returns to this namespace, the missing object does not count as drift.
                self.drift.forget(network);
                info!(%network, namespace = stale.namespace, "deleted the NetworkAttachmentDefinition");
            }
            result = result.and(deleted.map(drop));
        }
        result
    }

    /// Creates or changes the `NetworkAttachmentDefinition`. If another field manager keeps changing it, returns the condition
    /// that says so, and when to repair it.
    async fn write_nad(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        wanted: &WantedNad,
        write: &NadWrite,
    ) -> Result<Option<(NetworkReady, ReconcileOutcome)>, Error> {
        let (namespace, name) = (&wanted.namespace, &network.name);
        let fingerprint = fingerprint(wanted);
        let cause = match self.drift.find_cause(network, &fingerprint) {
            Ok(cause) => cause,
            Err(conflict) => {
                let ready = NetworkReady::invalid(format!(
                    "field manager {} keeps changing NetworkAttachmentDefinition {namespace}/{name}",
                    conflict.manager
                ));
                return Ok(Some((
                    ready,
                    ReconcileOutcome::RequeueAfter(conflict.retry_in),
                )));
            }
        };
        let (answer, manager, repair) = match write {
            NadWrite::Create => (
                self.writer.create(wanted).await?,
                None,
                RepairReason::Deleted,
            ),
            NadWrite::Change(stored) => {
                let manager = stored.last_other_manager().map(str::to_owned);
                let answer = self.writer.change(wanted, stored).await?;
                (answer, manager.clone(), RepairReason::Changed(manager))
            }
        };
        self.caches.nads.record_write(&answer);
        self.drift
            .record_write(network, fingerprint, cause, manager);
        if cause == WriteCause::Drifted {
            let note = repair.describe(format!("NetworkAttachmentDefinition {namespace}/{name}"));
            info!(%network, note, "repaired an object");
            self.record_event(network, object, Reason::DriftRepaired, &note);
        } else {
            info!(%network, namespace, "wrote the NetworkAttachmentDefinition");
        }
        Ok(None)
    }

    /// Writes the condition `Ready` if it differs from the stored one.
    async fn write_ready(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        ready: &NetworkReady,
    ) -> Result<(), Error> {
        let before = object.conditions();
        let stored = before.iter().find(|condition| condition.type_ == READY);
        let condition = Condition::new(
            before,
            READY,
            if ready.status { "True" } else { "False" },
            ready.reason,
            &ready.message,
            object.generation,
            Timestamp::now(),
        );
        let is_stored = stored.is_some_and(|stored| {
            (&stored.status, &stored.reason, stored.observed_generation)
                == (&condition.status, &condition.reason, condition.observed_generation)
                // The upstream operator uses other words for a network that is ready.
                && (ready.status || stored.message == condition.message)
        });
        if is_stored {
            return Ok(());
        }
        let answer = self.writer.write_ready(network, object, &condition).await?;
        self.record_network(network, answer);
        let reason = match stored {
            None => Reason::ReadyAdded,
            Some(_) => Reason::ReadyChanged,
        };
        let (status, detail) = (&condition.status, &condition.message);
        info!(%network, status, detail, "changed the condition Ready");
        let note = format!("Ready is {status}: {detail}");
        self.record_event(network, object, reason, &note);
        Ok(())
    }

    fn record_event(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        reason: Reason,
        note: &str,
    ) {
        let about = ResourceRef::of_network(network, &object.uid).for_events();
        self.events.publish(&about, reason, note);
    }

    fn record_network(&self, network: &NetworkRef, answer: Option<String>) {
        if let Some(answer) = answer {
            self.caches
                .networks(network.kind)
                .record_written_text(&answer);
        }
    }
}
