//! The report of `sriov-operator verify`, which is also the format of `--output json`.

use std::net::IpAddr;

use serde::Serialize;

use super::{failure::TestFailure, network::TestedNetwork, observed::ObservedPod, verdict::route};
use crate::cli::output::{ColoredText, Report};

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct VerifyReport {
    network: String,
    resources: Vec<String>,
    pub(super) passed: bool,
    /// The verdict in one sentence.
    summary: String,
    failure: Option<TestFailure>,
    /// The pods that have a node.
    pods: Vec<PodResult>,
    /// One entry for each address of the first pod.
    paths: Vec<PathResult>,
    /// The faults that a passed test would not have found.
    pub(super) not_covered: Vec<String>,
    pub(super) warnings: Vec<String>,
    /// The parts that the command could not read, with the reasons.
    pub(super) not_checked: Vec<String>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct PodResult {
    name: String,
    node: String,
    nic: Option<String>,
    vf: Option<String>,
    addresses: Vec<IpAddr>,
    mtu: Option<u32>,
}

/// The sizes are those of IP packets, in bytes. They are `None` without an answer.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct PathResult {
    address: IpAddr,
    answered: bool,
    largest_sent: Option<u32>,
    largest_received: Option<u32>,
}

#[derive(Serialize)]
struct VerifyScreen {
    paths: Vec<PathRow>,
}

#[derive(Serialize)]
struct PathRow {
    address: IpAddr,
    answers: ColoredText,
    sent: String,
    received: String,
}

impl VerifyReport {
    pub(super) fn new(
        network: &TestedNetwork,
        pods: &[ObservedPod],
        failure: Option<TestFailure>,
    ) -> Self {
        let sent = pods
            .get(1)
            .and_then(ObservedPod::report)
            .unwrap_or_default();
        let peer_mtu = sent.paths.iter().find_map(|it| Some(it.sizes?.peer_mtu));
        let placed = pods.iter().filter(|pod| !pod.node().is_empty());
        let results = placed.map(|pod| PodResult {
            name: pod.name().to_owned(),
            node: pod.node().to_owned(),
            nic: pod.nic(network).map(str::to_owned),
            vf: pod.vf(),
            addresses: pod.addresses(),
            // The responder reports its MTU in its answers.
            mtu: pod.interface().map(|it| it.mtu).or(peer_mtu),
        });
        let paths = sent.paths.iter().map(|path| PathResult {
            address: path.peer,
            answered: path.sizes.is_some(),
            largest_sent: path.sizes.map(|sizes| sizes.outbound),
            largest_received: path.sizes.map(|sizes| sizes.inbound),
        });
        let mut report = Self {
            network: network.full_name(),
            resources: network.resources.clone(),
            passed: failure.is_none(),
            summary: failure.iter().map(|it| it.what.as_str()).collect(),
            failure,
            pods: results.collect(),
            paths: paths.collect(),
            not_covered: Vec::new(),
            warnings: Vec::new(),
            not_checked: Vec::new(),
        };
        if report.passed
            && let [responder, sender] = pods
        {
            report.describe_success(network, responder, sender, sent.is_unbound);
        }
        report
    }

    fn describe_success(
        &mut self,
        network: &TestedNetwork,
        responder: &ObservedPod,
        sender: &ObservedPod,
        is_unbound: bool,
    ) {
        let route = route(responder, sender);
        self.summary = format!("packets up to the MTU pass in both directions {route}");
        if responder.node() == sender.node() {
            self.not_covered.push(match (responder.nic(network), sender.nic(network)) {
                (Some(a), Some(b)) if a != b => format!(
                    "other nodes and their switch ports, because both pods ran on one node, with VFs of {a} and {b}"
                ),
                _ => "the cable, the switch with its VLANs and its MTU, and other nodes. Both \
                    pods ran on one node, and two VFs of one \
                      NIC exchange packets inside the NIC"
                    .to_owned(),
            });
            if network.is_carrier_forced && sender.nics(network).is_empty() {
                self.not_covered.push(
                    "the link of the NIC, because the VFs of this network always have a carrier, \
                     and no node state shows the NIC"
                        .to_owned(),
                );
            }
        }
        if is_unbound {
            self.not_covered.push(
                "the interface that the packets left through, because Linux before 5.7 does not \
                 let a pod choose it"
                    .to_owned(),
            );
        }
        if network.ipam.as_deref() == Some("host-local") && responder.node() != sender.node() {
            self.warnings.push(
                "host-local assigns the same range on each node, so pods on two nodes can get the \
                 same address"
                    .to_owned(),
            );
        }
    }
}

impl Report for VerifyReport {
    fn template(_: bool) -> &'static str {
        include_str!("report.txt")
    }

    fn screen(&self, _: bool) -> impl Serialize {
        VerifyScreen {
            paths: self.paths.iter().map(path_row).collect(),
        }
    }
}

fn path_row(path: &PathResult) -> PathRow {
    let size_text = |size: Option<u32>| match size {
        Some(bytes) => format!("{bytes} bytes"),
        None => "-".to_owned(),
    };
    PathRow {
        address: path.address,
        answers: if path.answered {
            ColoredText::good("yes")
        } else {
            ColoredText::bad("no")
        },
        sent: size_text(path.largest_sent),
        received: size_text(path.largest_received),
    }
}
