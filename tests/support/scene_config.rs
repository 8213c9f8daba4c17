//! Changes the config of a scene, and waits for the answer of the operator.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::kinds::{CONFIG, Kind, NEW_EVENT, text};
use super::scene::Scene;
use super::wait::{PATIENCE, eventually};
use super::world;

impl Scene {
    /// Creates the config.
    pub(crate) async fn configure(&self, spec: &Value) -> Result<()> {
        self.admin().create(&world::config(spec)).await.map(drop)
    }

    /// Changes the config.
    pub(crate) async fn reconfigure(&self, spec: &Value) -> Result<()> {
        let patch = json!({ "spec": spec });
        self.admin()
            .merge(CONFIG, "default", &patch)
            .await
            .map(drop)
    }

    /// Waits until the condition `Ready` is True for the current generation of the config. If no
    /// webhook responds, the operator registers the webhooks after 30 s.
    pub(crate) async fn is_ready(&mut self) -> Result<()> {
        let admin = self.cluster.admin();
        eventually(PATIENCE * 3, "the configuration to be Ready", async || {
            let config = admin.must_get(CONFIG, "default").await?;
            let ready = world::condition(&config, "Ready")?;
            ensure!(ready["status"] == "True", "the condition is {ready}");
            ensure!(
                ready["observedGeneration"] == config["metadata"]["generation"],
                "the condition is for another generation: {ready}"
            );
            Ok(())
        })
        .await
    }

    /// Changes the config, and waits until the condition `Ready` is True for the change.
    pub(crate) async fn ready_with(&mut self, spec: &Value) -> Result<()> {
        self.reconfigure(spec).await?;
        self.is_ready().await
    }

    /// Waits until the condition `Ready` is False with this reason and a message that contains all
    /// these texts.
    pub(crate) async fn is_not_ready(&self, reason: &str, said: &[&str]) -> Result<Value> {
        eventually(PATIENCE, "the configuration not to be Ready", async || {
            let config = self.admin().must_get(CONFIG, "default").await?;
            let ready = world::condition(&config, "Ready")?;
            ensure!(
                ready["status"] == "False" && ready["reason"] == reason,
                "the condition is {ready}"
            );
            for said in said {
                ensure!(
                    text(&ready, "/message").contains(said),
                    "the message of the condition does not contain {said:?}: {ready}"
                );
            }
            Ok(ready)
        })
        .await
    }

    /// Waits until an object is deleted.
    pub(crate) async fn is_deleted(&self, kind: Kind, name: &str) -> Result<()> {
        let what = format!("{} {name} to be deleted", kind.name);
        eventually(PATIENCE, &what, async || {
            let left = self.admin().get(kind, name).await?;
            ensure!(left.is_none(), "the object still exists");
            Ok(())
        })
        .await
    }

    /// Waits for Events about the config with these reasons and texts.
    pub(crate) async fn records_events(&self, expected: &[(&str, &str)]) -> Result<()> {
        for (reason, note) in expected {
            eventually(PATIENCE, &format!("an Event {reason}"), async || {
                let events = self.admin().list(NEW_EVENT).await?;
                let found = events.iter().any(|event| {
                    event["reason"] == *reason
                        && text(event, "/note").contains(note)
                        && event["regarding"]["kind"] == CONFIG.name
                        && event["reportingController"] == "sriov-operator"
                });
                let recorded = |event| (text(event, "/reason"), text(event, "/note"));
                let recorded: Vec<_> = events.iter().map(recorded).collect();
                ensure!(found, "no Event has the note {note:?}: {recorded:?}");
                Ok(())
            })
            .await?;
        }
        Ok(())
    }
}
