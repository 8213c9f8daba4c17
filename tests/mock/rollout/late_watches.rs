//! A pause whose watch shows nothing.

use anyhow::Result;
use serde_json::json;

use crate::steps::rollout::{PAUSED, Rollout};
use crate::support::gateway::Trouble;
use crate::support::kinds::{CONFIG, POLICY};

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn a_pause_holds_an_edit_and_a_deletion_although_its_watch_is_silent() -> Result<()> {
    let mut rollout = Rollout::with_nodes(2, &[]).await?;
    let gateway = rollout.scene.cluster.gateway();
    rollout.restart().await?;
    let admin = rollout.admin.clone();
    let set_pause = async |value: Option<&str>| {
        let patch = json!({ "metadata": { "annotations": { PAUSED: value } } });
        admin.merge(CONFIG, "default", &patch).await
    };
    for (before, after) in [(4, 8), (8, 0)] {
        rollout.until_ready().await?;
        // The answer to a write of the status would show the pause too.
        rollout.keeps(&[before; 2]).await?;
        gateway.make(Trouble::StaleWatch(&["sriovoperatorconfigs"]));
        set_pause(Some("true")).await?;
        if after == 0 {
            admin.delete(POLICY, "fast").await?;
        } else {
            rollout.change(after).await?;
        }
        rollout
            .is_shown(&["w-0", "w-1"], "Paused", "pauses the rollout")
            .await?;
        rollout.keeps(&[before; 2]).await?;
        gateway.make(Trouble::None);
        set_pause(None).await?;
        rollout.until_specs(&[after; 2]).await?;
    }
    rollout.scene.was_allowed_everything()
}
