//! `sriov-operator verify`: tests a network with two pods.
//!
//! ```text
//! procedure -- manifest, pods --> API server --> ObservedPod -- verdict, startup --> TestVerdict --> VerifyReport
//! ```
//!
//! The pods run `sriov-operator probe`, and return their results as termination messages. So the
//! command needs neither `exec` nor logs. Only `procedure`, `pods` and `network` send requests.

mod failure;
mod manifest;
mod network;
mod observed;
mod pods;
mod procedure;
mod report;
mod startup;
#[cfg(test)]
mod tests;
mod verdict;

use std::{process::ExitCode, time::Duration};

use anyhow::{Context, Result, bail, ensure};
use ipnet::IpNet;
use k8s_openapi::api::core::v1::Node;
use serde::de::IgnoredAny;

use self::{
    manifest::TestPodSettings,
    network::{NetworkName, TestedNetwork},
    pods::TestPods,
    procedure::{TestOutcome, TestRun},
    report::VerifyReport,
};
use crate::{
    api::{DEFAULT_CONFIG_NAME, SriovNetworkNodePolicy, SriovOperatorConfig},
    base::{fingerprint::fingerprint, time},
    cli::{
        input::cluster::{
            ClusterArgs, ConnectedCluster, FactReader, Readable, operator_image::OperatorImage,
        },
        output::{ReportArgs, print_error, print_to_stderr, progress::ProgressLines},
    },
    k8s::collection::Collection,
    process::{
        self,
        supervisor::{StopSignal, stop_signals},
    },
    rules::render::Component,
    settings::{dns_label, dns_subdomain, duration},
};

/// The warning about a pod that would get its VFs from the injector.
const INJECTOR_OFF: &str = "the injector is off, so a pod gets a VF only if its \
    containers request the resource. To turn it on, set spec.enableInjector of the \
    SriovOperatorConfig";

/// Exit code if the command cannot run the test.
const NOT_TESTED: u8 = 2;
/// The longest `--timeout`. The pods hold their VFs for this time if the command is killed.
const MAX_TIMEOUT: Duration = Duration::from_hours(24);
const NAMESPACE_HELP: &str = "Namespace in which to look for the network. By default, the command \
    tries the namespace of the context, and then all others. If the command cannot find the \
    operator, give the operator's namespace here instead";

/// Test a network with two pods: addresses, packets in both directions, and the MTU.
///
/// The pods use the image of the operator and one VF each. They run on two nodes if possible, and
/// otherwise on one. The command explains a failure, and deletes the pods, also after Ctrl-C.
///
/// You need the permissions to create, get and delete pods in the namespace of the test, and to get
/// network-attachment-definitions. Without --image, the command looks up the operator, which needs
/// the permission to list deployments in the operator's namespace, and sriovoperatorconfigs in all
/// namespaces. To search other namespaces for the network, it needs to list
/// network-attachment-definitions in all namespaces.
///
/// The report is more exact if you may also read events, nodes and the SR-IOV custom resources.
///
/// The exit code is 0 if the test passes, 1 if it fails, 2 if the command cannot run the test, and
/// 130 after Ctrl-C.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  kubectl sriov verify fast
  kubectl sriov verify default/fast --nodes worker-1,worker-2
  kubectl sriov verify fast --output json")]
#[command(mut_arg("namespace", |namespace| namespace.help(NAMESPACE_HELP)))]
pub(crate) struct VerifyCommand {
    /// NAME or NAMESPACE/NAME of the network, as a pod selects it.
    #[arg(value_name = "NETWORK", value_parser = NetworkName::parse)]
    network: NetworkName,
    /// One or two nodes for the pods, separated by a comma. The pods tolerate the taints of these
    /// nodes.
    #[arg(long, alias = "node", value_name = "NAMES", value_delimiter = ',', value_parser = dns_subdomain)]
    nodes: Vec<String>,
    /// For a network with static IPAM: the addresses of the two pods, such as
    /// 192.0.2.1/24,192.0.2.2/24.
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',')]
    ips: Vec<IpNet>,
    /// Namespace of the pods. The default is the namespace of the network.
    #[arg(long, value_name = "NAME", value_parser = dns_label)]
    pod_namespace: Option<String>,
    /// Image of the operator for the pods. The default is the image in its Deployment.
    #[arg(long)]
    image: Option<String>,
    /// Time limit of the test.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10m")]
    timeout: Duration,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl VerifyCommand {
    pub(crate) fn run(&self) -> ExitCode {
        let result = self
            .check_flags()
            .and_then(|()| process::runtime()?.block_on(Box::pin(self.verify())));
        result.unwrap_or_else(|error| {
            print_error(&error);
            ExitCode::from(NOT_TESTED)
        })
    }

    fn check_flags(&self) -> Result<()> {
        ensure!(self.nodes.len() <= 2, "--nodes must name one or two nodes");
        ensure!(
            matches!(self.ips[..], [] | [_, _]),
            "--ips must have two addresses, one for each pod"
        );
        ensure!(
            !self.timeout.is_zero() && self.timeout <= MAX_TIMEOUT,
            "--timeout must be longer than 0s, and at most 24h"
        );
        Ok(())
    }

    async fn verify(&self) -> Result<ExitCode> {
        let (cluster, image, wanted) = self.connect().await?;
        let preferred = self
            .cluster
            .namespace
            .as_deref()
            .unwrap_or(cluster.client.default_namespace());
        let network = TestedNetwork::find(&cluster, &wanted, preferred).await?;
        let reader = FactReader::new(&cluster);
        self.check_nodes(&reader).await?;
        let policies = reader.list_own::<SriovNetworkNodePolicy>().await;
        let policies = policies.read().map_or([].as_slice(), Vec::as_slice);
        if let Some(failure) = network.find_userspace_driver(policies) {
            return self.print(&VerifyReport::new(&network, &[], Some(failure)));
        }
        let namespace = self.pod_namespace.as_ref().unwrap_or(&network.namespace);
        let template = TestPodSettings {
            namespace: namespace.clone(),
            image: self.choose_image(image, &cluster.namespace)?,
            test_id: fingerprint((time::now(), std::process::id())),
            timeout: self.timeout,
        };
        let mut run = TestRun {
            network: &network,
            template: &template,
            nodes: &self.nodes,
            addresses: &self.ips,
            pods: TestPods::new(&reader, namespace),
            observed: Vec::new(),
            signals: stop_signals().context("failed to handle signals")?,
            progress: ProgressLines::start(),
        };
        let outcome = Box::pin(run.run()).await;
        let warnings = run.clean_up().await;
        drop(run.progress);
        if !matches!(outcome, Ok(TestOutcome::Passed | TestOutcome::Failed(_))) {
            warnings.iter().for_each(print_to_stderr);
        }
        let failure = match outcome? {
            TestOutcome::Passed => None,
            TestOutcome::Failed(failure) => Some(failure),
            // A shell reports these codes for a program that the signal has ended.
            TestOutcome::Interrupted(StopSignal::Interrupt) => return Ok(ExitCode::from(130)),
            TestOutcome::Interrupted(StopSignal::Terminate) => return Ok(ExitCode::from(143)),
        };
        let mut report = VerifyReport::new(&network, &run.observed, failure);
        report.warnings.extend(warnings);
        report.warnings.extend_from_slice(&network.warnings);
        let config = reader
            .get_own::<SriovOperatorConfig>(DEFAULT_CONFIG_NAME)
            .await;
        let config = config.read().and_then(Option::as_ref);
        if config.is_some_and(|config| !Component::Injector.is_enabled(&config.spec)) {
            report.warnings.push(INJECTOR_OFF.to_owned());
        }
        report.not_checked = reader.unreadable();
        self.print(&report)
    }

    /// Fails if a named node does not exist. Its pod would wait until the time limit.
    async fn check_nodes(&self, reader: &FactReader<'_>) -> Result<()> {
        let nodes = Collection::of::<Node>(None).metadata_only();
        for name in &self.nodes {
            if let Readable::Read(None) = reader.get::<IgnoredAny>(&nodes, name).await {
                bail!("--nodes: the node {name} does not exist");
            }
        }
        Ok(())
    }

    /// Finds the operator. If `--namespace` does not contain the operator, it is the namespace of
    /// the network.
    async fn connect(
        &self,
    ) -> Result<(
        ConnectedCluster,
        Readable<Option<OperatorImage>>,
        NetworkName,
    )> {
        let mut wanted = self.network.clone();
        let cluster = self
            .cluster
            .connect_to(self.cluster.namespace.as_deref())
            .await?;
        let image = OperatorImage::read(&cluster).await;
        if self.cluster.namespace.is_none() || matches!(image, Readable::Read(Some(_))) {
            return Ok((cluster, image, wanted));
        }
        let found = self.cluster.connect_to(None).await?;
        if found.namespace != cluster.namespace {
            wanted.namespace.get_or_insert(cluster.namespace);
        }
        let image = OperatorImage::read(&found).await;
        Ok((found, image, wanted))
    }

    fn choose_image(
        &self,
        deployed: Readable<Option<OperatorImage>>,
        namespace: &str,
    ) -> Result<OperatorImage> {
        match (self.image.clone(), deployed) {
            (Some(name), deployed) => Ok(OperatorImage {
                name,
                ..deployed.read().cloned().flatten().unwrap_or_default()
            }),
            (None, Readable::Read(Some(image))) => Ok(image),
            (None, Readable::Read(None)) => bail!(
                "namespace {namespace} has no Deployment of the operator. Name its namespace with \
                 --namespace, or its image with --image"
            ),
            (None, Readable::Unreadable(unreadable)) => {
                bail!("{unreadable}. Name the image of the operator with --image")
            }
        }
    }

    fn print(&self, report: &VerifyReport) -> Result<ExitCode> {
        self.report.print(report)?;
        Ok(ExitCode::from(u8::from(!report.passed)))
    }
}
