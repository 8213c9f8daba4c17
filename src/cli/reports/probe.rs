//! The result of `sriov-operator probe`, which `verify` reads from the termination message of a
//! pod.
//!
//! The plugin and the image can have different versions, so each field has a default.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

/// The observations of a probe.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ProbeReport {
    /// `None` if the pod has no such interface.
    pub(crate) interface: Option<ProbedInterface>,
    /// The number of requests that have reached a responder.
    pub(crate) requests: u64,
    /// The result of a sender for each address of the responder.
    pub(crate) paths: Vec<ProbedPath>,
    /// The kernel does not let the probe bind its socket to the interface. Linux allows this since
    /// version 5.7.
    pub(crate) is_unbound: bool,
    /// The reason why the probe could not do its work.
    pub(crate) error: Option<String>,
}

/// The network interface of a VF in a pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ProbedInterface {
    pub(crate) mtu: u32,
    pub(crate) has_carrier: bool,
    pub(crate) pci_address: Option<String>,
}

/// The path from a sender to one address of the responder, and back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ProbedPath {
    pub(crate) peer: IpAddr,
    /// `None` if the responder has not answered.
    pub(crate) sizes: Option<PathSizes>,
    /// The last error of the kernel, if the responder has not answered.
    pub(crate) error: Option<String>,
}

/// The sizes of IP packets with their headers, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PathSizes {
    /// The MTU of the responder.
    pub(crate) peer_mtu: u32,
    /// The largest packet that both interfaces allow.
    pub(crate) tested: u32,
    /// The largest packet that has reached the responder.
    pub(crate) outbound: u32,
    /// The largest packet that has reached the sender.
    pub(crate) inbound: u32,
}
