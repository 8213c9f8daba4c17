//! The environment of a test: a mock cluster with the installed operator, and one replica.

use anyhow::Result;
use tracing::subscriber::DefaultGuard;

pub(crate) use super::wait::PATIENCE;
use super::{cluster::Cluster, operator::Operator, roles, user::User, world};

/// A cluster and one replica, which is not started.
pub(crate) struct Scene {
    pub(crate) operator: Operator,
    pub(crate) cluster: Cluster,
    /// The test runner shows the log of the replica for a failed test.
    _log: DefaultGuard,
}

impl Scene {
    /// Returns a cluster with the installed operator and nothing else.
    pub(crate) async fn empty() -> Result<Self> {
        let log = tracing_subscriber::fmt().without_time().with_ansi(false);
        let cluster = Cluster::start().await?;
        Ok(Self {
            operator: Operator::new(cluster.gateway()),
            cluster,
            _log: tracing::subscriber::set_default(log.with_test_writer().finish()),
        })
    }

    /// Returns a cluster with the installed operator and the objects of `tests/data/seed.yaml`.
    pub(crate) async fn installed() -> Result<Self> {
        let scene = Self::empty().await?;
        let mut seeds = world::seeds()?;
        // The mock serves each kind without a CRD, and reports no CRD as established.
        seeds.retain(|seed| seed["kind"] != "CustomResourceDefinition");
        world::load(scene.admin(), &seeds).await?;
        Ok(scene)
    }

    /// Returns the cluster administrator.
    pub(crate) fn admin(&self) -> &User {
        self.cluster.admin()
    }

    /// Fails if the roles of the manifests do not allow a request of the operator.
    pub(crate) fn was_allowed_everything(&self) -> Result<()> {
        roles::ensure_allowed(&self.cluster.calls()?)
    }
}

impl Drop for Scene {
    /// A real API server would deny the request, so a missing permission fails each test.
    fn drop(&mut self) {
        if !std::thread::panicking() && self.operator.has_default_roles() {
            self.was_allowed_everything().unwrap();
        }
    }
}
