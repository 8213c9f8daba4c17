//! The flags of kubectl that choose a cluster, and the search for the operator in it.

use std::{collections::BTreeSet, env, ffi::OsString, path::PathBuf};

use anyhow::{Result, bail};
use k8s_openapi::api::apps::v1::Deployment;
use kube::{
    Client, Resource,
    api::{DynamicObject, PartialObjectMeta},
};
use serde::de::DeserializeOwned;

use super::lists;
use crate::{
    api::{DEFAULT_CONFIG_NAME, OPERATOR_LABEL, OPERATOR_NAME, SriovOperatorConfig},
    certs::published::WebhookConfiguration,
    k8s::{
        call::{CallError, call_within},
        collection::Collection,
        connect::{CONNECT_TIMEOUT, connect_with, is_pod},
        overrides::Overrides,
    },
};

/// The namespace of the operator if nothing else is known.
pub(crate) const DEFAULT_NAMESPACE: &str = "sriov-network-operator";

/// The flags of kubectl that choose the cluster, and the namespace of the operator.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster", args_override_self = true)]
pub(crate) struct ClusterArgs {
    /// Namespace of the operator. By default, the command looks for the SriovOperatorConfig named default.
    #[arg(short, long, env, hide_env_values = true)]
    pub(crate) namespace: Option<String>,
    /// Kubeconfig files, separated by colons. The default is ~/.kube/config or, in a pod, its ServiceAccount.
    #[arg(long, env, hide_env_values = true, value_name = "PATHS")]
    kubeconfig: Option<OsString>,
    #[command(flatten)]
    overrides: Box<Overrides>,
}

/// A cluster that answers, and the namespace of the operator in it.
#[derive(Clone)]
pub(crate) struct ConnectedCluster {
    pub(crate) client: Client,
    pub(crate) namespace: String,
}

impl ConnectedCluster {
    /// Returns the objects of a kind in the namespace of the operator.
    pub(crate) fn collection<K: Resource<DynamicType = ()>>(&self) -> Collection {
        Collection::of::<K>(Some(&self.namespace))
    }

    /// Reads an object in the namespace of the operator.
    pub(crate) async fn get<K>(&self, name: &str) -> Result<Option<K>, CallError>
    where
        K: Resource<DynamicType = ()> + DeserializeOwned,
    {
        self.collection::<K>().get(&self.client, name).await
    }

    /// Lists the objects of a kind in the namespace of the operator.
    pub(crate) async fn list<K>(&self) -> Result<Vec<K>, CallError>
    where
        K: Resource<DynamicType = ()> + DeserializeOwned,
    {
        lists::list(&self.client, &self.collection::<K>()).await
    }

    /// Reads a webhook configuration of the operator.
    pub(crate) async fn webhook_configuration(
        &self,
        configuration: WebhookConfiguration,
    ) -> Result<Option<DynamicObject>, CallError> {
        let all = Collection::new(configuration.kind().path(""));
        all.get(&self.client, configuration.name()).await
    }
}

impl ClusterArgs {
    /// Returns true if there is a kubeconfig, or if the command runs in a pod.
    pub(crate) fn is_configured(&self) -> bool {
        let is_named = self.overrides.context.is_some() || self.overrides.server.is_some();
        is_named || !self.paths().is_empty() || is_pod()
    }

    /// Connects to the cluster with the rights of the user, and looks for the operator.
    pub(crate) async fn connect(&self) -> Result<ConnectedCluster> {
        self.connect_to(self.namespace.as_deref()).await
    }

    /// Connects like [`Self::connect`], for a command whose `--namespace` is not the namespace of the operator.
    pub(crate) async fn connect_ignoring_namespace(&self) -> Result<ConnectedCluster> {
        self.connect_to(None).await
    }

    async fn connect_to(&self, namespace: Option<&str>) -> Result<ConnectedCluster> {
        let client = connect_with(&self.paths(), &self.overrides).await?;
        let request = client.apiserver_version();
        call_within(CONNECT_TIMEOUT, "reach", "the API server", request).await?;
        let namespace = match namespace {
            Some(namespace) => namespace.to_owned(),
            None => find_namespace(&client).await?,
        };
        Ok(ConnectedCluster { client, namespace })
    }

    fn paths(&self) -> Vec<PathBuf> {
        let given = self.kubeconfig.as_deref().unwrap_or_default();
        let mut paths: Vec<PathBuf> = env::split_paths(given)
            .filter(|path| !path.as_os_str().is_empty())
            .collect();
        if paths.is_empty() {
            let usual = env::home_dir().map(|home| home.join(".kube/config"));
            paths.extend(usual.filter(|path| path.is_file()));
        }
        paths
    }
}

/// Returns the namespace of the `SriovOperatorConfig`, or of the operator if there is no config.
async fn find_namespace(client: &Client) -> Result<String> {
    let configs = Collection::of::<SriovOperatorConfig>(None).named(DEFAULT_CONFIG_NAME);
    let operators = Collection::of::<Deployment>(None).with_label(OPERATOR_LABEL, OPERATOR_NAME);
    let mut found = namespaces(client, configs).await;
    if found.is_empty() {
        found = namespaces(client, operators).await;
    }
    if found.len() > 1 {
        let found: Vec<String> = found.into_iter().collect();
        bail!(
            "the operator can be in the namespaces {}. Choose one with --namespace",
            found.join(", ")
        );
    }
    Ok(found.pop_first().unwrap_or(DEFAULT_NAMESPACE.to_owned()))
}

/// Returns the namespaces with such objects. Without the right to list them, the result is empty.
async fn namespaces(client: &Client, collection: Collection) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let collection = collection.metadata_only().in_small_pages();
    let add = |object: PartialObjectMeta| found.extend(object.metadata.namespace);
    match lists::for_each(client, &collection, add).await {
        Ok(()) => found,
        Err(_) => BTreeSet::new(),
    }
}
