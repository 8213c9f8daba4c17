//! `sriov-operator explain`: why a node is not configured, or why a pod has no virtual function.
//!
//! ```text
//! API server -- FactReader --> NodeFacts | PodFacts -- one file for each question --> Explanation --> ExplainReport
//! ```
//!
//! Only the reader sends requests, with the permissions of the user. A question is a pure function:
//! plain data go in, and answers come out. To add a question, add a file to `node` or `pod`, and
//! add it to the list in its `mod.rs`.

mod events;
mod explanation;
mod node;
mod pod;
mod pod_vfs;
mod report;
mod workload;

use std::process::ExitCode;

use anyhow::Result;

use self::{
    node::NodeFacts,
    pod::PodFacts,
    report::{ExplainReport, ExplainVerdict},
};
use crate::{
    cli::input::target::ExplainTarget,
    cli::{
        input::cluster::{ClusterArgs, ConnectedCluster, FactReader, misplaced},
        output::{self, ReportArgs},
    },
    process,
};

/// The help of `--namespace`, which has a second meaning in this command.
const NAMESPACE_HELP: &str = "Namespace of the pod or workload. If OBJECT is a node or includes a \
    namespace, the flag names the namespace of the operator instead";

/// Explain why a node is not configured, or why a pod has no virtual function.
///
/// Each answer names the fields on which it is based, and the next command. For a workload, the
/// command explains one of its pods, preferably one with a problem. If the API server denies the
/// workload's pods, the command says why. It changes nothing, and names the permissions that you
/// lack.
///
/// The exit code is 0 if nothing is wrong, and 1 if something is wrong. It is 2 if the answer is
/// unknown, because the command could not read everything. A running pod with all its interfaces
/// needs no further check, so it gives 0 in that case.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov explain node/worker-1
  kubectl sriov explain pod/default/example
  kubectl sriov explain deployment/default/example")]
#[command(mut_arg("namespace", |namespace| namespace.help(NAMESPACE_HELP)))]
pub(crate) struct ExplainCommand {
    /// node/NAME, KIND/NAME or KIND/NAMESPACE/NAME. KIND is pod, deployment, statefulset, daemonset
    /// or job.
    #[arg(value_name = "OBJECT")]
    target: String,
    /// The name as a separate word, as in `explain node worker-0`.
    name: Option<String>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl ExplainCommand {
    /// Runs the command. Prints an error if the command cannot read the object.
    pub(crate) fn run(&self) -> ExitCode {
        let report = process::runtime().and_then(|it| it.block_on(Box::pin(self.report())));
        let verdict = report.and_then(|report| self.report.print(&report).map(|_| report.verdict));
        match verdict {
            Ok(ExplainVerdict::Unknown) => ExitCode::from(2),
            verdict => output::exit_code(verdict.map(|it| it == ExplainVerdict::Healthy)),
        }
    }

    async fn report(&self) -> Result<ExplainReport> {
        let mut target = ExplainTarget::from_words(&self.target, self.name.as_deref())?;
        let cluster = match &mut target {
            ExplainTarget::Namespaced {
                namespace: namespace @ None,
                ..
            } => {
                // Here, --namespace is the namespace of the pods.
                let cluster = self.cluster.connect_to(None).await?;
                let given = self.cluster.namespace.as_deref();
                *namespace = Some(
                    given
                        .unwrap_or(cluster.client.default_namespace())
                        .to_owned(),
                );
                cluster
            }
            _ => self.cluster.connect().await?,
        };
        misplaced::warn(&cluster).await;
        match &target {
            ExplainTarget::Node(name) => node_report(&cluster, name).await,
            ExplainTarget::Namespaced {
                workload,
                namespace,
                name,
            } => {
                let namespace = namespace.as_deref().unwrap_or_default();
                let Some(kind) = workload else {
                    return pod_report(&cluster, namespace, name).await;
                };
                let reader = FactReader::new(&cluster);
                let answers = Box::pin(workload::explain(&reader, *kind, namespace, name)).await?;
                Ok(ExplainReport::new(
                    target.to_string(),
                    answers,
                    reader.unreadable(),
                ))
            }
        }
    }
}

/// Returns the report of `explain node/NAME`.
pub(crate) async fn node_report(cluster: &ConnectedCluster, name: &str) -> Result<ExplainReport> {
    let reader = FactReader::new(cluster);
    let facts = Box::pin(NodeFacts::read(&reader, name)).await?;
    let subject = ExplainTarget::Node(name.to_owned()).to_string();
    Ok(ExplainReport::new(
        subject,
        node::explain(&facts),
        reader.unreadable(),
    ))
}

/// Returns the report of `explain pod/NAMESPACE/NAME`.
async fn pod_report(
    cluster: &ConnectedCluster,
    namespace: &str,
    name: &str,
) -> Result<ExplainReport> {
    let reader = FactReader::new(cluster);
    let facts = Box::pin(PodFacts::read(&reader, namespace, name)).await?;
    let subject = format!("pod/{namespace}/{name}");
    let mut report = ExplainReport::new(subject, pod::explain(&facts), reader.unreadable());
    if facts.runs_with_all_interfaces() {
        report.accept_unchecked_parts();
    }
    Ok(report)
}
