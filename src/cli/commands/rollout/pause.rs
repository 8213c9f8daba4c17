//! `rollout pause` and `rollout resume`: set or remove the annotation that pauses a rollout.

use std::{fmt::Debug, process::ExitCode};

use anyhow::{Context, Result, bail};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{
    Api, Resource, ResourceExt,
    api::{Patch, PatchParams},
    core::NamespaceResourceScope,
};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;

use super::coverage::PauseCoverage;
use crate::{
    api::{
        DEFAULT_CONFIG_NAME, SriovNetworkPoolConfig, SriovOperatorConfig,
        annotations::{PAUSE_FIELD_MANAGER, PAUSED},
    },
    base::text::{escape_control, node_count, quote},
    cli::{
        input::cluster::{
            ClusterArgs, ConnectedCluster, FactReader,
            installation::{ensure_owns_nodes, warn_if_stopped},
            misplaced,
            pause_owners::PauseOwners,
        },
        output::{self, ReportFormat, print_warning},
    },
    k8s::call::{CallError, call},
    rules::{
        model::pool::Pool,
        rollout::hold::{KEPT_PAUSE, TRIALS},
    },
    settings::dns_subdomain,
};

#[derive(Debug, clap::Args)]
pub(super) struct PauseArgs {
    /// Pool whose nodes the command affects. By default, it affects all nodes.
    #[arg(long, value_name = "NAME", value_parser = dns_subdomain)]
    pool: Option<String>,
    /// Format of the result.
    #[arg(short, long, value_enum, default_value_t)]
    output: ReportFormat,
    #[command(flatten)]
    cluster: ClusterArgs,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PauseReport {
    /// `config/default` or `pool/NAME`.
    object: String,
    paused: bool,
    changed: bool,
    /// After `resume`, the other objects that pause nodes.
    still_paused: Vec<String>,
    /// `None` after `resume`.
    #[serde(flatten)]
    coverage: Option<PauseCoverage>,
}

impl PauseArgs {
    pub(super) async fn set_paused(&self, paused: bool) -> Result<ExitCode> {
        let cluster = self.cluster.connect_without_warnings().await?;
        let result = Box::pin(self.write_and_report(&cluster, paused)).await;
        // A pause is an emergency brake, and each of these requests can stall. They also follow a
        // failure, because a misplaced object can be its cause.
        tokio::join!(warn_if_stopped(&cluster), misplaced::warn(&cluster));
        result.map(|()| ExitCode::SUCCESS)
    }

    async fn write_and_report(&self, cluster: &ConnectedCluster, paused: bool) -> Result<()> {
        ensure_owns_nodes(cluster).await?;
        let (object, pool, changed) = if let Some(name) = &self.pool {
            let pool: SriovNetworkPoolConfig = read(cluster, name).await?;
            if paused && let Some(machines) = pool.spec.offload_pool() {
                bail!(
                    "the pool {name} has OVS hardware offload, and no pause of the rollout holds \
                     the reboots for its MachineConfig. To delay them, set spec.paused of the \
                     MachineConfigPool {}. Outside OpenShift, pause the rollout without --pool",
                    quote(machines)
                );
            }
            let changed = annotate(cluster, &pool, paused).await?;
            (format!("pool/{name}"), Pool::new(name, &pool.spec), changed)
        } else {
            // The record comes first, because the operator can turn it into a pause meanwhile.
            let was_kept = !paused && end_kept_pause(cluster).await?;
            let config: SriovOperatorConfig = read(cluster, DEFAULT_CONFIG_NAME).await?;
            let changed = annotate(cluster, &config, paused).await? || was_kept;
            (format!("config/{DEFAULT_CONFIG_NAME}"), None, changed)
        };
        let mut report = PauseReport {
            object,
            paused,
            changed,
            still_paused: Vec::new(),
            coverage: None,
        };
        if paused {
            let coverage = Box::pin(PauseCoverage::read(cluster, pool.as_ref())).await;
            coverage.warnings.iter().for_each(print_warning);
            report.coverage = Some(coverage);
        } else {
            report.still_paused = find_paused(cluster).await;
        }
        output::report(&mut output::stdout(), self.output, &report, || {
            Ok(report.text())
        })?;
        Ok(())
    }
}

impl PauseReport {
    fn text(&self) -> String {
        let nodes = self.coverage.as_ref().and_then(|coverage| coverage.nodes);
        let nodes = nodes.map_or_else(String::new, |it| format!(" for {}", node_count(it)));
        let result = match (self.paused, self.changed) {
            (true, true) => format!("paused{nodes}. Drains that have begun continue"),
            (true, false) => format!("is already paused{nodes}"),
            (false, true) => "resumed".to_owned(),
            (false, false) => "is not paused".to_owned(),
        };
        let notes = self.coverage.iter().flat_map(|coverage| &coverage.notes);
        let others = self.still_paused.iter().map(|object| {
            let pool = object.strip_prefix("pool/");
            let flag = pool.map_or_else(String::new, |name| format!(" --pool {name}"));
            format!("{object} is still paused. To resume it: kubectl sriov rollout resume{flag}")
        });
        let lines = [format!("{} {result}", self.object)]
            .into_iter()
            .chain(notes.map(|note| format!("note: {note}")))
            .chain(others);
        lines
            .map(|line| escape_control(&line).into_owned() + "\n")
            .collect()
    }
}

async fn read<K>(cluster: &ConnectedCluster, name: &str) -> Result<K>
where
    K: Resource<DynamicType = ()> + DeserializeOwned,
{
    let kind = K::kind(&());
    let namespace = &cluster.namespace;
    let object = FactReader::new(cluster).get_own(name).await.required()?;
    object.with_context(|| format!("there is no {kind} {name} in namespace {namespace}"))
}

/// Removes the pause that a deleted config has left for the present one. Returns false if there is
/// none, or if the user may not read it.
async fn end_kept_pause(cluster: &ConnectedCluster) -> Result<bool> {
    let trials = FactReader::new(cluster).get_own::<ConfigMap>(TRIALS).await;
    let data = trials.required().unwrap_or_default().and_then(|it| it.data);
    if !data.is_some_and(|data| data.contains_key(KEPT_PAUSE)) {
        return Ok(false);
    }
    // Without a config, the command fails, and must change nothing.
    read::<SriovOperatorConfig>(cluster, DEFAULT_CONFIG_NAME).await?;
    let api: Api<ConfigMap> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
    let patch = Patch::Merge(json!({"data": {KEPT_PAUSE: null}}));
    let params = PatchParams::default();
    call(
        "write",
        format!("ConfigMap {TRIALS}"),
        api.patch(TRIALS, &params, &patch),
    )
    .await?;
    Ok(true)
}

/// Sets or removes the annotation. Returns false if it has the wanted value already.
async fn annotate<K>(cluster: &ConnectedCluster, object: &K, paused: bool) -> Result<bool>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug,
    K: DeserializeOwned,
{
    let owners = PauseOwners::of(object.meta());
    if object.annotations().get(PAUSED).map(String::as_str) != paused.then_some("true") {
        write(cluster, object, paused).await?;
        if let Some(manager) = owners.program() {
            print_warning(format_args!(
                "the field manager {} had set the annotation {PAUSED}, and can undo this command. \
                 Remove the annotation from the files that it applies",
                quote(manager)
            ));
        }
        return Ok(true);
    }
    // The rollout is paused, so a failure must not change the exit code.
    if paused
        && owners.are_all_removed_by_flux()
        && let Err(error) = write(cluster, object, paused).await
    {
        print_warning(format_args!("Flux can remove this pause: {error}"));
    }
    Ok(false)
}

async fn write<K>(cluster: &ConnectedCluster, object: &K, paused: bool) -> Result<(), CallError>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug,
    K: DeserializeOwned,
{
    let api: Api<K> = Api::namespaced(cluster.client.clone(), &cluster.namespace);
    let name = object.name_any();
    let kind = K::kind(&());
    let mut params = PatchParams::apply(PAUSE_FIELD_MANAGER);
    let patch = if paused {
        // Only an apply becomes an owner of a value that it does not change. With the uid, it
        // cannot create an object that was deleted meanwhile.
        params = params.force();
        Patch::Apply(json!({
            "apiVersion": K::api_version(&()),
            "kind": kind,
            "metadata": {"name": name, "uid": object.uid(), "annotations": {PAUSED: "true"}},
        }))
    } else {
        // An apply would leave the annotation to its other owners.
        Patch::Merge(json!({"metadata": {"annotations": {PAUSED: null}}}))
    };
    let request = api.patch(&name, &params, &patch);
    // The message of the API server names a missing permission.
    call("annotate", format!("{kind} {name}"), request).await?;
    Ok(())
}

/// Returns the objects whose annotation pauses nodes. An invalid value also does.
async fn find_paused(cluster: &ConnectedCluster) -> Vec<String> {
    fn name_if_paused(kind: &str, object: &impl ResourceExt) -> Option<String> {
        let value = object.annotations().get(PAUSED)?;
        (value != "false").then(|| format!("{kind}/{}", object.name_any()))
    }
    let reader = FactReader::new(cluster);
    let (config, pools) = tokio::join!(
        reader.get_own::<SriovOperatorConfig>(DEFAULT_CONFIG_NAME),
        reader.list_own::<SriovNetworkPoolConfig>(),
    );
    for reason in reader.unreadable() {
        print_warning(format_args!("other pauses are not shown: {reason}"));
    }
    let config = config.required().unwrap_or_default();
    let pools = pools.required().unwrap_or_default();
    let pools = pools.iter().filter(|it| it.spec.offload_pool().is_none());
    let config = config.and_then(|config| name_if_paused("config", &config));
    let pools = pools.filter_map(|pool| name_if_paused("pool", pool));
    config.into_iter().chain(pools).collect()
}
