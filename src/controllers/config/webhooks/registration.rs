//! The CA bundle and the failure policy of a webhook configuration. Pure.
//!
//! `caBundle` contains the CAs of the issuer, and every CA that was published before and has not
//! expired. An earlier CA is removed when the certificate of the new issuer has been in use for the
//! settle time, because no replica needs it any more.
//!
//! If cert-manager or OpenShift's service CA writes `caBundle`, the operator keeps its own bundle
//! until the other one is there. Until a call succeeds, the API server ignores the webhook.

use jiff::Timestamp;

use super::super::certificates::CaBundle;
use crate::{
    certs::{
        bundle::Bundle, ca::CA_NAME, certificate::Certificate, key::CertificateWithKey,
        names::TlsEndpoint, published::WebhookConfiguration,
    },
    k8s::apply::LiveWebhookConfiguration,
    rules::render::{Component, WebhookRegistration},
    settings::FailurePolicy,
};

/// A webhook with its live configurations and the certificate that its backend serves.
pub(super) struct DeployedWebhook<'a> {
    pub(super) component: Component,
    pub(super) endpoint: &'a TlsEndpoint,
    pub(super) ca_bundle: &'a CaBundle,
    pub(super) live: Vec<(WebhookConfiguration, Option<&'a LiveWebhookConfiguration>)>,
    /// The bundles of the entries of the live configurations.
    pub(super) live_bundles: Vec<Bundle>,
    pub(super) certificate: Option<CertificateWithKey>,
    pub(super) now: Timestamp,
}

impl<'a> DeployedWebhook<'a> {
    /// The configurations that exist.
    pub(super) fn registered(
        &self,
    ) -> impl Iterator<Item = (WebhookConfiguration, &'a LiveWebhookConfiguration)> {
        let live = self.live.iter();
        live.filter_map(|(configuration, live)| Some((*configuration, (*live)?)))
    }

    /// The configurations that do not exist.
    pub(super) fn missing(&self) -> Vec<WebhookConfiguration> {
        let missing = self.live.iter().filter(|(_, live)| live.is_none());
        missing.map(|(configuration, _)| *configuration).collect()
    }

    /// Returns the CAs that the operator or an earlier issuer has published. Another issuer removes
    /// its CAs itself, so in that case only those of the operator count.
    pub(super) fn published_cas(&self) -> Bundle {
        let mut published = Bundle::default();
        for (_, live) in self.registered() {
            let bundle = live.bundle();
            let is_earlier = |ca: &&Certificate| match self.ca_bundle {
                CaBundle::Own(_) => true,
                // The operator also publishes the CA of cert-manager, if cert-manager has written a
                // Secret too early.
                CaBundle::Others(issuer) if live.is_own => !issuer.has_certificate(ca),
                CaBundle::Others(_) => ca.common_name() == CA_NAME,
            };
            published.extend(bundle.certificates().iter().filter(is_earlier).cloned());
        }
        published
    }

    /// Returns the `published` CAs that are not those of the issuer.
    pub(super) fn inherited_cas(&self, published: &Bundle) -> Bundle {
        match self.ca_bundle {
            CaBundle::Own(bundle) => published.without(bundle).unexpired(self.now),
            // The CA injector can write a removed CA again from its cache, also into one entry.
            CaBundle::Others(_) => {
                let live = self.live_bundles.iter().flat_map(Bundle::certificates);
                let own = live.filter(|ca| ca.common_name() == CA_NAME);
                published
                    .certificates()
                    .iter()
                    .chain(own)
                    .cloned()
                    .collect()
            }
        }
    }

    /// Checks that the backend serves a certificate of the issuer, which does not need the
    /// `inherited` CAs.
    pub(super) fn check_certificate(&self, inherited: &Bundle) -> Result<(), String> {
        let is_valid = match self.ca_bundle {
            CaBundle::Own(bundle) => self.is_verified_by(Some(bundle)),
            CaBundle::Others(_) if self.registered().next().is_none() => self.is_verified_by(None),
            CaBundle::Others(_) => self.is_accepted_without(inherited),
        };
        let secret = &self.endpoint.secret;
        if is_valid {
            return Ok(());
        }
        Err(format!(
            "a serving certificate in Secret {secret} that its CA bundle verifies"
        ))
    }

    /// Returns whether the API server accepts the certificate with every live configuration.
    pub(super) fn is_accepted(&self) -> bool {
        self.is_accepted_without(&Bundle::default())
    }

    /// Like [`Self::is_accepted`], as if no bundle contained these CAs.
    fn is_accepted_without(&self, cas: &Bundle) -> bool {
        let mut bundles = self.live_bundles.iter();
        self.registered().all(|(_, live)| live.ca_bundle.is_some())
            && bundles.all(|bundle| self.is_verified_by(Some(&bundle.without(cas))))
    }

    fn is_verified_by(&self, bundle: Option<&Bundle>) -> bool {
        self.certificate.as_ref().is_some_and(|certificate| {
            let verified = certificate.verify(&self.endpoint.service, bundle, self.now);
            verified.is_ok()
        })
    }

    /// Returns the bundle for a call of the operator. `None` if another issuer has not written one.
    pub(super) fn bundle_for_calls(&self) -> Option<Bundle> {
        let bundle = match self.ca_bundle {
            CaBundle::Own(bundle) => bundle.clone(),
            CaBundle::Others(_) => self.registered().next()?.1.bundle(),
        };
        Some(bundle).filter(|bundle| !bundle.is_empty())
    }

    /// Returns how a configuration is registered. `is_working` is true if the webhook answers with
    /// an accepted certificate.
    pub(super) fn registration(
        &self,
        live: Option<&LiveWebhookConfiguration>,
        inherited: &Bundle,
        is_working: bool,
    ) -> WebhookRegistration {
        if let CaBundle::Own(bundle) = self.ca_bundle {
            let mut published = inherited.clone();
            published.extend(bundle.certificates().iter().cloned());
            return WebhookRegistration {
                ca_bundle: Some(published.to_pem()),
                failure_policy: None,
            };
        }
        match live.filter(|live| !live.bundle().is_empty()) {
            // Keep the bundle of the previous certificate mode. Without it, calls fail until the
            // new issuer writes another one.
            Some(live) if live.is_own => WebhookRegistration {
                ca_bundle: Some(live.bundle().to_pem()),
                failure_policy: None,
            },
            Some(live) if is_working || !live.ignores_failures => WebhookRegistration::default(),
            _ => WebhookRegistration {
                ca_bundle: None,
                failure_policy: Some(FailurePolicy::Ignore),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::certificates::{
        ca, endpoints, now, outlasting_certificate, serving_certificate,
    };

    fn bundle<'a>(cas: impl IntoIterator<Item = &'a CertificateWithKey>) -> Bundle {
        cas.into_iter().map(|ca| ca.certificate().clone()).collect()
    }

    fn live(bundle: &Bundle, is_own: bool, ignores_failures: bool) -> LiveWebhookConfiguration {
        LiveWebhookConfiguration {
            ca_bundle: (!bundle.is_empty()).then(|| bundle.to_pem().into_bytes()),
            is_own,
            version: "1".into(),
            ignores_failures,
            asks_service_ca: false,
        }
    }

    fn webhook<'a>(
        endpoint: &'a TlsEndpoint,
        ca_bundle: &'a CaBundle,
        issuer: &CertificateWithKey,
        live: Option<&'a LiveWebhookConfiguration>,
    ) -> DeployedWebhook<'a> {
        DeployedWebhook {
            component: Component::OperatorWebhook,
            endpoint,
            ca_bundle,
            live: vec![(WebhookConfiguration::OperatorValidating, live)],
            live_bundles: live.iter().map(|live| live.bundle()).collect(),
            certificate: Some(serving_certificate(issuer)),
            now: now(),
        }
    }

    #[test]
    fn the_cas_of_an_earlier_issuer_stay_published_until_its_certificate_is_replaced() {
        let old = ca();
        let new = ca();
        let untrusted_ca = ca();
        let endpoint = &endpoints()[0];
        let own = CaBundle::Own(bundle([&new]));
        let before = live(&bundle([&old]), false, false);
        let view = webhook(endpoint, &own, &old, Some(&before));
        let published = view.published_cas();
        let inherited = view.inherited_cas(&published);
        assert_eq!(inherited, bundle([&old]));
        assert!(
            view.check_certificate(&inherited).is_err(),
            "the old certificate is in use"
        );
        // Somebody adds a CA, and the new certificate is in use.
        let changed = live(&bundle([&old, &new, &untrusted_ca]), false, false);
        let view = webhook(endpoint, &own, &new, Some(&changed));
        assert_eq!(view.inherited_cas(&published), inherited);
        assert_eq!(view.check_certificate(&inherited), Ok(()));
        assert!(view.is_accepted());
        let registration = view.registration(Some(&changed), &inherited, true);
        assert_eq!(
            registration.ca_bundle,
            Some(bundle([&old, &new]).to_pem()),
            "the untrusted CA is removed"
        );
    }

    #[test]
    fn the_operator_keeps_its_bundle_until_another_issuer_has_written_one() {
        let own = ca();
        let other = ca();
        let endpoint = &endpoints()[0];
        let others = CaBundle::Others(Bundle::default());
        let before = live(&bundle([&own]), true, false);
        let view = webhook(endpoint, &others, &own, Some(&before));
        let published = view.published_cas();
        assert_eq!(published, bundle([&own]));
        assert!(view.check_certificate(&published).is_err());
        let kept = view.registration(Some(&before), &published, false);
        assert_eq!(kept.ca_bundle, Some(bundle([&own]).to_pem()));
        // The other issuer adds its CA.
        let after = live(&bundle([&own, &other]), false, false);
        let view = webhook(endpoint, &others, &other, Some(&after));
        assert_eq!(view.check_certificate(&published), Ok(()));
        let given_up = view.registration(Some(&after), &published, true);
        assert_eq!(given_up, WebhookRegistration::default());
    }

    #[test]
    fn the_ca_of_the_new_issuer_counts_although_the_operator_has_published_it() {
        let own = ca();
        let provided = ca();
        let other = ca();
        let endpoint = &endpoints()[0];
        let before = live(&bundle([&provided, &own, &other]), true, false);
        let others = CaBundle::Others(bundle([&other]));
        let view = webhook(endpoint, &others, &other, Some(&before));
        let published = view.published_cas();
        assert_eq!(published, bundle([&provided, &own]));
        assert_eq!(view.check_certificate(&published), Ok(()));
    }

    #[test]
    fn the_bundle_of_each_entry_must_verify_the_certificate() {
        let own = ca();
        let (issuer, certificate) = outlasting_certificate();
        let endpoint = &endpoints()[0];
        let others = CaBundle::Others(issuer.clone());
        let main = live(&issuer, false, false);
        let mut view = webhook(endpoint, &others, &own, Some(&main));
        view.certificate = Some(certificate);
        assert_eq!(view.check_certificate(&Bundle::default()), Ok(()));
        view.live_bundles.push(bundle([&own]));
        assert!(view.check_certificate(&Bundle::default()).is_err());
        assert_eq!(view.inherited_cas(&Bundle::default()), bundle([&own]));
        let registration = view.registration(Some(&main), &Bundle::default(), false);
        assert_eq!(registration, WebhookRegistration::default());
    }

    #[test]
    fn failures_are_ignored_until_the_bundle_of_another_issuer_works() {
        let right = ca();
        let wrong = ca();
        let endpoint = &endpoints()[0];
        let right = bundle([&right]);
        let wrong = bundle([&wrong]);
        let none = Bundle::default();
        let others = CaBundle::Others(Bundle::default());
        for (registered, is_working, ignored) in [
            (None, false, true),
            (Some(live(&none, false, true)), false, true),
            (Some(live(&wrong, false, true)), false, true),
            (Some(live(&right, false, true)), true, false),
            (Some(live(&right, false, false)), true, false),
            // Somebody has emptied it.
            (Some(live(&none, false, false)), false, true),
            // The issuer writes a new bundle before the certificate.
            (Some(live(&wrong, false, false)), false, false),
        ] {
            let view = webhook(endpoint, &others, &ca(), registered.as_ref());
            let registration = view.registration(registered.as_ref(), &none, is_working);
            assert_eq!(
                registration,
                WebhookRegistration {
                    ca_bundle: None,
                    failure_policy: ignored.then_some(FailurePolicy::Ignore),
                }
            );
        }
    }
}
