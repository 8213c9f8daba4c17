//! The CEL match conditions of the webhooks.
//!
//! If an expression fails, the API server denies the request. So each expression has a value for
//! CREATE, UPDATE and DELETE, where `object` is null. In CEL, `&&` and `||` have a value if one
//! side decides the result, even if the other side fails.

use serde::Serialize;

use crate::api::DEFAULT_CONFIG_NAME;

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

/// Returns the conditions of the entry that denies a request after a failed call, and those of the
/// entry for the update that turns the webhook off. Each request of [`custom_resources`] meets the
/// conditions of exactly one of them.
pub(super) fn around_turning_off(namespace: &str) -> [Vec<MatchCondition>; 2] {
    let is_on = |object: &str| {
        format!(
            "has({object}.spec) && has({object}.spec.enableOperatorWebhook) && \
             {object}.spec.enableOperatorWebhook == true"
        )
    };
    // Another config turns nothing off, so its owner must not avoid a review with this field.
    let turns_off = format!(
        "request.operation == 'UPDATE' && request.resource.resource == 'sriovoperatorconfigs' && \
         request.namespace == '{namespace}' && request.name == '{DEFAULT_CONFIG_NAME}' && \
         {} && !({})",
        is_on("oldObject"),
        is_on("object"),
    );
    [
        ("leaves-webhook-on", format!("!({turns_off})")),
        ("turns-webhook-off", turns_off),
    ]
    .map(|(name, expression)| {
        let mut conditions = custom_resources();
        conditions.push(MatchCondition { name, expression });
        conditions
    })
}
