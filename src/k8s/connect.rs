//! Connects to the API server with a kubeconfig or with the ServiceAccount of the pod.

use std::{env, path::PathBuf, time::Duration};

use anyhow::{Context, Result, bail};
use kube::{
    Client, Config,
    config::{KubeConfigOptions, Kubeconfig},
};
use tracing::warn;

use super::{call::call_within, client::create_client};
use crate::base::text::quote;

/// The time limit to open a connection, or to answer the first request.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for which a connection may be silent while the client waits for an answer or an event. On a watch, the API server sends
/// something every minute.
const READ_TIMEOUT: Duration = Duration::from_secs(90);
/// The oldest Kubernetes with match conditions. Without them, a webhook server that is down could block deletions.
const OLDEST: (u32, u32) = (1, 30);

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
    connect_to_context(kubeconfig, None).await
}

/// Returns a client like [`connect`], for a context of the kubeconfig. `None` means the current context.
pub(crate) async fn connect_to_context(
    kubeconfig: &[PathBuf],
    context: Option<&str>,
) -> Result<Client> {
    build(config(kubeconfig, context).await?)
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
pub(crate) fn is_pod() -> bool {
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
