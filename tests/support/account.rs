//! A ServiceAccount in the operator's namespace, with the rights that a test gives it.

use std::path::PathBuf;

use anyhow::Result;
use serde_json::{Value, json};

use super::NAMESPACE;
use super::cluster::{Cluster, client};
use super::operator::account_kubeconfig;
use super::user::User;

const RBAC: &str = "rbac.authorization.k8s.io";

pub(crate) struct Account<'a> {
    cluster: &'a Cluster,
    name: &'a str,
}

impl<'a> Account<'a> {
    /// Returns an account that exists.
    pub(crate) fn new(cluster: &'a Cluster, name: &'a str) -> Self {
        Self { cluster, name }
    }

    /// Creates an account without rights.
    pub(crate) async fn create(cluster: &'a Cluster, name: &'a str) -> Result<Self> {
        let account = json!({
            "apiVersion": "v1", "kind": "ServiceAccount",
            "metadata": { "name": name, "namespace": NAMESPACE },
        });
        cluster.admin().create(&account).await?;
        Ok(Self::new(cluster, name))
    }

    /// Gives the account these rules in one namespace or in all. The role and its binding have the
    /// name `role`.
    pub(crate) async fn grant(
        &self,
        role: &str,
        rules: &Value,
        namespace: Option<&str>,
    ) -> Result<()> {
        let (kind, metadata) = match namespace {
            Some(namespace) => ("Role", json!({ "name": role, "namespace": namespace })),
            None => ("ClusterRole", json!({ "name": role })),
        };
        let version = format!("{RBAC}/v1");
        for object in [
            json!({ "apiVersion": version, "kind": kind, "metadata": metadata, "rules": rules }),
            json!({
                "apiVersion": version, "kind": format!("{kind}Binding"), "metadata": metadata,
                "roleRef": { "apiGroup": RBAC, "kind": kind, "name": role },
                "subjects": [{ "kind": "ServiceAccount", "name": self.name, "namespace": NAMESPACE }],
            }),
        ] {
            self.cluster.admin().create(&object).await?;
        }
        Ok(())
    }

    /// Writes a kubeconfig with a token of the account, and returns its path.
    pub(crate) async fn write_kubeconfig(&self) -> Result<PathBuf> {
        let file = format!("account-{}.kubeconfig", self.name);
        let file = self.cluster.directory().join(file);
        std::fs::write(&file, self.kubeconfig().await?)?;
        Ok(file)
    }

    pub(crate) async fn user(&self) -> Result<User> {
        Ok(User::new(client(&self.kubeconfig().await?).await?))
    }

    async fn kubeconfig(&self) -> Result<String> {
        let admin = std::fs::read_to_string(self.cluster.admin_kubeconfig())?;
        account_kubeconfig(self.cluster.admin(), &admin, self.name).await
    }
}

/// Returns a rule that allows all verbs for these resources.
pub(crate) fn all_verbs(group: &str, resources: &[&str]) -> Value {
    json!({ "apiGroups": [group], "resources": resources, "verbs": ["*"] })
}
