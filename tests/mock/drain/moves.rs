//! Failures and upgrades during the move to the DRA driver.

use super::{configured::*, dra::*, *};
use crate::support::kinds::DAEMON_SET;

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
