//! The repair while a webhook does not answer: `docs/troubleshooting/operator.md`.

use anyhow::{Result, ensure};
use serde_json::json;

use super::release::{RESTART, Release};
use crate::cluster::admission::outage::has_conditions;
use crate::offline::docs::pages::commands;
use crate::support::helm::{Helm, RELEASE};
use crate::support::kinds::{MUTATING, POLICY, VALIDATING};
use crate::support::load::is_answered;
use crate::support::user::User;
use crate::support::world;

#[tokio::test]
async fn a_webhook_that_does_not_answer_is_turned_off_and_later_on() -> Result<()> {
    let mut release = Release::installed(Helm::Four).await?;
    let admin = &release.admin().clone();
    release.is_reachable = false;
    release.run(RESTART).await?;
    let spec = json!({
        "resourceName": "fast", "numVfs": 4,
        "nodeSelector": { "rack": "a" }, "nicSelector": { "pfNames": ["ens1f0"] },
    });
    let policy = world::custom(POLICY, "fast", &spec);
    let blocked = admin.ask_create(&policy).await?;
    ensure!(
        blocked.message().contains("failed calling webhook"),
        "{blocked:?}"
    );
    let is_removed = async |admin: &User| {
        for kind in [MUTATING, VALIDATING] {
            let live = admin.get(kind, "sriov-operator-webhook-config").await?;
            ensure!(live.is_none(), "the {} exists", kind.name);
        }
        admin.ask_create(&policy).await?.object().map(drop)
    };
    release
        .follow(&["e2e:turn-off-operator-webhook", "e2e:wait"])
        .await?;
    release.until("the removal", is_removed).await?;

    release.is_reachable = true;
    release.run(RESTART).await?;
    let turn_on = commands("e2e:turn-off-operator-webhook")?.replace("false", "true");
    release.run(&turn_on).await?;
    is_answered(admin).await?;

    has_conditions(admin, |conditions| conditions.contains("fast")).await?;
    // Without a replica, nobody deletes the webhook configurations.
    release.run(&scale(0)).await?;
    pods_are_freed(&mut release).await?;
    release.until("the removal", is_removed).await?;
    release.run(&scale(2)).await?;
    release.follow(&["e2e:wait"]).await?;
    is_removed(admin).await?;

    let injector = commands("e2e:turn-off-injector")?.replace("false", "true");
    release.run(&(injector + &turn_on)).await?;
    // The repair leaves no field that the next upgrade would report as a conflict.
    release.follow(&["e2e:upgrade", "e2e:wait"]).await?;
    is_answered(admin).await
}

/// Follows the page in an outage that denies the pods of the network `fast`.
async fn pods_are_freed(release: &mut Release) -> Result<()> {
    let pod = world::pod("app", "fast");
    let denied = release.admin().ask_create(&pod).await?;
    ensure!(
        denied.message().contains("failed calling webhook"),
        "{denied:?}"
    );
    release.follow(&["e2e:remove-webhooks"]).await?;
    let is_allowed = async |admin: &User| admin.ask_create(&pod).await?.object().map(drop);
    release.until("the pod to be allowed", is_allowed).await
}

fn scale(replicas: u8) -> String {
    format!("kubectl -n sriov-network-operator scale deployment {RELEASE} --replicas={replicas}\n")
}
