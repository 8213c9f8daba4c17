//! The flags that name the cluster for `check` and `plan`: a dump or a running cluster, and the settings of its operator.

use std::{collections::BTreeSet, path::PathBuf};

use anyhow::Result;

use super::{
    checker::Checker,
    cluster_state::ClusterState,
    input::{self, Document},
};
use crate::cli::{
    client::{ClusterArgs, DEFAULT_NAMESPACE},
    file::FileLimit,
};

/// The cluster that objects are compared with.
#[derive(Debug, clap::Args)]
pub(crate) struct SourceArgs {
    /// Use a dump instead of a cluster: the output of `kubectl get -A -o yaml` for nodes, configmaps, sriovoperatorconfigs,
    /// sriovnetworknodestates, sriovnetworknodepolicies, sriovnetworkpoolconfigs and network-attachment-definitions. You can repeat
    /// the flag.
    #[arg(long, value_name = "FILE")]
    cluster_state: Vec<PathBuf>,
    /// Prefix of the names of SR-IOV resources. The default is the prefix in the Deployment of the operator, or openshift.io.
    #[arg(long, env, hide_env_values = true, value_name = "PREFIX")]
    resource_prefix: Option<String>,
    /// Accept NICs that are not in the ConfigMap supported-nic-ids.
    #[arg(long)]
    dev_mode: bool,
    #[command(flatten)]
    pub(crate) cluster: ClusterArgs,
}

impl SourceArgs {
    pub(crate) fn namespace(&self) -> &str {
        let namespace = self.cluster.namespace.as_deref();
        namespace.unwrap_or(DEFAULT_NAMESPACE)
    }

    /// Returns the state of the cluster in the dump. `None` if no dump is given.
    pub(crate) fn dumped(&self) -> Result<Option<ClusterState>> {
        if self.cluster_state.is_empty() {
            return Ok(None);
        }
        let mut state = ClusterState::new(self.namespace());
        for document in input::read(&self.cluster_state, FileLimit::Dump)? {
            state.insert(&document.object);
        }
        Ok(Some(state))
    }

    /// Returns the prefix of the flag, or else that of the cluster.
    pub(crate) fn resource_prefix(&self, state: &ClusterState) -> String {
        let given = self.resource_prefix.as_ref();
        given.unwrap_or(&state.settings.resource_prefix).clone()
    }

    /// Returns a checker for objects in a cluster.
    pub(crate) fn checker(&self, mut state: ClusterState) -> Checker {
        state.settings.resource_prefix = self.resource_prefix(&state);
        state.settings.dev_mode |= self.dev_mode;
        Checker::new(state)
    }
}

/// Returns the kinds of these objects.
pub(crate) fn kinds(documents: &[Document]) -> BTreeSet<&str> {
    let kinds = documents.iter();
    kinds
        .filter_map(|document| document.object["kind"].as_str())
        .collect()
}
