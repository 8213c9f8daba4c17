//! Connects to the API server with a kubeconfig or with the ServiceAccount of the pod.

use std::{env, path::PathBuf, time::Duration};

use anyhow::{Context, Result, bail, ensure};
use kube::{
    Client, Config,
    config::{KubeConfigOptions, Kubeconfig},
};
use tracing::warn;

use super::{
    call::{MAX_ANSWER, MAX_SILENCE, call_within},
    client::{Login, create_client},
    overrides::Overrides,
    transport::{exec::ExecLogin, kubeconfig, oidc::OidcLogin, proxy::find_proxy},
};
use crate::base::text::quote;

/// The time limit to open a connection, or to answer the first request.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for which a connection may be silent while the client waits for an answer or an event.
/// On a watch, the API server sends something every minute.
const READ_TIMEOUT: Duration = Duration::from_secs(90);
/// The oldest Kubernetes with match conditions. Without them, a webhook server that is down could
/// block deletions.
const OLDEST: (u32, u32) = (1, 30);

/// The clients of a process.
///
/// A client has its own connections, its own queue of requests and its own token, so that the
/// requests of one client cannot delay those of another.
pub(crate) struct Clients {
    /// For the Lease, the watches and the controllers.
    pub(crate) operator: Client,
    /// For requests that a review waits for. Anybody who reaches the webhook server can cause them.
    pub(crate) reviews: Client,
}

impl Clients {
    /// Creates both clients with [`connect`].
    pub(crate) async fn connect(kubeconfig: &[PathBuf]) -> Result<Self> {
        ensure!(
            !kubeconfig.is_empty() || is_pod(),
            "no kubeconfig is named. Name one with --kubeconfig or KUBECONFIG. The operator does \
             not take ~/.kube/config by itself, because it could change a production cluster"
        );
        Ok(Self {
            operator: connect(kubeconfig).await?,
            reviews: connect(kubeconfig).await?,
        })
    }
}

/// Returns a client for these kubeconfig files, merged as kubectl does. Without files, the client
/// uses the ServiceAccount of the pod.
pub(crate) async fn connect(kubeconfig: &[PathBuf]) -> Result<Client> {
    let target = Target::find(kubeconfig, &Overrides::default()).await?;
    target.into_operator_client()
}

/// Returns the client of a command, with the flags of kubectl. Also returns the server and the
/// context, for messages.
pub(crate) async fn connect_command(
    kubeconfig: &[PathBuf],
    flags: &Overrides,
) -> Result<(Client, String)> {
    let target = Target::find(kubeconfig, flags).await?;
    // The URL can begin with a password.
    let server = target
        .config
        .cluster_url
        .authority()
        .and_then(|it| it.as_str().rsplit('@').next());
    let mut name = format!("the API server {}", server.unwrap_or_default());
    if let Some(context) = &target.context {
        name = format!("{name} of the context {context}");
    }
    Ok((target.into_command_client()?, name))
}

/// Returns a client that does not retry requests. The API server denies an eviction with 429, as it
/// does under overload, and the other clients would retry it within milliseconds.
pub(crate) async fn connect_without_retry(kubeconfig: &[PathBuf]) -> Result<Client> {
    let mut target = Target::find(kubeconfig, &Overrides::default()).await?;
    target.config.default_retry = false;
    target.into_operator_client()
}

/// An API server, and the credentials for it.
struct Target {
    config: Config,
    login: Option<Login>,
    context: Option<String>,
}

impl Target {
    async fn find(paths: &[PathBuf], flags: &Overrides) -> Result<Self> {
        let merged = merge(paths)?;
        let name = flags
            .context
            .as_ref()
            .or(merged.current_context.as_ref())
            .filter(|name| !name.is_empty());
        let config = match (name, &flags.server) {
            (None, Some(_)) if flags.user.is_some() || flags.cluster.is_some() => {
                bail!("--user and --cluster need a context. Name one with --context")
            }
            (None, Some(server)) => Config::new(server.clone()),
            (None, None) if paths.is_empty() && is_pod() => {
                let config = Config::incluster();
                let config = config.context("failed to use the ServiceAccount of the pod")?;
                let mut config = limit_silence(config);
                flags.apply(&mut config)?;
                return Ok(Self {
                    config,
                    login: None,
                    context: None,
                });
            }
            _ if paths.is_empty() => {
                bail!("there is no kubeconfig. Name one with --kubeconfig or KUBECONFIG")
            }
            _ => load(&merged, flags).await?,
        };
        let mut config = limit_silence(config);
        flags.apply(&mut config)?;
        ensure!(
            matches!(config.cluster_url.scheme_str(), Some("http" | "https")),
            "server in the kubeconfig must begin with https:// or http://"
        );
        kubeconfig::trim_token(&mut config.auth_info);
        let context = merged
            .contexts
            .iter()
            .find(|it| Some(&it.name) == name)
            .and_then(|it| it.context.as_ref());
        let cluster = flags.cluster.as_ref().or(context.map(|it| &it.cluster));
        let cluster = merged.clusters.iter().find(|it| Some(&it.name) == cluster);
        let proxy = cluster.and_then(|it| it.cluster.as_ref()?.proxy_url.as_deref());
        config.proxy_url = find_proxy(&config.cluster_url, proxy)?;

        let oidc = config
            .auth_info
            .auth_provider
            .take_if(|it| it.name == "oidc");
        let user = flags
            .user
            .as_ref()
            .or(context.and_then(|it| it.user.as_ref()));
        let login = match oidc.and(user) {
            Some(user) => {
                config.auth_info.exec = None;
                Some(Login::Oidc(OidcLogin::find(paths, user)?))
            }
            None => ExecLogin::start(&mut config.auth_info, flags.is_silent)?
                .map(|it| Login::Exec(it.into())),
        };
        Ok(Self {
            config,
            login,
            context: name.cloned(),
        })
    }

    /// Inside the cluster, gzip would only cost the CPU time of the API server.
    fn into_operator_client(mut self) -> Result<Client> {
        self.config.disable_compression = true;
        self.into_client(usize::MAX)
    }

    /// A command opens no watch, so each of its answers can have these limits.
    fn into_command_client(mut self) -> Result<Client> {
        // `--request-timeout` can be shorter.
        self.config.read_timeout = self.config.read_timeout.map(|it| it.min(MAX_SILENCE));
        self.into_client(MAX_ANSWER)
    }

    fn into_client(self, max_bytes: usize) -> Result<Client> {
        let client = create_client(&self.config, self.login, max_bytes);
        client.context("failed to create the client for the API server")
    }
}

/// Merges kubeconfig files as kubectl does.
pub(crate) fn merge(paths: &[PathBuf]) -> Result<Kubeconfig> {
    let mut merged = Kubeconfig::default();
    // Like kubectl, skips the missing files of a list.
    let has_file = paths.iter().any(|path| path.exists());
    for path in paths.iter().filter(|path| path.exists() || !has_file) {
        merged = kubeconfig::read(path)
            .and_then(|next| Ok(merged.merge(next)?))
            .with_context(|| format!("failed to read --kubeconfig {}", path.display()))?;
    }
    Ok(merged)
}

/// Returns the config for the context, the cluster and the user that the flags choose.
async fn load(merged: &Kubeconfig, flags: &Overrides) -> Result<Config> {
    let contexts: Vec<&str> = merged.contexts.iter().map(|it| &*it.name).collect();
    let clusters = merged.clusters.iter().map(|it| &*it.name).collect();
    let users = merged.auth_infos.iter().map(|it| &*it.name).collect();
    for (flag, name, known) in [
        ("context", &flags.context, contexts),
        ("cluster", &flags.cluster, clusters),
        ("user", &flags.user, users),
    ] {
        if let Some(name) = name.as_deref().filter(|name| !known.contains(name)) {
            bail!(
                "--{flag} {} is not in the kubeconfig, which has the {flag}s {}",
                quote(name),
                known.join(", ")
            );
        }
    }
    let options = KubeConfigOptions {
        context: flags.context.clone(),
        cluster: flags.cluster.clone(),
        user: flags.user.clone(),
    };
    let config = Config::from_custom_kubeconfig(merged.clone(), &options).await;
    config.context("failed to use the kubeconfig")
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

/// Returns the minor version of the API server, or an error if it is too old. If it does not
/// answer, the process continues.
pub(crate) async fn check_version(client: &Client) -> Result<Option<u32>> {
    let request = client.apiserver_version();
    let version = match call_within(CONNECT_TIMEOUT, "read", "the version", request).await {
        Ok(version) => version,
        Err(error) => {
            warn!(%error, "continuing without the version of the API server");
            return Ok(None);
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
            "the API server is Kubernetes {major}.{minor}, but must be {}.{} or newer, because \
             older ones do not support the match \
             conditions of webhooks",
            OLDEST.0,
            OLDEST.1
        );
    }
    Ok(number(&version.minor))
}

#[cfg(test)]
mod tests {
    use tokio::{net::TcpListener, time::Instant};

    use super::*;
    use crate::k8s::collection::Collection;

    #[tokio::test]
    async fn missing_files_in_a_list_of_kubeconfigs_are_skipped() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "{current-context: a, contexts: [{name: a, context: {cluster: a}}], \
                    clusters: [{name: a, cluster: {server: 'http://127.0.0.1:1'}}]}";
        std::fs::write(&file, text).unwrap();
        let paths = ["/missing".into(), file.path().to_owned()];
        let none = Overrides::default();
        Target::find(&paths, &none).await.unwrap();
        let error = Target::find(&paths[..1], &none).await.err().unwrap();
        assert_eq!(error.to_string(), "failed to read --kubeconfig /missing");
    }

    /// Connects with kubeconfig files. The last one has this cluster and this user.
    async fn find(first: &str, cluster: &str, user: &str) -> Result<Target> {
        let directory = tempfile::tempdir()?;
        let paths = ["a", "b"].map(|name| directory.path().join(name));
        let text = format!(
            "current-context: a\ncontexts: [{{name: a, context: {{cluster: a, user: a}}}}]\n\
             clusters: [{{name: a, cluster: {{{cluster}}}}}]\nusers: [{{name: a, user: {{{user}}}}}]\n"
        );
        std::fs::write(&paths[0], first)?;
        std::fs::write(&paths[1], text)?;
        Target::find(&paths, &Overrides::default()).await
    }

    const SERVER: &str = "server: 'https://127.0.0.1:1'";

    fn plugin(script: &str) -> String {
        format!(
            "exec: {{command: sh, args: [-c, '{script}'], env: [{{name: SECRET, value: planted}}], interactiveMode: Never}}"
        )
    }

    #[tokio::test]
    async fn no_error_contains_a_credential() {
        let missing = "exec: {command: /missing, args: [planted], installHint: Install it}";
        let provider = "auth-provider: {name: gcp, config: {cmd-path: 'false', cmd-args: planted}}";
        for (cluster, user, said) in [
            (
                SERVER,
                &*plugin("echo planted; exit 3"),
                "the login plugin sh has failed",
            ),
            (
                SERVER,
                &plugin("echo status: planted"),
                "sh has printed no ExecCredential",
            ),
            (
                SERVER,
                missing,
                "plugin /missing: No such file or directory (os error 2). Install it",
            ),
            (
                SERVER,
                provider,
                "the login command of the kubeconfig has failed",
            ),
            (
                SERVER,
                "token: planted, exec: planted",
                "line 4 is not valid",
            ),
            (SERVER, "token: 'planted", "is not valid in a kubeconfig"),
            (
                "server: 'localhost:6443'",
                "token: planted",
                "must begin with https://",
            ),
        ] {
            let client = find("", cluster, user)
                .await
                .and_then(Target::into_operator_client);
            let error = format!("{:#}", client.err().unwrap());
            assert!(
                error.contains(said) && !error.contains("planted"),
                "{error}"
            );
        }
    }

    #[tokio::test]
    async fn a_login_plugin_runs_once_until_its_token_expires() {
        for (end, runs) in [("2999-01-01T00:00:00Z", 1), ("2000-01-01T00:00:00Z", 2)] {
            let log = tempfile::NamedTempFile::new().unwrap();
            let answer = format!("status: {{token: $SECRET, expirationTimestamp: \\\"{end}\\\"}}");
            let script = format!("echo >> {}; echo \"{answer}\"", log.path().display());
            let user = format!("token: '', {}", plugin(&script));
            let cluster = format!("{SERVER}, tls-server-name: '', certificate-authority: ''");
            let target = find("current-context: ''", &cluster, &user).await.unwrap();
            let Some(Login::Exec(login)) = &target.login else {
                panic!("the plugin has not run");
            };
            assert_eq!(login.authorization().await.unwrap(), "Bearer planted");
            target.into_operator_client().unwrap();
            assert_eq!(std::fs::read(&log).unwrap().len(), runs);
        }
    }

    #[tokio::test]
    async fn a_token_file_can_end_with_a_line_break() {
        use secrecy::ExposeSecret;
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "abc\n").unwrap();
        let user = format!("tokenFile: {}", file.path().display());
        let token = find("", SERVER, &user)
            .await
            .unwrap()
            .config
            .auth_info
            .token;
        assert_eq!(token.unwrap().expose_secret(), "abc");
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_without_an_answer_ends_with_an_error() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let silent = tokio::spawn(async move {
            let mut held = Vec::new();
            while let Ok((stream, _)) = listener.accept().await {
                held.push(stream);
            }
        });
        let config = Config::new(format!("http://{address}").parse().unwrap());
        let client = create_client(&limit_silence(config), None, usize::MAX).unwrap();
        let asked = Instant::now();
        assert!(client.apiserver_version().await.is_err());
        assert!(asked.elapsed() >= READ_TIMEOUT);
        assert!(asked.elapsed() < READ_TIMEOUT * 2);

        // A list of a command has a second attempt with small pages.
        for silence in [MAX_SILENCE, Duration::from_secs(15)] {
            let command = find("", &format!("server: 'http://{address}'"), "").await;
            let mut command = command.unwrap();
            if silence < MAX_SILENCE {
                command.config.read_timeout = Some(silence);
            }
            let client = command.into_command_client().unwrap();
            let (asked, pods) = (Instant::now(), Collection::new("/api/v1/pods"));
            let error = pods.large_pages(&client).for_each(drop).await.unwrap_err();
            assert_eq!(
                error.to_string(),
                "failed to list pods: no data has arrived in time"
            );
            assert!(asked.elapsed() > silence && asked.elapsed() < silence * 3);
        }
        silent.abort();
    }
}
