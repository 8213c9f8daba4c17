//! Compares reviews whose cost does not depend on the size of the cluster with the baseline.

use std::time::Duration;

use anyhow::Result;

use crate::{
    baseline::Baseline,
    extent::Extent,
    operator::{Webhook, target},
    report::{Limit, Report},
    served::{self, Endpoint},
    support::scene::Scene,
    world,
};

/// Measures these reviews.
pub(crate) async fn measure(
    report: &mut Report,
    scene: &Scene,
    baseline: &Baseline,
    extent: Extent,
) -> Result<()> {
    report.section("Admission compared to the baseline, 8 connections");
    let process = scene.operator.process_id()?;
    let two = format!("{},{}", world::nad_name(0), world::nad_name(1));
    let mut undefaulted = world::asked_policy();
    if let Some(spec) = undefaulted["spec"].as_object_mut() {
        spec.remove("isRdma");
    }
    for (name, webhook, object, answer, throughput, cpu) in [
        (
            "pod without networks",
            Webhook::Pods,
            world::pod(None),
            r#""allowed":true"#,
            Limit::AtLeast(0.7),
            Limit::AtMost(1.5),
        ),
        (
            "pod with two networks",
            Webhook::Pods,
            world::pod(Some(&two)),
            "JSONPatch",
            Limit::AtLeast(0.6),
            // The ratio of one binary varies between 1.68 and 2.02.
            Limit::AtMost(2.3),
        ),
        (
            "policy without defaults",
            Webhook::Mutating,
            undefaulted,
            "JSONPatch",
            Limit::None,
            Limit::None,
        ),
    ] {
        let endpoint = Endpoint {
            name,
            target: target(scene, webhook).await?,
            path: webhook.path(),
            body: world::review(&object),
            answer,
            throughput,
            cpu,
        };
        served::compare(report, &endpoint, baseline, process, extent).await?;
    }
    let body = world::review(&world::pod(None));
    let (path, time) = (Webhook::Pods.path(), Duration::from_secs(2));
    let pods = target(scene, Webhook::Pods).await?;
    baseline.answers_like(&pods, path, &body).await?;
    for (whose, target) in [("the baseline", &baseline.target), ("the operator", &pods)] {
        let outcome = target.handshakes(path, &body, 8, time).await?;
        report.add_without_limit(
            format!("new connections with a review each: {whose}"),
            outcome.per_second(),
            "conn/s",
        );
    }
    Ok(())
}
