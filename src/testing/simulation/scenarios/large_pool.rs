//! A scripted test of the delay between two counts of a large pool. Its nodes have no servers, so
//! they never become ready.

use std::time::Duration;

use http::StatusCode;
use serde_json::json;
use tokio::{
    task::spawn_local,
    time::{Instant, sleep},
};

use crate::testing::simulation::{
    actors::{installation, operator::Platform},
    intent::{Intent, Pool},
    journal::Detail,
    objects::{DAEMON_LABEL, NODES, POOLS, ZONE_LABEL},
    random::Random,
    seeds::cluster::in_virtual_time,
    world::World,
};

/// The smallest pool whose delay is longer than the second in which a controller collects changes.
const NODE_COUNT: usize = 1000;
const DELAY: Duration = Duration::from_secs(2);
const STEP: Duration = Duration::from_millis(50);
/// The end of the path of a write of the pool's status.
const STATUS_PATH: &str = "/all/status";

fn add_node(world: &World, number: usize) {
    let labels = json!({ "kubernetes.io/os": "linux", DAEMON_LABEL: "true", ZONE_LABEL: "a" });
    let node = json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": { "name": format!("n{number}"), "labels": labels },
    });
    world.api.writer("kubelet").create(NODES, node);
}

/// Returns the time until `is_true` is true. It polls, because a denied write changes no object.
async fn time_until(what: &str, is_true: impl Fn() -> bool) -> Duration {
    let start = Instant::now();
    while !is_true() {
        assert!(start.elapsed().as_secs() < 30, "failed to wait for {what}");
        sleep(STEP).await;
    }
    start.elapsed()
}

async fn time_until_counted(world: &World, nodes: usize) -> Duration {
    time_until(&format!("the count of {nodes} nodes"), || {
        world.api.read(POOLS, "all").unwrap()["status"]["matchedNodeCount"] == nodes
    })
    .await
}

#[test]
#[ignore = "slow: make test-all"]
fn only_a_stored_count_begins_the_delay_of_a_large_pool() {
    in_virtual_time(async {
        let mut intent = Intent::default();
        intent.pools.insert("all", Pool::default());
        let platform = Platform::default();
        let world = World::new(platform, Vec::new(), intent, Random::new(0), Detail::Steps);
        installation::install(&world);
        for number in 0..NODE_COUNT {
            add_node(&world, number);
        }
        spawn_local(world.operator.clone().run(platform, |_| ()));
        // The pool shares its queue with the node states, which get their first conditions now.
        sleep(Duration::from_secs(40)).await;
        add_node(&world, NODE_COUNT);
        time_until_counted(&world, NODE_COUNT + 1).await;

        add_node(&world, NODE_COUNT + 1);
        let waited = time_until_counted(&world, NODE_COUNT + 2).await;
        assert!(waited.abs_diff(DELAY) < DELAY / 4, "{waited:?}");

        let writes = || world.api.requests(STATUS_PATH).len();
        let before = writes();
        world.api.fail(STATUS_PATH, Some(StatusCode::FORBIDDEN));
        add_node(&world, NODE_COUNT + 2);
        time_until("a failed write", || writes() > before).await;
        world.api.fail(STATUS_PATH, None);
        let waited = time_until_counted(&world, NODE_COUNT + 3).await;
        assert!(waited < DELAY / 2, "{waited:?}");
    });
}
