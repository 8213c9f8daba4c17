//! Finds the names that an argument can have. Each failure only gives fewer names.

use std::{ffi::OsString, sync::mpsc, thread, time::Duration};

use clap::{Args as _, Command, FromArgMatches as _};
use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::Client;

use crate::{
    base::names::check_dns_label,
    cli::{
        input::{
            cluster::{ClusterArgs, ConnectedCluster, Part, installation::find_namespace},
            target::{ExplainTarget, WorkloadKind},
        },
        leading_flags::find_flag,
        preview::definitions::NETWORK_KINDS,
    },
    k8s::{apply::Kind, collection::Collection, object::RawObject},
    process,
    rules::validate::ResourceKind,
};

/// The longest time for which the shell waits for the cluster.
const TIME_LIMIT: Duration = Duration::from_secs(2);
const EXPLAINED: [&str; 6] = [
    "node/",
    "pod/",
    "deployment/",
    "statefulset/",
    "daemonset/",
    "job/",
];

#[derive(Clone, Copy, Debug)]
pub(super) enum NameKind {
    Context,
    Namespace,
    Node,
    Pool,
    /// A network as a pod selects it.
    Attachment,
    /// A policy, or one of these kinds with a name.
    PolicyOr(&'static [&'static str]),
    /// The first argument of `explain`.
    Explained,
    /// The name after its kind, as a word of its own.
    ExplainedName,
}

impl NameKind {
    pub(super) fn of_argument(command: &str, id: &str) -> Option<Self> {
        Some(match (command, id) {
            (_, "context") => Self::Context,
            (_, "namespace" | "pod_namespace" | "network_namespace") => Self::Namespace,
            (_, "nodes") => Self::Node,
            (_, "pool") => Self::Pool,
            (_, "delete") => Self::PolicyOr(&["policy/", "pool/", "network/"]),
            ("status", "targets") => Self::PolicyOr(&["policy/", "pool/", "node/"]),
            ("verify", "network") => Self::Attachment,
            ("explain", "target") => Self::Explained,
            ("explain", "name") => Self::ExplainedName,
            _ => return None,
        })
    }
}

/// Returns the completions of `typed`. `words` is the whole command line.
pub(super) fn complete(kind: NameKind, words: &[OsString], typed: &str) -> Vec<String> {
    let (flags, others) = split_flags(words);
    let (sender, receiver) = mpsc::channel();
    let word = typed.to_owned();
    // A login plugin can block this thread, which then ends with the process.
    thread::spawn(move || {
        let finder = NameFinder {
            flags: flags?.silent(),
            others,
        };
        let runtime = process::runtime().ok()?;
        sender
            .send(runtime.block_on(Box::pin(finder.find(kind, &word)))?)
            .ok()
    });
    let mut names = receiver.recv_timeout(TIME_LIMIT).unwrap_or_default();
    let kinds = match kind {
        NameKind::PolicyOr(kinds) => kinds,
        NameKind::Explained => &EXPLAINED,
        _ => &[],
    };
    names.extend(
        kinds
            .iter()
            .filter(|it| **it != typed)
            .map(|it| (*it).to_owned()),
    );
    names.retain(|name| name.starts_with(typed) && !name.contains(char::is_control));
    names
}

/// Returns the flags that choose the cluster, and the other words. The line as a whole is not valid
/// yet, so the parser of the command cannot read it.
fn split_flags(words: &[OsString]) -> (Option<ClusterArgs>, Vec<String>) {
    let known = ClusterArgs::augment_args(Command::new("flags").no_binary_name(true));
    let (mut flags, mut others) = (Vec::new(), Vec::new());
    // Bash splits `--flag=value` into three words.
    let mut rest = words
        .iter()
        .map(|it| it.to_string_lossy())
        .filter(|it| it != "=");
    while let Some(word) = rest.next() {
        match find_flag(&known, &word) {
            Some((_, 2)) => flags.extend(rest.next().into_iter().flat_map(|it| [word.clone(), it])),
            Some(_) => flags.push(word),
            None => others.push(word.into_owned()),
        }
    }
    let matches = known
        .try_get_matches_from(flags.iter().map(AsRef::<str>::as_ref))
        .ok();
    (
        matches.and_then(|it| ClusterArgs::from_arg_matches(&it).ok()),
        others,
    )
}

struct NameFinder {
    flags: ClusterArgs,
    others: Vec<String>,
}

impl NameFinder {
    async fn find(&self, kind: NameKind, typed: &str) -> Option<Vec<String>> {
        match (kind, typed.split_once('/')) {
            (NameKind::Context, _) => self.flags.contexts().ok(),
            (NameKind::Namespace, _) => self.list("", Part::Namespaces.collection("")).await,
            (NameKind::Node, _) => self.list("", Part::Nodes.collection("")).await,
            (NameKind::Pool, _) => self.list_own("", &[ResourceKind::PoolConfig]).await,
            (NameKind::Attachment, parts) => {
                let nads = |namespace: &str| {
                    Collection::new(Kind::NETWORK_ATTACHMENT_DEFINITION.path(namespace))
                };
                self.list_namespaced("", parts.map(|it| it.0), nads).await
            }
            (NameKind::PolicyOr(_), None) => self.list_own("", &[ResourceKind::NodePolicy]).await,
            (NameKind::PolicyOr(kinds), Some((word, _))) => {
                let prefix = kinds.iter().find(|it| it.strip_suffix('/') == Some(word))?;
                match word {
                    "node" => self.list(prefix, Part::Nodes.collection("")).await,
                    "pool" => self.list_own(prefix, &[ResourceKind::PoolConfig]).await,
                    "network" => self.list_own(prefix, &NETWORK_KINDS).await,
                    _ => self.list_own(prefix, &[ResourceKind::NodePolicy]).await,
                }
            }
            (NameKind::Explained, parts) => {
                let (word, rest) = parts?;
                let namespace = rest.split_once('/').map(|it| it.0);
                self.list_explained(word, &format!("{word}/"), namespace)
                    .await
            }
            (NameKind::ExplainedName, _) => {
                let is_kind = |word: &&String| ExplainTarget::from_words(word, Some("a")).is_ok();
                self.list_explained(self.others.iter().find(is_kind)?, "", None)
                    .await
            }
        }
    }

    async fn list_explained(
        &self,
        word: &str,
        prefix: &str,
        namespace: Option<&str>,
    ) -> Option<Vec<String>> {
        match ExplainTarget::from_words(word, Some("a")).ok()? {
            ExplainTarget::Node(_) => self.list(prefix, Part::Nodes.collection("")).await,
            ExplainTarget::Namespaced { workload, .. } => {
                let all = |namespace: &str| {
                    let pods = || Collection::of::<Pod>(Some(namespace));
                    workload.map_or_else(pods, |it: WorkloadKind| it.collection(namespace))
                };
                self.list_namespaced(prefix, namespace, all).await
            }
        }
    }

    /// Lists the objects of the namespace in the argument, or else of the user's namespace.
    async fn list_namespaced(
        &self,
        prefix: &str,
        typed: Option<&str>,
        all: impl Fn(&str) -> Collection,
    ) -> Option<Vec<String>> {
        let client = self.flags.client().await.ok()?;
        let own = self
            .flags
            .namespace
            .as_deref()
            .unwrap_or(client.default_namespace());
        let namespace = typed.unwrap_or(own);
        check_dns_label(namespace).ok()?;
        let prefix = typed.map_or_else(|| prefix.to_owned(), |it| format!("{prefix}{it}/"));
        read_names(&client, &prefix, all(namespace)).await
    }

    /// Lists the objects of these kinds in the namespace of the operator.
    async fn list_own(&self, prefix: &str, kinds: &[ResourceKind]) -> Option<Vec<String>> {
        let mut cluster = ConnectedCluster {
            client: self.flags.client().await.ok()?,
            namespace: String::new(),
        };
        cluster.namespace = match &self.flags.namespace {
            Some(given) => given.clone(),
            None => find_namespace(&cluster).await.ok()?,
        };
        let all = kinds
            .iter()
            .map(|it| Part::Own(*it).collection(&cluster.namespace));
        let lists = join_all(all.map(|it| read_names(&cluster.client, prefix, it))).await;
        Some(lists.into_iter().flatten().flatten().collect())
    }

    async fn list(&self, prefix: &str, all: Collection) -> Option<Vec<String>> {
        read_names(&self.flags.client().await.ok()?, prefix, all).await
    }
}

async fn read_names(client: &Client, prefix: &str, all: Collection) -> Option<Vec<String>> {
    let mut names = Vec::new();
    let add = |page: Vec<RawObject>| {
        names.extend(page.iter().map(|it| format!("{prefix}{}", it.key.name)));
    };
    all.metadata_only()
        .large_pages(client)
        .for_each(add)
        .await
        .ok()?;
    Some(names)
}
