//! The real Argo CD on a loopback address, with a local git repository.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use futures::{AsyncBufReadExt as _, TryStreamExt as _};
use http::Request;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpStream;

use crate::offline::docs::pages::commands;
use crate::support::cluster::Cluster;
use crate::support::kinds::{APP_PROJECT, APPLICATION, text};
use crate::support::manifests::{self, root};
use crate::support::process::{Launch, Process};
use crate::support::shell::Shell;
use crate::support::user::User;
use crate::support::wait::{PATIENCE, eventually};

/// The number of its address, which no replica of the operator has.
const ADDRESS: u8 = 200;
const CONTROLLER: &str = "argocd-application-controller";

/// The application controller, the repo server and their cache.
pub(super) struct ArgoCd {
    // The fields are dropped in this order.
    processes: Vec<Process>,
    admin: User,
    directory: TempDir,
}

impl ArgoCd {
    /// Starts Argo CD with an empty repository, after [`install`]. The repo server uses the Helm of
    /// the shell.
    ///
    /// The controller reads its settings before it watches them, so it can miss a change during its
    /// start. It then does not notice when the health of an object changes.
    pub(super) async fn start(cluster: &Cluster, shell: &Shell) -> Result<Self> {
        let provided = Command::new(root().join("tests/tools/argocd/provide.sh"))
            .stderr(Stdio::inherit())
            .output()?;
        ensure!(provided.status.success(), "failed to find Argo CD");
        let programs = PathBuf::from(String::from_utf8(provided.stdout)?.trim());
        let mut argocd = Self {
            processes: Vec::new(),
            admin: cluster.admin().clone(),
            directory: tempfile::tempdir()?,
        };
        std::fs::create_dir(argocd.repository())?;
        argocd.git(&["init", "--initial-branch=main"])?;

        let ip = cluster.address(ADDRESS);
        let environment = argocd.environment(cluster, shell);
        let redis = format!("--bind {ip} --port 16379 --protected-mode no");
        let repo_server = format!(
            "--redis={ip}:16379 --address={ip} --port=18081 --metrics-address={ip} \
             --metrics-port=18084 --disable-tls"
        );
        // The metrics of the controller have no flag for their address, so they get a free port.
        // Nothing calls the commit server, but its default is a name in DNS. With the default resync
        // of two minutes, a wait of the test would end before the next one.
        let controller = format!(
            "--redis={ip}:16379 --repo-server={ip}:18081 --repo-server-plaintext \
             --commit-server={ip}:18086 --namespace=argocd --persist-resource-health \
             --metrics-port=0 --app-resync=20 --app-resync-jitter=0"
        );
        for (name, program, arguments, port) in [
            ("redis-server", "redis-server", redis, Some(16_379)),
            ("argocd-repo-server", "argocd", repo_server, Some(18_081)),
            (CONTROLLER, "argocd", controller, None),
        ] {
            let role = ("ARGOCD_BINARY_NAME".to_owned(), name.to_owned());
            let mut arguments: Vec<String> = arguments.split(' ').map(str::to_owned).collect();
            if program == "redis-server" {
                arguments.push("--dir".to_owned());
                arguments.push(argocd.directory.path().display().to_string());
            }
            argocd.processes.push(Process::start(Launch {
                name,
                program: &programs.join(program),
                arguments,
                environment: [environment.clone(), vec![role]].concat(),
                log: argocd.directory.path().join(name),
            })?);
            if let Some(port) = port {
                let connect = async || Ok(TcpStream::connect((ip, port)).await?);
                eventually(PATIENCE * 2, name, connect).await?;
            }
        }
        Ok(argocd)
    }

    fn environment(&self, cluster: &Cluster, shell: &Shell) -> Vec<(String, String)> {
        let home = self.directory.path().display();
        let path = std::env::var("PATH").unwrap_or_default();
        let kubeconfig = cluster.admin_kubeconfig().display().to_string();
        let variables = [
            ("KUBECONFIG", kubeconfig),
            ("PATH", format!("{}/bin:{path}", shell.home().display())),
            ("HOME", home.to_string()),
            ("TMPDIR", home.to_string()),
            ("ARGOCD_ASK_PASS_SOCK", format!("{home}/ask-pass")),
            ("ARGOCD_PLUGINSOCKFILEPATH", format!("{home}/plugins")),
            // The kubeconfig then stands for https://kubernetes.default.svc.
            ("ARGOCD_FAKE_IN_CLUSTER", "true".to_owned()),
            ("ARGOCD_GPG_ENABLED", "false".to_owned()),
            // The default of 2 seconds between two waves only makes the test longer.
            ("ARGOCD_SYNC_WAVE_DELAY", "1".to_owned()),
            // These two keep Argo CD from asking DNS and the metadata service of a cloud.
            ("ARGOCD_GRPC_ENABLE_TXT_SERVICE_CONFIG", "false".to_owned()),
            ("AWS_EC2_METADATA_DISABLED", "true".to_owned()),
        ];
        variables
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value))
            .collect()
    }

    /// Returns the work tree of the repository.
    pub(super) fn repository(&self) -> PathBuf {
        self.directory.path().join("cluster")
    }

    /// Replaces the directory `sriov` of the work tree by these objects.
    pub(super) fn write(&self, objects: &[Value]) -> Result<()> {
        let directory = self.repository().join("sriov");
        if directory.exists() {
            std::fs::remove_dir_all(&directory)?;
        }
        std::fs::create_dir(&directory)?;
        for object in objects {
            let file = format!("{}.json", text(object, "/metadata/name"));
            std::fs::write(directory.join(file), object.to_string())?;
        }
        Ok(())
    }

    /// Commits the work tree, and returns the revision. Tells each Application about it, as the
    /// webhook of a git server does.
    pub(super) async fn commit(&self) -> Result<String> {
        self.git(&["add", "--all"])?;
        self.git(&["commit", "--message=change"])?;
        let refresh = json!({ "argocd.argoproj.io/refresh": "normal" });
        let patch = json!({ "metadata": { "annotations": refresh } });
        for name in ["argocd/sriov", "argocd/sriov-operator"] {
            if self.admin.get(APPLICATION, name).await?.is_some() {
                self.admin.merge(APPLICATION, name, &patch).await?;
            }
        }
        self.git(&["rev-parse", "HEAD"])
    }

    /// Creates the Application in the block of a page, for this repository.
    pub(super) async fn create_application(&self, mark: &str) -> Result<()> {
        let mut application: Value = serde_saphyr::from_str(&commands(mark)?)?;
        let url = format!("file://{}", self.repository().display());
        application["spec"]["source"]["repoURL"] = url.into();
        self.admin.create(&application).await.map(drop)
    }

    /// Returns the controller's log lines about failed syncs. A retry overwrites their cause in
    /// the Application.
    pub(super) fn failed_syncs(&self) -> Result<String> {
        let log = std::fs::read_to_string(self.directory.path().join(CONTROLLER))?;
        let failures = log.lines().filter(|line| line.contains("SyncFailed"));
        Ok(failures.collect::<Vec<_>>().join("\n"))
    }

    fn git(&self, arguments: &[&str]) -> Result<String> {
        git(&self.repository(), arguments)
    }
}

impl Drop for ArgoCd {
    fn drop(&mut self) {
        for process in &self.processes {
            eprintln!("the end of a log of Argo CD:\n{}", process.log_tail(10));
        }
    }
}

/// Runs git without the settings of the user.
fn git(directory: &Path, arguments: &[&str]) -> Result<String> {
    let output = Command::new("git")
        .args(["-c", "user.name=test", "-c", "user.email=test@example.com"])
        .args(arguments)
        .current_dir(directory)
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap_or_default())
        .output()
        .context("failed to start git")?;
    ensure!(output.status.success(), "git {arguments:?}: {output:?}");
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

/// Creates the CRDs and the settings of Argo CD, and a project that allows everything.
pub(super) async fn install(admin: &User) -> Result<()> {
    manifests::namespace(admin, "argocd").await?;
    for kind in [APPLICATION, APP_PROJECT] {
        let mut crd = manifests::stand_in("argoproj.io", kind.name, kind.plural, "Namespaced");
        crd["spec"]["versions"][0]["name"] = "v1alpha1".into();
        manifests::apply(admin, &[crd]).await?;
    }
    let labels = json!({ "app.kubernetes.io/part-of": "argocd" });
    let metadata = |name: &str| json!({ "name": name, "namespace": "argocd", "labels": labels });
    let project = json!({
        "sourceRepos": ["*"],
        "destinations": [{ "server": "*", "namespace": "*" }],
        "clusterResourceWhitelist": [{ "group": "*", "kind": "*" }],
    });
    for object in [
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata("argocd-cm") }),
        json!({
            "apiVersion": "v1", "kind": "Secret", "metadata": metadata("argocd-secret"),
            "stringData": { "server.secretkey": "test" },
        }),
        json!({
            "apiVersion": APP_PROJECT.api_version, "kind": APP_PROJECT.name,
            "metadata": metadata("default"), "spec": project,
        }),
    ] {
        admin.create(&object).await?;
    }
    Ok(())
}

fn has_applied(operation: &Value, revision: &str) -> bool {
    operation["phase"] == "Succeeded" && operation["syncResult"]["revision"] == revision
}

/// Checks that the last sync of an Application has applied this revision.
pub(super) async fn has_synced(admin: &User, name: &str, revision: &str) -> Result<()> {
    let application = admin
        .must_get(APPLICATION, &format!("argocd/{name}"))
        .await?;
    let operation = &application["status"]["operationState"];
    ensure!(
        has_applied(operation, revision),
        "the sync of {} is {}: {} {}",
        operation["syncResult"]["revision"],
        operation["phase"],
        operation["message"],
        application["status"]["conditions"]
    );
    Ok(())
}

/// Returns the sync that has applied a revision. `before` is the Application before that commit.
///
/// The Application shows only its last sync, which can be a second one. Argo CD updates its cache
/// every 100 ms, so `selfHeal` can prune an object again, get a 404, and retry.
pub(super) async fn first_sync(admin: &User, before: &Value, revision: &str) -> Result<Value> {
    let path = format!(
        "{}?watch=true&timeoutSeconds={}&fieldSelector=metadata.name={}&resourceVersion={}",
        APPLICATION.collection(Some("argocd")),
        PATIENCE.as_secs(),
        text(before, "/metadata/name"),
        text(before, "/metadata/resourceVersion")
    );
    let request = Request::get(path).body(Vec::new())?;
    let mut events = pin!(admin.client().request_stream(request).await?.lines());
    while let Some(event) = events.try_next().await? {
        let event: Value = event.parse()?;
        ensure!(event["type"] != "ERROR", "{event}");
        let operation = &event["object"]["status"]["operationState"];
        if has_applied(operation, revision) {
            return Ok(operation.clone());
        }
    }
    bail!("no sync has applied {revision}")
}

/// Checks that Argo CD sees no difference to this revision, and has no sync under way. A retry of
/// `selfHeal` would apply only a part of the next commit.
pub(super) async fn is_idle(admin: &User, revision: &str) -> Result<()> {
    let application = admin.must_get(APPLICATION, "argocd/sriov").await?;
    let (sync, operation) = (&application["status"]["sync"], &application["operation"]);
    let is_synced = sync["status"] == "Synced" && sync["revision"] == revision;
    ensure!(is_synced && operation.is_null(), "{sync} {operation}");
    Ok(())
}

/// Returns the health that Argo CD shows for an object of the Application `sriov`.
pub(super) async fn health(admin: &User, name: &str) -> Result<Value> {
    let application = admin.must_get(APPLICATION, "argocd/sriov").await?;
    let mut resources = application["status"]["resources"]
        .as_array()
        .into_iter()
        .flatten();
    let resource = resources.find(|resource| resource["name"] == name);
    Ok(resource.with_context(|| format!("Argo CD lacks {name}"))?["health"].clone())
}
