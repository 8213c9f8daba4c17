//! Tells the election if this replica could repair certificates that the leader cannot.
//!
//! A new replica is ready only with working certificates, and only the leader issues them or
//! publishes their CA. So a rollout that repairs the certificate settings needs the Lease first.

use kube::Resource;

use super::readiness::{Readiness, ServedWebhook};
use crate::{
    base::time,
    certs::{
        names::TlsEndpoint,
        secrets::prospect::{Prospect, WebhookSecret},
    },
    k8s::lease::Standing,
    settings::CertificateMode,
};

impl Readiness {
    /// Returns the standing of this replica, or `None` if each enabled webhook has a usable
    /// certificate. Replicas with the same settings have the same rank.
    pub(crate) fn standing(&self, mode: &CertificateMode) -> Option<Standing> {
        let is_broken = |it: &ServedWebhook| self.certificates.is_broken(&it.endpoint.service);
        let (broken, working): (Vec<_>, Vec<_>) =
            self.enabled().into_iter().partition(|it| is_broken(it));
        if broken.is_empty() || !self.certificates.is_filled() {
            return None;
        }
        let caches = &self.stores.caches;
        let owner = caches.config().current()?.controller_owner_ref(&())?;
        let prospect = |webhook: &ServedWebhook| {
            let TlsEndpoint { service, secret } = &webhook.endpoint;
            let secret = caches.secret(secret).get(caches.namespace(), secret);
            let webhook = WebhookSecret {
                component: webhook.configurations.first()?.component(),
                service,
                secret: secret.as_ref().map(|secret| &secret.body),
            };
            Some(webhook.prospect(mode, &owner, time::now()) as usize)
        };
        let repairable: usize = broken.into_iter().filter_map(prospect).sum();
        Some(Standing {
            rank: working.len() * Prospect::Certain as usize + repairable,
            can_repair: repairable > 0,
        })
    }
}
