//! The changes to a webhook that are possible now, so that no call fails. The component reconcile
//! reads them.

use std::{collections::BTreeMap, time::Duration};

use super::next_step::NextStep;
use crate::{
    certs::published::WebhookConfiguration,
    k8s::apply::{Kind, ObjectRef},
    rules::render::WebhookRegistration,
};

/// The delay between two calls through the Service, and between two checks if this process is
/// ready.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// The changes to the webhook of a component that are possible now.
#[derive(Debug, Default)]
pub(crate) struct WebhookPlan {
    pub(super) registrations: BTreeMap<WebhookConfiguration, WebhookRegistration>,
    /// The versions of the live configurations from which a registration has copied its bundle.
    pub(super) copied_versions: BTreeMap<WebhookConfiguration, String>,
    /// The configurations that cannot be created yet.
    pub(super) unregistered: Vec<WebhookConfiguration>,
    pub(super) step: BackendStep,
    /// True while a call can still reach a server of the upstream operator.
    pub(crate) can_reach_upstream: bool,
    /// The last segment of the private path. `None` while the plain path must stay.
    pub(crate) private_segment: Option<String>,
    /// The problem of the webhook, for the condition `Ready`.
    pub(crate) waiting_for: Option<String>,
    /// True if the webhook only waits, as planned, until every API server knows its CA bundle.
    pub(crate) is_settling: bool,
    /// The delay before the next plan, even if nothing changes.
    pub(crate) requeue_after: Option<Duration>,
    /// A warning if the operator could not call the webhook and registers it anyway.
    pub(crate) unreachable: Option<String>,
    /// The error of a patch of the bundles that another issuer writes, for the condition
    /// `Degraded`.
    pub(crate) bundle_error: Option<String>,
}

/// The step of a change to another backend.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum BackendStep {
    /// The old backend answers, and the new one has no certificate. No object changes.
    Blocked,
    /// The old backend answers. All objects except the Service change.
    Preparing,
    /// The Service leads to the new backend. The old backend answers the last calls.
    Moved,
    /// Only the wanted backend answers.
    #[default]
    Done,
}

impl WebhookPlan {
    /// Returns how a configuration can be registered.
    pub(crate) fn registration(&self, configuration: WebhookConfiguration) -> WebhookRegistration {
        let registration = self.registrations.get(&configuration);
        registration.cloned().unwrap_or_default()
    }

    /// Returns whether an object can be applied now. If not, the live object stays as it is.
    pub(crate) fn can_apply(&self, object: &ObjectRef) -> bool {
        match self.step {
            BackendStep::Blocked => false,
            BackendStep::Preparing if *object.kind == Kind::SERVICE => false,
            _ => find_configuration(object).is_none_or(|found| !self.unregistered.contains(&found)),
        }
    }

    /// Returns the only `resourceVersion` to which an object may be applied. A copy of an older
    /// bundle would replace the bundle that the new issuer has written in the meantime.
    pub(crate) fn required_version(&self, object: &ObjectRef) -> Option<&str> {
        let version = self.copied_versions.get(&find_configuration(object)?);
        version.map(String::as_str)
    }

    /// Returns whether the objects that the component no longer has can be deleted.
    pub(crate) fn can_delete_old_objects(&self) -> bool {
        self.step == BackendStep::Done
    }

    /// Sets which objects can change during a step, and what the webhook waits for.
    pub(super) fn follow(&mut self, next: NextStep<'_>, has_own_bundle: bool) {
        use BackendStep::{Blocked, Done, Moved, Preparing};
        let (step, missing, delay) = match next {
            NextStep::Block(missing) => (Blocked, Some(missing), None),
            NextStep::WaitForCertificate(missing) => (Preparing, Some(missing), None),
            NextStep::WaitForBundle(rest) => {
                // The bundle of another issuer may never come.
                let has_end = rest.is_some() || has_own_bundle;
                self.is_settling = has_end && self.waiting_for.is_none();
                let missing = "every API server to know the CA bundle of the new backend";
                (Preparing, Some(missing), rest)
            }
            NextStep::WaitForBackend(missing) => (Preparing, Some(missing), Some(RETRY_INTERVAL)),
            NextStep::MoveService | NextStep::RemoveOldCas => (Moved, None, None),
            NextStep::KeepOldCas(rest) => (Moved, None, rest),
            NextStep::KeepOldBackend(rest) => (Moved, None, Some(rest)),
            NextStep::Done => (Done, None, None),
        };
        self.step = step;
        if let Some(missing) = missing {
            self.wait_for(format!(
                "{missing}, before the webhook changes to the new backend"
            ));
        }
        if let Some(delay) = delay {
            self.requeue_within(delay);
        }
    }

    pub(super) fn requeue_within(&mut self, delay: Duration) {
        let before = self.requeue_after.unwrap_or(delay);
        self.requeue_after = Some(before.min(delay));
    }

    pub(super) fn wait_for(&mut self, missing: impl Into<String>) {
        self.waiting_for.get_or_insert_with(|| missing.into());
    }
}

pub(super) fn find_configuration(object: &ObjectRef) -> Option<WebhookConfiguration> {
    WebhookConfiguration::ALL
        .into_iter()
        .find(|one| one.name() == object.name && one.kind() == object.kind)
}
