//! The object that creates the pods, and what its status says about them.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde_json::Value;

use crate::cli::{
    commands::explain::explanation::{Evidence, Explanation},
    input::target::WorkloadKind,
};

/// Kubernetes shortens the name of a `ReplicaSet` to this length.
const MAX_NAME: usize = 253;

pub(super) struct Workload<'a> {
    pub(super) kind: WorkloadKind,
    pub(super) namespace: &'a str,
    pub(super) name: &'a str,
    pub(super) object: Value,
}

impl Workload<'_> {
    pub(super) fn evidence(&self, field: &str, value: &str) -> Vec<Evidence> {
        let object = format!("{} {}/{}", self.kind.name(), self.namespace, self.name);
        vec![Evidence::message(&object, field, value)]
    }

    pub(super) fn describe_command(&self) -> String {
        let kind = self.kind.name().to_lowercase();
        format!(
            "kubectl -n {} describe {kind} {}",
            self.namespace, self.name
        )
    }

    /// Returns true if the controller still has to create pods.
    pub(super) fn lacks_pods(&self) -> bool {
        let (spec, status) = (&self.object["spec"], &self.object["status"]);
        let number = |field: &str| status[field].as_u64().unwrap_or_default();
        match self.kind {
            WorkloadKind::Deployment | WorkloadKind::StatefulSet => {
                number("replicas") < spec["replicas"].as_u64().unwrap_or(1)
            }
            WorkloadKind::DaemonSet => {
                number("currentNumberScheduled") < number("desiredNumberScheduled")
            }
            WorkloadKind::Job => {
                let left = spec["completions"].as_u64().unwrap_or(u64::MAX);
                let left = left.saturating_sub(number("succeeded"));
                let wanted = spec["parallelism"].as_u64().unwrap_or(1).min(left);
                let mut ends = ["Complete", "Failed", "Suspended"].into_iter();
                number("active") < wanted && ends.all(|it| self.true_condition(it).is_none())
            }
        }
    }

    /// Returns the numbers of the ready and of the wanted pods, if too few are ready.
    pub(super) fn find_unready(&self) -> Option<(u64, u64)> {
        let number = |field: &str| self.object["status"][field].as_u64().unwrap_or_default();
        let (ready, wanted) = match self.kind {
            WorkloadKind::Deployment | WorkloadKind::StatefulSet => (
                number("readyReplicas"),
                self.object["spec"]["replicas"].as_u64().unwrap_or(1),
            ),
            WorkloadKind::DaemonSet => (number("numberReady"), number("desiredNumberScheduled")),
            WorkloadKind::Job => return None,
        };
        (ready < wanted).then_some((ready, wanted))
    }

    /// Returns true if the workload controls the pod. Other pods can have the same labels.
    pub(super) fn owns(&self, pod: &Pod) -> bool {
        let mut owners = pod.owner_references().iter();
        owners.any(|owner| {
            owner.controller == Some(true)
                && match self.kind {
                    // A ReplicaSet without the label is one that the Deployment has adopted.
                    WorkloadKind::Deployment => {
                        let is_adopted = !pod.labels().contains_key("pod-template-hash");
                        owner.kind == "ReplicaSet"
                            && (is_adopted || self.has_replica_set(&owner.name))
                    }
                    _ => self.object["metadata"]["uid"] == *owner.uid,
                }
        })
    }

    /// Returns true if this is the name of a `ReplicaSet` of the Deployment. The name is enough, so
    /// that a tenant needs no permission for `ReplicaSet`s.
    pub(super) fn has_replica_set(&self, name: &str) -> bool {
        name.rsplit_once('-').is_some_and(|(prefix, _)| {
            prefix == self.name || name.len() == MAX_NAME && self.name.starts_with(prefix)
        })
    }

    /// Returns true if the controller creates a successor only after a deleted pod is gone.
    pub(super) fn awaits_deletions(&self) -> bool {
        let spec = &self.object["spec"];
        match self.kind {
            WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => true,
            WorkloadKind::Deployment => spec["strategy"]["type"] == "Recreate",
            WorkloadKind::Job => spec["podReplacementPolicy"] == "Failed",
        }
    }

    /// Returns true for a Job whose attempts have all ended.
    pub(super) fn is_job_without_pods(&self) -> bool {
        let active = self.object["status"]["active"].as_u64().unwrap_or_default();
        self.kind == WorkloadKind::Job && active == 0
    }

    /// Returns the answer about a Job that has ended or is suspended.
    pub(super) fn explain_end(&self) -> Option<Explanation> {
        let next = self.describe_command();
        if self.true_condition("Complete").is_some() {
            let evidence = self.evidence("status.conditions[Complete]", "True");
            return Some(Explanation::information(
                "The Job is complete.",
                evidence,
                next,
            ));
        }
        if self.object["spec"]["suspend"] == true && self.true_condition("Failed").is_none() {
            let text = "The Job is suspended, so it starts no pod. If a queue such as Kueue manages \
                the Job, that queue resumes it.";
            let answer =
                Explanation::information(text, self.evidence("spec.suspend", "true"), next);
            return Some(answer.with_wait("the Job is suspended"));
        }
        let message = self.true_condition("Failed")?["message"].as_str();
        let evidence = self.evidence("status.conditions[Failed]", message.unwrap_or("True"));
        Some(Explanation::problem("The Job has failed.", evidence, next))
    }

    pub(super) fn true_condition(&self, type_: &str) -> Option<&Value> {
        let mut conditions = self.object["status"]["conditions"].as_array()?.iter();
        conditions.find(|it| it["type"] == type_ && it["status"] == "True")
    }
}
