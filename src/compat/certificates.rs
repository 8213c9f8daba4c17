//! The released ways to give one `caBundle` for all entries of a webhook.

use jiff::Timestamp;

use super::top_level::change::ChangeOutcome;
use crate::certs::{
    bundle::Bundle,
    names::ServiceName,
    published::{PublishedWebhooks, WebhookConfiguration},
    serving::{ServingStore, slot::CertificateSlot},
};

#[doc(hidden)]
impl CertificateSlot {
    /// Sets the CAs that every live configuration contains. An empty bundle counts as no bundle.
    pub fn set_live(&mut self, live: Option<Bundle>) {
        self.set_live_bundles(Vec::from_iter(live));
    }

    pub fn recheck(&mut self, now: Timestamp) -> ChangeOutcome {
        ChangeOutcome::from_changed(self.choose_again(now))
    }
}

#[doc(hidden)]
impl ServingStore {
    /// Sets the CAs that every live configuration of `service` contains. `None` means that there is
    /// no configuration, or that one has no `caBundle`.
    pub fn update_live_bundle(&self, service: &ServiceName, live: Option<&Bundle>, now: Timestamp) {
        self.update_live_bundles(service, live.cloned().as_slice(), now);
    }
}

#[doc(hidden)]
impl PublishedWebhooks {
    /// Returns the certificates that the bundles of all these configurations contain. Returns
    /// nothing if none of the configurations exists, or if one has no bundle. Only the main entries
    /// count, so the operator itself uses `bundles`.
    pub fn common_bundle(&self, configurations: &[WebhookConfiguration]) -> Option<Bundle> {
        let mut bundles = configurations
            .iter()
            .filter_map(|configuration| self.get(*configuration))
            .map(|registered| registered.ca_bundle.as_deref().map(Bundle::from_live));
        let first = bundles.next()??;
        bundles.try_fold(first, |common, bundle| Some(common.intersection(&bundle?)))
    }
}
