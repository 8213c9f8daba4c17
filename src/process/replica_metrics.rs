//! The metrics of the caches and the serving certificates, which each replica exports.

use std::sync::atomic::Ordering;

use jiff::Timestamp;
use prometheus_client::metrics::counter::Counter;

use super::readiness::Readiness;
use crate::{
    base::time,
    certs::serving::ServingStatus,
    k8s::{cache::CacheStatus, call::CallError},
    observe::metrics::Metrics,
    rules::render::OPERATOR_SERVICE,
};

/// Updates the metrics. Call this before each scrape.
pub(super) fn export(readiness: &Readiness, metrics: &Metrics) {
    let caches = &readiness.stores.caches;
    for cache in caches.status() {
        export_cache(&cache, metrics);
    }
    let config = caches.config().installed();
    for status in readiness.certificates.status() {
        let is_enabled = config.as_ref().is_some_and(|config| {
            readiness
                .services
                .iter()
                .any(|it| it.endpoint == status.endpoint && it.is_enabled(&config.spec))
        });
        export_certificate(&status, is_enabled, metrics);
    }
}

fn export_cache(cache: &CacheStatus, metrics: &Metrics) {
    let store = || [cache.name.clone()];
    let objects = i64::try_from(cache.objects).unwrap_or(i64::MAX);
    metrics.store_objects.with(store()).set(objects);
    set(&metrics.store_ignored.with(store()), cache.ignored);
    // The watch of an optional kind rests after the deletion of its CRD, which is no failure.
    let is_resting = cache.lasting_error.is_none()
        && cache.error.as_ref().is_some_and(CallError::is_unknown_kind);
    let is_unavailable = cache.error.is_some() && !is_resting;
    metrics
        .store_unavailable
        .with(store())
        .set(is_unavailable.into());
    if is_resting {
        metrics.store_freshness.remove_owned(store());
    } else if let Some(silence) = cache.silence {
        let now = time::span(Timestamp::UNIX_EPOCH, time::now());
        let last = now.as_secs_f64() - silence.as_secs_f64();
        metrics.store_freshness.with(store()).set(last);
    }
}

/// Exports a serving certificate. `is_enabled` is true if the config enables its webhook.
fn export_certificate(status: &ServingStatus, is_enabled: bool, metrics: &Metrics) {
    let name = if status.endpoint.service.name == OPERATOR_SERVICE {
        "operator-webhook"
    } else {
        "injector"
    };
    let reloads = &metrics.certificate_reloads;
    set(&reloads.with([name, "succeeded"]), status.reloads.taken);
    set(&reloads.with([name, "failed"]), status.reloads.failed);
    let is_invalid = is_enabled && status.unusable.is_some();
    metrics
        .certificate_invalid
        .with([name])
        .set(is_invalid.into());
    if let Some(validity) = status.validity {
        metrics.set_validity(name, validity.not_after, validity.urgent_at());
    }
}

/// Sets a counter to a total that another component counts.
fn set(counter: &Counter, count: u64) {
    counter.inner().store(count, Ordering::Relaxed);
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::certs::{
        names, serving::slot::ReloadCounts, serving_certificate::UnusableCertificate,
    };

    #[test]
    fn only_the_certificate_of_an_enabled_webhook_is_invalid() {
        let metrics = Metrics::new();
        let [_, endpoint] = names::endpoints("sriov", "a", "b");
        for (unusable, is_enabled, expected) in [
            (Some(UnusableCertificate::NoSecret), false, 0),
            (Some(UnusableCertificate::NoSecret), true, 1),
            (None, true, 0),
        ] {
            let status = ServingStatus {
                endpoint: endpoint.clone(),
                validity: None,
                unusable,
                reloads: ReloadCounts::default(),
            };
            export_certificate(&status, is_enabled, &metrics);
            assert_eq!(
                metrics.certificate_invalid.with(["injector"]).get(),
                expected
            );
        }
    }

    #[test]
    fn a_deleted_crd_is_a_failure_only_if_the_kind_is_required() {
        let metrics = Metrics::new();
        let status = serde_json::from_str(r#"{"code": 404}"#).unwrap();
        let error = CallError::denied("watch", "things", status);
        for is_required in [true, false] {
            let cache = CacheStatus {
                name: "things".to_owned(),
                silence: Some(Duration::from_mins(15)),
                objects: 0,
                ignored: 0,
                error: Some(error.clone()),
                lasting_error: is_required.then(|| error.clone()),
                duties: Vec::new(),
            };
            export_cache(&cache, &metrics);
            let text = metrics.encode().unwrap();
            assert_eq!(text.contains("store_fresh_timestamp_seconds{"), is_required);
            assert_eq!(
                text.contains(r#"store_unavailable{store="things"} 1"#),
                is_required
            );
        }
    }
}
