//! A cluster with the deletions and the files, from which the plan follows once its pods are known.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use anyhow::Result;

use super::{
    alternatives,
    listed_pods::{ListedPods, PodQuery},
    nodes::Baseline,
    pending::Pending,
    pod_warnings, protections,
    report::PlanReport,
};
use crate::{
    cli::{
        input::{cluster::FactReader, files::Document},
        preview::{
            api_server::{
                ApplyArgs, Checker, DeletionArgs, FileFindings,
                deletions::{PrunedObject, has_own_network, prune},
                lost_networks,
            },
            state::ClusterState,
        },
    },
    rules::rollout::{change::in_use::orphaned_resources, terms::WaitReason},
};

pub(super) const ONE_STEP: &str = "the files are valid only without the pruned objects. The plan assumes \
    that your tool deletes them first, and applies the files within 5 seconds, as Argo CD does \
    within one sync wave. With the operator webhook, Flux, Helm and PruneLast fail instead";

/// The flags that say what the user deletes, and how the user applies the files.
pub(super) struct ChangeFlags<'a> {
    pub(super) deletions: &'a DeletionArgs,
    pub(super) prune: bool,
    pub(super) apply: &'a ApplyArgs,
}

impl ChangeFlags<'_> {
    fn deletes(&self) -> bool {
        self.prune || !self.deletions.is_empty()
    }

    fn count_invalid(&self, state: &ClusterState, documents: &[Document]) -> usize {
        if documents.is_empty() {
            return 0;
        }
        let mut checker = Checker::new(state.clone()).applying(self.apply);
        checker
            .check_all(documents)
            .iter()
            .filter(|it| !it.allowed)
            .count()
    }
}

pub(super) struct Draft<'a> {
    documents: &'a [Document],
    checker: Checker,
    before: Baseline,
    /// The plan without the deletions and the files, if there are any.
    pending: Option<PlanReport>,
    /// The state after the deletions, if the user must apply the files in a second step.
    between: Option<ClusterState>,
    pruned: Vec<PrunedObject>,
    findings: FileFindings,
    notes: Vec<String>,
}

impl<'a> Draft<'a> {
    /// Fails if the cluster would deny one of the objects.
    pub(super) fn new(
        flags: &ChangeFlags<'_>,
        mut state: ClusterState,
        documents: &'a [Document],
    ) -> Result<Self> {
        let before = Baseline::new(&state);
        let has_input = flags.deletes() || !documents.is_empty();
        // Both plans must have the same assumption.
        state.may_lose_networks = flags.prune && !has_own_network(&state, documents);
        let pending = has_input.then(|| plan_pending(&mut state, &before, documents));
        let invalid = if flags.deletes() {
            flags.count_invalid(&state, documents)
        } else {
            0
        };
        flags.deletions.apply(&mut state)?;
        let pruned = if flags.prune {
            prune(&mut state, documents)
        } else {
            Vec::new()
        };
        // If the cluster denies the files without the deletions, the user must delete first. The
        // config daemon then acts on the state between both steps, so the plan includes that state.
        let needs_deletions = invalid > 0 && flags.count_invalid(&state, documents) < invalid;
        let between = (needs_deletions && !flags.prune).then(|| state.clone());
        let mut checker = Checker::new(state)
            .applying(flags.apply)
            .omitting_protections();
        let findings = checker.accept_all(documents)?;
        checker.nic_list.print();
        let mut notes = Vec::new();
        if flags.prune {
            notes.extend(needs_deletions.then(|| ONE_STEP.to_owned()));
            notes.extend(lost_networks::describe_unpruned(&checker.state, documents));
        }
        Ok(Self {
            documents,
            checker,
            before,
            pending,
            between,
            pruned,
            findings,
            notes,
        })
    }

    /// Returns the plan for a cluster whose pods are unknown.
    pub(super) fn without_pods(self) -> PlanReport {
        let report = self.plan_nodes();
        self.finish(report, None)
    }

    /// Reads the pods that the change can affect. Without the permission, they stay unknown.
    pub(super) async fn with_pods(mut self, reader: &FactReader<'_>) -> PlanReport {
        let mut report = self.plan_nodes();
        let state = &self.checker.state;
        let settings = &state.settings;
        let mut query = PodQuery {
            networks: lost_networks::endangered(state),
            multus_namespace: settings.admission.injector.multus_namespace.clone(),
            ..report.pod_query(state.vf_resources(), &settings.components.resource_prefix)
        };
        let states = [state].into_iter().chain(&self.between);
        let orphans: Vec<&str> = states.flat_map(find_nodes_with_orphans).collect();
        query
            .losing
            .extend(orphans.iter().map(|it| (*it).to_owned()));
        let may_wait = !orphans.is_empty();
        let mut pods = query.read(reader).await;
        // A pod can make its node wait. That adds no change, so the plan needs no further pods.
        if may_wait && pods.is_complete {
            let users = Some(Arc::new(std::mem::take(&mut pods.users)));
            for state in [&mut self.checker.state]
                .into_iter()
                .chain(&mut self.between)
            {
                state.vf_users.clone_from(&users);
            }
            report = self.plan_nodes();
        }
        report.add_pods(reader, &pods).await;
        let mut report = self.finish(report, pods.is_complete.then_some(&pods));
        let unknown = reader.unreadable().into_iter();
        report
            .notes
            .extend(unknown.map(|it| format!("the lists of pods are incomplete: {it}")));
        report
    }

    fn plan_nodes(&self) -> PlanReport {
        let mut before = self.before.clone();
        if let Some(state) = &self.between {
            before.add_step(state);
        }
        alternatives::plan(&self.checker, before)
    }

    fn finish(self, mut report: PlanReport, pods: Option<&ListedPods>) -> PlanReport {
        let (mut state, documents) = (self.checker.state, self.documents);
        let ends_use = !lost_networks::endangered(&state).is_empty();
        report.pending = self
            .pending
            .map_or_default(|it| compare_plans(&it, &report, ends_use));
        let gaps = protections::find(&state, documents, &report.nodes);
        let of_pods = pod_warnings::find(&report, pods);
        let warnings = &mut report.warnings;
        warnings.splice(..0, state.describe_missing_config());
        warnings.extend(gaps);
        warnings.append(&mut state.warnings);
        warnings.extend(of_pods);
        warnings.extend(lost_networks::warnings(
            &state,
            documents,
            pods.map(|it| &it.networks),
        ));
        warnings.extend(lost_networks::describe_kept_namespaces(&state, documents));
        report.notes.splice(..0, self.notes);
        report.notes.append(&mut state.assumptions);
        report.pruned = self.pruned;
        report.findings = self.findings;
        report
    }
}

/// Returns the plan without the files, with each warning that can appear without them.
fn plan_pending(state: &mut ClusterState, before: &Baseline, documents: &[Document]) -> PlanReport {
    let mut report = PlanReport::new(state, before);
    let gaps = protections::find(state, documents, &report.nodes);
    report.warnings.extend(gaps);
    // The pods for which a node waits can have ended already.
    if report
        .held
        .iter()
        .any(|it| it.wait_reason() == WaitReason::ResourceInUse)
    {
        state.vf_users = Some(Arc::default());
        report
            .warnings
            .extend(PlanReport::new(state, before).warnings);
        state.vf_users = None;
    }
    report
}

/// Compares the plans before and after the files. If the files end the wait of a node, they
/// cause all its changes. `ends_use` is true if a network of the cluster goes or changes.
pub(super) fn compare_plans(before: &PlanReport, after: &PlanReport, ends_use: bool) -> Pending {
    let holds: HashMap<_, _> = holds_of(after).collect();
    let is_released = |(node, reason): &(&str, WaitReason)| match (reason, holds.get(node)) {
        // The pods can have ended by themselves.
        (WaitReason::ResourceInUse, later) => ends_use && later != Some(reason),
        (_, None) => true,
        // A window or a trial ends without a person.
        (_, Some(later)) => reason.is_pause() && !later.is_pause(),
    };
    let released: HashSet<&str> = holds_of(before)
        .filter(is_released)
        .map(|it| it.0)
        .collect();
    let nodes = before
        .nodes
        .iter()
        .filter(|it| !released.contains(&*it.name));
    let mut shrinking = HashSet::new();
    for row in &before.shrinking_resources {
        let nodes = row.nodes.iter().filter(|it| !released.contains(&*it.name));
        shrinking.extend(nodes.map(|it| (row.resource.clone(), it.clone())));
    }
    Pending {
        moved: nodes
            .clone()
            .map(|it| (it.name.clone(), it.moved_resources.clone()))
            .collect(),
        changes: nodes
            .map(|it| (it.name.clone(), it.changes.clone()))
            .collect(),
        shrinking,
        warnings: before.warnings.iter().cloned().collect(),
    }
}

fn holds_of(report: &PlanReport) -> impl Iterator<Item = (&str, WaitReason)> {
    let groups = report.held.iter();
    groups.flat_map(|group| {
        group
            .nodes
            .iter()
            .map(|node| (&**node, group.wait_reason()))
    })
}

fn find_nodes_with_orphans(state: &ClusterState) -> impl Iterator<Item = &str> {
    state.node_state_names().filter(|node| {
        let stored = state.node_state(node).filter(|_| !state.nads.is_empty());
        stored.is_some_and(|it| !orphaned_resources(node, it, &state.cluster).is_empty())
    })
}
