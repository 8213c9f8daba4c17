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
mod nodes;
mod problem;
mod remaining;
mod warnings;

use std::{collections::BTreeSet, fmt, time::Duration};

use anyhow::{Result, bail};
use futures::future::join_all;
use k8s_openapi::{
    api::{apps::v1::Deployment, coordination::v1::Lease},
    apimachinery::pkg::apis::meta::v1::OwnerReference,
};
use kube::{
    Api, Client, Resource,
    api::{ObjectMeta, Patch},
    core::NamespaceResourceScope,
};
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;

use self::problem::CleanupProblem;
use crate::{
    api::{DEFAULT_CONFIG_NAME, OPERATOR_CONFIG_FINALIZER, SriovOperatorConfig},
    base::time,
    certs::secrets::removal,
    cli::{
        output,
        reports::kept_states::KeptStates,
        snapshot::{
            client::{ClusterArgs, ConnectedCluster},
            installation,
            operator_settings::find_variable,
            reader::FactReader,
        },
    },
    installation::find_other_installation,
    k8s::{
        apply::{Applier, ObjectRef, patch_params, teardown},
        call::{CallError, call, found, with_uid},
        lease::{self, Elector, LEASE_NAME, Leadership},
    },
    process,
    rules::render::{Component, inventory},
    settings::{self, ClusterType, ExporterSecret, LeaderElection, SecretNames},
};

const CONFIG: &str = "SriovOperatorConfig";
/// The number of requests that run at the same time.
const AT_ONCE: usize = 16;
/// The interval at which the command checks for remaining objects.
const CHECK_EVERY: Duration = Duration::from_millis(500);
/// The time for which the command is silent while it waits for an operator.
const SILENT_WAIT: Duration = Duration::from_secs(2);

/// Uninstall what the operator deployed, even if no operator runs.
///
/// Afterwards, new pods get no VFs. The command asks no question, so read the steps and the
/// warnings of --dry-run first.
///
/// The command deletes the SriovOperatorConfig named default, the webhook configurations, all
/// components and the certificates. Then it removes the finalizers, labels and annotations of the
/// operator from other objects. Policies, networks, pools, the CRDs and the node states with
/// settings stay. You can repeat the command. If it fails, it names what is left. It changes
/// nothing if the operator is in another namespace.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  sriov-operator cleanup --dry-run
  sriov-operator cleanup")]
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
        if !self.keep_node_states().await {
            return;
        }
        self.delete_config().await;
        // A running operator of an earlier version restores the owner until its config is deleted.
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

    /// Deletes the config, so that a running operator deploys nothing more. No webhook denies a
    /// deletion.
    async fn delete_config(&mut self) {
        let config = match self.read(&self.configs, CONFIG, DEFAULT_CONFIG_NAME).await {
            Ok(Some(config)) => config,
            Ok(None) => return,
            Err(error) => return self.problems.push(error.into()),
        };
        if let Some(uid) = &config.metadata.uid {
            self.applier.set_config_uid(uid);
        }
        self.owner = config.controller_owner_ref(&()).unwrap_or_default();
        if config.metadata.deletion_timestamp.is_some() {
            return;
        }
        self.print_step(&format!("remove {CONFIG} {DEFAULT_CONFIG_NAME}"));
        if let Err(error) = self.delete(&self.configs, CONFIG, &config.metadata).await {
            self.problems.push(error.into());
        }
    }

    /// Waits until a running operator has deleted everything. If there is none, this process takes
    /// the Lease and does it.
    async fn delete_everything(
        &mut self,
        election: LeaderElection,
        timeout: Duration,
    ) -> Vec<CleanupProblem> {
        let identity = format!("cleanup_{}", std::process::id());
        let elector = Elector::new(self.client.clone(), &self.namespace, identity, election);
        let leadership = elector.leadership();
        let stop = CancellationToken::new();
        let deleted = async {
            let problems = self.delete_as_leader(leadership, timeout).await;
            stop.cancel();
            problems
        };
        tokio::join!(deleted, elector.run(stop.clone())).0
    }

    async fn delete_as_leader(
        &mut self,
        mut leadership: watch::Receiver<Leadership>,
        timeout: Duration,
    ) -> Vec<CleanupProblem> {
        let began = Instant::now();
        // Without the permission to read the Lease, this process cannot wait for it.
        let may_lead = !matches!(self.lease().await, Err(error) if error.is_forbidden());
        let mut waiting = Vec::new();
        let mut has_printed = false;
        loop {
            let leads = !may_lead || *leadership.borrow_and_update() == Leadership::Leading;
            let mut problems = Vec::new();
            // If the running operator has not finished after half of the timeout, this process
            // deletes the objects too.
            if leads || began.elapsed() >= timeout / 2 {
                problems = self.tear_down().await;
            }
            let (remaining, unreadable) = self.remaining_objects().await;
            if problems.is_empty() {
                problems = unreadable;
            }
            // Waiting does not help if no operator runs and all problems are missing permissions.
            let lacks_permissions = leads
                && !problems.is_empty()
                && problems.iter().all(|problem| problem.is_forbidden)
                && remaining
                    .iter()
                    .all(|remaining| remaining.object.starts_with(CONFIG));
            problems.extend(remaining.iter().map(CleanupProblem::from));
            if problems.is_empty() || lacks_permissions || began.elapsed() >= timeout {
                return problems;
            }
            if !leads {
                if !has_printed && began.elapsed() > SILENT_WAIT {
                    output::print_progress(
                        "waiting for the running operator to delete its objects",
                    );
                    has_printed = true;
                }
            } else if problems != waiting {
                for problem in &problems {
                    output::print_progress(format_args!("waiting for {}", problem.text));
                }
                waiting = problems;
            }
            tokio::select! {
                () = sleep(CHECK_EVERY) => {}
                Ok(()) = leadership.changed() => {}
            }
        }
    }

    /// Does what the operator does when its config is deleted: deletes the components and the
    /// certificates, and removes the finalizer.
    async fn tear_down(&mut self) -> Vec<CleanupProblem> {
        self.applier.forget();
        let mut problems = Vec::new();
        let with_further_maps = self.may_read_further_maps().await;
        let removals = Component::ALL.map(|component| {
            let objects =
                ObjectRef::all(inventory::objects_to_clean_up(component, with_further_maps));
            teardown::remove(&self.applier, objects)
        });
        let removals = join_all(removals).await;
        let is_registered = removals.iter().any(|removal| removal.is_registered);
        for removal in removals {
            for object in removal.removed {
                self.print_step(&format!("remove {object}"));
            }
            problems.extend(removal.errors.into_iter().map(CleanupProblem::from));
        }
        if is_registered {
            return problems;
        }
        for secret in removal::delete_managed(&self.namespaced(), &self.secrets, &self.owner).await
        {
            match secret {
                Ok(secret) => self.print_step(&format!(
                    "remove Secret {}",
                    secret.name.unwrap_or_default()
                )),
                Err(error) => problems.push(error.into()),
            }
        }
        if problems.is_empty()
            && let Err(error) = self.release_config().await
        {
            problems.push(error.into());
        }
        problems
    }

    /// Removes the finalizer of the config.
    async fn release_config(&mut self) -> Result<(), CallError> {
        let config = self
            .read(&self.configs, CONFIG, DEFAULT_CONFIG_NAME)
            .await?;
        let Some(config) = config else {
            return Ok(());
        };
        let what = format!("{CONFIG} {}/{DEFAULT_CONFIG_NAME}", self.namespace);
        let removed = self.remove_from(
            &self.configs,
            &what,
            config.metadata,
            OPERATOR_CONFIG_FINALIZER,
        );
        if removed.await? {
            let step = format!("remove finalizer {OPERATOR_CONFIG_FINALIZER} of {CONFIG} default");
            self.print_step(&step);
        }
        Ok(())
    }

    async fn lease(&self) -> Result<Option<Lease>, CallError> {
        self.read(&self.namespaced(), "Lease", LEASE_NAME).await
    }

    /// Deletes the Lease, unless an operator holds it. Ignores errors, because a remaining Lease
    /// blocks nothing.
    async fn delete_lease(&mut self) {
        let Ok(Some(lease)) = self.lease().await else {
            return;
        };
        let is_held = lease::current_holder(&lease, time::now()).is_some();
        let api: Api<Lease> = self.namespaced();
        if !is_held && self.delete(&api, "Lease", &lease.metadata).await.is_ok() {
            self.print_step(&format!("remove Lease {LEASE_NAME}"));
        }
    }

    fn namespaced<K>(&self) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Reads an object. None if it or its kind does not exist.
    async fn read<K>(&self, api: &Api<K>, kind: &str, name: &str) -> Result<Option<K>, CallError>
    where
        K: Clone + fmt::Debug + DeserializeOwned,
    {
        match call("read", format!("{kind} {name}"), api.get_opt(name)).await {
            Err(error) if error.is_unknown_kind() => Ok(None),
            other => other,
        }
    }

    /// Deletes the object with that uid, unless this is a dry run.
    async fn delete<K>(
        &self,
        api: &Api<K>,
        kind: &str,
        metadata: &ObjectMeta,
    ) -> Result<(), CallError>
    where
        K: Clone + fmt::Debug + DeserializeOwned,
    {
        if self.dry_run {
            return Ok(());
        }
        let name = metadata.name.as_deref().unwrap_or_default();
        let params = with_uid(metadata.uid.as_deref().unwrap_or_default());
        found(
            call(
                "delete",
                format!("{kind} {name}"),
                api.delete(name, &params),
            )
            .await,
        )
        .map(drop)
    }

    /// Patches an object, unless this is a dry run. False if the object does not exist.
    async fn patch<K, P>(
        &self,
        api: &Api<K>,
        object: &str,
        name: &str,
        patch: &Patch<P>,
    ) -> Result<bool, CallError>
    where
        K: Clone + fmt::Debug + DeserializeOwned,
        P: Serialize + fmt::Debug,
    {
        if self.dry_run {
            return Ok(true);
        }
        let params = patch_params();
        let request = api.patch_metadata(name, &params, patch);
        found(call("patch", object, request).await).map(|patched| patched.is_some())
    }
}
