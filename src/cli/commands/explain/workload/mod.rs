//! Explains a Deployment, a StatefulSet, a DaemonSet or a Job by its pods.

mod denial;
mod object;
mod pods;
#[cfg(test)]
mod tests;

use anyhow::{Context, Result};
use k8s_openapi::{api::core::v1::Pod, apimachinery::pkg::apis::meta::v1::LabelSelector};
use kube::core::Selector;
use serde::Deserialize;
use serde_json::Value;

use self::object::Workload;
use super::{
    explanation::Explanation,
    pod::{self, PodFacts},
};
use crate::{
    cli::input::cluster::FactReader, cli::input::target::WorkloadKind, k8s::collection::Collection,
};

/// Returns the answers about a workload. Fails if it does not exist, or if the user may not read it.
pub(super) async fn explain(
    reader: &FactReader<'_>,
    kind: WorkloadKind,
    namespace: &str,
    name: &str,
) -> Result<Vec<Explanation>> {
    let object = reader.get::<Value>(&kind.collection(namespace), name).await;
    let missing = || {
        format!(
            "there is no {} {name} in namespace {namespace}",
            kind.name()
        )
    };
    let object = object.required()?.with_context(missing)?;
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
    // The failed attempts of a complete or suspended Job are no problem.
    if answers.iter().any(|it| !it.is_problem) {
        return Ok(answers);
    }
    answers.extend(denial::explain(reader, &workload).await);
    let all = Collection::of::<Pod>(Some(namespace)).selected_by(selector.clone());
    let Some(groups) = pods::read_groups(reader, &workload, &all).await else {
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
            1 => format!("The pod {pod} has a problem."),
            _ => format!(
                "The pod {pod} has a problem, and so do {} of the {} other pods.",
                failing - 1,
                total - 1
            ),
        };
        let next = format!("kubectl sriov explain pod/{namespace}/{pod}");
        answers.push(Explanation::new(failing > 0, &text, evidence, next));
        answers.extend(found);
        if let Some((ready, wanted)) = workload.find_unready()
            && answers.iter().all(|it| it.wait.is_none())
        {
            answers[0].wait = Some(format!("{ready} of {wanted} pods are ready"));
        }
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
