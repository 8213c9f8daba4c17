//! The flags that name the cluster for `check` and `plan`: a dump or a running cluster, and the
//! settings of its operator.

use std::{collections::BTreeSet, path::PathBuf};

use anyhow::{Result, bail};

use super::invalid_objects::InvalidObjects;
use crate::{
    cli::{
        input::{
            cluster::{
                ClusterArgs, installation, misplaced, operator_namespace,
                operator_settings::{self, FoundSettings},
            },
            files::{Document, FileLimit, input},
        },
        output::print_warning,
        preview::state::ClusterState,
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
    /// Use a dump instead of a cluster: the output of `kubectl get -A -o json` for nodes,
    /// configmaps, deployments, sriovoperatorconfigs, sriovnetworknodestates,
    /// sriovnetworknodepolicies, sriovnetworkpoolconfigs and network-attachment-definitions. A
    /// YAML file or a support bundle also works. You can repeat the flag.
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
        let given = self.cluster.namespace.as_deref();
        let namespace = given.unwrap_or_else(|| operator_namespace::of_files(documents));
        operator_settings::assume(namespace, &self.given_settings())
    }

    /// Returns the state of the cluster in the dump, for applying these documents. `None` if no
    /// dump is given.
    pub(crate) fn read_dump(&self, documents: &[Document]) -> Result<Option<ClusterState>> {
        if self.cluster_state.is_empty() {
            return Ok(None);
        }
        let dump = input::read(&self.cluster_state, FileLimit::Dump)?;
        if let Some(given) = &self.cluster.namespace {
            let found = operator_namespace::possible_in_dump(&dump);
            installation::check_among(&found, given, self.cluster.namespace_source())?;
        }
        let given = self.cluster.namespace.as_deref();
        let namespace = given.unwrap_or_else(|| operator_namespace::of_dump(&dump));
        let found = FoundSettings::of_dump(&dump, namespace, &self.given_settings())?;
        let has_deployment = found.deployment.is_some();
        let mut state = ClusterState::of_operator(found, documents);
        let in_use = operator_namespace::used_in_dump(&dump);
        misplaced::warn_about_dump(&dump, &state.namespace, &in_use);
        let mut invalid = InvalidObjects::default();
        for document in dump {
            let known = state.ignored.len();
            state.insert(&document.object);
            invalid.add(document, &state.ignored[known..]);
        }
        invalid.into_warnings().into_iter().for_each(print_warning);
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

/// Returns the kinds of these objects.
pub(crate) fn kinds(documents: &[Document]) -> BTreeSet<&str> {
    documents
        .iter()
        .filter_map(|document| document.object["kind"].as_str())
        .collect()
}
