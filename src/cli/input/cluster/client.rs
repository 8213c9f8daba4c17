//! The flags of kubectl that choose a cluster, and the connection to the operator in it.

use std::{env, ffi::OsString, path::PathBuf};

use anyhow::Result;
use kube::Client;

use super::{ConnectedCluster, FactReader, Part, installation};
use crate::k8s::{
    call::call_within,
    connect::{CONNECT_TIMEOUT, connect_command, is_pod, merge},
    overrides::Overrides,
};

/// The flags of kubectl that choose the cluster, and the namespace of the operator.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster", args_override_self = true)]
pub(crate) struct ClusterArgs {
    /// Namespace of the operator. By default, the command looks for the SriovOperatorConfig named
    /// default.
    #[arg(short, long, env, hide_env_values = true)]
    pub(crate) namespace: Option<String>,
    /// Kubeconfig files, separated by colons. The default is ~/.kube/config or, in a pod, its
    /// ServiceAccount.
    #[arg(long, env, hide_env_values = true, value_name = "PATHS")]
    kubeconfig: Option<OsString>,
    #[command(flatten)]
    overrides: Box<Overrides>,
}

impl ClusterArgs {
    /// Returns true if there is a kubeconfig, or if the command runs in a pod.
    pub(crate) fn is_configured(&self) -> bool {
        let is_named = self.overrides.context.is_some() || self.overrides.server.is_some();
        is_named || !self.paths().is_empty() || is_pod()
    }

    /// Returns the value of `--namespace`, unless it comes from the variable.
    pub(crate) fn namespace_flag(&self) -> Option<&str> {
        if env::var("NAMESPACE").ok() == self.namespace {
            return None;
        }
        self.namespace.as_deref()
    }

    /// Returns the flag or the variable that names the namespace.
    pub(crate) fn namespace_source(&self) -> &'static str {
        if self.namespace_flag().is_none() {
            "the variable NAMESPACE"
        } else {
            "--namespace"
        }
    }

    /// Connects with the permissions of the user, and looks for the operator. Fails if it is not in
    /// the namespace that the user names.
    pub(crate) async fn connect(&self) -> Result<ConnectedCluster> {
        let cluster = self.connect_to(self.namespace.as_deref()).await?;
        self.check_namespace(&FactReader::new(&cluster)).await?;
        Ok(cluster)
    }

    /// Connects like [`Self::connect`], for a command whose result would be wrong without an
    /// installation.
    pub(crate) async fn connect_to_installation(&self) -> Result<ConnectedCluster> {
        let cluster = self.connect_without_warnings().await?;
        installation::warn_if_stopped(&cluster).await;
        Ok(cluster)
    }

    /// Connects like [`Self::connect_to_installation`], but sends no request for a warning.
    pub(crate) async fn connect_without_warnings(&self) -> Result<ConnectedCluster> {
        let cluster = self.connect_to(self.namespace.as_deref()).await?;
        let reader = FactReader::keeping(&cluster, &[Part::Config]).await;
        self.check_namespace(&reader).await?;
        installation::ensure_installed(&reader).await?;
        Ok(cluster)
    }

    /// Connects for a command whose `--namespace` can have another meaning. Without a namespace,
    /// looks for the operator.
    pub(crate) async fn connect_to(&self, namespace: Option<&str>) -> Result<ConnectedCluster> {
        let (client, server) = connect_command(&self.paths(), &self.overrides).await?;
        let request = client.apiserver_version();
        call_within(CONNECT_TIMEOUT, "reach", server, request).await?;
        let mut cluster = ConnectedCluster {
            client,
            namespace: namespace.unwrap_or_default().to_owned(),
        };
        if namespace.is_none() {
            cluster.namespace = installation::find_namespace(&cluster).await?;
        }
        Ok(cluster)
    }

    /// Keeps a login plugin away from the terminal.
    pub(crate) fn silent(mut self) -> Self {
        self.overrides.is_silent = true;
        self
    }

    /// Returns a client, and sends no request.
    pub(crate) async fn client(&self) -> Result<Client> {
        Ok(connect_command(&self.paths(), &self.overrides).await?.0)
    }

    /// Returns the names of the contexts in the kubeconfig.
    pub(crate) fn contexts(&self) -> Result<Vec<String>> {
        Ok(merge(&self.paths())?
            .contexts
            .into_iter()
            .map(|it| it.name)
            .collect())
    }

    async fn check_namespace(&self, reader: &FactReader<'_>) -> Result<()> {
        if self.namespace.is_some() {
            installation::check_namespace(reader, self.namespace_source()).await?;
        }
        Ok(())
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
