//! The flags that name the cluster for `check` and `plan`: a dump or a running cluster, and the settings of its operator.

use std::{collections::BTreeSet, path::PathBuf};

use anyhow::Result;
use serde_json::Value;

use super::{
    client::{ClusterArgs, DEFAULT_NAMESPACE},
    cluster_state::ClusterState,
    file::FileLimit,
    input::{self, Document},
    operator_settings,
};
use crate::{
    base::names::check_dns_label,
    cli::output::print_to_stderr,
    rules::validate::ResourceKind,
    settings::{GivenSettings, Settings},
};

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

    /// Returns the settings of the operator if the command reads no cluster. Without `--namespace`, the documents show its namespace.
    pub(crate) fn offline_settings(&self, documents: &[Document]) -> Result<Settings> {
        let namespace = self.cluster.namespace.as_deref();
        let namespace = namespace.unwrap_or_else(|| guess_namespace(documents));
        operator_settings::assume(namespace, &self.given_settings())
    }

    /// Returns the state of the cluster in the dump. `None` if no dump is given.
    pub(crate) fn read_dump(&self) -> Result<Option<ClusterState>> {
        if self.cluster_state.is_empty() {
            return Ok(None);
        }
        let documents = input::read(&self.cluster_state, FileLimit::Dump)?;
        let mut state = ClusterState::new(self.offline_settings(&documents)?);
        for document in documents {
            state.insert(&document.object);
        }
        Ok(Some(state))
    }
}

/// Returns the namespace of the objects that work only in the namespace of the operator, so that a wrong default denies none of them.
fn guess_namespace(documents: &[Document]) -> &str {
    let find = |is_sign: fn(&Value) -> bool| {
        let signs = documents
            .iter()
            .map(|it| &it.object)
            .filter(|it| is_sign(it));
        let namespaces = signs.filter_map(|object| object["metadata"]["namespace"].as_str());
        let namespaces = namespaces.filter(|namespace| check_dns_label(namespace).is_ok());
        namespaces.min_by_key(|namespace| *namespace != DEFAULT_NAMESPACE)
    };
    let certain = find(|it| it["kind"] == "SriovNetworkNodeState")
        .or_else(|| find(|it| it["kind"] == ResourceKind::OperatorConfig.as_str()));
    if let Some(namespace) = certain {
        return namespace;
    }
    let probable = find(|object| {
        let target = object["spec"]["networkNamespace"]
            .as_str()
            .unwrap_or_default();
        object["metadata"]["namespace"] == DEFAULT_NAMESPACE
            || (!target.is_empty() && object["metadata"]["namespace"] != target)
    });
    let namespace = probable.unwrap_or(DEFAULT_NAMESPACE);
    if namespace != DEFAULT_NAMESPACE {
        print_to_stderr(format_args!(
            "warning: assuming that the operator runs in namespace {namespace}, because a network there has a networkNamespace. To name another one, use --namespace"
        ));
    }
    namespace
}

/// Returns the kinds of these objects.
pub(crate) fn kinds(documents: &[Document]) -> BTreeSet<&str> {
    let kinds = documents.iter();
    kinds
        .filter_map(|document| document.object["kind"].as_str())
        .collect()
}
