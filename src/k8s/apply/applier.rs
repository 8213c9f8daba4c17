//! Applies, creates and deletes objects.

use std::{collections::BTreeMap, sync::Arc};

use kube::{Client, api::DynamicObject};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::Instant;
use tracing::{debug, info};

use super::{
    Error, FieldManagerConflict, ObjectRef, Repairs,
    calls::ApplierCalls,
    copies::{Mark, adoption_with_copies},
    damage::Damage,
    immutable::{is_immutable_change, with_live_selector},
    known::{KnownObject, KnownObjects},
    ownership::{AdoptedFields, ObjectOwner, OwnInstallation, full_adoption, last_other_manager},
    units::with_live_units,
    webhook_configuration::removal_of_entries,
};
use crate::k8s::{
    cache::Subscription,
    call::{CallError, Deletion},
    reflectors::Reflectors,
};

/// The result of an apply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ApplyOutcome {
    /// Nothing was sent, because the object was as rendered or the repair of a harmless change has
    /// to wait.
    Unchanged,
    /// The object was created.
    Created,
    /// The object has a new rendering, or the operator applied it for the first time since it
    /// became the leader.
    Applied,
    /// Somebody had changed or deleted the object.
    Repaired(RepairReason),
}

/// The reason for a repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RepairReason {
    /// The object was changed, by this field manager if it is known.
    Changed(Option<String>),
    /// The object was deleted.
    Deleted,
}

impl RepairReason {
    /// Returns the note of the Event about this repair.
    pub(crate) fn describe(&self, object: impl std::fmt::Display) -> String {
        match self {
            Self::Changed(Some(manager)) => {
                format!("{object} was changed by {manager} and is repaired")
            }
            Self::Changed(None) => format!("{object} was changed and is repaired"),
            Self::Deleted => format!("{object} was deleted and is repaired"),
        }
    }
}

/// The reason to write an object.
#[derive(Clone, Copy)]
enum Write {
    /// The operator has not applied this rendering yet.
    Rendering,
    Repair(Damage),
}

/// Applies and deletes objects in the cluster and in the operator's namespace.
pub(crate) struct Applier {
    calls: ApplierCalls,
    installation: Mutex<OwnInstallation>,
    known: Arc<KnownObjects>,
    /// The backoff of each kind of damage to an object. If another program keeps changing one
    /// field, the operator still repairs the other fields at once.
    repairs: Mutex<BTreeMap<ObjectRef, Repairs<Damage>>>,
    _deployed: Vec<Subscription>,
    /// The subscriptions to objects of others that have the names of the operator's objects.
    of_others: Mutex<BTreeMap<ObjectRef, Subscription>>,
}

impl Applier {
    /// Creates an applier that watches nothing. It sends at least one request about each object.
    pub(crate) fn new(client: Client, namespace: &str) -> Self {
        let known = Arc::new(KnownObjects::without_caches(namespace));
        Self::with(client, namespace, known, Vec::new())
    }

    /// Creates an applier that watches `objects`, and calls `on_change` if one of them needs a
    /// reconcile.
    pub(crate) fn watching(
        client: Client,
        namespace: &str,
        reflectors: &Reflectors,
        objects: &[ObjectRef],
        on_change: impl Fn() + Send + Sync + 'static,
    ) -> Self {
        let (known, deployed) = KnownObjects::watching(namespace, reflectors, objects, on_change);
        Self::with(client, namespace, known, deployed)
    }

    fn with(
        client: Client,
        namespace: &str,
        known: Arc<KnownObjects>,
        deployed: Vec<Subscription>,
    ) -> Self {
        let namespace = namespace.to_owned();
        Self {
            installation: Mutex::new(OwnInstallation {
                namespace: namespace.clone(),
                config_uid: None,
            }),
            calls: ApplierCalls { client, namespace },
            known,
            repairs: Mutex::default(),
            _deployed: deployed,
            of_others: Mutex::default(),
        }
    }

    /// Sets the uid of the `SriovOperatorConfig`. Owner references contain it, so the applier reads
    /// all objects again after a new uid.
    pub(crate) fn set_config_uid(&self, uid: &str) {
        let mut installation = self.installation.lock();
        if installation.config_uid.as_deref() != Some(uid) {
            installation.config_uid = Some(uid.to_owned());
            self.known.forget_all();
        }
    }

    /// Forgets what is known about the objects, so that the next call reads each one.
    pub(crate) fn forget(&self) {
        self.known.forget_all();
    }

    /// Calls `on_change` whenever the API server begins to know the kind of an object. Runs until
    /// it is dropped.
    pub(crate) async fn follow_kinds(&self) {
        self.known.follow_kinds().await;
    }

    /// Returns true if this applier has applied the rendering, and nobody has changed it since.
    pub(crate) fn has_applied(&self, rendering: &Value) -> bool {
        ObjectRef::of(rendering).is_ok_and(|object| self.known.is_current(&object, rendering))
    }

    /// Applies a rendered object, unless it is as rendered. With a `version`, fails with a conflict
    /// if the live object does not have this `resourceVersion`.
    ///
    /// # Errors
    /// - [`Error::OfOthers`] and [`Error::OtherInstallation`]: the object belongs to others
    /// - [`Error::UnknownKind`]: the API server does not know the kind
    /// - [`Error::Conflict`]: another field manager keeps breaking the object
    /// - [`Error::Malformed`] and [`Error::Unsupported`]: the template is wrong
    /// - [`Error::Call`]: the API server denied a request
    pub(crate) async fn apply(
        &self,
        rendering: &Value,
        version: Option<&str>,
    ) -> Result<ApplyOutcome, Error> {
        let object = ObjectRef::of(rendering)?;
        let mut applied = ApplyOutcome::Unchanged;
        // Somebody can change the object before the answer arrives. The next apply is a repair, and
        // repairs are limited.
        while let Some(write) = self.next_write(&object, rendering)? {
            applied = self.apply_once(&object, rendering, version, write).await?;
        }
        Ok(applied)
    }

    async fn apply_once(
        &self,
        object: &ObjectRef,
        rendering: &Value,
        version: Option<&str>,
        write: Write,
    ) -> Result<ApplyOutcome, Error> {
        let live = self.get(object).await?;
        if let Some(live) = &live {
            self.adopt(object, live, rendering, AdoptedFields::OfUpstream)
                .await?;
        }
        let mut guarded = with_live_units(rendering, live.as_ref());
        if let Some(version) = version {
            guarded["metadata"]["resourceVersion"] = version.into();
        }
        let answer = match (self.calls.apply(object, &guarded).await, &live) {
            (Err(error), Some(live)) if is_immutable_change(&error, &live.data, rendering) => {
                if let Some(update) = with_live_selector(&live.data, rendering) {
                    self.calls.check(object, &update).await?;
                }
                info!(%object, "recreating the object, because an immutable field differs");
                self.calls.delete(object, uid(live)).await?;
                self.calls.apply(object, rendering).await?
            }
            // Fields of others can contradict the rendered ones, and an apply does not remove them.
            (Err(error), Some(live))
                if error.is_invalid() && self.calls.check(object, rendering).await.is_ok() =>
            {
                let patch = removal_of_entries(live, rendering)
                    .or_else(|| full_adoption(&live.metadata))
                    .ok_or(error)?;
                info!(%object, "removing the fields of other field managers, because they make the object invalid");
                self.calls.adopt(object, patch).await?;
                self.calls.apply(object, &guarded).await?
            }
            (answer, _) => answer?,
        };
        Ok(self.record_apply(object, rendering, &answer, live.as_ref(), write))
    }

    /// Creates an object if it does not exist. Later, this only applies the metadata, because the
    /// rest belongs to the users. An object of others is used as it is.
    pub(crate) async fn create_once(&self, rendering: &Value) -> Result<ApplyOutcome, Error> {
        let object = ObjectRef::of(rendering)?;
        let metadata = metadata_of(rendering);
        let applied = async {
            let mut applied = ApplyOutcome::Unchanged;
            while let Some(write) = self.next_write(&object, &metadata)? {
                applied = self
                    .create_or_apply(&object, rendering, &metadata, write)
                    .await?;
            }
            Ok(applied)
        };
        match applied.await {
            Err(Error::OfOthers(_) | Error::OtherInstallation { .. }) => {
                Ok(ApplyOutcome::Unchanged)
            }
            applied => applied,
        }
    }

    async fn create_or_apply(
        &self,
        object: &ObjectRef,
        rendering: &Value,
        metadata: &Value,
        write: Write,
    ) -> Result<ApplyOutcome, Error> {
        let live = self.get(object).await?;
        if let Some(live) = &live {
            self.adopt(object, live, metadata, AdoptedFields::None)
                .await?;
        } else {
            let mut rendering = rendering.clone();
            // The apply below adds the owners. The field manager of the creation would keep them
            // forever.
            if let Some(metadata) = rendering["metadata"].as_object_mut() {
                metadata.remove("ownerReferences");
            }
            self.calls.create(object, &rendering).await?;
        }
        let answer = self.calls.apply(object, metadata).await?;
        Ok(self.record_apply(object, metadata, &answer, live.as_ref(), write))
    }

    /// Adopts these fields, and those of a restore. Fails if the object belongs to others.
    async fn adopt(
        &self,
        object: &ObjectRef,
        live: &DynamicObject,
        rendering: &Value,
        fields: AdoptedFields,
    ) -> Result<(), Error> {
        self.require_owner(object, live)?;
        if let Some(patch) =
            adoption_with_copies(&live.metadata, fields, rendering, Mark::MANAGED_BY)
        {
            info!(%object, "adopting the fields of the upstream operator or of a restore");
            self.calls.adopt(object, patch).await?;
        }
        Ok(())
    }

    /// Returns the write that an object needs now. Fails if the write cannot succeed, or if the
    /// repair of a broken object has to wait.
    fn next_write(&self, object: &ObjectRef, rendering: &Value) -> Result<Option<Write>, Error> {
        if self.known.is_current(object, rendering) {
            return Ok(None);
        }
        if self.known.is_unknown_kind(object) {
            return Err(Error::UnknownKind(object.clone()));
        }
        if let Some(KnownObject::OfOthers { owner, .. }) = self.known.get(object) {
            require_operator(object, owner)?;
        }
        let Some(damage) = self.known.find_damage(object, rendering) else {
            return Ok(Some(Write::Rendering));
        };
        let mut repairs = self.repairs.lock();
        let repairs = repairs.entry(object.clone()).or_default();
        match repairs.check_repair(&damage, Instant::now().into_std()) {
            Ok(()) => Ok(Some(Write::Repair(damage))),
            Err(_) if damage.is_harmless => Ok(None),
            Err(FieldManagerConflict { manager, retry_in }) => Err(Error::Conflict {
                object: object.clone(),
                manager,
                retry_in,
            }),
        }
    }

    /// Returns the conflict about a harmless change that another field manager keeps making. It
    /// lasts for the whole backoff after a repair, so that it does not end with each repair. The
    /// object needs another apply after the backoff.
    pub(crate) fn harmless_conflict(&self, object: &ObjectRef) -> Option<FieldManagerConflict> {
        let repairs = self.repairs.lock();
        let delayed = repairs.get(object)?.delayed(Instant::now().into_std());
        let harmless = delayed.filter(|(damage, _)| damage.is_harmless);
        harmless
            .map(|(_, conflict)| conflict)
            .min_by_key(|conflict| conflict.retry_in)
    }

    fn record_apply(
        &self,
        object: &ObjectRef,
        rendering: &Value,
        answer: &DynamicObject,
        live: Option<&DynamicObject>,
        write: Write,
    ) -> ApplyOutcome {
        self.known.record_apply(object, rendering, answer);
        let applied = match (write, live) {
            (Write::Rendering, None) => ApplyOutcome::Created,
            (Write::Rendering, Some(_)) => ApplyOutcome::Applied,
            (Write::Repair(damage), _) => {
                let manager = live.and_then(|live| last_other_manager(&live.metadata));
                let mut repairs = self.repairs.lock();
                let repairs = repairs.entry(object.clone()).or_default();
                repairs.record_repair(&damage, manager.clone(), Instant::now().into_std());
                ApplyOutcome::Repaired(match live {
                    Some(_) => RepairReason::Changed(manager),
                    None => RepairReason::Deleted,
                })
            }
        };
        debug!(%object, ?applied, "applied");
        applied
    }

    /// Returns the owner of a live object. Remembers an owner other than the operator until the
    /// object changes.
    fn owner_of(&self, object: &ObjectRef, live: &DynamicObject) -> ObjectOwner {
        let owner = self.installation.lock().owner_of(live);
        if owner != ObjectOwner::Operator {
            let subscription = self.known.record_of_others(object, owner.clone(), live);
            if let Some(subscription) = subscription {
                let before = self.of_others.lock().insert(object.clone(), subscription);
                drop(before);
            }
        }
        owner
    }

    pub(super) fn require_owner(
        &self,
        object: &ObjectRef,
        live: &DynamicObject,
    ) -> Result<(), Error> {
        require_operator(object, self.owner_of(object, live))
    }

    /// Returns an error that names the other installation, if the object belongs to one.
    pub(crate) async fn other_installation(
        &self,
        object: &ObjectRef,
    ) -> Result<Option<Error>, Error> {
        let owner = if let Some(KnownObject::OfOthers { owner, .. }) = self.known.get(object) {
            Some(owner)
        } else {
            let live = self.find(object).await?;
            live.map(|live| self.owner_of(object, &live))
        };
        let other = owner.filter(|owner| matches!(owner, ObjectOwner::OtherInstallation(_)));
        Ok(other.and_then(|owner| require_operator(object, owner).err()))
    }

    /// Deletes an object if it exists and belongs to the operator. Returns whether it did.
    pub(crate) async fn remove(&self, object: &ObjectRef) -> Result<bool, Error> {
        if let Some(KnownObject::Absent | KnownObject::OfOthers { .. }) = self.known.get(object) {
            return Ok(false);
        }
        let Some(live) = self.find(object).await? else {
            self.known.record_absent(object);
            return Ok(false);
        };
        if self.owner_of(object, &live) != ObjectOwner::Operator {
            return Ok(false);
        }
        let is_terminating = live.metadata.deletion_timestamp.is_some();
        if !is_terminating && self.calls.delete(object, uid(&live)).await? == Deletion::Finished {
            self.known.record_deletion(object, uid(&live));
            debug!(%object, "deleted");
        } else {
            self.known.forget(object);
        }
        Ok(true)
    }

    /// Reads an object. `None` if it does not exist or belongs to others.
    pub(crate) async fn get_managed(&self, object: &ObjectRef) -> Result<Option<Value>, Error> {
        if let Some(KnownObject::OfOthers { .. }) = self.known.get(object) {
            return Ok(None);
        }
        let live = self.find(object).await?;
        let installation = self.installation.lock();
        let managed = live.filter(|live| installation.owner_of(live) == ObjectOwner::Operator);
        Ok(managed.and_then(|live| serde_json::to_value(live).ok()))
    }

    /// Reads an object. Returns `None` if the object or its kind does not exist.
    async fn find(&self, object: &ObjectRef) -> Result<Option<DynamicObject>, Error> {
        match self.calls.get(object).await {
            Err(Error::UnknownKind(_)) => Ok(None),
            found => found,
        }
    }

    /// Reads an object that the operator wants to write.
    pub(super) async fn get(&self, object: &ObjectRef) -> Result<Option<DynamicObject>, Error> {
        match self.calls.get(object).await {
            Err(Error::UnknownKind(_)) if !self.known.is_unknown_kind_confirmed(object).await => {
                // Another API server knows the kind already, so the next attempt succeeds.
                Err(CallError::conflict("read", object).into())
            }
            found => found,
        }
    }
}

/// Returns the metadata of a rendered object, without its content.
pub(super) fn metadata_of(rendering: &Value) -> Value {
    json!({
        "apiVersion": rendering["apiVersion"],
        "kind": rendering["kind"],
        "metadata": rendering["metadata"],
    })
}

fn uid(live: &DynamicObject) -> &str {
    live.metadata.uid.as_deref().unwrap_or_default()
}

/// Fails if the object does not belong to the operator.
fn require_operator(object: &ObjectRef, owner: ObjectOwner) -> Result<(), Error> {
    match owner {
        ObjectOwner::Operator => Ok(()),
        ObjectOwner::Others => Err(Error::OfOthers(object.clone())),
        ObjectOwner::OtherInstallation(namespace) => Err(Error::OtherInstallation {
            object: object.clone(),
            namespace,
        }),
    }
}
