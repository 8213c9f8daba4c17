//! The flags that name the cluster for `check` and `plan`: a dump or a running cluster, and the
//! settings of its operator.

use std::{collections::BTreeSet, path::PathBuf};

use anyhow::{Result, bail};
use serde_json::Value;

use super::{
    client::ClusterArgs,
    installation::{self, DEFAULT_NAMESPACE},
    misplaced,
    operator_settings::{self, FoundSettings},
};
use crate::{
    api::{API_VERSION, OPERATOR_CONFIG_FINALIZER, OPERATOR_LABEL, OPERATOR_NAME},
    base::names::check_dns_label,
    cli::snapshot::{
        api_server::cluster_state::ClusterState,
        files::{
            file::FileLimit,
            input::{self, Document},
        },
    },
    rules::validate::ResourceKind,
    settings::{GivenSettings, Settings},
};

const NO_DEPLOYMENT: &str = "--cluster-state lacks the Deployment of the operator, so the plan \
    assumes its default settings, such as no OpenShift and no external drainer";
const NO_CONFIG: &str = "--cluster-state lacks the SriovOperatorConfig, so the plan assumes one \
    that only enables the webhooks. If the cluster has none, no node changes";
const CONFIG_OF_FILES: &str = "--cluster-state lacks the SriovOperatorConfig, so the plan assumes \
    that the config in the files turns no webhook on or off";

/// The cluster that objects are compared with.
#[derive(Debug, clap::Args)]
pub(crate) struct SourceArgs {
    /// Use a dump instead of a cluster: the output of `kubectl get -A -o yaml` for nodes,
    /// configmaps, deployments, sriovoperatorconfigs, sriovnetworknodestates,
    /// sriovnetworknodepolicies, sriovnetworkpoolconfigs and network-attachment-definitions. A
    /// support bundle also works. You can repeat the flag.
    #[arg(long, value_name = "FILE")]
    cluster_state: Vec<PathBuf>,
    /// Prefix of the names of SR-IOV resources. The default is the prefix in the Deployment of the
    /// operator, or openshift.io.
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
        let prefix = self
            .resource_prefix
            .iter()
            .map(|prefix| format!("--resource-prefix={prefix}").into());
        let dev_mode = self.dev_mode.then(|| "--dev-mode=true".into());
        GivenSettings(prefix.chain(dev_mode).collect())
    }

    /// Returns the settings of the operator if the command reads no cluster. Without `--namespace`,
    /// the documents show its namespace.
    pub(crate) fn offline_settings(&self, documents: &[Document]) -> Result<Settings> {
        operator_settings::assume(self.namespace(documents), &self.given_settings())
    }

    fn namespace<'a>(&'a self, documents: &'a [Document]) -> &'a str {
        let given = self.cluster.namespace.as_deref();
        given.unwrap_or_else(|| guess_namespace(documents))
    }

    /// Returns the namespace of the operator in a dump. Before the operator has run, its
    /// Deployment is a better sign than a config, which can be misplaced.
    fn dump_namespace<'a>(&'a self, dump: &'a [Document]) -> &'a str {
        let guess = self.namespace(dump);
        if self.cluster.namespace.is_some() || namespaces(dump, is_in_use).next().is_some() {
            return guess;
        }
        namespaces(dump, is_operator)
            .min_by_key(|it| *it != guess)
            .unwrap_or(guess)
    }

    /// Returns the state of the cluster in the dump, for applying these documents. `None` if no
    /// dump is given.
    pub(crate) fn read_dump(&self, documents: &[Document]) -> Result<Option<ClusterState>> {
        if self.cluster_state.is_empty() {
            return Ok(None);
        }
        let dump = input::read(&self.cluster_state, FileLimit::Dump)?;
        if let Some(given) = &self.cluster.namespace {
            let found = namespaces(&dump, |it| is_of_installation(it) || is_operator(it))
                .map(str::to_owned);
            installation::check_among(&found.collect(), given, self.cluster.namespace_source())?;
        }
        let found =
            FoundSettings::of_dump(&dump, self.dump_namespace(&dump), &self.given_settings())?;
        let has_deployment = found.deployment.is_some();
        let mut state = found.into_state(documents);
        let in_use = namespaces(&dump, is_in_use).collect();
        misplaced::warn_about_dump(&dump, &state.namespace, &in_use);
        for document in dump {
            state.insert(&document.object);
        }
        if !has_deployment {
            state.assumptions.push(NO_DEPLOYMENT.to_owned());
        }
        if state.stored_config().is_none() {
            let is_in_files = kinds(documents).contains(ResourceKind::OperatorConfig.as_str());
            let note = if is_in_files {
                CONFIG_OF_FILES
            } else {
                NO_CONFIG
            };
            state.assumptions.push(note.to_owned());
        }
        Ok(Some(state))
    }
}

/// Fails if a dump has no nodes, because each policy would be denied. Adds a note if it has no node
/// states.
pub(crate) fn check_dump_has_nodes(state: &mut ClusterState) -> Result<()> {
    if state.cluster.nodes().is_empty() {
        let cause = state.ignored.first().map_or(
            "the user who wrote it needs the permission to list nodes",
            String::as_str,
        );
        bail!("--cluster-state has no usable Node: {cause}");
    }
    if state.cluster.daemon_nodes().next().is_none() {
        let namespace = &state.namespace;
        state.ignored.push(format!(
            "--cluster-state has no usable node state in namespace {namespace}"
        ));
    }
    Ok(())
}

/// Returns the namespace of the objects that work only in the namespace of the operator, so that a
/// wrong default denies none of them.
pub(crate) fn guess_namespace(documents: &[Document]) -> &str {
    let signs: [fn(&Value) -> bool; 6] = [
        is_node_state,
        is_in_use,
        is_of_installation,
        |it| {
            it["kind"] == ResourceKind::NodePolicy.as_str()
                || it["kind"] == ResourceKind::PoolConfig.as_str()
        },
        |it| {
            let own = &it["metadata"]["namespace"];
            let target = &it["spec"]["networkNamespace"];
            own == DEFAULT_NAMESPACE
                || (target.as_str().is_some_and(|it| !it.is_empty()) && own != target)
        },
        |it| it["apiVersion"] == API_VERSION,
    ];
    let best = |is_sign| namespaces(documents, is_sign).min_by_key(|it| *it != DEFAULT_NAMESPACE);
    signs
        .into_iter()
        .find_map(best)
        .unwrap_or(DEFAULT_NAMESPACE)
}

fn is_of_installation(object: &Value) -> bool {
    is_node_state(object) || object["kind"] == ResourceKind::OperatorConfig.as_str()
}

/// Returns true for an object that an operator in its namespace has written.
fn is_in_use(object: &Value) -> bool {
    let mut finalizers = object["metadata"]["finalizers"]
        .as_array()
        .into_iter()
        .flatten();
    is_node_state(object) || finalizers.any(|it| it == OPERATOR_CONFIG_FINALIZER)
}

fn is_node_state(object: &Value) -> bool {
    object["kind"] == "SriovNetworkNodeState"
}

fn is_operator(object: &Value) -> bool {
    object["kind"] == "Deployment" && object["metadata"]["labels"][OPERATOR_LABEL] == OPERATOR_NAME
}

fn namespaces(documents: &[Document], is_sign: fn(&Value) -> bool) -> impl Iterator<Item = &str> {
    let signs = documents.iter().filter(move |it| is_sign(&it.object));
    let namespaces = signs.filter_map(|it| it.object["metadata"]["namespace"].as_str());
    namespaces.filter(|namespace| check_dns_label(namespace).is_ok())
}

/// Returns the kinds of these objects.
pub(crate) fn kinds(documents: &[Document]) -> BTreeSet<&str> {
    documents
        .iter()
        .filter_map(|document| document.object["kind"].as_str())
        .collect()
}
