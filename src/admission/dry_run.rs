//! Answers the dry runs that test if the API server reaches a webhook.

use super::{decision::Decision, review::AdmissionRequest};
use crate::{
    api::dry_run::{ANSWER, LABEL},
    base::json_scan::member,
};

/// Returns the answer to a test, and `None` for each other request. A request that stores an
/// object or changes a spec is no test, so the label lets nobody skip the validation.
pub(super) fn answer(request: &AdmissionRequest<'_>) -> Option<Decision> {
    if !request.dry_run || request.kind != "SriovOperatorConfig" {
        return None;
    }
    let object = request.object?;
    let labels = member(object.metadata?, "labels")?;
    if member(labels, LABEL).is_none() || object.spec != request.old_object?.spec {
        return None;
    }
    Some(Decision::allow_with(None, vec![ANSWER.to_owned()]))
}
