//! The controller of networks: gives each `SriovNetwork`, `SriovIBNetwork` and `OVSNetwork` its
//! `NetworkAttachmentDefinition`.
//!
//! ```text
//! networks, NetworkAttachmentDefinitions, namespaces -> caches -> plan (pure) -> writer
//! ```
//!
//! Only networks in the operator's namespace can have a `NetworkAttachmentDefinition` in another
//! namespace. The controller changes and deletes a `NetworkAttachmentDefinition` only if it belongs
//! to the network, see `StoredNad::owner`. It does not write an object that has the wanted content
//! already.

mod caches;
mod key;
mod turns;
mod writer;

use tracing::{info, warn};

use self::{caches::NetworkCaches, key::NetworkKey, turns::NamespaceTurns, writer::NetworkWriter};
use super::{
    runtime::{Controller, ControllerInputs, Queue, ReconcileOutcome},
    shared::ControllerContext,
    writes::{
        calls::ResourceRef,
        drift::{Drift, WriteCause},
    },
};
use crate::{
    api::{Condition, condition::READY, event_reason::Reason},
    base::{finalizers::FinalizerChange, fingerprint::fingerprint, object::Cached, time},
    k8s::{
        apply::{Kind, RepairReason},
        call::{CallError as Error, Deletion},
        events::Events,
    },
    rules::network::{
        NadDifference, NetworkRef, NetworkSettings, WantedNad,
        plan::{
            LastNamespaceChange, NadWrite, NetworkPlan, NetworkReady, NetworkView, StaleNad, plan,
        },
        stored_network::StoredNetwork,
    },
};

/// The label of the metrics about `NetworkAttachmentDefinition`s.
const COMPONENT: &str = "networks";

/// The controller of networks.
pub(crate) struct NetworkController {
    settings: NetworkSettings,
    caches: NetworkCaches,
    writer: NetworkWriter,
    queue: Queue<NetworkKey>,
    /// The turns of the networks in the operator's namespace, by the namespace of their
    /// `NetworkAttachmentDefinition`.
    admin_turns: NamespaceTurns,
    /// The turns of the objects that users can create.
    user_turns: NamespaceTurns,
    events: Events,
    /// The fingerprint of the `NetworkAttachmentDefinition` that each network has.
    drift: Drift<NetworkRef, u64>,
}

impl Controller for NetworkController {
    type Key = NetworkKey;
    const NAME: &'static str = "networks";
    const DUTY: &'static str = "create NetworkAttachmentDefinitions";
    // `NamespaceTurns` limits the number of concurrent reconciles.
    const WORKERS: usize = usize::MAX;

    fn keys(&self) -> Vec<NetworkKey> {
        self.caches
            .all_networks()
            .into_iter()
            .map(NetworkKey::Network)
            .collect()
    }

    async fn reconcile(&self, key: &NetworkKey) -> Result<ReconcileOutcome, Error> {
        match key {
            NetworkKey::Network(network) => {
                let (turns, namespace) = self.turn_of(network);
                turns
                    .run(&namespace, || self.reconcile_network(network))
                    .await
            }
            NetworkKey::Leftover { network, namespace } => {
                let delete = || self.delete_leftover(network, namespace);
                self.user_turns.run(namespace, delete).await
            }
        }
    }
}

impl NetworkController {
    /// Creates the controller at the beginning of a leadership.
    pub(super) fn new(
        context: &ControllerContext,
        inputs: &mut ControllerInputs<NetworkKey>,
    ) -> Self {
        let namespace = context.caches.namespace();
        Self {
            settings: NetworkSettings::new(&context.settings, namespace),
            caches: NetworkCaches::new(&context.caches, inputs),
            writer: NetworkWriter::new(context.client.clone()),
            queue: inputs.queue().clone(),
            admin_turns: NamespaceTurns::new(4),
            user_turns: NamespaceTurns::new(1),
            events: context.events.clone(),
            drift: Drift::new(COMPONENT, &context.metrics),
        }
    }

    /// Returns the turns of a network, and the namespace whose users can make its requests slow.
    fn turn_of(&self, network: &NetworkRef) -> (&NamespaceTurns, String) {
        if network.namespace != self.settings.operator_namespace {
            return (&self.user_turns, network.namespace.clone());
        }
        let object = self.caches.network(network);
        let target = object.as_ref().and_then(|it| it.network_namespace());
        (
            &self.admin_turns,
            target.unwrap_or(&network.namespace).to_owned(),
        )
    }

    fn plan(&self, network: &NetworkRef, object: Option<&Cached<StoredNetwork>>) -> NetworkPlan {
        let marked = self.caches.marked_namespaces(network);
        plan(&NetworkView {
            network,
            object,
            settings: &self.settings,
            nad: &|namespace| self.caches.nads.get(namespace, &network.name),
            marked: &marked,
            is_installed: self.caches.config.installed().is_some(),
            namespace: &|namespace| self.caches.namespaces.get("", namespace),
        })
    }

    async fn reconcile_network(&self, network: &NetworkRef) -> Result<ReconcileOutcome, Error> {
        let object = self.caches.network(network);
        let mut plan = self.plan(network, object.as_deref());
        for StaleNad { namespace, .. } in plan.delete.extract_if(.., |stale| stale.is_leftover) {
            let network = network.clone();
            self.queue.add(NetworkKey::Leftover { network, namespace });
        }
        let Some(object) = object else {
            self.drift.forget(network);
            return Ok(ReconcileOutcome::Done);
        };
        self.apply(network, &object, plan).await
    }

    /// Deletes a leftover. If the cache lacks the network, the API server has to confirm that the
    /// network does not exist.
    async fn delete_leftover(
        &self,
        network: &NetworkRef,
        namespace: &str,
    ) -> Result<ReconcileOutcome, Error> {
        let object = self.caches.network(network);
        let mut leftovers = self.plan(network, object.as_deref()).delete;
        leftovers.retain(|stale| stale.is_leftover && stale.namespace == namespace);
        if !leftovers.is_empty() && (object.is_some() || self.writer.is_deleted(network).await?) {
            self.delete(network, &leftovers).await?;
            for leftover in &leftovers {
                self.record_deleted_leftover(network, leftover);
            }
        }
        Ok(ReconcileOutcome::Done)
    }

    /// Records an Event in the namespace of a leftover, whose pods can need it after a restore.
    fn record_deleted_leftover(&self, network: &NetworkRef, leftover: &StaleNad) {
        let StaleNad { namespace, uid, .. } = leftover;
        let name = &network.name;
        let note = format!(
            "deleted NetworkAttachmentDefinition {namespace}/{name}, because its network {network} \
             does not exist or names another namespace; if pods need it, create a network for \
             namespace {namespace}"
        );
        let about = ResourceRef::new(Kind::NETWORK_ATTACHMENT_DEFINITION, namespace, name, uid);
        self.events
            .publish(&about.for_events(), Reason::DefinitionDeleted, &note);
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
        let deleted = self.delete(network, &plan.delete).await;
        if deleted.is_err() {
            // The next reconcile needs the finalizer and the annotation to delete these objects.
            plan.finalizer = None;
            plan.last_namespace = LastNamespaceChange::None;
        }
        let outcome = self.write(network, object, plan).await;
        deleted.and(outcome)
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
                    // The network shows the error, so a tenant's quota does not degrade the config.
                    warn!(%network, %error, "failed to write the NetworkAttachmentDefinition");
                    return Ok(ReconcileOutcome::Retry);
                }
            }
        } else if ready.status
            && let Some(wanted) = plan.wanted
        {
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
                // If the network returns to this namespace, the missing object does not count as
                // drift.
                self.drift.forget(network);
                info!(%network, namespace = stale.namespace, "deleted the NetworkAttachmentDefinition");
            }
            result = result.and(deleted.map(drop));
        }
        result
    }

    /// Creates or changes the `NetworkAttachmentDefinition`. If another field manager keeps
    /// changing it, returns the condition of the network, and when to repair it.
    async fn write_nad(
        &self,
        network: &NetworkRef,
        object: &Cached<StoredNetwork>,
        wanted: &WantedNad,
        write: &NadWrite,
    ) -> Result<Option<(NetworkReady, ReconcileOutcome)>, Error> {
        let namespace = &wanted.namespace;
        let name = &network.name;
        let fingerprint = fingerprint(wanted);
        let damage = match write {
            NadWrite::Create => None,
            NadWrite::Change(stored) => Some(stored.difference(wanted)),
        };
        let cause = match self.drift.find_cause(network, &fingerprint, damage) {
            Ok(cause) => cause,
            Err(conflict) => {
                let note = format!(
                    "field manager {} keeps changing NetworkAttachmentDefinition {namespace}/{name}",
                    conflict.manager
                );
                let ready = if damage.is_some_and(NadDifference::is_harmless) {
                    let about = ResourceRef::of_network(network, &object.uid).for_events();
                    self.events
                        .publish_once(&about, Reason::FieldManagerConflict, &note);
                    NetworkReady::provisioned(namespace)
                } else {
                    NetworkReady::invalid(note)
                };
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
            .record_write(network, fingerprint, cause, damage, manager);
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
            time::now(),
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
        let status = &condition.status;
        let detail = &condition.message;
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
