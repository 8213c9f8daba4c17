//! Finds the faults that make many other parts look broken: an operator that cannot start, and an
//! image that cannot be pulled. The other checks leave out their consequences.

use std::collections::{BTreeMap, BTreeSet};

use super::Problems;
use crate::{
    api::causes::PODS_NOT_READY,
    cli::reports::status::{
        components::FailingPod, report::StatusProblem, webhooks::WebhookStatus,
    },
    rules::render::Component,
};

impl Problems<'_> {
    pub(super) fn check_causes(&mut self) {
        let mut positions_by_image = BTreeMap::new();
        for component in &self.report.components {
            let Some(Some(workload)) = component.workload.read() else {
                continue;
            };
            let pod = workload.failing_pod.as_ref();
            let pull = pod.and_then(|pod| pod.failed_pull.as_ref());
            let is_stopped = component.name == "operator" && workload.ready == 0;
            let is_refused = workload.refusal.is_some();
            let is_cause = is_stopped || is_refused || pull.is_some();
            let Some(mut problem) = self.pod_problem(component).filter(|_| is_cause) else {
                continue;
            };
            self.causes.components.push(component.name);
            if let Some(cause) = pod.and_then(|pod| self.stored_cause(pod)) {
                problem.what = format!("{}. The operator has seen: {cause}", problem.what);
            }
            if is_stopped && (is_refused || pod.is_some_and(FailingPod::has_error)) {
                self.causes.stop_operator = true;
                self.add_outages(&mut problem);
            }
            let node_programs =
                [Component::ConfigDaemon, Component::DevicePlugin].map(Component::name);
            if let Some(pull) = pull
                && node_programs.contains(&component.name)
            {
                let nodes = self.report.nodes.read();
                let is_explained = |name: &&String| {
                    nodes.is_none_or(|it| !it.findings.with_other_cause.contains(*name))
                };
                self.causes
                    .nodes
                    .extend(pull.nodes.iter().filter(is_explained).cloned());
            }
            let image = pull.filter(|_| !is_refused).map(|pull| &*pull.image);
            let position = *positions_by_image.entry(image).or_insert(self.found.len());
            match self.found.get_mut(position) {
                Some(first) => {
                    first.what = format!("{}. {} needs this image too", first.what, workload.name);
                }
                None => self.found.push(problem),
            }
            if let Some((pod, reason)) = pull.and_then(|pull| pull.other_error.as_ref()) {
                self.add(
                    format!("{}: another pod reports {reason}", workload.name),
                    format!("{} describe pod {pod}", self.kubectl),
                );
            }
        }
    }

    /// Returns the message of the condition `Ready`, if the pod of a failed pull only names the
    /// image. Older kubelets do so between two attempts.
    fn stored_cause(&self, pod: &FailingPod) -> Option<&str> {
        let image = format!("{}\"", pod.failed_pull.as_ref()?.image);
        let config = self.report.config.read()?.as_ref()?;
        let ready = config.conditions.iter().find(|it| it.type_ == "Ready")?;
        let lacks_cause = pod.reason.as_ref()?.ends_with(&image);
        (lacks_cause && self.report.has_cause(PODS_NOT_READY)).then_some(&*ready.message)
    }

    /// Adds to the problem of a stopped operator what its webhooks do meanwhile.
    fn add_outages(&self, problem: &mut StatusProblem) {
        let webhooks = self.report.webhooks.iter().filter(|it| it.is_in_process());
        for outage in webhooks
            .filter_map(WebhookStatus::outage)
            .collect::<BTreeSet<_>>()
        {
            problem.what = format!("{}; {outage}", problem.what);
        }
    }
}
