//! Decides if the operator webhook sets the defaults of the files, and denies invalid objects.

use serde_json::Value;

use crate::base::text::ShortList;

/// The state of the operator webhook while the files are applied.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OperatorWebhook {
    pub(super) is_on: bool,
    /// True if the files turn the webhook on or off. The operator does that a moment later, so an
    /// object can meet either state.
    pub(super) is_toggled: bool,
}

impl OperatorWebhook {
    /// Compares the stored config with that after the files. If the cluster is not known to lack
    /// its config, the files describe it, and without any config the webhook counts as on.
    pub(super) fn new(stored: Option<&Value>, applied: Option<&Value>, knows_config: bool) -> Self {
        let is_enabled = |config: &Value| {
            config["spec"]["enableOperatorWebhook"] == true
                && config["metadata"]["deletionTimestamp"].is_null()
        };
        let before = stored.map(is_enabled).or(knows_config.then_some(false));
        let after = applied.map(is_enabled);
        let is_on = before.or(after).unwrap_or(true);
        Self {
            is_on,
            is_toggled: after.is_some_and(|after| after != is_on),
        }
    }

    /// Returns the warning about an object that only the webhook would deny.
    pub(super) fn gap(self) -> Option<&'static str> {
        if self.is_toggled {
            Some(
                "the files change enableOperatorWebhook, so the cluster may store this invalid object",
            )
        } else if self.is_on {
            None
        } else {
            Some("the operator webhook is off, so nothing stops this invalid object")
        }
    }
}

/// Returns the warning about the policies whose defaults depend on the moment of a toggle.
pub(crate) fn toggle_warning(policies: &[Value]) -> Option<String> {
    let names = policies
        .iter()
        .filter_map(|it| it["metadata"]["name"].as_str());
    let names: ShortList = names.collect();
    (!names.is_empty()).then(|| {
        format!(
            "the files change enableOperatorWebhook, so these policies may or may not get the \
             defaults of priority and isRdma: {}. Set both fields, or apply the config first",
            names.join(", ")
        )
    })
}
