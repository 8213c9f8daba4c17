//! Measures the operator on a real API server, from an empty cluster to a large one.

use std::{collections::BTreeMap, time::Duration};

use anyhow::Result;
use serde_json::Value;

use crate::{
    baseline::Baseline,
    changes::{self, calls, start},
    endpoints,
    extent::Extent,
    fill, leases,
    load::{Target, count},
    operator::{self, SETTLES, Webhook, forget_peak, heap, memory, target},
    plot::SizeResult,
    report::{Limit, Report},
    served::{self, Endpoint},
    support::{
        cluster::Cluster,
        issuer::validating_path,
        kinds::{CRD, Kind},
        manifests,
        scene::Scene,
        world as seed,
    },
    world,
};

/// The number of nodes up to which the limits of memory apply.
const LARGE: usize = 5_000;
/// The limit of the [`heap`] with up to [`LARGE`] nodes. It is the heap of version 0.2.0.
const MOST_HEAP: Limit = Limit::AtMost(43.0);
/// The number of networks for the limit of their memory.
const NETWORKS: usize = 10_000;
/// The highest number of nodes in a page of a list.
const MOST_OF_A_PAGE: usize = 500;
const MIB: &str = "MiB";

/// Creates a cluster with the CRDs and two networks. The operator is not started.
pub(crate) async fn scene() -> Result<Scene> {
    let cluster = Cluster::boot().await?;
    manifests::install(cluster.admin()).await?;
    let scene = Scene::calm(cluster).await?;
    let crds = seed::seeds()?
        .into_iter()
        .filter(|object| Kind::of(object).is_ok_and(|kind| kind == CRD));
    let first: Vec<Value> = crds
        .chain([world::nic_ids()])
        .chain((0..2).map(world::nad))
        .collect();
    seed::load(scene.admin(), &first).await?;
    Ok(scene)
}

/// Ends a scene whose measurements have succeeded, so that nobody needs its log.
pub(crate) fn finish(mut scene: Scene) -> Result<()> {
    scene.was_allowed_everything()?;
    scene.is_quiet = true;
    Ok(())
}

pub(crate) async fn measure(report: &mut Report, extent: Extent) -> Result<()> {
    let mut scene = scene().await?;

    report.section("Start, changes and requests");
    report.add_without_limit("binary", operator::binary_size()?, MIB);
    let ready = start(&mut scene).await?;
    report.add_without_limit("start-up to ready, empty cluster", ready, "ms");
    changes::measure(report, &mut scene).await?;

    let baseline = Baseline::start().await?;
    endpoints::measure(report, &scene, &baseline, extent).await?;

    report.section("Growing cluster");
    grow(report, &mut scene, &baseline, extent).await?;
    report.section("Networks");
    networks(report, &scene, extent.networks).await?;
    finish(scene)
}

/// Lets the cluster grow, and measures at each size.
async fn grow(
    report: &mut Report,
    scene: &mut Scene,
    baseline: &Baseline,
    extent: Extent,
) -> Result<()> {
    let empty = memory(scene.operator.process_id()?)?.0;
    report.add_without_limit("memory, empty cluster", empty, MIB);
    let mut cpu = BTreeMap::new();
    let mut loaded = 0;
    for &size in extent.sizes {
        // The policies select only some of the first thousand nodes.
        fill::nodes(scene, loaded..size, 1_000).await?;
        if loaded == 0 {
            // The webhook denies policies without nodes.
            fill::create(scene.admin(), (0..world::POLICIES).map(world::policy)).await?;
            fill::wait_until_idle(scene).await?;
        }
        loaded = size;
        let memory_mib = measure_memory(report, scene, size).await?;
        let cpu_ratio = validation(report, scene, baseline, size, extent).await?;
        // Minutes pass between two sizes, and the speed of the processor can change meanwhile.
        cpu.insert(size, cpu_ratio);
        if size == LARGE.min(extent.sizes.last().copied().unwrap_or(LARGE)) {
            leases::measure(report, scene).await?;
        }
        let start_ms = restart(report, scene, size).await?;
        report.plot(SizeResult {
            nodes: size,
            memory_mib,
            start_ms,
        });
    }
    if let Some((large, small)) = cpu.get(&10_000).zip(cpu.get(&1_000)) {
        report.figure(
            "processor time of a validation, 10000 nodes to 1000",
            large / small,
            "times",
            Limit::AtMost(1.5),
        );
    }
    Ok(())
}

/// Returns the memory of a replica. Also measures its heap, before and during reviews.
async fn measure_memory(report: &mut Report, scene: &Scene, size: usize) -> Result<f64> {
    let limit = match size {
        ..=LARGE => MOST_HEAP,
        _ => Limit::None,
    };
    let process = scene.operator.process_id()?;
    let (resident, _) = memory(process)?;
    let before = heap(process)?;
    report.add_without_limit(format!("{size} nodes: memory"), resident, MIB);
    report.figure(format!("{size} nodes: heap"), before, MIB, limit);
    forget_peak(process)?;
    let validating = target(scene, Webhook::Validating).await?;
    let review = world::review(&world::asked_policy());
    let time = Duration::from_secs(2);
    validating
        .drive(&validating_path(scene.admin()).await?, &review, 16, time)
        .await?;
    let (_, most) = memory(process)?;
    // The kernel has no highest value of the heap alone, so all growth counts as heap.
    let name = format!("{size} nodes: highest heap during 16 reviews");
    report.figure(name, before + most - resident, MIB, limit);
    Ok(resident)
}

/// Returns the processor time of a validation, compared to the baseline.
async fn validation(
    report: &mut Report,
    scene: &Scene,
    baseline: &Baseline,
    size: usize,
    extent: Extent,
) -> Result<f64> {
    let selected = world::selected(size, 1_000);
    let endpoint = Endpoint {
        name: &format!("policy for {selected} of {size} nodes"),
        target: target(scene, Webhook::Validating).await?,
        path: &validating_path(scene.admin()).await?,
        body: world::review(&world::asked_policy()),
        answer: r#""allowed":true"#,
        throughput: Limit::None,
        cpu: Limit::None,
    };
    let process = scene.operator.process_id()?;
    served::compare(report, &endpoint, baseline, process, extent).await
}

/// Restarts the operator. Returns the time until it is ready, and also measures the memory during
/// the first list.
async fn restart(report: &mut Report, scene: &mut Scene, size: usize) -> Result<f64> {
    let most = |limit| match size {
        ..=LARGE => limit,
        _ => Limit::None,
    };
    let pages = |scene: &Scene| -> Result<usize> {
        let calls = scene.cluster.calls()?;
        let pages = calls
            .iter()
            .filter(|call| call.verb == "list" && call.uri.starts_with("/api/v1/nodes?"));
        Ok(pages.count())
    };
    scene.operator.stop().await?;
    let before = pages(scene)?;
    let ready = start(scene).await?;
    report.add_without_limit(format!("{size} nodes: start-up to ready"), ready, "ms");
    let process = scene.operator.process_id()?;
    let (_, peak) = memory(process)?;
    let name = format!("{size} nodes: highest memory during the first list");
    report.figure(name, peak, MIB, most(Limit::AtMost(128.0)));
    report.figure(
        format!("{size} nodes: pages of nodes in the first list"),
        count(pages(scene)? - before),
        "calls",
        Limit::AtLeast(count(size.div_ceil(MOST_OF_A_PAGE))),
    );
    fill::wait_until_idle(scene).await?;
    let name = format!("{size} nodes: heap after the first list");
    report.figure(name, heap(process)?, MIB, most(MOST_HEAP));
    Ok(ready)
}

/// Measures the memory of this number of networks.
async fn networks(report: &mut Report, scene: &Scene, networks: usize) -> Result<()> {
    let process = scene.operator.process_id()?;
    let (before, _) = memory(process)?;
    fill::create(scene.admin(), (2..networks).map(world::nad)).await?;
    tokio::time::sleep(SETTLES).await;
    let (after, _) = memory(process)?;
    let limit = match networks {
        NETWORKS => Limit::AtMost(16.0),
        _ => Limit::None,
    };
    let name = format!("memory of {networks} networks");
    report.figure(name, (after - before).max(0.0), MIB, limit);
    let pods: Target = target(scene, Webhook::Pods).await?;
    let two = format!("{},{}", world::nad_name(17), world::nad_name(networks - 1));
    let review = world::review(&world::pod(Some(&two)));
    let before = calls(scene)?;
    let outcome = pods
        .drive(Webhook::Pods.path(), &review, 8, Duration::from_secs(2))
        .await?;
    let after = calls(scene)?;
    report.add_without_limit(
        format!("pod with two of {networks} networks, median"),
        outcome.quantile(0.5),
        "us",
    );
    report.figure(
        "the same, API calls for each pod",
        (count(after.0 + after.1) - count(before.0 + before.1)) / outcome.answered(),
        "calls",
        Limit::AtMost(0.01),
    );
    Ok(())
}
