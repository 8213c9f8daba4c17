//! The harness: a real control plane on loopback addresses, and the real operator with its own
//! ServiceAccount. The harness has no expectations about the operator. They are in the tests.
//!
//! ```text
//! assets      -> the binaries of the control plane
//! loopback    -> the addresses of a cluster, so that several clusters can run at the same time
//! pki         -> the CA and the certificates of the cluster
//! process     -> a child process that ends with its owner
//! control_plane -> etcd and the API server
//! etcd        -> snapshots of all objects
//! pool        -> lends control planes to one test after another
//! cluster     -> the control plane of a test, and its credentials
//! config_daemons -> a stand-in for the config daemons of all nodes
//! nics        -> the NICs of these nodes
//! user        -> REST requests of an account
//! account     -> a ServiceAccount with the rights that a test gives it
//! manifests   -> the CRDs and roles that an administrator applies
//! helm        -> the objects that Helm renders
//! chart       -> the roles of the chart for other values
//! dockerfile  -> the content of the image
//! probe       -> requests to the health and metrics ports
//! caller      -> calls of a webhook without the API server
//! gateway     -> failures between the operator and the API server
//! issuer      -> certificates of other issuers, and stand-ins for cert-manager and the service CA
//! load        -> admission requests at a constant rate
//! operator    -> a replica of the operator
//! proxy       -> a replacement for kube-proxy
//! workload    -> a pod of a rendered DaemonSet
//! ready_pods  -> the pods and the status of DaemonSets and Deployments, without containers
//! old_webhook -> the webhook server of another program
//! rights      -> the wait for changed roles
//! scene       -> a cluster with the installed operator, for most tests
//! scene_config -> the changes of its config, and the waits for the operator
//! released    -> the names that a release has promised
//! outcome     -> the result of a command
//! cli         -> the commands for users
//! shell       -> the shell in which the commands of the pages run
//! audit       -> the requests of the operator in the audit log
//! stand_ins   -> the tools that a script calls
//! ```

pub(crate) mod account;
pub(crate) mod assets;
pub(crate) mod audit;
pub(crate) mod caller;
pub(crate) mod chart;
pub(crate) mod cli;
pub(crate) mod cluster;
pub(crate) mod config_daemons;
mod control_plane;
pub(crate) mod dockerfile;
mod etcd;
mod final_state;
pub(crate) mod gateway;
pub(crate) mod generated;
pub(crate) mod helm;
pub(crate) mod issuer;
pub(crate) mod kinds;
pub(crate) mod link;
pub(crate) mod load;
pub(crate) mod loopback;
pub(crate) mod manifests;
mod nics;
pub(crate) mod old_webhook;
pub(crate) mod operator;
mod outcome;
pub(crate) mod pki;
mod pool;
pub(crate) mod probe;
pub(crate) mod process;
pub(crate) mod proxy;
pub(crate) mod ready_pods;
pub(crate) mod released;
pub(crate) mod rights;
pub(crate) mod scene;
mod scene_config;
pub(crate) mod shell;
pub(crate) mod stand_ins;
pub(crate) mod user;
pub(crate) mod wait;
pub(crate) mod workload;
pub(crate) mod world;

/// Returns true if tests should run in their long form: `LONG=1` (`make long`).
pub(crate) fn is_long() -> bool {
    std::env::var_os("LONG").is_some_and(|value| !value.is_empty() && value != "0")
}

/// The operator's namespace, as in the manifests.
pub(crate) const NAMESPACE: &str = "sriov-network-operator";
/// The operator's ServiceAccount, as in the manifests.
pub(crate) const SERVICE_ACCOUNT: &str = "sriov-network-operator";
