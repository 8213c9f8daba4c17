//! Finds the problems of the webhooks and of their certificates.

use super::Problems;
use crate::{
    api::{causes::INVALID_SECRET, condition::WEBHOOK_UNREACHABLE},
    base::text::quote,
    certs::dry_run::TestResult,
    cli::{
        input::cluster::Readable,
        reports::status::{certificates::CertificateStatus, webhooks::WebhookStatus},
    },
};

impl Problems<'_> {
    pub(super) fn check_webhook(&mut self, webhook: &WebhookStatus) {
        let configuration = &webhook.configuration;
        let registered = match &webhook.registered {
            Readable::Read(Some(registered)) => registered,
            Readable::Read(None) if webhook.wanted == Some(true) => {
                return self.add_undone(
                    format!("{configuration} is enabled, but not registered"),
                    "the condition Ready names the reason",
                );
            }
            _ => return,
        };
        let is_turned_off =
            webhook.wanted == Some(false) && matches!(self.report.config, Readable::Read(Some(_)));
        if is_turned_off && let Some(outage) = webhook.outage() {
            return self.add(
                format!("{configuration} is turned off, but still registered, and {outage}"),
                format!("kubectl delete {configuration}"),
            );
        }
        if registered.ca_bundle.is_empty() {
            let remedy = match self.report.certificate_mode {
                "cert-manager" => "check that the CA injector of cert-manager runs",
                "service-ca" => "check that the service CA operator of OpenShift runs",
                _ => "the operator repairs it while it leads",
            };
            self.add(
                format!("{configuration} has no valid caBundle, so the API server cannot call it"),
                remedy,
            );
        }
        if let Some(outage) = webhook.outage() {
            let kubectl = &self.kubectl;
            let remedy = format!("{kubectl} get pods. The logs say why the pods are not ready");
            if webhook.is_in_process() {
                self.add_undone(outage, remedy);
            } else {
                self.add(outage, remedy);
            }
        }
    }

    pub(super) fn check_webhook_test(&mut self) {
        // Without a pod, each call fails, and the advice about the network would mislead.
        let lacks_pod = self.report.webhooks.iter().any(|it| it.outage().is_some());
        if let Some(status) = &self.report.webhook_test
            && !lacks_pod
            && status.test.result == TestResult::Failed
        {
            self.add_unless_quoted(
                &[WEBHOOK_UNREACHABLE],
                None,
                &status.test.message,
                "check the path from the API server to the webhook: firewalls, \
                 networkPolicy.webhookClients, and .svc in NO_PROXY of the API server. A hosted \
                 control plane can need operator.hostNetwork. After an x509 error, compare the \
                 clocks",
            );
        }
    }

    pub(super) fn check_certificate(&mut self, certificate: &CertificateStatus) {
        let secret = &certificate.secret;
        let mode = self.report.certificate_mode;
        let kubectl = self.kubectl.clone();
        let details = match &certificate.certificate {
            Readable::Read(Some(details)) => details,
            Readable::Read(None) if certificate.needed == Some(true) => {
                let remedy = match mode {
                    "cert-manager" => {
                        format!("{kubectl} get certificates. One must have the name of the Secret")
                    }
                    "provided" => "create it, or correct its name in the chart".to_owned(),
                    _ => "the condition Ready names the reason".to_owned(),
                };
                let what = format!("the Secret {secret} with a serving certificate is missing");
                return match mode {
                    "cert-manager" | "provided" => self.add(what, remedy),
                    _ => self.add_undone(what, remedy),
                };
            }
            _ => return,
        };
        if let Some(issuer) = &details.shared_issuer
            && certificate.needed != Some(false)
        {
            self.add(
                format!(
                    "the certificate in the Secret {secret} is from the {issuer}, so \
                         users of other namespaces may get a certificate for the webhook"
                ),
                "use an Issuer in the namespace of the operator, whose CA signs nothing for \
                 others. Then remove the old CA from each caBundle",
            );
        }
        if let Some(error) = &details.error {
            let remedy = match mode {
                "provided" => "provide a certificate of the CA in the settings".to_owned(),
                "self-signed" => format!(
                    "{kubectl} delete secret {secret}. The operator creates a new one while it leads"
                ),
                _ => "check the issuer of the certificate".to_owned(),
            };
            let what = format!("Secret {secret}: {error}");
            return self.add_unless_quoted(&[INVALID_SECRET], Some(secret), what, remedy);
        }
        let (Some(renewal), Some(expires)) = (details.renewal, details.expires) else {
            return;
        };
        // Half of the time for the renewal is over.
        let now = self.report.observed_at;
        let is_late = now.duration_since(renewal) > expires.duration_since(now);
        if is_late && let Some(ca) = &details.expiring_ca {
            let ca = quote(ca);
            self.add(
                format!(
                    "the certificate in the Secret {secret} expires at {expires} with its CA {ca}"
                ),
                "renew the CA, and then the certificate",
            );
        } else if is_late {
            let remedy = match mode {
                "provided" => "renew it, because the operator does not",
                "cert-manager" | "service-ca" => "check the issuer of the certificate",
                _ => {
                    "read the log of the operator, which renews it in the last third of its lifetime"
                }
            };
            self.add(
                format!("the certificate in the Secret {secret} expires at {expires}, but was not renewed"),
                remedy,
            );
        }
    }
}
