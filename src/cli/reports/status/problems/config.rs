//! Finds the problems that the SriovOperatorConfig, its conditions and the Lease show.

use super::Problems;
use crate::{
    api::{
        causes::{Cause, OF_READY, PODS_NOT_READY},
        condition::{DRAINING, HOLDING_UPDATE, NODES_STALLED, READY},
        condition_reason::{DRAIN_BLOCKED, PLANNED_WAITS},
    },
    cli::{input::cluster::Readable, reports::status::node_findings::explain_first},
};

impl Problems<'_> {
    pub(super) fn check_config(&mut self) {
        match &self.report.config {
            unknown @ Readable::Unreadable(_) if unknown.is_unknown_kind() => self.add(
                "the CRD sriovoperatorconfigs.sriovnetwork.openshift.io is not installed",
                "kubectl sriov crds | kubectl apply --server-side --force-conflicts -f -",
            ),
            Readable::Unreadable(_) => {}
            Readable::Read(None) => self.add(
                format!(
                    "there is no SriovOperatorConfig default in namespace {}, so the operator deploys nothing",
                    self.report.namespace
                ),
                "create it, or name the namespace of the operator with --namespace",
            ),
            Readable::Read(Some(config)) => {
                if let Some(since) = config.deleting_since {
                    let finalizers = config.finalizers.join(", ");
                    let leader = self.report.leader.read().and_then(Option::as_ref);
                    let remedy = if leader.is_some_and(|leader| leader.in_force) {
                        "wait for the operator, or read its log".to_owned()
                    } else {
                        format!("kubectl sriov cleanup --namespace {}", self.report.namespace)
                    };
                    self.add(
                        format!("the SriovOperatorConfig is being deleted since {since}, but \
                                 has the finalizers {finalizers}; to use the operator, create \
                                 the config again after the deletion"),
                        remedy,
                    );
                }
            }
        }
    }

    pub(super) fn check_conditions(&mut self) {
        let config = self.report.config.read().and_then(Option::as_ref);
        let Some(config) = config.filter(|config| config.deleting_since.is_none()) else {
            return;
        };
        let kubectl = self.kubectl.clone();
        let condition = |type_: &str| config.conditions.iter().find(|it| it.type_ == type_);
        let Some(ready) = condition("Ready") else {
            return self.add_undone(
                "no operator has reconciled the SriovOperatorConfig",
                format!("{kubectl} get pods -l app.kubernetes.io/name=sriov-operator"),
            );
        };
        if !ready.current {
            self.add_undone(
                "the operator has not reconciled the latest change of the SriovOperatorConfig",
                format!(
                    "wait a moment, then: {kubectl} logs -l app.kubernetes.io/name=sriov-operator"
                ),
            );
        }
        let is_of_known_pods = |cause: &Cause| {
            *cause.reason == *PODS_NOT_READY
                && self
                    .causes
                    .components
                    .contains(&cause.object.as_deref().unwrap_or_default())
        };
        let mut causes = config
            .causes
            .iter()
            .filter(|it| OF_READY.contains(&&*it.reason))
            .peekable();
        let is_explained = causes.peek().is_some() && causes.all(is_of_known_pods);
        if ready.status != "True" && !PLANNED_WAITS.contains(&&*ready.reason) && !is_explained {
            self.quote(
                READY,
                &ready.status,
                &ready.message,
                "events --for sriovoperatorconfig/default",
            );
        }
        let findings = self.report.nodes.read().map(|it| &it.findings);
        if let Some(draining) = condition(DRAINING).filter(|it| it.reason == DRAIN_BLOCKED) {
            let next = explain_first(findings.and_then(|it| it.blocked.first()));
            self.add(
                format!("the operator cannot drain nodes: {}", draining.message),
                format!("the operator tries again. For the obstacle on one node: {next}"),
            );
        }
        if let Some(update) = condition(HOLDING_UPDATE).filter(|it| it.status == "True") {
            self.add(
                update.message.clone(),
                "for the state of the update: kubectl get machineconfigpools".to_owned(),
            );
        }
        if let Some(stalled) = condition(NODES_STALLED).filter(|it| it.status == "True")
            && !self.knows_errors_of_stalls()
        {
            self.has_quoted_stalls = true;
            let next = explain_first(findings.and_then(|it| it.stalled.first()));
            self.add(
                format!("nodes are not configured: {}", stalled.message),
                format!("for the errors of a config daemon: {next}"),
            );
        }
        if let Some(degraded) = condition("Degraded").filter(|it| it.status == "True") {
            let logs = "logs -l app.kubernetes.io/name=sriov-operator --prefix --tail=100";
            self.quote("Degraded", "True", &degraded.message, logs);
        }
    }

    pub(super) fn check_leader(&mut self) {
        let Readable::Read(leader) = &self.report.leader else {
            return;
        };
        let reason = match leader {
            None => "there is no Lease".to_owned(),
            Some(leader) if leader.in_force => return,
            Some(leader) if leader.holder.is_empty() => "the last leader released the Lease".into(),
            Some(leader) => format!(
                "{} has not renewed the Lease since {}",
                leader.holder,
                leader.renewed.unwrap_or_default()
            ),
        };
        let kubectl = &self.kubectl;
        let remedy = format!(
            "{kubectl} get pods -l app.kubernetes.io/name=sriov-operator. This is no problem \
             if you set --leader-elect=false"
        );
        self.add_undone(
            format!("no replica leads: {reason}. Nobody repairs or changes objects"),
            remedy,
        );
    }
}
