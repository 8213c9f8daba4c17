//! The settings of the operator that a dedicated webhook server needs for its rules. The operator
//! passes them as variables.

use clap::ArgAction;

use super::{
    components::ClusterType,
    values::{boolean, dns_subdomain},
};

/// Each setting is optional, because a user's templates may not pass it. The server then skips the
/// rules that need it.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct InstallationSettings {
    /// Platform of the cluster.
    #[arg(long, env, value_name = "PLATFORM", value_enum, hide = true)]
    pub(crate) cluster_type: Option<ClusterType>,
    /// Prefix of the names of SR-IOV resources.
    #[arg(long, env, value_name = "PREFIX", value_parser = dns_subdomain, hide = true)]
    pub(crate) resource_prefix: Option<String>,
    /// The operator creates NetworkAttachmentDefinitions for networks outside its namespace.
    #[arg(
        long,
        env,
        value_name = "BOOLEAN",
        action = ArgAction::Set,
        default_value = "true",
        value_parser = boolean,
        hide = true
    )]
    pub(crate) networks_in_all_namespaces: bool,
}
