//! The names with which a dry run tests if the API server reaches a webhook.
//!
//! The usual entries of a webhook configuration cannot show this, because the operator may create
//! neither pods nor policies, and because `failurePolicy: Ignore` hides errors. So each
//! configuration has a test entry that matches only a dry run that adds [`LABEL`] to the config.

use serde_json::Value;

pub(crate) use super::labels::WEBHOOK_TEST_LABEL as LABEL;

/// The beginning of the name of each test entry.
pub(crate) const ENTRY_PREFIX: &str = "dry-run.";
/// The warning with which a webhook answers. A dry run also succeeds if no webhook is called.
pub(crate) const ANSWER: &str = "the API server has reached the webhook";

/// Returns true if an entry of a webhook configuration is a test entry.
pub(crate) fn is_test_entry(entry: &Value) -> bool {
    entry["name"]
        .as_str()
        .is_some_and(|name| name.starts_with(ENTRY_PREFIX))
}

/// Returns true if the list `webhooks` of a webhook configuration has a test entry.
pub(crate) fn has_test_entry(entries: &Value) -> bool {
    entries.as_array().into_iter().flatten().any(is_test_entry)
}
