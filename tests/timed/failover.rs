//! The time until another replica leads, and the calls that are lost meanwhile.

use crate::cluster::faults::replicas::{AT_ONCE, LEASE_DURATION, elect, holder, leads};
use crate::support::kinds::{DAEMON_SET, EVENT};
use crate::support::load::Load;
use crate::support::operator::Operator;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::{eventually, within};
use anyhow::{Result, ensure};
use std::time::{Duration, Instant};

const RETRY_PERIOD: Duration = Duration::from_secs(1);

/// The additional time for a busy machine.
const SLACK: Duration = Duration::from_secs(5);

/// Starts two replicas behind the Services. The first one is the leader.
async fn two_replicas() -> Result<(Scene, Operator)> {
    let mut scene = Scene::installed().await?;
    scene.operator.keep_waits();
    let mut second = scene.replica(2).await?;
    elect(&mut scene.operator);
    elect(&mut second);
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    second.start()?;
    second.ready().await?;
    ensure!(leads(&scene.operator).await?, "the first does not lead");
    ensure!(!leads(&second).await?, "both lead");
    Ok((scene, second))
}

/// Checks that a deleted object is created again, so that a replica writes.
async fn somebody_writes(scene: &Scene) -> Result<()> {
    let name = "sriov-device-plugin";
    scene.admin().delete(DAEMON_SET, name).await?;
    eventually(PATIENCE, "the DaemonSet to exist again", async || {
        scene.admin().must_get(DAEMON_SET, name).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn a_stopped_leader_is_replaced_immediately_and_no_call_is_lost() -> Result<()> {
    let (mut scene, second) = two_replicas().await?;
    let leader = holder(&scene).await?;
    eventually(PATIENCE, "an Event that names the leader", async || {
        let events = scene.admin().list(EVENT).await?;
        ensure!(
            events
                .iter()
                .any(|event| event["reportingInstance"] == *leader),
            "{events:?}"
        );
        Ok(())
    })
    .await?;
    let load = Load::start(scene.admin(), 100).await?;
    tokio::time::sleep(Duration::from_secs(2)).await;
    let probe = scene.operator.health();
    let asked = Instant::now();
    scene.operator.signal("TERM")?;
    // The stopping replica still responds, and its responses close the connections.
    within(AT_ONCE, "the replica to be unready", async || {
        let (code, body) = probe.get("/readyz?verbose").await?;
        ensure!(code == 503, "/readyz answers {code}");
        ensure!(body.contains("[-]shutdown failed"), "{body}");
        Ok(())
    })
    .await?;
    within(Duration::from_secs(5), "the second to lead", async || {
        ensure!(leads(&second).await?, "the second replica does not lead");
        Ok(())
    })
    .await?;
    println!("replaced after {:?}", asked.elapsed());
    let status = scene.operator.ended(Duration::from_secs(40)).await?;
    ensure!(status.success(), "the operator ended with {status}");
    tokio::time::sleep(Duration::from_secs(1)).await;
    load.stop().await.has_no_failures(100)?;
    somebody_writes(&scene).await?;
    println!("the second replica:\n{}", second.log(20));
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_killed_leader_is_replaced_after_the_end_of_its_lease() -> Result<()> {
    let (mut scene, mut second) = two_replicas().await?;
    let load = Load::start(scene.admin(), 50).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    scene.operator.kill();
    let limit = LEASE_DURATION + RETRY_PERIOD + SLACK;
    // Only calls in progress are lost. After a second, no call fails.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let lost = load.failures();
    within(limit, "the second to lead", async || {
        ensure!(leads(&second).await?, "the second replica does not lead");
        Ok(())
    })
    .await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let tally = load.stop().await;
    println!("{lost} calls were lost to the kill: {:#?}", tally.failed);
    ensure!(tally.failed.len() == lost, "calls were lost later");
    somebody_writes(&scene).await?;

    // A restarted replica does not lead, but serves.
    scene.operator.start()?;
    scene.operator.ready().await?;
    ensure!(!leads(&scene.operator).await?, "both lead");
    second.stop().await?;
    somebody_writes(&scene).await?;
    scene.was_allowed_everything()
}
