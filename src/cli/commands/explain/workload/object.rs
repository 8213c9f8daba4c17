//! The object that creates the pods, and what its status says about them.

use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment, StatefulSet},
    batch::v1::Job,
};
use serde_json::Value;

use crate::{
    cli::commands::explain::explanation::{Evidence, Explanation},
    k8s::collection::Collection,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WorkloadKind {
    Deployment,
    StatefulSet,
    DaemonSet,
    Job,
}

impl WorkloadKind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Deployment => "Deployment",
            Self::StatefulSet => "StatefulSet",
            Self::DaemonSet => "DaemonSet",
            Self::Job => "Job",
        }
    }

    pub(super) fn collection(self, namespace: &str) -> Collection {
        match self {
            Self::Deployment => Collection::of::<Deployment>(Some(namespace)),
            Self::StatefulSet => Collection::of::<StatefulSet>(Some(namespace)),
            Self::DaemonSet => Collection::of::<DaemonSet>(Some(namespace)),
            Self::Job => Collection::of::<Job>(Some(namespace)),
        }
    }
}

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

    /// Returns the answer about a Job that has ended.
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
        let message = self.true_condition("Failed")?["message"].as_str();
        let evidence = self.evidence("status.conditions[Failed]", message.unwrap_or("True"));
        Some(Explanation::problem("The Job has failed.", evidence, next))
    }

    pub(super) fn true_condition(&self, type_: &str) -> Option<&Value> {
        let mut conditions = self.object["status"]["conditions"].as_array()?.iter();
        conditions.find(|it| it["type"] == type_ && it["status"] == "True")
    }
}
