//! Lends control planes to tests, because the start of an API server takes longer than most tests.
//! Before each loan, the pool restores the objects that the control plane had after its
//! installation.

use std::collections::VecDeque;
use std::ops::Deref;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use http::Method;
use parking_lot::Mutex;
use serde_json::json;

use super::control_plane::ControlPlane;
use super::etcd::{Etcd, Snapshot};
use super::user::User;
use super::wait::{PATIENCE, eventually};
use super::{assets, manifests, world};

/// The time in which the last requests and listeners of a test end.
const REST: Duration = Duration::from_millis(200);
/// The API server compiles its admission policies once a second.
const POLICY_REFRESH: Duration = Duration::from_millis(1200);
const CRD_KEYS: &str = "/registry/apiextensions.k8s.io/customresourcedefinitions/";

static IDLE: Mutex<VecDeque<Idle>> = Mutex::new(VecDeque::new());

/// The objects with which a test begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content {
    /// The objects of [`manifests::install`].
    Installed,
    /// These objects and [`world::seeds`].
    Seeded,
}

/// A control plane that no test uses.
struct Idle {
    membership: Membership,
    plane: ControlPlane,
    since: Instant,
}

/// The things that the pool needs to lend a control plane again.
struct Membership {
    installed: Snapshot,
    seeded: Snapshot,
    /// The content of the last loan.
    content: Content,
    _janitor: Janitor,
}

/// A control plane that a test uses. It returns to the pool when it is dropped, if it belongs
/// there.
pub(super) struct Loan {
    membership: Option<Membership>,
    /// `None` only during the drop.
    plane: Option<ControlPlane>,
}

impl Loan {
    /// Returns a control plane that ends with its test.
    pub(super) fn own(plane: ControlPlane) -> Self {
        Self {
            membership: None,
            plane: Some(plane),
        }
    }

    /// Returns an idle control plane with this content, or starts one.
    pub(super) async fn take(content: Content) -> Result<Self> {
        let idle = {
            let mut idle = IDLE.lock();
            let similar = idle
                .iter()
                .position(|idle| idle.membership.content == content);
            idle.remove(similar.unwrap_or_default())
        };
        let Idle {
            mut membership,
            plane,
            since,
        } = match idle {
            Some(idle) => idle,
            None => Idle::boot().await?,
        };
        tokio::time::sleep(REST.saturating_sub(since.elapsed())).await;
        let snapshot = match content {
            Content::Installed => &membership.installed,
            Content::Seeded => &membership.seeded,
        };
        restore(&plane, snapshot).await?;
        membership.content = content;
        Ok(Self {
            membership: Some(membership),
            plane: Some(plane),
        })
    }

    /// Takes the control plane out of the pool, for a test that changes its processes.
    pub(super) fn keep(&mut self) -> &mut ControlPlane {
        self.membership = None;
        self.plane
            .as_mut()
            .unwrap_or_else(|| unreachable!("the loan has ended"))
    }
}

impl Deref for Loan {
    type Target = ControlPlane;

    fn deref(&self) -> &ControlPlane {
        self.plane
            .as_ref()
            .unwrap_or_else(|| unreachable!("the loan has ended"))
    }
}

impl Drop for Loan {
    fn drop(&mut self) {
        if let (Some(membership), Some(plane)) = (self.membership.take(), self.plane.take()) {
            IDLE.lock().push_back(Idle {
                membership,
                plane,
                since: Instant::now(),
            });
        }
    }
}

impl Idle {
    async fn boot() -> Result<Self> {
        let plane = ControlPlane::boot(false, assets::dra_flags()?).await?;
        let (admin, etcd) = (plane.admin().await?, Etcd::new(plane.addresses.etcd())?);
        manifests::install(&admin).await?;
        let installed = etcd.snapshot().await?;
        world::load(&admin, &world::seeds()?).await?;
        let membership = Membership {
            installed,
            seeded: etcd.snapshot().await?,
            content: Content::Seeded,
            _janitor: Janitor::start(&plane)?,
        };
        Ok(Self {
            membership,
            plane,
            since: Instant::now(),
        })
    }
}

/// Restores the objects, and waits until the API server has noticed those that change its behavior.
async fn restore(plane: &ControlPlane, snapshot: &Snapshot) -> Result<()> {
    let keys = Etcd::new(plane.addresses.etcd())?.restore(snapshot).await?;
    let admin = plane.admin().await?;
    for key in &keys {
        if let Some(crd) = key.strip_prefix(CRD_KEYS) {
            has_kind(&admin, crd, snapshot.contains_key(key)).await?;
        }
    }
    // A test can have added an admission policy, or taken a permission from the operator.
    let is_policy = |key: &String| key.starts_with("/registry/validatingadmissionpolic");
    let is_role = |key: &String| key.contains("role") && snapshot.contains_key(key);
    if keys.iter().any(|key| is_policy(key) || is_role(key)) {
        tokio::time::sleep(POLICY_REFRESH).await;
    }
    let config = world::config(&json!({}));
    eventually(
        PATIENCE,
        "the end of the webhooks of the last test",
        async || admin.ask_create(&config).await?.object().map(drop),
    )
    .await
}

/// Waits until the API server serves the kind of a CRD, or no longer does.
async fn has_kind(admin: &User, crd: &str, is_wanted: bool) -> Result<()> {
    let (plural, group) = crd.split_once('.').unwrap_or_default();
    let path = format!("/apis/{group}/v1/{plural}");
    eventually(PATIENCE, &format!("the change of CRD {crd}"), async || {
        let answer = admin
            .call(Method::GET, &path, "application/json", None)
            .await?;
        ensure!(
            answer.code == if is_wanted { 200 } else { 404 },
            "{answer:?}"
        );
        Ok(())
    })
    .await
}

/// A process that removes a control plane when this process ends, because nothing drops the pool
/// then.
struct Janitor(Child);

impl Janitor {
    fn start(plane: &ControlPlane) -> Result<Self> {
        let script = r#"trap '' INT TERM; read -r _; kill -s KILL "$@"; sleep 1; rm -rf "$0""#;
        let child = Command::new("sh")
            .args(["-c", script])
            .arg(plane.directory())
            .args(plane.process_ids().map(|id| id.to_string()))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;
        Ok(Self(child))
    }
}

impl Drop for Janitor {
    fn drop(&mut self) {
        // Both calls fail only if the process has already ended.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
