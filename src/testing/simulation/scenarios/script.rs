//! The cluster, the waits and the questions that the scripted tests share. A test that fails prints
//! each write with its virtual time.

use std::{rc::Rc, sync::Arc, time::Duration};

use futures::StreamExt as _;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};

use crate::testing::{
    commands::Commands,
    simulation::{
        actors::{
            installation,
            nic::Nic,
            operator::Platform,
            server::{Server, ServerPace},
        },
        intent::{Intent, NicSettings, NodeChoice, Policy, Pool},
        journal::Detail,
        objects::{
            CURRENT_STATE, DRAIN_COMPLETE, EVENTS, IDLE, NAMESPACE, ObjectFields, POLICIES,
            annotation_patch,
        },
        random::Random,
        seeds::cluster,
        world::World,
    },
};

pub(super) const PROGRESS_TIMEOUT: Duration = minutes(30);

/// Annotations and conditions store whole seconds, and a controller collects changes for one
/// second.
pub(super) const TOLERANCE: Duration = Duration::from_secs(3);
/// A time that is longer than each timer.
pub(super) const LONG: Duration = minutes(40);

pub(super) const POLICY: &str = "p0";
pub(super) const POOL: &str = "all";
pub(super) const ADMIN: &str = "kubectl";

pub(super) const fn minutes(count: u64) -> Duration {
    Duration::from_secs(count * 60)
}

/// Starts a cluster whose nodes have four VFs on their first NIC, and a pod with a VF. `prepare`
/// adds pools and budgets.
pub(super) async fn ready_cluster(nodes: u64, prepare: impl FnOnce(&mut Intent)) -> Rc<World> {
    ready_cluster_on(Platform::default(), nodes, prepare).await
}

pub(super) async fn ready_cluster_on(
    platform: Platform,
    nodes: u64,
    prepare: impl FnOnce(&mut Intent),
) -> Rc<World> {
    ready_cluster_with(platform, ServerPace::RECORDED, nodes, prepare).await
}

pub(super) async fn ready_cluster_with(
    platform: Platform,
    pace: ServerPace,
    nodes: u64,
    prepare: impl FnOnce(&mut Intent),
) -> Rc<World> {
    let world = new_cluster(platform, pace, nodes, prepare);
    cluster::start(&world, |_, _, _| {});
    finish_first_rollout(&world).await;
    world
}

pub(super) async fn finish_first_rollout(world: &World) {
    sleep(minutes(10)).await;
    assert!(is_rolled_out(world), "the first rollout must end");
}

/// Returns a cluster whose actors have not started yet.
pub(super) fn new_cluster(
    platform: Platform,
    pace: ServerPace,
    nodes: u64,
    prepare: impl FnOnce(&mut Intent),
) -> Rc<World> {
    let mut intent = Intent::default();
    let mut servers = Vec::new();
    for index in 0..nodes {
        let nics = [1, 2].map(|bus| Nic::new(bus, format!("ens{bus}"), false));
        let name = format!("n{index}");
        intent.zones.insert(name.clone(), "a");
        servers.push(Server::new(name, nics.into(), pace, Random::new(index)));
    }
    let policy = Policy {
        nodes: NodeChoice::All,
        nic: Some("ens1"),
        settings: NicSettings {
            num_vfs: 4,
            mtu: None,
            is_vfio: false,
            resource: "fast".to_owned(),
        },
    };
    intent.policies.insert(0, policy);
    prepare(&mut intent);
    let random = Random::new(nodes);
    Rc::new(World::new(
        platform,
        servers,
        intent,
        random,
        Detail::Printed,
    ))
}

/// Asserts that no check has failed. Each cluster has the checks of harm to pods.
pub(super) fn assert_no_harm(world: &World) {
    let failures = world.journal.take().failures;
    assert!(failures.is_empty(), "{failures:#?}");
}

pub(super) fn add_pool(intent: &mut Intent, max_unavailable: usize) {
    let pool = Pool {
        max_unavailable: Some(max_unavailable),
        ..Pool::default()
    };
    intent.pools.insert(POOL, pool);
}

/// Returns true as soon as `is_true` does, or false after [`LONG`].
pub(super) async fn becomes_true(world: &World, is_true: impl Fn() -> bool) -> bool {
    let mut changes = world.api.observe();
    let waited = timeout(LONG, async {
        while !is_true() {
            changes.next().await;
        }
    });
    waited.await.is_ok()
}

/// Returns the time of the write that makes `is_true` true.
pub(super) async fn wait_for(world: &World, what: &str, is_true: impl Fn() -> bool) -> Instant {
    let has_happened = becomes_true(world, is_true).await;
    assert!(has_happened, "failed to wait for {what}");
    Instant::now()
}

/// Like [`wait_for`], but the write must come `limit` after `start`, and neither earlier nor later.
pub(super) async fn wait_exactly(
    world: &World,
    (start, limit): (Instant, Duration),
    what: &str,
    is_true: impl Fn() -> bool,
) -> Instant {
    let at = wait_for(world, what, is_true).await;
    let waited = at.duration_since(start);
    assert!(
        waited.abs_diff(limit) <= TOLERANCE,
        "{what} took {waited:?}, but must take {limit:?}"
    );
    at
}

/// Checks that `is_true` stays true for [`LONG`].
pub(super) async fn assert_stays(world: &World, what: &str, is_true: impl Fn() -> bool) {
    let has_ended = becomes_true(world, || !is_true()).await;
    assert!(!has_ended, "{what} must stay");
}

/// Sets an annotation, and lets the operator see it. `name` has no prefix.
pub(super) async fn annotate(
    world: &World,
    (collection, object): (&str, &str),
    name: &str,
    value: &str,
) {
    let patch = annotation_patch(&format!("sriovnetwork.openshift.io/{name}"), value);
    world.api.writer(ADMIN).merge(collection, object, &patch);
    sleep(TOLERANCE).await;
}

pub(super) fn request_eight_vfs(world: &World) {
    let patch = json!({ "spec": { "numVfs": 8 } });
    world.api.writer(ADMIN).merge(POLICIES, POLICY, &patch);
}

pub(super) fn policy(world: &World) -> Arc<Value> {
    world.api.read(POLICIES, POLICY).unwrap()
}

/// Returns true if this version of the policy is ready on all nodes.
pub(super) fn is_rolled_out(world: &World) -> bool {
    let policy = policy(world);
    policy.is("Ready")
        && !policy.is("Degraded")
        && policy.condition("Ready")["observedGeneration"] == policy.generation()
        && policy["status"]["readyNodeCount"] == world.servers.len()
}

pub(super) fn has_message(object: &Value, type_: &str, text: &str) -> bool {
    object.condition(type_)["message"].text().contains(text)
}

/// Returns the number of VFs in the spec of a node state.
pub(super) fn wanted_vfs(world: &World, server: &Server) -> u64 {
    world.state(server)["spec"]["interfaces"][0]["numVfs"].number()
}

pub(super) fn is_drained(world: &World, server: &Server) -> bool {
    world.state(server).annotation(CURRENT_STATE) == DRAIN_COMPLETE
        && world.node(server).is_cordoned()
}

pub(super) fn is_idle(world: &World, server: &Server) -> bool {
    world.state(server).annotation(CURRENT_STATE) == IDLE && !world.node(server).is_cordoned()
}

/// Returns the name of the pod with this label `app`, unless the pod is being deleted.
pub(super) fn find_pod(world: &World, server: &Server, app: &str) -> Option<String> {
    world
        .pods_on(&server.name)
        .into_iter()
        .find(|pod| pod.label("app") == app && pod["metadata"]["deletionTimestamp"].is_null())
        .map(|pod| pod.name().to_owned())
}

pub(super) async fn wait_for_event(
    world: &World,
    server: &Server,
    (type_, reason): (&str, &str),
    text: &str,
) {
    let exists = || {
        world.api.list(EVENTS).iter().any(|event| {
            event["involvedObject"]["name"] == server.name
                && event["type"] == type_
                && event["reason"] == reason
                && event["message"].text().contains(text)
        })
    };
    wait_for(world, reason, exists).await;
}

pub(super) fn is_degraded_by(world: &World, server: &Server) -> bool {
    let policy = policy(world);
    policy.is("Degraded") && has_message(&policy, "Degraded", &server.name)
}

/// Returns the commands of the plugin, for the cluster as it is now.
pub(super) fn commands(world: &World) -> Commands {
    installation::prepare_for_commands(world);
    Commands::new(world.api.client(), NAMESPACE)
}
