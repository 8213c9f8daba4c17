//! The status of an installation, its problems and how to fix them. `status` prints it, and
//! `support-bundle` stores it.
//!
//! ```text
//! API server -- gather --> StatusObjects -- one file for each part --> StatusReport -- problems, verdict, screen --> text
//! ```
//!
//! [`gather()`] sends the requests, with the permissions of the user. Everything else is pure. If
//! the user may not read a part, the screen says so, and shows the others. The report contains no
//! private key.

mod admission_policies;
mod annotations;
mod certificates;
mod components;
mod drain_warning;
mod dry_run;
mod gather;
mod machine_pools;
mod networks;
mod node_findings;
mod nodes;
mod pools;
mod problems;
mod protections;
mod replicas;
mod report;
mod screen;
mod summary;
#[cfg(test)]
mod tests;
mod unused_nics;
mod verdict;
mod webhooks;
mod wide;

use self::gather::{StatusObjects, gather};
pub(crate) use self::report::{StatusReport, StatusVerdict};
use crate::{
    api::causes::IGNORED_ANNOTATION, cli::input::cluster::FactReader, settings::SecretNames,
};

impl StatusReport {
    /// Reads the report. The objects that `known` has kept are not read again.
    pub(crate) async fn read(known: &FactReader<'_>, secrets: &SecretNames) -> Self {
        Self::new(&Box::pin(gather(known, secrets)).await)
    }

    fn new(gathered: &StatusObjects) -> Self {
        let mut report = Self::without_problems(gathered);
        report.problems = problems::find(&report, gathered.nodes.read());
        let ignored = annotations::warnings(gathered, report.has_cause(IGNORED_ANNOTATION));
        report.warnings.extend(ignored);
        (report.verdict, report.summary) = verdict::find(&report, gathered);
        report
    }
}
