//! The webhooks of a new release, and an upgrade after a webhook was turned off or on by hand:
//! `docs/troubleshooting/operator.md`.

use anyhow::{Result, ensure};
use serde_json::json;

use super::release::Release;
use crate::offline::docs::pages::commands;
use crate::support::helm::{Helm, RELEASE};
use crate::support::kinds::{CONFIG, POLICY};
use crate::support::load::{create_pod, is_answered};
use crate::support::user::DeniedBy;
use crate::support::{NAMESPACE, world};

#[tokio::test]
async fn helm_3_creates_a_config_with_both_webhooks() -> Result<()> {
    injects_a_pod_and_denies_a_typo(Helm::Three).await
}

#[tokio::test]
async fn helm_4_creates_a_config_with_both_webhooks() -> Result<()> {
    injects_a_pod_and_denies_a_typo(Helm::Four).await
}

async fn injects_a_pod_and_denies_a_typo(helm: Helm) -> Result<()> {
    let mut release = Release::missing(helm).await?;
    let install = format!(
        "helm -n {NAMESPACE} install {RELEASE} deploy/chart --set sriovOperatorConfig.deploy=true"
    );
    release.follow(&["e2e:create-namespace"]).await?;
    release.run(&install).await?;
    let spec = json!({
        "resourceName": "fast_nics",
        "nodeSelector": { "node-role.kubernetes.io/wroker": "" },
        "numVfs": 8,
        "nicSelector": { "pfNames": ["ens1f0"] },
    });
    let typo = world::custom(POLICY, "typo", &spec);
    release
        .until("both webhooks", async |admin| {
            create_pod(admin).await?;
            let answer = admin.ask_create(&typo).await?;
            ensure!(answer.denied_by() == Some(DeniedBy::Webhook), "{answer:?}");
            ensure!(answer.message().contains("spec.nodeSelector"), "{answer:?}");
            Ok(())
        })
        .await
}

#[tokio::test]
async fn helm_3_keeps_a_toggle_that_has_the_matching_value() -> Result<()> {
    toggle_and_upgrade(Helm::Three).await
}

#[tokio::test]
async fn helm_4_keeps_a_toggle_that_has_the_matching_value() -> Result<()> {
    toggle_and_upgrade(Helm::Four).await
}

async fn toggle_and_upgrade(helm: Helm) -> Result<()> {
    let mut release = Release::installed(helm).await?;
    let mut expected = release.admin().must_get(CONFIG, "default").await?["spec"].take();
    for is_on in [false, true] {
        for (mark, toggle) in [
            ("e2e:turn-off-injector", "enableInjector"),
            ("e2e:turn-off-operator-webhook", "enableOperatorWebhook"),
        ] {
            let upgrade = commands("test:keep-toggle")?.replace("enableInjector", toggle);
            let script = (commands(mark)? + &upgrade).replace("false", &is_on.to_string());
            release.run(&(script + &commands("e2e:wait")?)).await?;
            expected[toggle] = is_on.into();
            let config = release.admin().must_get(CONFIG, "default").await?;
            ensure!(config["spec"] == expected, "{}", config["spec"]);
        }
    }
    is_answered(release.admin()).await
}
