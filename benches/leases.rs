//! Measures validations while the API server writes Leases, as it does for every node of a cluster.

use std::{sync::Arc, time::Duration};

use anyhow::Result;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::{
    changes::calls,
    fill,
    load::count,
    operator::{Webhook, target},
    report::{Limit, Report},
    served::middle,
    support::{issuer::validating_path, kinds::LEASE, scene::Scene, user::User},
    world,
};

/// The number of Leases that are written in a second.
const LEASES: usize = 100;
/// The number of rounds. Each round measures without and with the writes.
const ROUNDS: usize = 7;

/// Measures one validation after the other while Leases are written.
pub(crate) async fn measure(report: &mut Report, scene: &Scene) -> Result<()> {
    let admin = scene.admin();
    fill::create(admin, (0..LEASES).map(lease)).await?;
    let validating = target(scene, Webhook::Validating).await?;
    let review = world::review(&world::asked_policy());
    let (path, time) = (&*validating_path(admin).await?, Duration::from_secs(3));
    let (mut outcomes, mut ratios) = (Vec::new(), Vec::new());
    let (mut api_calls, mut answered) = (0.0, 0.0);
    for _ in 0..ROUNDS {
        let quiet = validating.drive(path, &review, 1, time).await?;
        let before = calls(scene)?;
        let leases = keep_writing(admin.clone());
        let outcome = validating.drive(path, &review, 1, time).await?;
        drop(leases);
        let after = calls(scene)?;
        api_calls += count(after.0 + after.1) - count(before.0 + before.1);
        answered += outcome.answered();
        ratios.push(outcome.quantile(0.5) / quiet.quantile(0.5));
        outcomes.push(outcome);
    }
    let quantile = |share| middle(outcomes.iter().map(|outcome| outcome.quantile(share)));
    let load = "100 Lease writes per second";
    report.add_without_limit(
        format!("one validation at a time, {load}, median"),
        quantile(0.5),
        "us",
    );
    report.add_without_limit("the same, 99 of 100", quantile(0.99), "us");
    report.figure(
        "the same, compared to no Lease writes",
        middle(ratios.into_iter()),
        "times",
        Limit::AtMost(1.5),
    );
    // A renewed watch also counts as a read, but does not belong to a validation.
    report.figure(
        "the same, API calls for each validation",
        api_calls / answered,
        "calls",
        Limit::AtMost(0.01),
    );
    Ok(())
}

fn lease(number: usize) -> Value {
    json!({
        "apiVersion": LEASE.api_version, "kind": LEASE.name,
        "metadata": { "name": format!("lease-{number:03}"), "namespace": "default" },
        "spec": { "holderIdentity": "bench", "leaseDurationSeconds": 40 },
    })
}

/// Writes a hundred Leases per second until the result is dropped.
fn keep_writing(admin: User) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    let admin = Arc::new(admin);
    tasks.spawn(async move {
        let mut tick = tokio::time::interval(Duration::from_secs(1) / 100);
        let mut writes = JoinSet::new();
        for number in 0..usize::MAX {
            tick.tick().await;
            let admin = Arc::clone(&admin);
            writes.spawn(async move {
                let name = format!("default/lease-{:03}", number % LEASES);
                let renewal = json!({ "spec": { "leaseTransitions": number } });
                admin.merge(LEASE, &name, &renewal).await
            });
            while writes.try_join_next().is_some() {}
        }
    });
    tasks
}
