//! Measures the start of the operator, the time until a change of its config or of
//! `nri-control-switches` applies, and its requests.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::json;

use crate::{
    load::count,
    operator::{SETTLES, Webhook, target},
    report::Report,
    support::{
        kinds::{CONFIG_MAP, MUTATING},
        scene::Scene,
        wait::eventually,
    },
    world,
};

/// The limit for the first lists. With etcd 3.4, they need more than 30 s for 10,000 node states.
const START_PATIENCE: Duration = Duration::from_secs(300);

/// Starts the operator. Returns the milliseconds until it is ready.
pub(crate) async fn start(scene: &mut Scene) -> Result<f64> {
    let begin = Instant::now();
    scene.operator.start()?;
    scene.operator.ready_with_patience(START_PATIENCE).await?;
    Ok(millis(begin))
}

fn millis(begin: Instant) -> f64 {
    begin.elapsed().as_secs_f64() * 1e3
}

/// Creates a config that enables both webhooks, with the log level 0.
pub(crate) async fn configure(scene: &mut Scene) -> Result<()> {
    let config = json!({ "enableInjector": true, "enableOperatorWebhook": true, "logLevel": 0 });
    scene.configure(&config).await?;
    scene.is_ready().await
}

/// Measures the time until changes apply, and the number of requests.
pub(crate) async fn measure(report: &mut Report, scene: &mut Scene) -> Result<()> {
    let begin = Instant::now();
    configure(scene).await?;
    report.add_without_limit("time until a new config is Ready", millis(begin), "ms");

    tokio::time::sleep(SETTLES).await;

    let name = "network-resources-injector-config";
    for (enabled, what) in [(false, "off"), (true, "on")] {
        let before = calls(scene)?;
        let begin = Instant::now();
        scene
            .reconfigure(&json!({ "enableInjector": enabled }))
            .await?;
        eventually(Duration::from_secs(30), "the injector", async || {
            let registered = scene.admin().get(MUTATING, name).await?;
            ensure!(registered.is_some() == enabled, "not yet");
            Ok(())
        })
        .await?;
        report.add_without_limit(
            format!("injector turned {what}, time until it applies"),
            millis(begin),
            "ms",
        );
        scene.is_ready().await?;
        let after = calls(scene)?;
        let since = |later: usize, earlier: usize| count(later.saturating_sub(earlier));
        report.add_without_limit(
            format!("injector turned {what}, reads"),
            since(after.0, before.0),
            "calls",
        );
        report.add_without_limit(
            format!("injector turned {what}, writes"),
            since(after.1, before.1),
            "calls",
        );
    }
    let pods = target(scene, Webhook::Pods).await?;
    let mut pod = world::pod(None);
    pod["metadata"]["labels"]["bench"] = "true".into();
    let review = world::review(&pod);
    let injection = json!({ "user-defined-injections": { "bench": {
        "op": "add", "path": "/metadata/annotations", "value": { "bench": "injected" },
    } } });
    let begin = Instant::now();
    let control_switches = json!({ "data": { "config.json": injection.to_string() } });
    scene
        .admin()
        .merge(CONFIG_MAP, "nri-control-switches", &control_switches)
        .await?;
    eventually(Duration::from_secs(10), "the injection", async || {
        let answer = pods.ask(Webhook::Pods.path(), &review).await?;
        ensure!(answer.contains("JSONPatch"), "it answers {answer}");
        Ok(())
    })
    .await?;
    report.add_without_limit(
        "time until an injection in the ConfigMap applies",
        millis(begin),
        "ms",
    );
    Ok(())
}

/// Returns the number of reads and writes until now. A watch counts as one read, and requests for
/// the Lease do not count.
pub(crate) fn calls(scene: &Scene) -> Result<(usize, usize)> {
    let calls = scene.cluster.calls()?;
    let writes = calls.iter().filter(|call| call.is_write()).count();
    let leases = calls.iter().filter(|call| call.uri.contains("/leases"));
    Ok((calls.len() - writes - leases.count(), writes))
}
