//! The object that the user asks about.

use std::fmt;

use anyhow::{Result, anyhow, bail};

use crate::base::{names::check_dns_subdomain, text::quote};

/// The object that the user asks about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ExplainTarget {
    Node(String),
    Pod {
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

    /// Parses `node/NAME`, `pod/NAMESPACE/NAME` or `pod/NAME`.
    fn parse(text: &str) -> Result<Self, String> {
        let parts: Vec<&str> = text.split('/').collect();
        for name in parts.iter().skip(1) {
            check_dns_subdomain(name).map_err(|error| format!("{} {error}", quote(name)))?;
        }
        match parts[..] {
            ["node" | "nodes" | "no", name] => Ok(Self::Node(name.to_owned())),
            ["pod" | "pods" | "po", name] => Ok(Self::Pod {
                namespace: None,
                name: name.to_owned(),
            }),
            ["pod" | "pods" | "po", namespace, name] => Ok(Self::Pod {
                namespace: Some(namespace.to_owned()),
                name: name.to_owned(),
            }),
            _ => Err("must be node/NAME, pod/NAMESPACE/NAME or pod/NAME".to_owned()),
        }
    }
}

impl fmt::Display for ExplainTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(name) => write!(f, "node/{name}"),
            Self::Pod {
                namespace: Some(namespace),
                name,
            } => write!(f, "pod/{namespace}/{name}"),
            Self::Pod {
                namespace: None,
                name,
            } => write!(f, "pod/{name}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_and_pods_are_targets() {
        for text in ["node/worker-1.example.com", "pod/a/b", "pod/b"] {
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
        assert_eq!(parse("po", Some("a")).unwrap(), "pod/a");
        assert_eq!(parse("pod/a/b", None).unwrap(), "pod/a/b");
        assert!(parse("pod/a", Some("b")).is_err() && parse("node", None).is_err());
    }
}
