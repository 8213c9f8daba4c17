//! An operator in any certificate mode, with the issuer of that mode.

use std::sync::Arc;

use anyhow::{Result, ensure};

use super::modes::Mode;
use crate::support::issuer::{CONFIGURATIONS, ENDPOINTS, Issuer, Role, StandIn, secret};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;

pub(super) struct Installation {
    pub(super) stand_in: Option<StandIn>,
    pub(super) scene: Scene,
    pub(super) issuer: Arc<Issuer>,
    mode: Mode,
}

impl Installation {
    /// Prepares the operator and the issuer, and starts neither.
    pub(super) async fn prepared(mode: Mode) -> Result<Self> {
        let mut scene = Scene::installed().await?;
        let issuer = Arc::new(Issuer::new("issuer")?);
        mode.grant(&scene).await?;
        mode.set(&mut scene.operator, &issuer.bundle());
        scene.operator.argument("--rotation-settle-time=1s");
        scene.configure(&both_webhooks()).await?;
        Ok(Self {
            stand_in: None,
            scene,
            issuer,
            mode,
        })
    }

    /// Starts both, and waits until both webhooks answer.
    pub(super) async fn working(mode: Mode) -> Result<Self> {
        let mut this = Self::prepared(mode).await?;
        if mode == Mode::Provided {
            provide(&this.scene, &this.issuer, &ENDPOINTS).await?;
        }
        this.start_issuer();
        this.scene.operator.start()?;
        this.is_working().await?;
        Ok(this)
    }

    /// Waits until both webhooks answer, and the operator webhook has the policy `Fail`.
    pub(super) async fn is_working(&mut self) -> Result<()> {
        self.scene.is_ready().await?;
        eventually(PATIENCE, "the usual failure policy", async || {
            for (kind, name) in &CONFIGURATIONS[..2] {
                let live = self.scene.admin().must_get(*kind, name).await?;
                ensure!(live["webhooks"][0]["failurePolicy"] == "Fail", "{live}");
            }
            Ok(())
        })
        .await?;
        self.scene.is_called().await
    }

    /// Starts cert-manager or the service CA, if the mode has one of them.
    pub(super) fn start_issuer(&mut self) {
        let role = match self.mode {
            Mode::CertManager => Role::CertManager,
            Mode::ServiceCa => Role::ServiceCa,
            Mode::SelfSigned | Mode::Provided => return,
        };
        let issuer = Arc::clone(&self.issuer);
        self.stand_in = Some(StandIn::start(self.scene.admin(), role, issuer));
    }
}

/// Writes certificates of this issuer into the Secrets of these Services.
pub(super) async fn provide(
    scene: &Scene,
    issuer: &Issuer,
    endpoints: &[(&str, &str)],
) -> Result<()> {
    for (service, name) in endpoints {
        let issued = issuer.issue(service)?;
        let wanted = secret(name, "kubernetes.io/tls", &issued, &issuer.bundle());
        scene.admin().apply(&wanted).await?;
    }
    Ok(())
}
