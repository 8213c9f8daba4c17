//! Failures and upgrades during the move to the DRA driver.

use super::{configured::*, dra::*, *};
use crate::support::kinds::{CONFIG, DAEMON_SET};

/// Takes the node `one` to the last step of its move.
async fn start_driver(admin: &User) -> Result<()> {
    set_gate(admin, true).await?;
    annotate_pool(admin, &json!({ MODE: "dra" })).await?;
    offer(admin, "one", "0").await?;
    reaches(admin, "one", ["dra", "Start", "DRA"]).await
}

#[tokio::test(start_paused = true)]
async fn a_node_that_fails_during_its_move_stays_drained_until_a_success() -> Result<()> {
    let mut scene = with_dra(async |_| Ok(())).await?;
    let admin = &scene.admin().clone();
    start_driver(admin).await?;
    scene.operator.stop().await?;
    report(admin, "one", "Failed", &json!({ "numVfs": 0, "Vfs": null })).await?;
    scene.operator.argument("--node-progress-timeout=2s");
    scene.operator.start()?;
    stays_at(admin, "one", ["dra", "", "DRA"]).await?;
    has_drain_state(admin, "one", COMPLETE, UNSCHEDULABLE).await?;
    set_drain_request(admin, "one", IDLE).await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await
}

/// With `disableDrain`, an old request can begin a drain during an attempt of the config daemon.
#[tokio::test(start_paused = true)]
async fn a_driver_that_starts_during_an_attempt_restarts_after_the_success() -> Result<()> {
    let mut scene = with_dra(async |_| Ok(())).await?;
    let admin = &scene.admin().clone();
    start_driver(admin).await?;
    publish(admin, "one").await?;
    wait_for_drain_state(admin, "one", IDLE, SCHEDULABLE).await?;
    admin
        .merge(
            CONFIG,
            "default",
            &json!({ "spec": { "disableDrain": true } }),
        )
        .await?;
    admin.create(&unkillable_pod("app", "one")).await?;
    report(
        admin,
        "one",
        "InProgress",
        &json!({ "numVfs": 0, "Vfs": null }),
    )
    .await?;
    set_drain_request(admin, "one", DRAIN).await?;
    wait_for_drain_state(admin, "one", DRAINING, UNSCHEDULABLE).await?;
    pods::new_plugin(admin, "driver").await?;
    pods::starts(admin, "driver").await?;
    let driver = format!("{NAMESPACE}/driver");
    throughout(A_WHILE, "the driver", async || {
        admin.must_get(POD, &driver).await.map(drop)
    })
    .await?;

    scene.operator.kill();
    set_drain_request(admin, "one", IDLE).await?;
    report(admin, "one", "Succeeded", &json!({})).await?;
    scene.operator.start()?;
    scene.is_deleted(POD, &driver).await
}

#[tokio::test(start_paused = true)]
async fn a_new_image_of_the_driver_waits_for_its_young_pods() -> Result<()> {
    const DRIVER: &str = "sriov-dra-driver";
    const NEW_IMAGE: &str = "example.com/driver:2";
    let mut scene = with_dra(async |_| Ok(())).await?;
    let admin = &scene.admin().clone();
    set_gate(admin, true).await?;
    let has_image = async |image: &str| {
        let live = admin.must_get(DAEMON_SET, DRIVER).await?;
        let found = text(&live, "/spec/template/spec/containers/0/image");
        ensure!(found == image, "the driver has {found}");
        Ok(())
    };
    eventually(PATIENCE, "the driver", async || has_image(IMAGE).await).await?;
    let young =
        json!({ "desiredNumberScheduled": 2, "currentNumberScheduled": 2, "numberReady": 2 });
    admin.merge_status(DAEMON_SET, DRIVER, &young).await?;
    scene.operator.stop().await?;
    scene.operator.set("SRIOV_DRA_DRIVER_IMAGE", NEW_IMAGE);
    scene.operator.start()?;
    scene
        .is_not_ready("WaitingForYoungPods", &[DRIVER, "70 seconds"])
        .await?;
    has_image(IMAGE).await?;

    let available = json!({ "numberAvailable": 1 });
    admin.merge_status(DAEMON_SET, DRIVER, &available).await?;
    eventually(PATIENCE, "the new image", async || {
        has_image(NEW_IMAGE).await
    })
    .await?;
    scene.is_ready().await
}
