//! The flags that name the cluster for `check` and `plan`: a dump or a running cluster, and the settings of its operator.

use std::{collections::BTreeSet, path::PathBuf};

use anyhow::Result;

use super::{
    client::{ClusterArgs, DEFAULT_NAMESPACE},
    cluster_state::ClusterState,
    file::FileLimit,
    input::{self, Document},
    operator_settings,
};
use crate::settings::{GivenSettings, Settings};

/// The cluster that objects are compared with.
#[derive(Debug, clap::Args)]
pub(crate) struct SourceArgs {
    /// Use a dump instead of a cluster: the output of `kubectl get -A -o yaml` for nodes, configmaps, sriovoperatorconfigs,
    /// sriovnetworknodestates, sriovnetworknodepolicies, sriovnetworkpoolconfigs and network-attachment-definitions. A support bundle
    /// also works. You can repeat the flag.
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
    /// Returns the settings that the user has given.
    pub(crate) fn given_settings(&self) -> GivenSettings {
        let prefix = self.resource_prefix.iter();
        let prefix = prefix.map(|prefix| format!("--resource-prefix={prefix}").into());
        let dev_mode = self.dev_mode.then(|| "--dev-mode=true".into());
        GivenSettings(prefix.chain(dev_mode).collect())
    }

    /// Returns the settings of the operator if the command reads no cluster. A config in the files shows the namespace of the operator.
    pub(crate) fn offline_settings(&self, documents: &[Document]) -> Result<Settings> {
        let config = documents
            .iter()
            .find(|it| it.object["kind"] == "SriovOperatorConfig");
        let of_config = config.and_then(|it| it.object["metadata"]["namespace"].as_str());
        let namespace = self.cluster.namespace.as_deref().or(of_config);
        operator_settings::assume(
            namespace.unwrap_or(DEFAULT_NAMESPACE),
            &self.given_settings(),
        )
    }

    /// Returns the state of the cluster in the dump. `None` if no dump is given.
    pub(crate) fn read_dump(&self) -> Result<Option<ClusterState>> {
        if self.cluster_state.is_empty() {
            return Ok(None);
        }
        let mut state = ClusterState::new(self.offline_settings(&[])?);
        for document in input::read(&self.cluster_state, FileLimit::Dump)? {
            state.insert(&document.object);
        }
        Ok(Some(state))
    }
}

/// Returns the kinds of these objects.
pub(crate) fn kinds(documents: &[Document]) -> BTreeSet<&str> {
    let kinds = documents.iter();
    kinds
        .filter_map(|document| document.object["kind"].as_str())
        .collect()
}
