//! Deletes the Jobs that an interrupted uninstallation has left.

use k8s_openapi::api::batch::v1::Job;
use kube::Api;

use super::{Cleaner, problem::CleanupProblem};
use crate::cli::{
    input::cluster::{ConnectedCluster, cleanup_job::CleanupJob},
    output,
};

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
        let api: Api<Job> = self.namespaced();
        for job in jobs.read().into_iter().flatten() {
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
