//! Shows what the applier would change, with read requests only.

use kube::api::DynamicObject;
use serde_json::Value;

use super::{
    AdoptedFields, Applier, Error, ObjectRef, applier::metadata_of, defaults::complete,
    merge::after_apply, units::with_live_units,
};
use crate::base::finalizers::FinalizerChange;

/// An object before and after a change. `None` if it does not exist.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Preview {
    pub before: Option<Value>,
    pub after: Option<Value>,
}

impl Preview {
    /// Returns an object before and after a merge patch.
    pub(crate) fn of_patch(before: Option<Value>, patch: Option<Value>) -> Self {
        let mut after = before.clone();
        if let Some((after, patch)) = after.as_mut().zip(patch) {
            json_patch::merge(after, &patch);
        }
        Self { before, after }
    }

    /// Returns an object before and after the operator changes a finalizer.
    pub(crate) fn of_finalizer(object: &Value, change: FinalizerChange, finalizer: &str) -> Self {
        let mut after = object.clone();
        change.preview(&mut after, finalizer);
        Self {
            before: Some(object.clone()),
            after: Some(after),
        }
    }

    /// Returns an object before and after the operator applies a rendering.
    pub fn of_apply(
        live: Option<&DynamicObject>,
        rendering: &Value,
        adopted: AdoptedFields,
    ) -> Self {
        let stored = |mut object: Value| {
            complete(&mut object);
            object
        };
        match live {
            Some(live) => Self {
                before: serde_json::to_value(live).ok().map(stored),
                after: Some(stored(after_apply(live, rendering, adopted))),
            },
            None => Self {
                before: None,
                after: Some(rendering.clone()),
            },
        }
    }
}

impl Applier {
    /// Returns an object before and after [`Self::apply`].
    ///
    /// # Errors
    /// The same as those of [`Self::apply`], as far as they can be known without a write.
    pub(crate) async fn preview(&self, rendering: &Value) -> Result<Preview, Error> {
        let live = self.read_own(rendering).await?;
        let adopted = AdoptedFields::OfUpstream;
        let rendering = with_live_units(rendering, live.as_ref());
        Ok(Preview::of_apply(live.as_ref(), &rendering, adopted))
    }

    /// Returns an object before and after [`Self::create_once`].
    ///
    /// # Errors
    /// The API server denied the request.
    pub(crate) async fn preview_once(&self, rendering: &Value) -> Result<Preview, Error> {
        let live = match self.read_own(rendering).await {
            Err(Error::OfOthers(_) | Error::OtherInstallation { .. }) => {
                return Ok(Preview::default());
            }
            live => live?,
        };
        let metadata = metadata_of(rendering);
        let applied = if live.is_some() { &metadata } else { rendering };
        let adopted = AdoptedFields::None;
        Ok(Preview::of_apply(live.as_ref(), applied, adopted))
    }

    /// Reads the live version of a rendered object. Fails if the object belongs to others.
    async fn read_own(&self, rendering: &Value) -> Result<Option<DynamicObject>, Error> {
        let object = ObjectRef::of(rendering)?;
        let live = self.get(&object).await?;
        if let Some(live) = &live {
            self.require_owner(&object, live)?;
        }
        Ok(live)
    }

    /// Returns an object before and after [`Self::remove`].
    ///
    /// # Errors
    /// The API server denied the request.
    pub(crate) async fn preview_removal(&self, object: &ObjectRef) -> Result<Preview, Error> {
        Ok(Preview {
            before: self.get_managed(object).await?,
            after: None,
        })
    }
}
