//! Explains a Deployment, a StatefulSet, a DaemonSet or a Job by its pods.

mod denial;
mod pods;
#[cfg(test)]
mod tests;

use anyhow::{Context, Result, bail};
use k8s_openapi::{
    api::{
        apps::v1::{DaemonSet, Deployment, StatefulSet},
        batch::v1::Job,
        core::v1::Pod,
    },
    apimachinery::pkg::apis::meta::v1::LabelSelector,
};
use kube::core::Selector;
use serde::Deserialize;
use serde_json::Value;

use super::{
    explanation::{Evidence, Explanation},
    pod::{self, PodFacts},
};
use crate::{
    cli::snapshot::cluster::{readable::Readable, reader::FactReader},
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
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Deployment => "Deployment",
            Self::StatefulSet => "StatefulSet",
            Self::DaemonSet => "DaemonSet",
            Self::Job => "Job",
        }
    }

    fn collection(self, namespace: &str) -> Collection {
        match self {
            Self::Deployment => Collection::of::<Deployment>(Some(namespace)),
            Self::StatefulSet => Collection::of::<StatefulSet>(Some(namespace)),
            Self::DaemonSet => Collection::of::<DaemonSet>(Some(namespace)),
            Self::Job => Collection::of::<Job>(Some(namespace)),
        }
    }
}

struct Workload<'a> {
    kind: WorkloadKind,
    namespace: &'a str,
    name: &'a str,
    object: Value,
}

impl Workload<'_> {
    fn evidence(&self, field: &str, value: &str) -> Vec<Evidence> {
        let object = format!("{} {}/{}", self.kind.name(), self.namespace, self.name);
        vec![Evidence::message(&object, field, value)]
    }

    fn describe_command(&self) -> String {
        let kind = self.kind.name().to_lowercase();
        format!(
            "kubectl -n {} describe {kind} {}",
            self.namespace, self.name
        )
    }

    /// Returns true if the controller still has to create pods.
    fn lacks_pods(&self) -> bool {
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
    fn explain_end(&self) -> Option<Explanation> {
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

    fn true_condition(&self, type_: &str) -> Option<&Value> {
        let mut conditions = self.object["status"]["conditions"].as_array()?.iter();
        conditions.find(|it| it["type"] == type_ && it["status"] == "True")
    }
}

/// Returns the answers about a workload. Fails if it does not exist, or if the user may not read it.
pub(super) async fn explain(
    reader: &FactReader<'_>,
    kind: WorkloadKind,
    namespace: &str,
    name: &str,
) -> Result<Vec<Explanation>> {
    let object: Value = match reader.get(&kind.collection(namespace), name).await {
        Readable::Read(Some(object)) => object,
        Readable::Read(None) => bail!(
            "there is no {} {name} in namespace {namespace}",
            kind.name()
        ),
        Readable::Unreadable { unreadable, .. } => bail!("{unreadable}"),
    };
    let selector = LabelSelector::deserialize(&object["spec"]["selector"]).ok();
    let selector = selector.and_then(|it| Selector::try_from(it).ok());
    let selector = selector.context("spec.selector is invalid")?.to_string();
    let workload = Workload {
        kind,
        namespace,
        name,
        object,
    };
    let mut answers = Vec::from_iter(workload.explain_end());
    // The failed attempts of a complete Job are no problem.
    if answers.iter().any(|it| !it.is_problem) {
        return Ok(answers);
    }
    answers.extend(denial::explain(reader, &workload).await);
    let all = Collection::of::<Pod>(Some(namespace)).selected_by(selector.clone());
    let Some(groups) = pods::read_groups(reader, &all).await else {
        return Ok(answers);
    };
    let total: usize = groups.iter().map(|it| it.size).sum();
    let mut explained = None;
    let mut failing = 0;
    for group in &groups {
        let own = FactReader::new(reader.cluster);
        let facts = match Box::pin(PodFacts::read(&own, namespace, &group.oldest)).await {
            Ok(facts) => facts,
            Err(error) => {
                reader.record(format!("{error:#}"));
                continue;
            }
        };
        if !facts.runs_with_all_interfaces() {
            own.unreadable()
                .into_iter()
                .for_each(|it| reader.record(it));
        }
        let found = pod::explain(&facts);
        let has_problem = found.iter().any(|it| it.is_problem);
        if failing == 0 && (has_problem || explained.is_none()) {
            explained = Some((&group.oldest, found));
        }
        failing += if has_problem { group.size } else { 0 };
    }
    let evidence = workload.evidence("spec.selector", &selector);
    if let Some((pod, found)) = explained {
        let text = match failing {
            0 => format!("No pod has a problem, and the answers are about the pod {pod}."),
            _ => format!(
                "The pod {pod} has a problem, and so do {} of the {} other pods.",
                failing - 1,
                total - 1
            ),
        };
        let next = format!("sriov-operator explain pod/{namespace}/{pod}");
        answers.push(Explanation::new(failing > 0, &text, evidence, next));
        answers.extend(found);
    } else if groups.is_empty() && answers.is_empty() {
        let text = format!("The {} has no pod.", kind.name());
        let answer = Explanation::information(&text, evidence, workload.describe_command());
        answers.push(if workload.lacks_pods() {
            answer.with_wait("its controller has not created the pods")
        } else {
            answer
        });
    }
    Ok(answers)
}
