//! The names of the webhook Services, and of the Secrets with their serving certificates.

use crate::rules::render::{INJECTOR_SERVICE, OPERATOR_SERVICE};
use std::fmt;

/// A Service that the API server calls webhooks through.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct ServiceName {
    /// `metadata.name` of the Service.
    pub name: String,
    /// `metadata.namespace` of the Service.
    pub namespace: String,
}

impl ServiceName {
    pub(crate) fn new(name: impl Into<String>, namespace: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            namespace: namespace.into(),
        }
    }

    /// The name that the API server verifies and sends as SNI: `<service>.<namespace>.svc`.
    pub(crate) fn server_name(&self) -> String {
        format!("{}.{}.svc", self.name, self.namespace)
    }

    /// The names in a certificate that the operator issues, the shortest first.
    pub(crate) fn dns_names(&self) -> [String; 4] {
        let Self { name, namespace } = self;
        [
            name.clone(),
            format!("{name}.{namespace}"),
            self.server_name(),
            format!("{name}.{namespace}.svc.cluster.local"),
        ]
    }
}

impl fmt::Display for ServiceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// A Service, and the Secret with its serving certificate in the same namespace.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct TlsEndpoint {
    pub service: ServiceName,
    /// `metadata.name` of the Secret.
    pub secret: String,
}

impl TlsEndpoint {
    pub(crate) fn new(service: ServiceName, secret: impl Into<String>) -> Self {
        Self {
            service,
            secret: secret.into(),
        }
    }
}

/// The endpoints of the operator webhook and of the injector in a namespace.
pub(crate) fn endpoints(
    namespace: &str,
    operator_secret: &str,
    injector_secret: &str,
) -> [TlsEndpoint; 2] {
    [
        TlsEndpoint::new(
            ServiceName::new(OPERATOR_SERVICE, namespace),
            operator_secret,
        ),
        TlsEndpoint::new(
            ServiceName::new(INJECTOR_SERVICE, namespace),
            injector_secret,
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_known_by_four_names() {
        let service = ServiceName::new("operator-webhook-service", "sriov");
        assert_eq!(
            service.dns_names(),
            [
                "operator-webhook-service",
                "operator-webhook-service.sriov",
                "operator-webhook-service.sriov.svc",
                "operator-webhook-service.sriov.svc.cluster.local",
            ]
        );
        assert_eq!(service.server_name(), "operator-webhook-service.sriov.svc");
    }
}
