//! Finds the problems of the Deployment of the operator and of the DaemonSets of its components.

use std::collections::BTreeSet;

use super::Problems;
use crate::{
    api::{
        causes::{NO_DAEMON_NODES, PODS_NOT_CREATED, PODS_NOT_READY},
        condition_reason::WAITING_FOR_NODES,
        node_policy::DEFAULT_POLICY_NAME,
    },
    cli::{
        input::cluster::Readable,
        reports::status::{
            components::{ComponentStatus, FailingPod, WorkloadStatus},
            replicas::MisplacedPod,
            report::StatusProblem,
        },
    },
    rules::{render::Component, workload::pod_state::PodVerdict},
};

impl Problems<'_> {
    pub(super) fn check_components(&mut self) {
        for component in &self.report.components {
            self.check_component(component);
        }
    }

    fn check_component(&mut self, component: &ComponentStatus) {
        let Readable::Read(Some(workload)) = &component.workload else {
            return;
        };
        let name = &workload.name;
        if component.name == "config-daemon"
            && let Some(labels) = &workload.selects_no_node
            && !self.awaits_nodes()
            && !self
                .report
                .nodes
                .read()
                .is_some_and(|it| it.findings.awaits_label)
        {
            self.lacks_daemon_nodes = true;
            self.add_unless_quoted(
                &[NO_DAEMON_NODES],
                None,
                format!("{name} runs on no node, because no node has the labels {labels}"),
                "label the nodes, or set spec.configDaemonNodeSelector of the SriovOperatorConfig",
            );
        }
        if let Some(MisplacedPod { name, node }) = &workload.misplaced_pod {
            self.add(
                    format!("pod {name} gives node {node} the token of the operator, but the node \
                        selector of the operator does not select this node"),
                    format!(
                        "unless a rollout replaces the pod now, delete it: {} delete pod {name} --force",
                        self.kubectl
                    ),
                );
        }
        if !self.causes.components.contains(&component.name)
            && let Some(StatusProblem { what, remedy }) = self.pod_problem(component)
        {
            self.add_unless_quoted(
                &[PODS_NOT_READY, PODS_NOT_CREATED],
                Some(component.name),
                what,
                remedy,
            );
        }
    }

    /// Returns the problem of a component that lacks ready pods, or whose update cannot continue.
    pub(super) fn pod_problem(&self, component: &ComponentStatus) -> Option<StatusProblem> {
        let workload = component.workload.read()?.as_ref()?;
        let WorkloadStatus {
            name,
            ready,
            desired,
            ..
        } = workload;
        let kubectl = &self.kubectl;
        // The old pods stay ready if a new pod cannot start.
        let is_update_waiting =
            workload.outdated > 0 && (workload.failing_pod.is_some() || workload.refusal.is_some());
        let excused = self.excused_nodes(component.name, workload);
        let mut unready = workload.pods.unready.iter();
        let unexcused = unready.find_map(|(node, pod)| (!excused.contains(node)).then_some(pod));
        // A node that restarts can also have no pod at all.
        let missing = usize::try_from(desired - ready).unwrap_or_default();
        let lacks_pods = missing > excused.len() || (missing > 0 && unexcused.is_some());
        let failing = workload.failing_pod.as_ref();
        let is_crashing = failing.is_some_and(|pod| pod.verdict == PodVerdict::Crashing);
        if component.enabled == Some(false)
            || workload.is_updating
            || !(lacks_pods || is_update_waiting || is_crashing)
        {
            return None;
        }
        if let Some(refusal) = &workload.refusal {
            return Some(StatusProblem {
                what: format!("{name} cannot create its pods: {refusal}"),
                remedy: format!(
                    "change the rule that denies them, or a chart value such as \
                     operator.resources. Then: {kubectl} rollout restart {}",
                    name.to_lowercase()
                ),
            });
        }
        let mut what = if ready < desired {
            format!("{name}: {ready} of {desired} pods are ready")
        } else if is_crashing {
            format!("{name}: a pod keeps crashing")
        } else {
            format!("{name}: the update waits for pods that are not ready")
        };
        let mut remedy = format!("{kubectl} describe {}", name.to_lowercase());
        if let Some(pod) = failing
            .filter(|pod| pod.has_error())
            .or(unexcused)
            .or(failing)
        {
            remedy = format!("{kubectl} describe pod {}", pod.name);
            if let Some(reason) = &pod.reason {
                what = format!("{what}. One reports {reason}");
            } else if logs_its_readiness(component.name) {
                remedy = format!("{kubectl} logs {}", pod.name);
            }
            if let Some(flags) = &pod.crash_log_flags {
                remedy = format!("{kubectl} logs {} {flags}", pod.name);
            } else if pod.failed_pull.is_some() {
                remedy = format!(
                    "correct the image or imagePullSecrets in the chart. For details: {remedy}"
                );
            }
        }
        Some(StatusProblem { what, remedy })
    }

    /// Returns true if policies exist, and all of them wait for their nodes.
    fn awaits_nodes(&self) -> bool {
        let mut policies = self
            .report
            .policies
            .read()
            .into_iter()
            .flatten()
            .filter(|policy| policy.name != DEFAULT_POLICY_NAME)
            .peekable();
        policies.peek().is_some() && policies.all(|policy| policy.reason == WAITING_FOR_NODES)
    }

    /// Returns the nodes on which a reboot or a change keeps the pod of a component from being
    /// ready.
    fn excused_nodes(&self, component: &str, workload: &WorkloadStatus) -> BTreeSet<&String> {
        let has_error = workload
            .failing_pod
            .as_ref()
            .is_some_and(FailingPod::has_error);
        let nodes = self.report.nodes.read();
        let Some(nodes) = nodes.filter(|_| component != "operator" && !has_error) else {
            return BTreeSet::new();
        };
        let mut excused: BTreeSet<&String> = nodes.findings.starting.iter().collect();
        if component == Component::DevicePlugin.name() {
            excused.extend(&nodes.findings.changing);
        }
        excused.retain(|node| !workload.pods.ready.contains(*node));
        excused
    }
}

/// Returns true if the pods of a component run this program. The Event of a failed probe has only
/// the status code, and their log has the reason.
fn logs_its_readiness(component: &str) -> bool {
    let is_server = |it: Component| it.is_webhook() && it.name() == component;
    component == "operator" || Component::ALL.into_iter().any(is_server)
}
