//! Deletes the Jobs that an interrupted uninstallation has left.

use std::env;

use k8s_openapi::api::batch::v1::Job;
use kube::Api;

use super::{Cleaner, problem::CleanupProblem};
use crate::cli::{
    output,
    snapshot::cluster::{cleanup_job::CleanupJob, client::ConnectedCluster},
};

/// The number of random characters with which Kubernetes ends the name of the pod of a Job.
const RANDOM_SUFFIX: usize = 5;
/// The most characters that Kubernetes keeps before that suffix.
const MAX_PREFIX: usize = 58;

impl Cleaner {
    /// Deletes the Jobs of the chart, which could otherwise remove the next installation. A missing
    /// permission is no problem, because roles of users need none on Jobs.
    pub(super) async fn delete_left_jobs(&mut self, cluster: &ConnectedCluster) {
        let jobs = CleanupJob::list(cluster).await;
        self.problems
            .extend(jobs.failure().map(|text| CleanupProblem {
                text: text.to_owned(),
                is_forbidden: false,
            }));
        // The Job of an older chart lacks the variable, so only the name of its pod shows it.
        let pod = env::var("HOSTNAME").unwrap_or_default();
        let api: Api<Job> = self.namespaced();
        let jobs = jobs.read().into_iter().flatten();
        for job in jobs.filter(|job| !is_pod_of(&pod, job.name())) {
            match self.delete(&api, "Job", &job.metadata).await {
                Ok(()) => self.print_step(&format!("remove Job {}", job.name())),
                Err(error) if error.is_forbidden() => output::print_warning(format!(
                    "{}, and you may not delete it. Ask an administrator to run `{}`",
                    job.problem(),
                    job.delete_command()
                )),
                Err(error) => self.problems.push(error.into()),
            }
        }
    }
}

/// Returns true if Kubernetes can have generated the name of the pod for this Job.
fn is_pod_of(pod: &str, job: &str) -> bool {
    let prefix: String = format!("{job}-").chars().take(MAX_PREFIX).collect();
    pod.strip_prefix(&prefix)
        .is_some_and(|suffix| suffix.len() == RANDOM_SUFFIX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_pod_shows_its_job() {
        assert!(is_pod_of("op-pre-delete-hook-x7k2p", "op-pre-delete-hook"));
        assert!(!is_pod_of("op-cleanup-secrets-x7k2p", "op-cleanup"));
        assert!(!is_pod_of("", "op-pre-delete-hook"));
        let long = "a".repeat(62);
        assert!(is_pod_of(&format!("{}x7k2p", &long[..58]), &long));
    }
}
