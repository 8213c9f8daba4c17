//! Clients for the API server, and the flags of kubectl that choose a cluster.

use std::{collections::BTreeSet, env, ffi::OsString, path::PathBuf, time::Duration};

use anyhow::{Context, Result, bail};
use k8s_openapi::api::apps::v1::Deployment;
use kube::{
    Client, Config, Resource,
    api::{DynamicObject, PartialObjectMeta},
    config::{KubeConfigOptions, Kubeconfig},
};
use serde::de::DeserializeOwned;
use tracing::warn;

use super::lists;
use crate::{
    api::{DEFAULT_CONFIG_NAME, OPERATOR_LABEL, OPERATOR_NAME, SriovOperatorConfig},
    base::text::quote,
    certs::published::WebhookConfiguration,
    k8s::{
        call::{CallError, call_within},
        client::create_client,
        collection::Collection,
    },
};

/// The time limit to open a connection, or to answer the first request.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for which a connection may be silent while the client waits for an answer or an event. On a watch, the API server sends
/// something every minute.
const READ_TIMEOUT: Duration = Duration::from_secs(90);
/// The oldest Kubernetes with match conditions. Without them, a webhook server that is down could block deletions.
const OLDEST: (u32, u32) = (1, 30);
/// The namespace of the operator if nothing else is known.
pub(crate) const DEFAULT_NAMESPACE: &str = "sriov-network-operator";

/// The clients of a process.
///
/// A client has its own connections, its own queue of requests and its own token, so that the requests of one client cannot
/// delay those of another.
pub(crate) struct Clients {
    /// For the Lease, the watches and the controllers.
    pub(crate) operator: Client,
    /// For requests that a review waits for. Anybody who reaches the webhook server can cause them.
    pub(crate) reviews: Client,
}

impl Clients {
    /// Creates both clients with [`connect`].
    pub(crate) async fn connect(kubeconfig: &[PathBuf]) -> Result<Self> {
        Ok(Self {
            operator: connect(kubeconfig).await?,
            reviews: connect(kubeconfig).await?,
        })
    }
}

/// Returns a client for these kubeconfig files, merged as kubectl does. Without files, the client uses the ServiceAccount of the pod.
pub(crate) async fn connect(kubeconfig: &[PathBuf]) -> Result<Client> {
    build(config(kubeconfig, None).await?)
}

/// Returns a client that does not retry requests. The API server denies an eviction with 429, as it does under overload, and the other
/// clients would retry it within milliseconds.
pub(crate) async fn connect_without_retry(kubeconfig: &[PathBuf]) -> Result<Client> {
    let mut config = config(kubeconfig, None).await?;
    config.default_retry = false;
    build(config)
}

fn build(config: Config) -> Result<Client> {
    create_client(config).context("failed to create the client for the API server")
}

async fn config(kubeconfig: &[PathBuf], context: Option<&str>) -> Result<Config> {
    if kubeconfig.is_empty() {
        if context.is_some() || !is_pod() {
            bail!("there is no kubeconfig. Name one with --kubeconfig or KUBECONFIG");
        }
        let config = Config::incluster().context("failed to use the ServiceAccount of the pod");
        return config.map(limit_silence);
    }
    let mut merged = Kubeconfig::default();
    // Like kubectl, skips the missing files of a list.
    let has_file = kubeconfig.iter().any(|path| path.exists());
    for path in kubeconfig.iter().filter(|path| path.exists() || !has_file) {
        let next = Kubeconfig::read_from(path);
        merged = next
            .and_then(|next| merged.merge(next))
            .with_context(|| format!("failed to read --kubeconfig {}", path.display()))?;
    }
    if let Some(context) = context
        && !merged.contexts.iter().any(|known| known.name == context)
    {
        let known: Vec<&str> = merged.contexts.iter().map(|known| &*known.name).collect();
        bail!(
            "--context {} is not in the kubeconfig, which has the contexts {}",
            quote(context),
            known.join(", ")
        );
    }
    let options = KubeConfigOptions {
        context: context.map(str::to_owned),
        ..KubeConfigOptions::default()
    };
    Config::from_custom_kubeconfig(merged, &options)
        .await
        .context("failed to use the kubeconfig")
        .map(limit_silence)
}

/// Returns true if the process runs in a pod.
fn is_pod() -> bool {
    env::var_os("KUBERNETES_SERVICE_HOST").is_some()
}

fn limit_silence(mut config: Config) -> Config {
    config.connect_timeout = Some(CONNECT_TIMEOUT);
    config.read_timeout = Some(READ_TIMEOUT);
    // Measures the time from the request, and not from the end of the previous answer.
    config.reset_reader_on_write = true;
    config
}

/// Returns an error if the API server is too old. If it does not answer, the process continues.
pub(crate) async fn check_version(client: &Client) -> Result<()> {
    let request = client.apiserver_version();
    let version = match call_within(CONNECT_TIMEOUT, "read", "the version", request).await {
        Ok(version) => version,
        Err(error) => {
            warn!(%error, "continuing without the version of the API server");
            return Ok(());
        }
    };
    let number = |text: &str| {
        text.trim_end_matches(|c: char| !c.is_ascii_digit())
            .parse::<u32>()
            .ok()
    };
    if let (Some(major), Some(minor)) = (number(&version.major), number(&version.minor))
        && (major, minor) < OLDEST
    {
        bail!(
            "the API server is Kubernetes {major}.{minor}, but must be {}.{} or newer, because older ones do not support the match \
             conditions of webhooks",
            OLDEST.0,
            OLDEST.1
        );
    }
    Ok(())
}

/// The flags of kubectl that choose the cluster, and the namespace of the operator.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(crate) struct ClusterArgs {
    /// Namespace of the operator. By default, the command looks for the SriovOperatorConfig named default.
    #[arg(short, long, env, hide_env_values = true)]
    pub(crate) namespace: Option<String>,
    /// Kubeconfig files, separated by colons. The default is ~/.kube/config or, in a pod, its ServiceAccount.
    #[arg(long, env, hide_env_values = true, value_name = "PATHS")]
    kubeconfig: Option<OsString>,
    /// Context of the kubeconfig. The default is the current context.
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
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
        self.context.is_some() || !self.paths().is_empty() || is_pod()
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
        let client = build(config(&self.paths(), self.context.as_deref()).await?)?;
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

#[cfg(test)]
mod tests {
    use tokio::{net::TcpListener, time::Instant};

    use super::*;

    #[tokio::test]
    async fn missing_files_in_a_list_of_kubeconfigs_are_skipped() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "{current-context: a, contexts: [{name: a, context: {cluster: a}}], \
                    clusters: [{name: a, cluster: {server: 'http://127.0.0.1:1'}}]}";
        std::fs::write(&file, text).unwrap();
        let paths = ["/missing".into(), file.path().to_owned()];
        config(&paths, None).await.unwrap();
        let error = config(&paths[..1], None).await.unwrap_err();
        assert_eq!(error.to_string(), "failed to read --kubeconfig /missing");
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_without_an_answer_ends_with_an_error() {
        // Fails only when another test was first.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let silent = tokio::spawn(async move {
            let mut held = Vec::new();
            while let Ok((stream, _)) = listener.accept().await {
                held.push(stream);
            }
        });
        let config = Config::new(format!("http://{address}").parse().unwrap());
        let client = Client::try_from(limit_silence(config)).unwrap();
        let asked = Instant::now();
        assert!(client.apiserver_version().await.is_err());
        assert!(asked.elapsed() >= READ_TIMEOUT);
        assert!(asked.elapsed() < READ_TIMEOUT * 2);
        silent.abort();
    }
}
