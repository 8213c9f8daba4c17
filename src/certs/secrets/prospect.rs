//! Predicts if a leader with these settings gives a webhook a working certificate. Pure.

use jiff::Timestamp;
use k8s_openapi::{api::core::v1::Secret, apimachinery::pkg::apis::meta::v1::OwnerReference};

use super::object::{cas_of_cert_manager, is_of_cert_manager, is_owned_by};
use crate::{
    certs::{bundle::Bundle, key::CertificateWithKey, names::ServiceName},
    rules::render::Component,
    settings::CertificateMode,
};

/// The chance that a leader makes a webhook work without the help of a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Prospect {
    None = 0,
    /// The leader asks another issuer, which may not run.
    Uncertain = 1,
    /// The leader issues the certificate, or publishes its CA.
    Certain = 2,
}

/// A webhook with its live Secret.
pub(crate) struct WebhookSecret<'a> {
    pub(crate) component: Component,
    pub(crate) service: &'a ServiceName,
    pub(crate) secret: Option<&'a Secret>,
}

impl WebhookSecret<'_> {
    /// Returns what a leader in this mode can do for the webhook. `owner` is the config.
    pub(crate) fn prospect(
        &self,
        mode: &CertificateMode,
        owner: &OwnerReference,
        now: Timestamp,
    ) -> Prospect {
        let Self {
            service, secret, ..
        } = *self;
        let may_write = secret.is_none_or(|it| is_owned_by(it, owner) && !is_of_cert_manager(it));
        let has_ca = || secret.is_some_and(|it| !cas_of_cert_manager(it, service, now).is_empty());
        let is_certain = match mode {
            CertificateMode::ServiceCa if may_write => return Prospect::Uncertain,
            // Only the CA injector adds a CA to a bundle that is not empty.
            CertificateMode::CertManager if has_ca() => return Prospect::Uncertain,
            CertificateMode::ServiceCa | CertificateMode::CertManager => false,
            CertificateMode::SelfSigned => may_write || has_ca(),
            CertificateMode::Provided(bundles) => {
                let pem = match self.component {
                    Component::Injector => &bundles.injector,
                    _ => &bundles.operator,
                };
                let bundle = Bundle::from_live(pem.as_bytes());
                CertificateWithKey::from_secret(secret.and_then(|it| it.data.as_ref()))
                    .is_ok_and(|it| it.verify(service, Some(&bundle), now).is_ok())
            }
        };
        if is_certain {
            Prospect::Certain
        } else {
            Prospect::None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        api::annotations::CERT_MANAGER_CERTIFICATE,
        base::time::after,
        certs::secrets::object::serving_secret,
        settings::certificates::ProvidedBundles,
        testing::certificates::{HOUR, ca, now, operator_service, outlasting_certificate},
    };

    #[test]
    fn a_leader_repairs_only_what_it_may_write_or_can_verify() {
        use Prospect::{Certain, None as No, Uncertain};
        let owner = OwnerReference::default();
        let (issuer, certificate) = outlasting_certificate();
        let provided = |pem: String| {
            CertificateMode::Provided(ProvidedBundles {
                operator: pem,
                injector: String::new(),
            })
        };
        let modes = [
            CertificateMode::SelfSigned,
            CertificateMode::CertManager,
            CertificateMode::ServiceCa,
            provided(issuer.to_pem()),
            provided(ca().certificate().to_pem()),
        ];
        let own = serving_secret("a", "sriov", &owner, [].into());
        let of_user = Secret {
            data: Some(certificate.to_secret(&issuer)),
            ..Secret::default()
        };
        let mut of_cert_manager = of_user.clone();
        of_cert_manager.metadata.annotations =
            Some([(CERT_MANAGER_CERTIFICATE.to_owned(), "a".to_owned())].into());
        let after_ca = after(now(), 20 * HOUR);
        for (secret, now, expected) in [
            (None, now(), [Certain, No, Uncertain, No, No]),
            (Some(&own), now(), [Certain, No, Uncertain, No, No]),
            (Some(&of_user), now(), [No, No, No, Certain, No]),
            (
                Some(&of_cert_manager),
                now(),
                [Certain, Uncertain, No, Certain, No],
            ),
            (Some(&of_cert_manager), after_ca, [No; 5]),
        ] {
            let webhook = WebhookSecret {
                component: Component::OperatorWebhook,
                service: &operator_service(),
                secret,
            };
            let found = modes.each_ref().map(|it| webhook.prospect(it, &owner, now));
            assert_eq!(found, expected);
        }
    }
}
