//! The Jobs in which the chart runs `cleanup` during an uninstallation.
//!
//! Helm and Argo CD create them as hooks, and leave them if the uninstallation is interrupted. The
//! output of `helm template` contains them too, so other programs can apply them by mistake.

use k8s_openapi::{
    api::{apps::v1::Deployment, batch::v1::Job},
    apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry,
};
use kube::{ResourceExt, api::ObjectMeta};

use super::{ConnectedCluster, FactReader, Readable};
use crate::api::{OPERATOR_LABEL, OPERATOR_NAME};

/// The value of [`OPERATOR_LABEL`] on the pod of a Job.
pub(crate) const CLEANUP_POD_NAME: &str = "sriov-operator-cleanup";
/// The variable from which the program in a Job learns the name of that Job. It is no flag, because
/// an older image would reject an unknown flag.
pub(crate) const JOB_NAME_VARIABLE: &str = "CLEANUP_JOB_NAME";
/// The variable of a Job with the name of the operator's Deployment.
const DEPLOYMENT_VARIABLE: &str = "CLEANUP_DEPLOYMENT_NAME";
/// The annotations that Helm and Argo CD add to the objects that they manage. The chart must not
/// render them.
const EVIDENCE: [&str; 2] = [
    "meta.helm.sh/release-name",
    "argocd.argoproj.io/tracking-id",
];

/// The paths in `fieldsV1` that a program owns after it has applied a Job. If a hook has created
/// the same Job before, `kubectl apply` owns only its annotation.
const APPLIED_FIELDS: [&str; 2] = [
    "/f:spec/f:template",
    "/f:metadata/f:annotations/f:kubectl.kubernetes.io~1last-applied-configuration",
];

/// A Job that runs `cleanup`.
#[derive(Clone, Debug)]
pub(crate) struct CleanupJob {
    pub(crate) metadata: ObjectMeta,
    /// True if the Job changes nothing, because it knows that it was applied as a manifest.
    is_harmless: bool,
    /// The result of [`deployment_to_check`].
    deployment: Option<String>,
}

impl CleanupJob {
    /// The sentence that introduces [`Self::delete_command`], without its period.
    pub(crate) const ADVICE: &str = "Delete the Job, unless that uninstallation is still running";

    /// Returns `None` if the Job has another purpose, or is being deleted.
    fn new(job: Job) -> Option<Self> {
        let template = &job.spec.as_ref()?.template;
        let labels = template.metadata.as_ref()?.labels.as_ref()?;
        if labels.get(OPERATOR_LABEL)? != CLEANUP_POD_NAME
            || job.metadata.deletion_timestamp.is_some()
        {
            return None;
        }
        let containers = template.spec.iter().flat_map(|pod| &pod.containers);
        let mut variables = containers.flat_map(|container| container.env.iter().flatten());
        let knows_its_name = variables.any(|variable| variable.name == JOB_NAME_VARIABLE);
        Some(Self {
            is_harmless: knows_its_name && applying_program(&job).is_some(),
            deployment: deployment_to_check(&job).map(str::to_owned),
            metadata: job.metadata,
        })
    }

    /// Lists the Jobs in the namespace of the operator.
    pub(crate) async fn list(cluster: &ConnectedCluster) -> Readable<Vec<Self>> {
        let all = cluster.collection::<Job>();
        let of_chart = all.with_label(OPERATOR_LABEL, OPERATOR_NAME);
        let jobs = FactReader::new(cluster).list::<Job>(&of_chart).await;
        jobs.map(|jobs| jobs.into_iter().filter_map(Self::new).collect())
    }

    /// Lists the Jobs that act as hooks. Returns none after an error, because the result only feeds
    /// a warning.
    pub(crate) async fn list_hooks(cluster: &ConnectedCluster) -> Vec<Self> {
        let mut jobs = Self::list(cluster).await.required().unwrap_or_default();
        jobs.retain(|job| !job.is_harmless);
        if jobs.iter().any(|job| job.deployment.is_some()) {
            let deployments = FactReader::new(cluster).list_own::<Deployment>().await;
            for deployment in deployments.required().unwrap_or_default() {
                if !is_of_helm_or_argo_cd(&deployment.metadata) {
                    jobs.retain(|job| job.deployment != deployment.metadata.name);
                }
            }
        }
        jobs
    }

    pub(crate) fn name(&self) -> &str {
        self.metadata.name.as_deref().unwrap_or_default()
    }

    pub(crate) fn problem(&self) -> String {
        format!("an uninstallation has left the Job {}", self.name())
    }

    pub(crate) fn delete_command(&self) -> String {
        let namespace = self.metadata.namespace.as_deref().unwrap_or_default();
        format!("kubectl -n {namespace} delete job {}", self.name())
    }
}

/// Returns the field manager that has applied the Job as an ordinary manifest.
///
/// Only kubectl and Flux are known to run no hooks. Other field managers prove nothing,
/// because Helm and Argo CD use the name of their executable, which users can change.
pub(crate) fn applying_program(job: &Job) -> Option<&str> {
    let has_applied = |entry: &&ManagedFieldsEntry| {
        let fields = entry.fields_v1.as_ref();
        let owns = |path: &str| fields.is_some_and(|fields| fields.0.pointer(path).is_some());
        APPLIED_FIELDS.into_iter().any(owns)
    };
    let entries = job.managed_fields().iter().filter(has_applied);
    entries
        .filter_map(|entry| entry.manager.as_deref())
        .find(|manager| manager.starts_with("kubectl") || *manager == "kustomize-controller")
}

/// Returns the name of the Deployment that must show Helm or Argo CD, if it exists. Returns `None`
/// if the Job itself shows one of them, or comes from a chart that does not name the Deployment.
pub(crate) fn deployment_to_check(job: &Job) -> Option<&str> {
    if is_of_helm_or_argo_cd(&job.metadata) {
        return None;
    }
    let containers = &job.spec.as_ref()?.template.spec.as_ref()?.containers;
    let mut variables = containers.iter().flat_map(|it| it.env.iter().flatten());
    let variable = variables.find(|variable| variable.name == DEPLOYMENT_VARIABLE)?;
    variable.value.as_deref()
}

/// Returns true if an object has evidence of Helm or Argo CD. If Argo CD tracks objects by a label,
/// only its field manager is evidence, because the chart renders that label too.
pub(crate) fn is_of_helm_or_argo_cd(metadata: &ObjectMeta) -> bool {
    let mut annotations = metadata.annotations.iter().flatten();
    let entries = metadata.managed_fields.iter().flatten();
    let mut managers = entries.filter_map(|entry| entry.manager.as_deref());
    annotations.any(|(key, _)| EVIDENCE.contains(&key.as_str()))
        || managers.any(|manager| manager.starts_with("argocd"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn job(entries: &[(&str, &Value)], variable: &str) -> Job {
        let entries = entries.iter();
        let entries: Vec<Value> = entries
            .map(|(manager, fields)| json!({"manager": manager, "fieldsV1": fields}))
            .collect();
        let template = json!({
            "metadata": {"labels": {OPERATOR_LABEL: CLEANUP_POD_NAME}},
            "spec": {"containers": [{"name": "cleanup", "env": [{"name": variable}]}]},
        });
        let job = json!({"metadata": {"managedFields": entries}, "spec": {"template": template}});
        serde_json::from_value(job).unwrap()
    }

    fn template_fields() -> Value {
        json!({"f:spec": {"f:template": {"f:spec": {}}}})
    }

    #[test]
    fn only_kubectl_and_flux_apply_a_job_as_a_manifest() {
        for (manager, is_applied) in [
            ("kubectl", true),
            ("kubectl-client-side-apply", true),
            ("kubectl-create", true),
            ("kustomize-controller", true),
            ("helm", false),
            ("helm-controller", false),
            ("argocd-application-controller", false),
            ("my-helm", false),
        ] {
            let job = job(&[(manager, &template_fields())], JOB_NAME_VARIABLE);
            assert_eq!(applying_program(&job), is_applied.then_some(manager));
        }
    }

    #[test]
    fn a_hook_stays_a_hook_until_somebody_applies_it() {
        let annotation = |name: &str| json!({"f:metadata": {"f:annotations": {name: {}}}});
        let last_applied = annotation("f:kubectl.kubernetes.io/last-applied-configuration");
        for (manager, fields, is_applied) in [
            ("kubectl-annotate", annotation("f:note"), false),
            ("kubectl-patch", json!({"f:spec": {"f:suspend": {}}}), false),
            ("kubectl-client-side-apply", last_applied, true),
            ("kubectl", template_fields(), true),
        ] {
            let entries = [("helm", &template_fields()), (manager, &fields)];
            let job = job(&entries, JOB_NAME_VARIABLE);
            assert_eq!(applying_program(&job).is_some(), is_applied, "{manager}");
        }
    }

    #[test]
    fn an_applied_job_of_an_older_chart_is_not_harmless() {
        for (variable, is_harmless) in [(JOB_NAME_VARIABLE, true), ("OTHER", false)] {
            let job = CleanupJob::new(job(&[("kubectl", &template_fields())], variable));
            assert_eq!(job.unwrap().is_harmless, is_harmless);
        }
    }

    #[test]
    fn only_the_marks_of_helm_and_argo_cd_are_evidence() {
        let manager = |name: &str| json!({"managedFields": [{"manager": name}]});
        let rendered = json!({
            "labels": {"app.kubernetes.io/managed-by": "Helm", "app.kubernetes.io/instance": "a"},
            "annotations": {"helm.sh/hook": "pre-delete", "argocd.argoproj.io/hook": "PreDelete"},
        });
        for (metadata, is_evidence) in [
            (
                json!({"annotations": {"meta.helm.sh/release-name": "a"}}),
                true,
            ),
            (
                json!({"annotations": {"argocd.argoproj.io/tracking-id": "a"}}),
                true,
            ),
            (manager("argocd-controller"), true),
            (manager("pulumi-kubernetes-1a2b"), false),
            (manager("helm"), false),
            (rendered, false),
        ] {
            let job = json!({"metadata": metadata, "spec": {"template": {"spec": {"containers": [
                {"name": "cleanup", "env": [{"name": DEPLOYMENT_VARIABLE, "value": "operator"}]},
            ]}}}});
            let job: Job = serde_json::from_value(job).unwrap();
            let expected = (!is_evidence).then_some("operator");
            assert_eq!(deployment_to_check(&job), expected, "{metadata}");
        }
        assert_eq!(deployment_to_check(&job(&[], JOB_NAME_VARIABLE)), None);
    }

    #[test]
    fn other_jobs_are_ignored() {
        let mut other = job(&[], JOB_NAME_VARIABLE);
        let labels = [(OPERATOR_LABEL.to_owned(), OPERATOR_NAME.to_owned())];
        let template = &mut other.spec.as_mut().unwrap().template;
        template.metadata.as_mut().unwrap().labels = Some(labels.into());
        assert!(CleanupJob::new(other).is_none());
    }
}
