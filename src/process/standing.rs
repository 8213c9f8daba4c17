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
    /// certificate in a Secret that the replica may read.
    pub(crate) fn standing(&self, mode: &CertificateMode) -> Option<Standing> {
        let caches = &self.stores.caches;
        // An upgrade that renames a Secret removes the old name from the Role.
        let is_forbidden = |it: &ServedWebhook| {
            let error = caches.secret(&it.endpoint.secret).health().error();
            error.is_some_and(|error| error.is_forbidden())
        };
        let has_forbidden = self.services.iter().any(is_forbidden);
        let has_fault = |it: &ServedWebhook| {
            self.certificates.is_broken(&it.endpoint.service) || is_forbidden(it)
        };
        let enabled = self.enabled();
        let is_known = self.certificates.is_filled() || has_forbidden;
        if !(is_known && enabled.iter().any(|it| has_fault(it))) {
            return None;
        }
        let owner = caches.config().current()?.controller_owner_ref(&())?;
        let repair = |webhook: &ServedWebhook| {
            // A leader lists all its Secrets before it writes one.
            if has_forbidden {
                return None;
            }
            let TlsEndpoint { service, secret } = &webhook.endpoint;
            let secret = caches.secret(secret).get(caches.namespace(), secret);
            let webhook = WebhookSecret {
                component: webhook.configurations.first()?.component(),
                service,
                secret: secret.as_ref().map(|secret| &secret.body),
            };
            Some(webhook.prospect(mode, &owner, time::now()))
        };
        let fault = |webhook: &ServedWebhook| {
            // A new certificate that the API server rejects is a fault only after some seconds. It
            // must not count as working meanwhile, or it would win the Lease.
            let is_served = self.check_certificate(webhook).is_ok();
            (has_fault(webhook) || !is_served).then(|| WebhookFault {
                repair: repair(webhook).unwrap_or(Prospect::None),
                is_served,
            })
        };
        let faults: Vec<_> = enabled.into_iter().map(fault).collect();
        standing_with(&faults)
    }
}

/// A webhook whose certificate is missing or unusable, or whose Secret is forbidden.
#[derive(Clone, Copy, Debug)]
struct WebhookFault {
    /// What this replica could do for the webhook as the leader.
    repair: Prospect,
    /// True if the replica still answers with a certificate that it has loaded before.
    is_served: bool,
}

/// Returns the standing of a replica that has these faults, with one entry for each enabled
/// webhook. The rank is the sum of the prospects, as the replicas of earlier releases expect.
fn standing_with(webhooks: &[Option<WebhookFault>]) -> Option<Standing> {
    const WORKING: usize = Prospect::Certain as usize;
    let faults: Vec<&WebhookFault> = webhooks.iter().flatten().collect();
    if faults.is_empty() {
        return None;
    }
    let working = webhooks.len() - faults.len();
    let repairable: usize = faults.iter().map(|fault| fault.repair as usize).sum();
    let served = working + faults.iter().filter(|fault| fault.is_served).count();
    let all_but_one = webhooks.len() - 1;
    // A successor removes the CA of the old certificates. If it has no prospect for one webhook, it
    // never becomes ready, and nobody would serve the other one. So it must not outrank a replica
    // that serves all, while each replica with a prospect for all must.
    let least = if faults.iter().all(|fault| fault.repair != Prospect::None) {
        all_but_one * WORKING + 1
    } else {
        served.min(all_but_one) * WORKING
    };
    Some(Standing {
        rank: least.max(working * WORKING + repairable),
        can_repair: repairable > 0,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORKS: Option<WebhookFault> = None;
    const LOADED: Option<WebhookFault> = fault(Prospect::None, true);
    const LOST: Option<WebhookFault> = fault(Prospect::None, false);
    const MAYBE: Option<WebhookFault> = fault(Prospect::Uncertain, false);
    const REPAIRS: Option<WebhookFault> = fault(Prospect::Certain, false);

    #[expect(clippy::unnecessary_wraps, reason = "`None` is a webhook that works")]
    const fn fault(repair: Prospect, is_served: bool) -> Option<WebhookFault> {
        Some(WebhookFault { repair, is_served })
    }

    fn yields(leader: &[Option<WebhookFault>], follower: &[Option<WebhookFault>]) -> bool {
        let both = standing_with(leader).zip(standing_with(follower));
        both.is_some_and(|(leader, follower)| follower.can_repair && follower.rank > leader.rank)
    }

    #[test]
    fn a_leader_that_serves_both_webhooks_yields_only_to_a_replica_that_could_too() {
        for leader in [[WORKS, LOADED], [LOADED, LOADED]] {
            for (follower, expected) in [
                ([WORKS, REPAIRS], true),
                ([REPAIRS, REPAIRS], true),
                ([WORKS, MAYBE], true),
                ([MAYBE, MAYBE], true),
                ([REPAIRS, LOST], false),
                ([WORKS, LOST], false),
                ([MAYBE, LOST], false),
            ] {
                assert_eq!(yields(&leader, &follower), expected, "{follower:?}");
            }
        }
        assert!(!yields(&[WORKS, WORKS], &[WORKS, REPAIRS]));
        assert!(yields(&[LOADED], &[MAYBE]));
    }

    #[test]
    fn a_leader_that_serves_less_yields_to_a_replica_that_repairs_more() {
        assert!(yields(&[WORKS, LOST], &[WORKS, REPAIRS]));
        assert!(yields(&[LOST, LOST], &[REPAIRS, LOST]));
        assert!(yields(&[MAYBE, MAYBE], &[REPAIRS, REPAIRS]));
        assert!(!yields(&[LOADED, LOST], &[REPAIRS, LOST]));
    }
}
