//! The CEL match conditions of the webhooks.
//!
//! If an expression fails, the API server denies the request. So each expression has a value for
//! CREATE, UPDATE and DELETE, where `object` is null. In CEL, `&&` and `||` have a value if one
//! side decides the result, even if the other side fails.

use serde::Serialize;

/// A condition. The API server calls the webhook only for requests that meet all conditions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct MatchCondition {
    /// Unique within the webhook, and stable.
    pub(crate) name: &'static str,
    pub(crate) expression: String,
}

/// Returns the conditions of the webhooks for custom resources. They look at the object, and not at
/// the user.
///
/// Deletions and changes of finalizers, labels and status do not call the webhook, so that they
/// work without a webhook server.
pub(super) fn custom_resources() -> Vec<MatchCondition> {
    vec![
        MatchCondition {
            name: "not-under-deletion",
            // A server-side apply can create an object with a deletion time, which the webhook
            // denies. In an update, it can send an invalid time that the API server drops later. So
            // only the stored object counts.
            expression: "request.operation == 'CREATE' || \
                         (request.operation != 'DELETE' && !has(oldObject.metadata.deletionTimestamp))"
                .to_owned(),
        },
        MatchCondition {
            name: "spec-changed",
            expression:
                "request.operation != 'UPDATE' || has(object.spec) != has(oldObject.spec) || \
                         (has(object.spec) && object.spec != oldObject.spec)"
                    .to_owned(),
        },
    ]
}
