//! The object that the user names for `explain`.

use std::fmt;

use anyhow::{Result, anyhow, bail};
use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment, StatefulSet},
    batch::v1::Job,
};

use crate::{
    base::{names::check_dns_subdomain, text::quote},
    k8s::collection::Collection,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WorkloadKind {
    Deployment,
    StatefulSet,
    DaemonSet,
    Job,
}

impl WorkloadKind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Deployment => "Deployment",
            Self::StatefulSet => "StatefulSet",
            Self::DaemonSet => "DaemonSet",
            Self::Job => "Job",
        }
    }

    pub(crate) fn collection(self, namespace: &str) -> Collection {
        match self {
            Self::Deployment => Collection::of::<Deployment>(Some(namespace)),
            Self::StatefulSet => Collection::of::<StatefulSet>(Some(namespace)),
            Self::DaemonSet => Collection::of::<DaemonSet>(Some(namespace)),
            Self::Job => Collection::of::<Job>(Some(namespace)),
        }
    }
}

/// The object that the user asks about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ExplainTarget {
    Node(String),
    /// A pod, or a workload with pods.
    Namespaced {
        /// `None` for a pod.
        workload: Option<WorkloadKind>,
        /// `None` if the user does not name it here.
        namespace: Option<String>,
        name: String,
    },
}

impl ExplainTarget {
    /// Parses the arguments, in which a blank can replace the first slash, as with kubectl.
    pub(crate) fn from_words(object: &str, name: Option<&str>) -> Result<Self> {
        let text = name.map_or_else(|| object.to_owned(), |name| format!("{object}/{name}"));
        if name.is_some() && object.contains('/') {
            bail!("name only one object, such as node/NAME or node NAME");
        }
        Self::parse(&text).map_err(|error| anyhow!("invalid object {}: {error}", quote(&text)))
    }

    /// Parses `node/NAME`, `KIND/NAMESPACE/NAME` or `KIND/NAME`.
    fn parse(text: &str) -> Result<Self, String> {
        let parts: Vec<&str> = text.split('/').collect();
        for name in parts.iter().skip(1) {
            check_dns_subdomain(name).map_err(|error| format!("{} {error}", quote(name)))?;
        }
        let usage = "must be node/NAME, KIND/NAMESPACE/NAME or KIND/NAME, where KIND is pod, \
            deployment, statefulset, daemonset or job";
        let (kind, namespace, name) = match parts[..] {
            ["node" | "nodes" | "no", name] => return Ok(Self::Node(name.to_owned())),
            [kind, name] => (kind, None, name),
            [kind, namespace, name] => (kind, Some(namespace.to_owned()), name),
            _ => return Err(usage.to_owned()),
        };
        // `kubectl get --output name` prints the API group too.
        let workload = match kind.trim_end_matches(".apps").trim_end_matches(".batch") {
            "pod" | "pods" | "po" => None,
            "deployment" | "deployments" | "deploy" => Some(WorkloadKind::Deployment),
            "statefulset" | "statefulsets" | "sts" => Some(WorkloadKind::StatefulSet),
            "daemonset" | "daemonsets" | "ds" => Some(WorkloadKind::DaemonSet),
            "job" | "jobs" => Some(WorkloadKind::Job),
            _ => return Err(usage.to_owned()),
        };
        Ok(Self::Namespaced {
            workload,
            namespace,
            name: name.to_owned(),
        })
    }
}

impl fmt::Display for ExplainTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(name) => write!(f, "node/{name}"),
            Self::Namespaced {
                workload,
                namespace,
                name,
            } => {
                let kind = workload.map_or("Pod", WorkloadKind::name).to_lowercase();
                match namespace {
                    Some(namespace) => write!(f, "{kind}/{namespace}/{name}"),
                    None => write!(f, "{kind}/{name}"),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_and_pods_are_targets() {
        for text in [
            "node/worker-1.example.com",
            "pod/a/b",
            "pod/b",
            "job/a/b",
            "daemonset/b",
        ] {
            assert_eq!(ExplainTarget::parse(text).unwrap().to_string(), text);
        }
        assert_eq!(ExplainTarget::parse("po/b"), ExplainTarget::parse("pods/b"));
        for text in [
            "",
            "node",
            "worker-1",
            "node/",
            "node/a/b",
            "pod/a/b/c",
            "pod/a/../b",
            "node/a b",
        ] {
            assert!(ExplainTarget::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_name_can_be_a_second_word() {
        let parse = |object, name| ExplainTarget::from_words(object, name).map(|it| it.to_string());
        assert_eq!(parse("node", Some("a")).unwrap(), "node/a");
        assert_eq!(parse("deployment.apps/a", None).unwrap(), "deployment/a");
        assert_eq!(parse("sts", Some("a")).unwrap(), "statefulset/a");
        assert_eq!(parse("po", Some("a")).unwrap(), "pod/a");
        assert_eq!(parse("pod/a/b", None).unwrap(), "pod/a/b");
        assert!(parse("pod/a", Some("b")).is_err() && parse("node", None).is_err());
    }
}
