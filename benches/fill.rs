//! Creates the generated objects of `world` in the cluster, and waits until the operator is idle.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt};
use serde_json::Value;

use crate::{
    changes::calls,
    operator::SETTLES,
    support::{
        NAMESPACE,
        kinds::{NODE_STATE, text},
        scene::Scene,
        user::User,
        wait::within,
    },
    world,
};

/// The number of objects that are created at the same time.
const AT_ONCE: usize = 32;
/// The time limit until the operator has created the node states of ten thousand nodes.
const IDLE_WITHIN: Duration = Duration::from_secs(180);

/// Creates objects, many at a time. A node state can exist already, because the operator also
/// creates it. It then only gets the status that the config daemon would report.
pub(crate) async fn create(admin: &User, objects: impl Iterator<Item = Value>) -> Result<()> {
    futures::stream::iter(objects)
        .map(|object| async move {
            if object["kind"] != NODE_STATE.name {
                return admin.create(&object).await.map(drop);
            }
            admin.ensure(&object).await?;
            let name = text(&object, "/metadata/name");
            let reported = admin.merge_status(NODE_STATE, name, &object["status"]);
            reported
                .await
                .map(drop)
                .with_context(|| format!("status of {NAMESPACE}/{name}"))
        })
        .buffer_unordered(AT_ONCE)
        .try_collect()
        .await
}

/// Creates the nodes of `range` with their node states. The policies select some of the first
/// `pool` nodes.
pub(crate) async fn nodes(scene: &Scene, range: std::ops::Range<usize>, pool: usize) -> Result<()> {
    let (begin, size) = (Instant::now(), range.end);
    let admin = scene.admin();
    create(admin, range.clone().map(|it| world::node(it, pool))).await?;
    create(admin, range.map(world::state)).await?;
    let loaded = begin.elapsed().as_secs_f64();
    wait_until_idle(scene).await?;
    let idle = begin.elapsed().as_secs_f64();
    println!("  ({size} nodes: created after {loaded:.0} s, idle after {idle:.0} s)");
    Ok(())
}

/// Waits until the operator has written nothing for a while.
pub(crate) async fn wait_until_idle(scene: &Scene) -> Result<()> {
    let mut before = None;
    let what = "the operator to be idle";
    within(IDLE_WITHIN, what, async || {
        tokio::time::sleep(SETTLES).await;
        let (_, writes) = calls(scene)?;
        let was = before.replace(writes);
        ensure!(was == Some(writes), "{writes} writes");
        Ok(())
    })
    .await
}
