//! Decides from the test pods if a network works. The first pod is the responder, and the second
//! one the sender.

use std::time::Duration;

use super::{
    failure::{FailureCause, TestFailure, TestVerdict},
    manifest::INTERFACE,
    network::{TestedNetwork, USERSPACE_REMEDY},
    observed::ObservedPod,
    startup,
};
use crate::cli::reports::probe::{ProbeReport, ProbedPath};

/// The time within which a node state shows a change of a link. The config daemon reports every 30
/// seconds.
pub(super) const LINK_REPORTED_WITHIN: Duration = Duration::from_secs(45);
/// The time for which the report of the responder can follow that of the sender.
const RESPONDER_ENDS_WITHIN: Duration = Duration::from_secs(15);
const CHECK_CABLE: &str = "check the cable, the transceiver and the port of the switch";

pub(super) fn judge(network: &TestedNetwork, pods: &[ObservedPod]) -> TestVerdict {
    let mut started = pods.iter().filter(|pod| pod.has_started());
    let failure = started.find_map(|pod| find_pod_failure(network, pod));
    if let Some(failure) = failure.or_else(|| find_duplicate(network, pods)) {
        return TestVerdict::Failed(failure);
    }
    if let Some(pod) = pods.iter().find(|pod| !pod.has_started()) {
        return startup::judge(network, pod);
    }
    let [responder, sender] = pods else {
        return TestVerdict::Waiting("starting the second pod".to_owned());
    };
    match sender.report() {
        Some(report) => judge_traffic(network, responder, sender, &report),
        None => TestVerdict::Waiting(format!("sending packets {}", route(sender, responder))),
    }
}

/// Describes where the packets go.
pub(super) fn route(a: &ObservedPod, b: &ObservedPod) -> String {
    if a.node() == b.node() {
        format!("between two VFs of node {}", a.node())
    } else {
        format!("between the nodes {} and {}", a.node(), b.node())
    }
}

/// Finds a failure that one started pod shows by itself.
fn find_pod_failure(network: &TestedNetwork, pod: &ObservedPod) -> Option<TestFailure> {
    let node = pod.node();
    let report = pod.report();
    if let (Some(ended), None) = (pod.termination(), &report) {
        let message = ended.message.as_deref().unwrap_or_default();
        let reason = ended.reason.as_deref().unwrap_or_default();
        let is_unknown = ["unrecognized subcommand", "unexpected argument"]
            .iter()
            .any(|text| message.contains(text));
        return Some(if is_unknown {
            FailureCause::ImageWithoutProbe.with(
                "the image of the operator is older than this plugin, and lacks the program for the test",
                "upgrade the operator, or name a newer image of the operator with --image",
            )
        } else {
            FailureCause::ProbeFailed.with(
                format!(
                    "the test pod on node {node} ended with the exit code {} and without a \
                    result: {reason} {message}",
                    ended.exit_code
                ),
                "check that the image is that of the operator, or name it with --image",
            )
        });
    }
    if pod.attachment().is_none() {
        return Some(FailureCause::NetworkNotAttached.with(
            format!("the test pod runs on node {node}, but Multus has not added the network to it"),
            "check that Multus runs on the node: kubectl sriov preflight",
        ));
    }
    if let Some(report) = report {
        if report.interface.is_none() {
            return Some(FailureCause::UserspaceDriver.with(
                format!(
                    "the test pod on node {node} has no interface {INTERFACE}, so its VF is \
                    probably bound to vfio-pci"
                ),
                USERSPACE_REMEDY,
            ));
        }
        if report.interface.is_some_and(|it| !it.has_carrier) {
            return Some(explain_no_carrier(network, pod));
        }
        if let Some(error) = report.error {
            return Some(FailureCause::ProbeFailed.with(
                format!("the test pod on node {node} {error}"),
                "check that pods on this node may use UDP sockets, or name other nodes with --nodes",
            ));
        }
    }
    pod.addresses().is_empty().then(|| match &network.ipam {
        None => FailureCause::NoAddress.with(
            format!("the pod on node {node} has its VF, but no IP address, because the network has no IPAM"),
            "set spec.ipam of the network. If your pods set their addresses themselves, verify a \
             second network with IPAM on the same resource",
        ),
        Some(ipam) => FailureCause::NoAddress.with(
            format!("the pod on node {node} has its VF, but the IPAM plugin {ipam} gave it no IP address"),
            "correct spec.ipam of the network. For static IPAM, give each pod an address with --ips",
        ),
    })
}

fn explain_no_carrier(network: &TestedNetwork, pod: &ObservedPod) -> TestFailure {
    let node = pod.node();
    if let Some(nic) = pod.nic_without_link(network) {
        return FailureCause::NoLink.with(
            format!("{nic} of node {node} has no link, and its VF has no carrier"),
            CHECK_CABLE,
        );
    }
    let nic = pod.nic(network).unwrap_or("the NIC");
    FailureCause::NoLink.with(
        format!("{nic} of node {node} probably has no link, because its VF has no carrier"),
        format!("{CHECK_CABLE}, and that spec.linkState of the network is not disable"),
    )
}

fn find_duplicate(network: &TestedNetwork, pods: &[ObservedPod]) -> Option<TestFailure> {
    let [first, second] = pods else {
        return None;
    };
    let taken = first.addresses();
    let address = second
        .addresses()
        .into_iter()
        .find(|address| taken.contains(address))?;
    let (what, remedy) = match network.ipam.as_deref() {
        Some("host-local") => (
            ", because host-local assigns the same range on each node",
            "set spec.ipam of the network to a plugin that knows all nodes, such as whereabouts",
        ),
        Some("static") => (
            ", because the network has a static address",
            "remove the address from spec.ipam, set spec.capabilities to {\"ips\": true}, and \
             give each pod an address with --ips",
        ),
        _ => ("", "correct spec.ipam of the network"),
    };
    let what = format!("both pods have the address {address}{what}");
    Some(FailureCause::DuplicateAddress.with(what, remedy))
}

fn judge_traffic(
    network: &TestedNetwork,
    responder: &ObservedPod,
    sender: &ObservedPod,
    report: &ProbeReport,
) -> TestVerdict {
    let unanswered = report.paths.iter().find(|path| path.sizes.is_none());
    let has_answer = report.paths.iter().any(|path| path.sizes.is_some());
    // A packet from another node proves the link. Inside of a NIC, packets need no cable.
    let is_link_proven = has_answer && responder.node() != sender.node();
    let mut pods = [responder, sender].into_iter();
    let down = pods.find_map(|pod| Some((pod.nic_without_link(network)?, pod.node())));
    if let Some((nic, node)) = down
        && !is_link_proven
    {
        let what = format!("{nic} of node {node} has no link, so pods cannot reach other nodes");
        let failure = FailureCause::NoLink.with(what, CHECK_CABLE);
        // The VFs have a carrier, so the node state can be outdated.
        return TestVerdict::Failing(failure, LINK_REPORTED_WITHIN);
    }
    if let Some(path) = unanswered {
        let failure = explain_silence(network, responder, sender, path, has_answer);
        return match responder.report() {
            Some(_) => TestVerdict::Failed(failure),
            None => TestVerdict::Failing(failure, RESPONDER_ENDS_WITHIN),
        };
    }
    if report.paths.len() < responder.addresses().len() {
        return TestVerdict::Failed(FailureCause::ProbeFailed.with(
            format!(
                "pod {} was stopped before the end of the test",
                sender.name()
            ),
            "run the command again",
        ));
    }
    let failure = report
        .paths
        .iter()
        .find_map(|path| find_mtu_failure(responder, sender, path));
    failure.map_or(TestVerdict::Passed, TestVerdict::Failed)
}

fn explain_silence(
    network: &TestedNetwork,
    responder: &ObservedPod,
    sender: &ObservedPod,
    path: &ProbedPath,
    has_other_answer: bool,
) -> TestFailure {
    let peer = path.peer;
    let route = route(sender, responder);
    let has_arrived = !has_other_answer && responder.report().is_some_and(|it| it.requests > 0);
    let mut what = if has_arrived {
        format!(
            "packets {route} pass in only one direction: they reach {peer}, but its answers are lost"
        )
    } else {
        format!("no packet passes {route}: {peer} does not answer")
    };
    if has_other_answer {
        what = format!("{peer} does not answer {route}, although another address of the pod does");
    }
    if let Some(error) = &path.error {
        what = format!("{what}. The kernel says: {error}");
    }
    let remedy = match network.vlan {
        _ if has_other_answer || path.error.is_some() => {
            "check the subnets and the routes in spec.ipam of the network".to_owned()
        }
        Some(vlan) => format!(
            "check that the switch ports of both NICs carry VLAN {vlan} with tags, and allow several MAC addresses"
        ),
        None => "check that the switch ports of both NICs are in the same VLAN, and allow several \
            MAC addresses"
            .to_owned(),
    };
    FailureCause::NoAnswer.with(what, remedy)
}

fn find_mtu_failure(
    responder: &ObservedPod,
    sender: &ObservedPod,
    path: &ProbedPath,
) -> Option<TestFailure> {
    let sizes = path.sizes?;
    let mtu = sender.interface()?.mtu;
    let from = sender.node();
    let to = responder.node();
    if sizes.peer_mtu != mtu {
        return Some(FailureCause::MtuMismatch.with(
            format!(
                "the VF on node {from} has the MTU {mtu}, but the VF on node {to} has {}",
                sizes.peer_mtu
            ),
            "set the same mtu in all policies of the resource",
        ));
    }
    let largest = sizes.outbound.min(sizes.inbound);
    let direction = match (sizes.outbound, sizes.inbound) {
        (outbound, inbound) if outbound == inbound || from == to => route(sender, responder),
        (outbound, inbound) if outbound < inbound => format!("from node {from} to node {to}"),
        _ => format!("from node {to} to node {from}"),
    };
    (largest < sizes.tested).then(|| {
        FailureCause::MtuNotCarried.with(
            format!("the VFs have the MTU {mtu}, but the largest packet that passes {direction} has {largest} bytes"),
            format!("increase the MTU of the switch ports and the PFs, or set mtu in the policy to {largest}"),
        )
    })
}
