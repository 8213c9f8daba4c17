//! `rollout status`: reads the cluster until the rollout has ended or failed.

use std::{process::ExitCode, time::Duration};

use anyhow::{Context, Result, bail, ensure};
use clap::ArgAction;
use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment},
    core::v1::{Node, Pod},
};
use kube::ResourceExt as _;
use tokio::time::Instant;

use super::target::Target;
use crate::{
    api::{
        DEFAULT_CONFIG_NAME, OPERATOR_LABEL, OPERATOR_NAME, SriovNetworkNodePolicy,
        SriovNetworkNodeState, SriovNetworkPoolConfig, SriovOperatorConfig,
    },
    base::time,
    cli::{
        input::cluster::{
            ClusterArgs, ConnectedCluster, FactReader, Part, ReadError, Readable, installation,
            listed_state::ListedNodeState,
            misplaced,
            node::{NameAndNode, NodesByName, read_nodes},
            polling::Polling,
        },
        output::{ReportArgs, progress::ProgressLines},
        reports::rollout::{
            RolloutPhase, RolloutReport,
            updates::{DAEMON_SETS, WorkloadPod, Workloads, find_running_operator},
        },
    },
    k8s::collection::Collection,
    rules::render::{CONFIG_DAEMON, DEVICE_PLUGIN},
    settings::duration,
};

/// The time after which a step that is neither a drain nor a hold gets its whole message.
const LONG_STEP: Duration = Duration::from_secs(60);
/// The interval at which a rollout that waits is searched for failed nodes outside its policies.
const NODE_CHECK: Duration = Duration::from_secs(30);
/// Exit code if the rollout has not ended.
const NOT_ENDED: u8 = 3;

/// Wait until the policies and pools have reached their nodes, and say what the rollout waits for.
///
/// You can run the command directly after kubectl apply, because it ignores each status that is
/// older than your change. It waits during a pause, for a maintenance window, for canaries and for
/// drains. After an upgrade, it waits for the new replicas, config daemons and device plugins. It
/// fails if a node or a canary fails, or if a policy has no effect. It also fails if the operator's
/// Deployment is paused, or if the operator, a config daemon or a device plugin cannot start.
///
/// For a node that you have cordoned, node/NAME answers if the node can serve pods. It succeeds
/// while the node offers its VFs and its next change waits, and it fails if a NIC has no link.
///
/// The exit code is 0 if the rollout is complete, 1 if it has failed, 2 if the command cannot read
/// the cluster, and 3 if the rollout has not ended in time.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov rollout status
  kubectl sriov rollout status fast --timeout 30m
  kubectl sriov rollout status node/worker-2
  kubectl sriov rollout status --watch=false --output json")]
pub(super) struct RolloutStatusCommand {
    /// Policies to wait for, or node/NAME or pool/NAME to wait only for these nodes. By default,
    /// the command waits for all policies, pools and nodes. To wait only for the operator, the
    /// config daemons and the device plugins, write config/default.
    #[arg(value_name = "NAME", value_parser = Target::parse)]
    targets: Vec<Target>,
    /// Wait for the end of the rollout. With --watch=false, print its current state.
    #[arg(short, long, value_name = "BOOL", action = ArgAction::Set, default_value_t = true)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    watch: bool,
    /// Time limit. 0s means no limit.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "0s")]
    timeout: Duration,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl RolloutStatusCommand {
    pub(super) async fn follow(&self) -> Result<ExitCode> {
        let cluster = self.cluster.connect().await?;
        misplaced::warn(&cluster).await;
        let polling = Polling::start(self.timeout);
        let mut report = polling.read(Box::pin(self.read(&cluster, true))).await??;
        if self.watch {
            report = self.wait(&cluster, polling, report).await?;
        }
        self.report.print(&report)?;
        Ok(ExitCode::from(match report.state {
            RolloutPhase::Complete => 0,
            RolloutPhase::Failed => 1,
            RolloutPhase::Waiting => NOT_ENDED,
        }))
    }

    /// Returns the last report.
    async fn wait(
        &self,
        cluster: &ConnectedCluster,
        mut polling: Polling,
        mut report: RolloutReport,
    ) -> Result<RolloutReport> {
        let mut progress = ProgressLines::start();
        let mut since = Instant::now();
        let mut lasted = Duration::ZERO;
        let mut failure: Option<String> = None;
        let mut draining = NodesByName::new();
        let mut step = Vec::new();
        let mut step_began = Instant::now();
        let mut searched_at = Instant::now();
        loop {
            match report.final_after() {
                Some(time) if lasted >= time => return Ok(report),
                None if failure.is_none() => draining = read_draining(cluster).await,
                _ => {}
            }
            let mut lines = report.step_lines(&draining);
            if lines != step {
                step.clone_from(&lines);
                step_began = Instant::now();
            } else if step_began.elapsed() >= LONG_STEP {
                lines.extend(report.unexplained_wait(&draining));
            }
            lines.extend(failure.take());
            progress.show_all(lines);
            if !polling.delay().await {
                return Ok(report);
            }
            let read_at = Instant::now();
            let searches =
                report.state == RolloutPhase::Failed || searched_at.elapsed() >= NODE_CHECK;
            if searches {
                searched_at = read_at;
            }
            match polling.read(Box::pin(self.read(cluster, searches))).await? {
                Ok(next) => {
                    if next.state != report.state {
                        since = Instant::now();
                    }
                    (lasted, report) = (read_at.saturating_duration_since(since), next);
                }
                // A rollout can reboot the node of the API server.
                Err(error) if error.downcast_ref().is_some_and(ReadError::is_temporary) => {
                    failure = Some(format!("trying again: {error}"));
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Reads the nodes only if they can change the result, so that a long rollout needs few small
    /// requests for each report. With `searches`, a rollout that waits is searched for failed
    /// nodes.
    async fn read(&self, cluster: &ConnectedCluster, searches: bool) -> Result<RolloutReport> {
        let namespace = &cluster.namespace;
        let reader = FactReader::new(cluster);
        let (config, policies, pools) = tokio::join!(
            reader.get_own::<SriovOperatorConfig>(DEFAULT_CONFIG_NAME),
            reader.list_own::<SriovNetworkNodePolicy>(),
            reader.list_own::<SriovNetworkPoolConfig>(),
        );
        let config = config.required()?.with_context(|| {
            format!(
                "there is no SriovOperatorConfig {DEFAULT_CONFIG_NAME} in namespace \
                {namespace}. Create it, or name the namespace of the operator with --namespace"
            )
        })?;
        let policies = policies.required()?;

        let named: Vec<&str> = self.targets.iter().filter_map(Target::policy).collect();
        for name in &named {
            ensure!(
                policies.iter().any(|it| it.name_any() == *name),
                "there is no SriovNetworkNodePolicy {name} in namespace {namespace}"
            );
        }
        let has_only_nodes = !self.targets.is_empty() && self.targets.iter().all(Target::has_nodes);
        let mut report;
        if self.targets.is_empty() {
            report = RolloutReport::new(Some(&config), &policies, &pools.required()?);
            let needs_all = report.depends_on_nodes(&config);
            if needs_all || searches && report.state == RolloutPhase::Waiting {
                add_nodes(&mut report, &reader, needs_all).await?;
            }
        } else {
            let has_pool = self.targets.iter().any(|it| matches!(it, Target::Pool(_)));
            let pools = if has_pool {
                pools.required()?
            } else {
                if_permitted(pools)?
            };
            let named = policies
                .iter()
                .filter(|it| named.contains(&&*it.name_any()));
            let awaited_config = (!has_only_nodes).then_some(&config);
            report = RolloutReport::new(awaited_config, named, &[]).with_pauses_of(&pools);
            report.add_pause_of(&config);
            report.add_selectors(&policies);
            for target in &self.targets {
                target
                    .add_nodes(&mut report, &reader, &policies, &pools)
                    .await?;
            }
        }
        if !has_only_nodes && report.prepare_for_updates() {
            match add_updates(&mut report, &reader).await {
                // The permissions for the DaemonSets and the pods are optional.
                Err(error) if !error.is_temporary() => {
                    report.add_unchecked_daemons(&error.to_string());
                }
                added => added?,
            }
        }
        report.add_blocked_drains(&config);
        if report.state == RolloutPhase::Waiting && installation::is_stopped(&reader).await {
            report.add_stopped_operator();
        }
        Ok(report)
    }
}

/// Adds the unfinished nodes, or without `needs_all` only the failed ones.
async fn add_nodes(
    report: &mut RolloutReport,
    reader: &FactReader<'_>,
    needs_all: bool,
) -> Result<()> {
    let nodes = read_nodes(reader).await?;
    let add = |_: &_, state: ListedNodeState| match nodes.get(state.name()) {
        Some(node) if needs_all => report.add_node(node, &state, time::now()),
        Some(node) => report.add_failed_node(node, &state, time::now()),
        None => {}
    };
    let states = reader.cluster.collection::<SriovNetworkNodeState>();
    reader.scan(&states, |_| true, add).await.required()?;
    // A malformed node can be the one that has failed.
    if let Some(reason) = reader.unreadable().pop() {
        bail!(reason);
    }
    Ok(())
}

/// Reads the workloads in the order in which an upgrade changes them, so that it cannot pass
/// between two requests.
async fn add_updates(report: &mut RolloutReport, reader: &FactReader<'_>) -> Result<(), ReadError> {
    let all_pods = || reader.cluster.collection::<Pod>();
    let deployments = if_permitted(reader.list_own::<Deployment>().await)?;
    let mut pods: Vec<WorkloadPod> = Vec::new();
    let mut lease = None;
    if find_running_operator(&deployments).is_some() {
        let replicas = all_pods().with_label(OPERATOR_LABEL, OPERATOR_NAME);
        pods = reader.list(&replicas).await.required()?;
        lease = if_permitted(installation::read_lease(reader).await)?;
    }
    let mut daemon_sets = Vec::new();
    for name in DAEMON_SETS {
        let live = reader.get_own::<DaemonSet>(name).await;
        daemon_sets.extend(match name {
            CONFIG_DAEMON => live.required()?,
            _ => if_permitted(live)?,
        });
    }
    if !daemon_sets.is_empty() {
        let of_nodes = all_pods().selected_by(format!("app in ({CONFIG_DAEMON},{DEVICE_PLUGIN})"));
        pods.append(&mut reader.list(&of_nodes).await.required()?);
    }
    let now = time::now();
    let workloads = Workloads {
        deployments: &deployments,
        lease: lease.as_ref(),
        daemon_sets: &daemon_sets,
        pods: &pods,
        nodes: None,
        states: &[],
        now: lease.as_ref().map_or(now, |lease| lease.correct_time(now)),
    };
    // The nodes can only end this wait, so a settled cluster needs neither list.
    if workloads.has_update() {
        report.add_updates(Workloads {
            nodes: Some(&read_nodes(reader).await?),
            states: &reader.all(Part::NodeStates).await.required()?,
            ..workloads
        });
    }
    Ok(())
}

/// Treats a part that the user may not read as absent.
fn if_permitted<T: Default>(part: Readable<T>) -> Result<T, ReadError> {
    match part.required() {
        Err(error) if !error.is_temporary() => Ok(T::default()),
        result => result,
    }
}

/// Returns the nodes that the operator has cordoned. They only add names to the lines of the steps,
/// so an error is ignored.
async fn read_draining(cluster: &ConnectedCluster) -> NodesByName {
    let cordoned = Collection::of::<Node>(None).with_field("spec.unschedulable", "true");
    let mut nodes = NodesByName::new();
    let add = |NameAndNode(name, node)| {
        if node.is_cordoned_by_operator() {
            nodes.insert(name, node);
        }
    };
    FactReader::new(cluster).for_each(&cordoned, add).await;
    nodes
}

/// Returns the report of `rollout status --watch=false` with these targets.
#[cfg(test)]
pub(crate) async fn current_report(
    cluster: &ConnectedCluster,
    targets: &[&str],
) -> Result<RolloutReport> {
    use clap::{Args, Command, FromArgMatches};
    let matches = RolloutStatusCommand::augment_args(Command::new("status"))
        .get_matches_from([&["status"], targets].concat());
    RolloutStatusCommand::from_arg_matches(&matches)?
        .read(cluster, true)
        .await
}
