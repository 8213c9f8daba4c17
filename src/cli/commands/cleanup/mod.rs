//! `sriov-operator cleanup`: deletes everything that the operator manages, with or without a
//! running operator.
//!
//! ```text
//! delete the config -> an operator that runs deletes what it deployed
//!                   -> without one, this process takes the Lease and does the same
//! finalizers that nobody else removes -> labels and annotations of the nodes -> the Lease
//! ```
//!
//! An error delays no other step. The policies, networks and pools of the users stay, as do the
//! CRDs and the node states with settings. A second installation is cleaned only in its own
//! namespace.

mod classes;
mod finalizers;
mod leader;
mod left_jobs;
mod nodes;
mod own_job;
mod problem;
mod remaining;
mod requests;
mod teardown;
mod warnings;

use std::{collections::BTreeSet, time::Duration};

use anyhow::{Result, bail};
use k8s_openapi::{api::apps::v1::Deployment, apimachinery::pkg::apis::meta::v1::OwnerReference};
use kube::{Api, Client};

use self::problem::CleanupProblem;
use crate::{
    api::SriovOperatorConfig,
    certs::secrets::removal,
    cli::{
        input::cluster::{
            ClusterArgs, ConnectedCluster, FactReader, installation,
            operator_settings::find_variable,
        },
        output,
        reports::kept_states::KeptStates,
    },
    installation::find_other_installation,
    k8s::apply::Applier,
    process,
    settings::{self, ClusterType, ExporterSecret, LeaderElection, SecretNames},
};

const CONFIG: &str = "SriovOperatorConfig";
/// The number of requests that run at the same time.
const AT_ONCE: usize = 16;
/// The interval at which the command checks for remaining objects.
const CHECK_EVERY: Duration = Duration::from_millis(500);

/// Uninstall what the operator deployed, even if no operator runs.
///
/// After the cleanup, new pods get no VFs. The command asks for no confirmation, so read the steps
/// and the warnings of --dry-run first.
///
/// The command deletes the SriovOperatorConfig named default, the webhook configurations, all
/// components and the certificates. Then it removes the operator's finalizers, labels and
/// annotations from other objects. It also deletes the cleanup Job of an interrupted uninstallation
/// with Helm. It keeps policies, networks, pools, the CRDs, and the node states that have settings.
/// You can repeat the command. If it fails, it names what is left. If you name a namespace, and the
/// operator is installed in another one, the command changes nothing.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov cleanup --dry-run
  kubectl sriov cleanup")]
pub(crate) struct CleanupCommand {
    /// Time to wait until everything is deleted.
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = settings::duration)]
    timeout: Duration,
    /// Print what the command would do, and change nothing.
    #[arg(long, conflicts_with = "cert_manager_secrets")]
    dry_run: bool,
    /// Delete only those of these Secrets that contain a certificate of cert-manager. The chart
    /// uses this after it has deleted the Certificates.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', hide = true)]
    cert_manager_secrets: Vec<String>,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    secrets: SecretNames,
    #[command(flatten)]
    exporter: ExporterSecret,
}

impl CleanupCommand {
    pub(crate) fn run(&self) -> Result<()> {
        process::runtime()?.block_on(self.clean())
    }

    async fn clean(&self) -> Result<()> {
        let cluster = self.cluster.connect().await?;
        let own_job = own_job::name();
        if let Some(name) = &own_job
            && !own_job::may_act(&cluster, name).await?
        {
            return Ok(());
        }
        if !self.cert_manager_secrets.is_empty() {
            let api = Api::namespaced(cluster.client, &cluster.namespace);
            for secret in removal::delete_of_cert_manager(&api, &self.cert_manager_secrets).await {
                let name = secret?.name.unwrap_or_default();
                output::print_progress(format_args!("deleted Secret {name}"));
            }
            return Ok(());
        }
        installation::ensure_owns_nodes(&cluster).await?;
        let ConnectedCluster { client, namespace } = &cluster;
        if self.cluster.namespace.is_none() {
            output::print_to_stderr(format_args!("the namespace of the operator is {namespace}"));
        }
        let other =
            find_other_installation(client, namespace, ClusterType::OpenShift, None).await?;
        let secrets = self.secret_names(&cluster).await;
        let mut cleaner = Cleaner::new(client.clone(), namespace.clone(), secrets, self.dry_run);
        if let Some(other) = other {
            output::print_to_stderr(format_args!(
                "skipped: the nodes and the networks, because they belong to the operator in namespace {}",
                other.namespace
            ));
            cleaner.is_second = true;
        } else {
            warnings::print(&cluster).await;
        }
        Box::pin(cleaner.clean(LeaderElection::defaults()?, self.timeout)).await;
        if own_job.is_none() {
            cleaner.delete_left_jobs(&cluster).await;
        }
        if !cleaner.problems.is_empty() {
            for problem in &cleaner.problems {
                output::print_to_stderr(&problem.text);
            }
            bail!("not everything is deleted");
        }
        if cleaner.steps.is_empty() {
            output::print_progress("there is nothing to delete");
        } else if !self.dry_run {
            output::print_progress("everything is deleted");
        }
        if !cleaner.is_second
            && let Some(kept) = KeptStates::read(&cleaner.client, &cleaner.namespace).await?
        {
            output::print_to_stderr(format_args!("note: {}.", kept.problem()));
            output::print_to_stderr(KeptStates::advice());
            output::print_to_stderr(format_args!("  {}", kept.command()));
        }
        Ok(())
    }

    /// Returns the Secrets with the serving certificates. The Deployment of the operator replaces
    /// a default name, if the user may read it.
    async fn secret_names(&self, cluster: &ConnectedCluster) -> Vec<String> {
        let deployments = FactReader::new(cluster).list_own::<Deployment>().await;
        let variable = |name: &str| find_variable(deployments.read()?, name);
        let SecretNames { operator, injector } = self.secrets.or_deployed(variable);
        vec![operator, injector, self.exporter.or_deployed(variable)]
    }
}

struct Cleaner {
    client: Client,
    configs: Api<SriovOperatorConfig>,
    applier: Applier,
    namespace: String,
    /// The Secrets with the serving certificates.
    secrets: Vec<String>,
    dry_run: bool,
    /// True if everything outside of the namespace belongs to another installation.
    is_second: bool,
    /// The owner reference to the config. The uid is empty if there is no config.
    owner: OwnerReference,
    /// The steps that were printed. Each is printed once.
    steps: BTreeSet<String>,
    problems: Vec<CleanupProblem>,
}

impl Cleaner {
    fn new(client: Client, namespace: String, secrets: Vec<String>, dry_run: bool) -> Self {
        Self {
            configs: Api::namespaced(client.clone(), &namespace),
            applier: Applier::new(client.clone(), &namespace),
            client,
            namespace,
            secrets,
            dry_run,
            is_second: false,
            owner: OwnerReference::default(),
            steps: BTreeSet::new(),
            problems: Vec::new(),
        }
    }

    async fn clean(&mut self, election: LeaderElection, timeout: Duration) {
        // The deletion of the config would delete the node states that it still owns.
        if !self.keep_node_states().await || !self.delete_config().await {
            return;
        }
        // A running upstream operator restores the owner until its config is deleted.
        self.keep_node_states().await;
        let (remaining, mut problems) = self.remaining_objects().await;
        if self.dry_run {
            for remaining in remaining {
                self.print_step(&format!("remove {}", remaining.object));
            }
        } else if !remaining.is_empty() || !problems.is_empty() {
            problems = Box::pin(self.delete_everything(election, timeout)).await;
        }
        self.problems.extend(problems);
        self.remove_finalizers().await;
        if !self.is_second {
            self.clean_nodes(timeout).await;
            self.delete_classes().await;
        }
        self.delete_lease().await;
    }

    /// Prints a step, once.
    fn print_step(&mut self, step: &str) {
        if self.steps.insert(step.to_owned()) {
            let mark = if self.dry_run { "would " } else { "" };
            output::print_progress(format_args!("{mark}{step}"));
        }
    }
}
