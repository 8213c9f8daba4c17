//! The kinds of objects that have no Rust type: their paths, and how the operator watches them.

use crate::api::{GROUP, MACHINE_CONFIG_GROUP};
use kube::{
    Api, Client, Resource,
    api::{ApiResource, DynamicObject},
    discovery::Scope,
};

/// A kind of objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Kind {
    /// The API group. It is empty for the core group.
    pub group: &'static str,
    /// The API version within the group.
    pub version: &'static str,
    /// The name of the kind.
    pub kind: &'static str,
    /// The plural, which paths contain.
    pub plural: &'static str,
    /// The objects are in a namespace.
    pub namespaced: bool,
}

/// The way in which the operator watches the objects of a kind. This decides which rights it needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KindWatch {
    /// All objects of the namespace or the cluster, because the operator also reads those of the
    /// upstream operator, which lack the label.
    All,
    /// All objects with the operator's label.
    ByLabel,
    /// Each object by its name, because the rights have the names of the objects.
    ByName,
    /// Not at all, because the operator only deletes such objects.
    Never,
}

const RBAC: &str = "rbac.authorization.k8s.io";
const ADMISSION: &str = "admissionregistration.k8s.io";
const MONITORING: &str = "monitoring.coreos.com";

/// The kinds of all objects that a component can have.
pub(super) static KINDS: [Kind; 14] = [
    Kind::SERVICE,
    Kind::in_namespace("", "ServiceAccount", "serviceaccounts"),
    Kind::CONFIG_MAP,
    Kind::in_namespace(RBAC, "Role", "roles"),
    Kind::in_namespace(RBAC, "RoleBinding", "rolebindings"),
    Kind::in_namespace("networking.k8s.io", "NetworkPolicy", "networkpolicies"),
    Kind::DAEMON_SET,
    Kind::in_namespace(MONITORING, "ServiceMonitor", "servicemonitors"),
    Kind::in_namespace(MONITORING, "PrometheusRule", "prometheusrules"),
    Kind::in_cluster(RBAC, "ClusterRole", "clusterroles"),
    Kind::in_cluster(RBAC, "ClusterRoleBinding", "clusterrolebindings"),
    Kind::MUTATING_WEBHOOK_CONFIGURATION,
    Kind::VALIDATING_WEBHOOK_CONFIGURATION,
    Kind::MACHINE_CONFIG,
];

impl Kind {
    pub const NODE: Self = Self::in_cluster("", "Node", "nodes");
    pub(crate) const NODE_STATE: Self =
        Self::in_namespace(GROUP, "SriovNetworkNodeState", "sriovnetworknodestates");
    pub const CONFIG_MAP: Self = Self::in_namespace("", "ConfigMap", "configmaps");
    pub const SERVICE: Self = Self::in_namespace("", "Service", "services");
    pub const DAEMON_SET: Self = Self::in_namespace("apps", "DaemonSet", "daemonsets");
    pub(crate) const MUTATING_WEBHOOK_CONFIGURATION: Self = Self::in_cluster(
        ADMISSION,
        "MutatingWebhookConfiguration",
        "mutatingwebhookconfigurations",
    );
    pub(crate) const VALIDATING_WEBHOOK_CONFIGURATION: Self = Self::in_cluster(
        ADMISSION,
        "ValidatingWebhookConfiguration",
        "validatingwebhookconfigurations",
    );
    pub const MACHINE_CONFIG: Self =
        Self::in_cluster(MACHINE_CONFIG_GROUP, "MachineConfig", "machineconfigs");
    pub(crate) const MACHINE_CONFIG_POOL: Self = Self::in_cluster(
        MACHINE_CONFIG_GROUP,
        "MachineConfigPool",
        "machineconfigpools",
    );
    pub(crate) const NETWORK_ATTACHMENT_DEFINITION: Self = Self::in_namespace(
        "k8s.cni.cncf.io",
        "NetworkAttachmentDefinition",
        "network-attachment-definitions",
    );

    /// Version 1 of a kind whose objects are in a namespace.
    pub(crate) const fn in_namespace(
        group: &'static str,
        kind: &'static str,
        plural: &'static str,
    ) -> Self {
        Self {
            group,
            version: "v1",
            kind,
            plural,
            namespaced: true,
        }
    }

    /// Version 1 of a cluster-scoped kind.
    pub(crate) const fn in_cluster(
        group: &'static str,
        kind: &'static str,
        plural: &'static str,
    ) -> Self {
        Self {
            namespaced: false,
            ..Self::in_namespace(group, kind, plural)
        }
    }

    /// Returns the kind with that `apiVersion` and `kind`, if a component can have such objects.
    pub fn find(api_version: &str, kind: &str) -> Option<&'static Self> {
        KINDS
            .iter()
            .find(|known| known.kind == kind && known.api_version() == api_version)
    }

    /// Returns `group/version`, or only the version in the core group.
    pub fn api_version(&self) -> String {
        if self.group.is_empty() {
            self.version.to_owned()
        } else {
            format!("{}/{}", self.group, self.version)
        }
    }

    /// Returns the path of all objects. `namespace` is ignored for a cluster-scoped kind.
    pub fn path(&self, namespace: &str) -> String {
        DynamicObject::url_path(&self.resource(), self.namespaced.then_some(namespace))
    }

    /// Returns the API of the objects. `namespace` is ignored for a cluster-scoped kind.
    pub fn api(&self, client: &Client, namespace: &str) -> Api<DynamicObject> {
        let client = client.clone();
        let resource = self.resource();
        if self.namespaced {
            Api::dynamic(client, &resource, &Scope::Namespaced).constrain(namespace)
        } else {
            Api::dynamic(client, &resource, &Scope::Cluster)
        }
    }

    /// Returns the API of the objects in all namespaces.
    pub(crate) fn api_in_all_namespaces(&self, client: &Client) -> Api<DynamicObject> {
        Api::dynamic(client.clone(), &self.resource(), &Scope::Cluster)
    }

    /// Returns how the operator watches the objects.
    pub fn watch(&self) -> KindWatch {
        match (self.kind, self.group) {
            ("Role" | "ClusterRole", _) => KindWatch::Never,
            ("DaemonSet" | "Service" | "MachineConfig", _) => KindWatch::All,
            ("ConfigMap", _) | (_, ADMISSION) => KindWatch::ByName,
            _ => KindWatch::ByLabel,
        }
    }

    pub fn is_webhook_configuration(&self) -> bool {
        self.group == ADMISSION
    }

    /// Returns whether the operator watches the objects.
    pub(crate) fn is_watched(&self) -> bool {
        self.watch() != KindWatch::Never
    }

    fn resource(&self) -> ApiResource {
        ApiResource {
            group: self.group.to_owned(),
            version: self.version.to_owned(),
            api_version: self.api_version(),
            kind: self.kind.to_owned(),
            plural: self.plural.to_owned(),
        }
    }
}
