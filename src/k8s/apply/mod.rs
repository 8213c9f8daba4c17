//! Applies objects with server-side apply, and repairs what others change. It does not know what
//! the objects mean.
//!
//! ```text
//! apply(rendering): same rendering as before, and the caches still show the operator's last apply -> nothing to do
//!                   otherwise: read -> check the owner -> adopt the fields of the upstream operator -> apply
//! ```
//!
//! [`Applier`] sends the requests, `known` compares their results with the caches in `live`, and
//! `ownership` decides which objects the operator can change. `damage` tells the changes of others
//! apart, and `copies` adopts the objects from a backup. `preview` computes what the applier would
//! change, with read requests only.

mod applier;
mod calls;
mod copies;
mod damage;
mod defaults;
mod error;
mod field_set;
mod immutable;
mod kinds;
mod known;
mod live;
mod merge;
mod object;
mod ownership;
mod preview;
mod repairs;
pub(crate) mod teardown;
#[cfg(test)]
mod tests;
mod units;
mod webhook_configuration;

pub(crate) use applier::{Applier, ApplyOutcome, RepairReason};
pub(crate) use copies::{Mark, adoption_with_copies};
pub(crate) use error::Error;
pub(crate) use field_set::union;
pub use kinds::{Kind, KindWatch};
pub(crate) use live::LiveObject;
pub(crate) use merge::apply_fields;
pub(crate) use object::{ObjectRef, UnmanagedKind};
pub use ownership::AdoptedFields;
pub(crate) use ownership::{is_controlled_by, is_created, is_managed};
pub use preview::Preview;
pub(crate) use repairs::{FieldManagerConflict, Repairs};
pub(crate) use webhook_configuration::LiveWebhookConfiguration;

use kube::api::{PatchParams, PostParams};

use crate::api::{FIELD_MANAGER, annotations::INSTALLATION_ANNOTATION};

/// The field manager of objects that belong to the users after their creation.
const INITIAL_FIELD_MANAGER: &str = "sriov-operator-defaults";

/// The parameters of the operator's patches, apart from server-side apply.
pub fn patch_params() -> PatchParams {
    PatchParams {
        field_manager: Some(FIELD_MANAGER.into()),
        ..PatchParams::default()
    }
}

/// The parameters for the creation of an object.
pub(crate) fn post_params() -> PostParams {
    PostParams {
        field_manager: Some(FIELD_MANAGER.into()),
        ..PostParams::default()
    }
}
