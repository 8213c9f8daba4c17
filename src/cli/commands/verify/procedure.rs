//! The steps of a test: start the responder, start the sender with the addresses of the responder,
//! and wait for a verdict.

use std::time::Duration;

use anyhow::Result;
use ipnet::IpNet;
use tokio::{
    sync::mpsc::Receiver,
    time::{Instant, sleep, timeout},
};

use super::{
    failure::{FailureCause, LastingFailure, TestFailure, TestVerdict},
    manifest::{CONTAINER, PodPlacement, PodRole, TestPodSettings},
    network::TestedNetwork,
    observed::ObservedPod,
    pods::{POLL_PERIOD, TestPods},
    verdict::{self, LINK_REPORTED_WITHIN},
};
use crate::{
    cli::output::progress::ProgressLines, process::supervisor::StopSignal,
    settings::format_duration,
};

/// The time for which the command waits until its deleted pods are gone.
const GONE_WITHIN: Duration = Duration::from_secs(60);

/// The end of a test.
pub(super) enum TestOutcome {
    Passed,
    Failed(TestFailure),
    Interrupted(StopSignal),
}

/// One run of the test.
pub(super) struct TestRun<'a> {
    pub(super) network: &'a TestedNetwork,
    pub(super) template: &'a TestPodSettings,
    /// The nodes that the user has named: none, one or two.
    pub(super) nodes: &'a [String],
    /// The addresses that the user has given: none or two.
    pub(super) addresses: &'a [IpNet],
    pub(super) pods: TestPods<'a>,
    /// The responder, and then the sender.
    pub(super) observed: Vec<ObservedPod>,
    pub(super) signals: Receiver<StopSignal>,
    pub(super) progress: ProgressLines,
}

impl TestRun<'_> {
    /// Runs the test. A signal ends it only between requests, so that no pod is created after
    /// [`Self::clean_up`].
    pub(super) async fn run(&mut self) -> Result<TestOutcome> {
        let started = Instant::now();
        self.pods.check_permissions(&self.next_name()).await?;
        let mut placement = self
            .nodes
            .first()
            .cloned()
            .map_or(PodPlacement::Anywhere, PodPlacement::On);
        self.start_pod(&placement).await?;
        let mut failing: Option<LastingFailure> = None;
        loop {
            tokio::select! {
                Some(signal) = self.signals.recv() => return Ok(TestOutcome::Interrupted(signal)),
                () = sleep(POLL_PERIOD) => {}
            }
            self.observe(&mut placement).await?;
            let is_late = started.elapsed() >= self.template.timeout;
            let step = match verdict::judge(self.network, &self.observed) {
                TestVerdict::Failed(failure) => return Ok(TestOutcome::Failed(failure)),
                TestVerdict::Failing(failure, limit) => {
                    let lasting = LastingFailure::follow(&mut failing, &failure);
                    if is_late || lasting.since.elapsed() >= limit {
                        return Ok(TestOutcome::Failed(failure));
                    }
                    format!("waiting, because this can be temporary: {}", lasting.what)
                }
                TestVerdict::Passed if self.can_miss_lost_link(started) => {
                    "waiting for the next report about the link of the NIC".to_owned()
                }
                TestVerdict::Passed => return Ok(TestOutcome::Passed),
                TestVerdict::Waiting(step) => {
                    failing = None;
                    if let ([responder], false) = (&self.observed[..], is_late)
                        && responder.has_started()
                    {
                        placement = match self.nodes.last() {
                            Some(node) => PodPlacement::On(node.clone()),
                            None => PodPlacement::NotOn(responder.node().to_owned()),
                        };
                        self.start_pod(&placement).await?;
                        continue;
                    }
                    step
                }
            };
            if is_late {
                let limit = format_duration(self.template.timeout);
                return Ok(TestOutcome::Failed(FailureCause::Timeout.with(
                    format!("the test did not end within {limit}, and was {step}"),
                    "check the node with kubectl sriov explain node/NAME, or increase --timeout",
                )));
            }
            self.progress.show(step);
        }
    }

    /// Returns true if neither the packets nor the carrier prove the link, and the node state can
    /// be older than the test.
    fn can_miss_lost_link(&self, started: Instant) -> bool {
        matches!(&self.observed[..], [a, b] if a.node() == b.node())
            && self.network.is_carrier_forced
            && started.elapsed() < LINK_REPORTED_WITHIN
    }

    /// Reads the pods. If no other node can run the sender, replaces it by a pod that may run
    /// beside the responder.
    async fn observe(&mut self, placement: &mut PodPlacement) -> Result<()> {
        for pod in &mut self.observed {
            self.pods.refresh(pod).await?;
        }
        let last = self.observed.last_mut();
        let Some(pod) = last.filter(|pod| pod.scheduler_message().is_some()) else {
            return Ok(());
        };
        if matches!(placement, PodPlacement::NotOn(_)) {
            self.pods.delete(pod.name()).await?;
            self.observed.pop();
            self.progress
                .show("no second node can run a pod with this VF, so the test uses one node");
            *placement = PodPlacement::Anywhere;
            self.start_pod(placement).await?;
        } else if pod.supply.is_none() {
            pod.supply = self.pods.read_supply(self.network, placement).await;
        }
        Ok(())
    }

    async fn start_pod(&mut self, placement: &PodPlacement) -> Result<()> {
        let responder = self.observed.first();
        let role = PodRole {
            name: &self.next_name(),
            placement,
            address: self.addresses.get(self.observed.len()).copied(),
            peers: &responder.map_or_default(ObservedPod::addresses),
        };
        let manifest = self.template.pod(self.network, &role);
        self.observed.push(self.pods.create(manifest).await?);
        let namespace = &self.template.namespace;
        self.progress
            .show(format!("created pod {namespace}/{}", role.name));
        Ok(())
    }

    fn next_name(&self) -> String {
        let id = self.template.test_id & 0xffff_ffff;
        format!("{CONTAINER}-{id:08x}-{}", self.pods.created.len() + 1)
    }

    /// Deletes the pods, and waits until they are gone or until another signal. Returns warnings.
    pub(super) async fn clean_up(&mut self) -> Vec<String> {
        if self.pods.created.is_empty() {
            return Vec::new();
        }
        self.progress.show("deleting the test pods");
        let mut warnings = self.pods.delete_all().await;
        let are_gone = tokio::select! {
            gone = timeout(GONE_WITHIN, self.pods.wait_until_gone()) => gone.is_ok(),
            Some(_) = self.signals.recv() => false,
        };
        if !are_gone {
            warnings.push("the test pods are deleted, but have not freed their VFs yet".to_owned());
        }
        warnings
    }
}
