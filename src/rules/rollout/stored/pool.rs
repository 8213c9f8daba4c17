//! `SriovNetworkPoolConfig` as the controllers use it: parsed once, when the API server shows it.

use kube::ResourceExt as _;
use serde::Deserialize;

use super::StoredStatus;
use crate::{
    api::{POOL_FINALIZER, SriovNetworkPoolConfig, pool_config::OtherConfig},
    rules::{
        model::{drain_timeout::DrainTimeoutSettings, pool::Pool},
        render::machine_config::OffloadPool,
    },
};

/// A parsed pool, with the metadata that its finalizer needs.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(from = "SriovNetworkPoolConfig")]
pub(crate) struct StoredPool {
    /// The pool, if it selects nodes. A pool with OVS hardware offload selects none.
    pub nodes: Option<Pool>,
    /// The pool, if it has OVS hardware offload.
    pub(crate) named: Option<Pool>,
    /// The MachineConfigPool whose nodes get OVS hardware offload.
    pub(crate) offload: Option<Box<str>>,
    /// `otherConfig`, unless it has its default.
    pub(crate) custom_offload: Option<OtherConfig>,
    /// `metadata.finalizers`.
    pub finalizers: Vec<String>,
    /// True if the pool is being deleted.
    pub(crate) is_terminating: bool,
    /// The annotations that limit the time of its drains.
    pub(crate) drain_timeout: DrainTimeoutSettings,
    pub status: StoredStatus,
    /// The warnings about annotations that are invalid or have no effect. Only a cache sets them.
    pub warnings: Vec<String>,
}

impl From<SriovNetworkPoolConfig> for StoredPool {
    fn from(pool: SriovNetworkPoolConfig) -> Self {
        let annotation = |key: &str| pool.annotations().get(key).map(String::as_str);
        let drain_timeout = DrainTimeoutSettings::parse(annotation);
        let status = StoredStatus::new(&pool.metadata, pool.status.as_ref());
        let metadata = pool.metadata;
        let parsed = Pool::parse(metadata.name.as_deref().unwrap_or_default(), &pool.spec);
        let (nodes, named) = if parsed.is_named() {
            (None, Some(parsed))
        } else {
            let annotations = metadata.annotations.unwrap_or_default();
            (Some(parsed.with_annotations(&annotations)), None)
        };
        Self {
            nodes,
            named,
            offload: pool.spec.offload_pool().map(Box::from),
            custom_offload: pool.spec.custom_offload().cloned(),
            finalizers: metadata.finalizers.unwrap_or_default(),
            is_terminating: metadata.deletion_timestamp.is_some(),
            drain_timeout,
            status,
            warnings: Vec::new(),
        }
    }
}

impl StoredPool {
    /// Returns the pool, with or without OVS hardware offload.
    pub(crate) fn parsed(&self) -> Option<&Pool> {
        self.nodes.as_ref().or(self.named.as_ref())
    }
}

/// Returns the parts of a pool that matter for hardware offload.
pub(crate) fn to_offload_pool<'a>(name: &'a str, pool: &'a StoredPool) -> OffloadPool<'a> {
    OffloadPool {
        name,
        offload: pool.offload.as_deref(),
        custom: pool.custom_offload.as_ref(),
        is_terminating: pool.is_terminating,
        has_finalizer: pool.finalizers.iter().any(|known| known == POOL_FINALIZER),
    }
}
