//! Finds the faults that make many other parts look broken: an operator that cannot start, and an
//! image that cannot be pulled. The other checks leave out their consequences.

use std::collections::{BTreeMap, BTreeSet};

use super::Problems;
use crate::{
    cli::reports::status::{
        components::FailingPod, report::StatusProblem, webhooks::WebhookStatus,
    },
    rules::render::Component,
};

/// The parts whose problem is explained by a reported cause.
#[derive(Default)]
pub(super) struct Causes {
    /// True if no replica is ready, and a problem says why.
    pub(super) stop_operator: bool,
    /// The components whose pods have a reported problem.
    pub(super) components: Vec<&'static str>,
    /// The nodes that cannot pull an image of the config daemon or of the device plugin.
    pub(super) nodes: BTreeSet<String>,
}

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
            if is_stopped && (is_refused || pod.is_some_and(FailingPod::has_error)) {
                self.causes.stop_operator = true;
                self.add_outages(&mut problem);
            }
            let node_programs =
                [Component::ConfigDaemon, Component::DevicePlugin].map(Component::name);
            if let Some(pull) = pull
                && node_programs.contains(&component.name)
            {
                self.causes.nodes.extend(pull.nodes.iter().cloned());
            }
            let image = pull.filter(|_| !is_refused).map(|pull| &*pull.image);
            let position = *positions_by_image.entry(image).or_insert(self.found.len());
            match self.found.get_mut(position) {
                Some(first) => {
                    first.what = format!("{}. {} needs this image too", first.what, workload.name)
                }
                None => self.found.push(problem),
            }
        }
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
