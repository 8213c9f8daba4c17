//! An upgrade after a webhook was turned off or on by hand: `docs/troubleshooting/operator.md`.

use anyhow::{Result, ensure};

use super::release::Release;
use crate::offline::docs::pages::commands;
use crate::support::helm::Helm;
use crate::support::kinds::CONFIG;
use crate::support::load::is_answered;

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
