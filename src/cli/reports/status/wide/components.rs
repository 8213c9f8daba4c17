//! Words the rows of the components, their webhooks and their certificates.

use jiff::Timestamp;
use serde::Serialize;

use super::section::{join_or, not_shown};
use crate::cli::{
    input::cluster::Readable,
    output::ColoredText,
    reports::status::{
        certificates::CertificateStatus,
        components::{ComponentStatus, WorkloadStatus},
        dry_run::WebhookTestStatus,
        summary::distance,
        webhooks::{RegisteredWebhook, WebhookBackend, WebhookStatus},
    },
};

#[derive(Serialize)]
pub(super) struct ComponentRow {
    name: &'static str,
    enabled: &'static str,
    workload: String,
    ready: ColoredText,
    /// The uncolored end of the cell `ready`.
    outdated: String,
}

impl ComponentRow {
    pub(super) fn new(component: &ComponentStatus) -> Self {
        let (workload, ready) = match &component.workload {
            Readable::Read(Some(workload)) => (workload.name.clone(), ready_pods(workload)),
            Readable::Read(None) => ("-".to_owned(), ColoredText::plain("-")),
            Readable::Unreadable(unreadable) => (not_shown(unreadable), ColoredText::plain("")),
        };
        Self {
            name: component.name,
            enabled: match component.enabled {
                Some(true) => "yes",
                Some(false) => "no",
                None => "?",
            },
            workload,
            ready,
            outdated: match component.workload.read() {
                Some(Some(it)) if it.outdated > 0 => format!(", {} not updated yet", it.outdated),
                _ => String::new(),
            },
        }
    }
}

fn ready_pods(workload: &WorkloadStatus) -> ColoredText {
    let text = format!("{}/{}", workload.ready, workload.desired);
    if workload.ready >= workload.desired {
        ColoredText::good(text)
    } else {
        ColoredText::bad(text)
    }
}

#[derive(Serialize)]
pub(super) struct WebhookRow<'a> {
    name: &'a str,
    /// The action of the API server if the webhook does not answer.
    unanswered: String,
    cas: String,
    backend: String,
}

impl<'a> WebhookRow<'a> {
    pub(super) fn new(webhook: &'a WebhookStatus, now: Timestamp) -> Self {
        let (unanswered, cas) = match &webhook.registered {
            Readable::Read(Some(it)) => (failure_policy_text(it), bundle_text(it, now)),
            Readable::Read(None) => ("not registered".to_owned(), "-".to_owned()),
            Readable::Unreadable(unreadable) => (not_shown(unreadable), String::new()),
        };
        Self {
            name: &webhook.configuration,
            unanswered,
            cas,
            backend: backend_text(&webhook.served_by),
        }
    }
}

fn failure_policy_text(webhook: &RegisteredWebhook) -> String {
    let exception = if webhook.required_for_networks {
        " (Fail with networks)"
    } else {
        ""
    };
    format!(
        "{}{exception} after {} s",
        webhook.failure_policy, webhook.timeout_seconds
    )
}

fn bundle_text(webhook: &RegisteredWebhook, now: Timestamp) -> String {
    let cas = webhook
        .ca_bundle
        .iter()
        .map(|ca| format!("{} ({})", ca.name, time_left(ca.expires, now)));
    join_or(cas, " + ", "none")
}

fn backend_text(backend: &Readable<WebhookBackend>) -> String {
    match backend {
        Readable::Read(it) if it.serving.is_empty() => "-".to_owned(),
        Readable::Read(it) => format!("{}, {} of {} pods ready", it.serving, it.ready, it.pods),
        Readable::Unreadable(unreadable) => not_shown(unreadable),
    }
}

pub(super) fn dry_run_text(status: &WebhookTestStatus, now: Timestamp) -> String {
    let message = &status.test.message;
    match status.stored_since {
        Some(since) => format!("Dry run, stored {} ago: {message}", distance(since, now)),
        None => format!("Dry run: {message}"),
    }
}

#[derive(Serialize)]
pub(super) struct CertificateRow<'a> {
    secret: &'a str,
    issuer: &'a str,
    expires: String,
    state: ColoredText,
}

impl<'a> CertificateRow<'a> {
    pub(super) fn new(status: &'a CertificateStatus, now: Timestamp) -> Self {
        let certificate = status.certificate.read().and_then(Option::as_ref);
        Self {
            secret: &status.secret,
            issuer: certificate.map_or("", |it| it.issuer.as_str()),
            expires: match certificate.and_then(|it| it.expires) {
                Some(expires) => format!("{expires} ({})", time_left(expires, now)),
                None => String::new(),
            },
            state: match &status.certificate {
                Readable::Read(Some(certificate)) => match &certificate.error {
                    Some(error) => ColoredText::bad(error),
                    None if certificate.is_waiting => {
                        ColoredText::warn("waits until each API server trusts it")
                    }
                    None => ColoredText::good("good"),
                },
                Readable::Read(None) => ColoredText::plain("missing"),
                Readable::Unreadable(unreadable) => ColoredText::plain(not_shown(unreadable)),
            },
        }
    }
}

/// Returns how long a certificate is still valid.
fn time_left(expires: Timestamp, now: Timestamp) -> String {
    let distance = distance(expires, now);
    if expires < now {
        format!("expired {distance} ago")
    } else {
        format!("{distance} left")
    }
}
