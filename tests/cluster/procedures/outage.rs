//! The repair while the operator webhook does not answer: `docs/troubleshooting/operator.md`.

use anyhow::{Context, Result, ensure};
use serde_json::json;

use super::release::Release;
use crate::offline::docs::pages::commands;
use crate::support::helm::{Helm, RELEASE};
use crate::support::kinds::{DEPLOYMENT, MUTATING, POLICY, VALIDATING};
use crate::support::load::is_answered;
use crate::support::world;

const RESTART: &str = "kubectl -n sriov-network-operator rollout restart deployment
kubectl -n sriov-network-operator rollout status deployment/sriov-network-operator
";

#[tokio::test]
async fn a_webhook_that_does_not_answer_is_turned_off_and_later_on() -> Result<()> {
    let mut release = Release::installed(Helm::Four).await?;
    let admin = &release.admin().clone();
    release.is_reachable = false;
    release.run(RESTART).await?;
    let blocked = release.follow(&["e2e:turn-off-operator-webhook"]).await;
    let error = blocked.err().context("the webhook has answered")?;
    ensure!(
        error.to_string().contains("failed calling webhook"),
        "{error}"
    );

    release
        .follow(&["e2e:remove-operator-webhook", "e2e:wait"])
        .await?;
    let replicas = &admin.must_get(DEPLOYMENT, RELEASE).await?["spec"]["replicas"];
    ensure!(*replicas == 2, "the Deployment has {replicas} replicas");
    for kind in [MUTATING, VALIDATING] {
        let live = admin.get(kind, "sriov-operator-webhook-config").await?;
        ensure!(live.is_none(), "the {} is back", kind.name);
    }
    let spec = json!({
        "resourceName": "fast", "numVfs": 4,
        "nodeSelector": { "rack": "a" }, "nicSelector": { "pfNames": ["ens1f0"] },
    });
    let policy = world::custom(POLICY, "fast", &spec);
    admin.ask_create(&policy).await?.object()?;

    release.is_reachable = true;
    release.run(RESTART).await?;
    let turn_on = commands("e2e:turn-off-operator-webhook")?.replace("false", "true");
    release.run(&turn_on).await?;
    // The repair leaves no field that the next upgrade would report as a conflict.
    release.follow(&["e2e:upgrade", "e2e:wait"]).await?;
    is_answered(admin).await
}
