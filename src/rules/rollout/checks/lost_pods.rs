//! Finds the running pods whose VFs are gone, by the PCI addresses that Multus names.

use std::fmt;

use jiff::Timestamp;

use crate::{
    api::{SriovNetworkNodeState, annotations::NETWORK_STATUS, causes::Cause},
    base::{
        fingerprint::stable_hash_of,
        names::{check_dns_label, check_dns_subdomain},
    },
    rules::{
        model::{
            pod_fields::PodFields,
            vf_use::{DeviceCounts, is_finished},
        },
        node::multus::{
            VfFault, attached_addresses, attached_networks, describe_vf, find_vf_fault,
            is_report_newer,
        },
    },
};

pub(crate) const POD_WITHOUT_VF: &str = "PodWithoutVf";
/// The cause that makes the next leader compare the pods of a node with its report.
pub(crate) const PODS_UNCHECKED: &str = "PodsUnchecked";

/// A pod that runs without its VF.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LostPod {
    pub(crate) namespace: Box<str>,
    pub(crate) name: Box<str>,
    /// Differs for a successor with the same name, and for a new sandbox, which gets new VFs.
    id: u32,
}

impl LostPod {
    /// Returns the pods among the stored causes. A compromised node can store any name.
    pub(crate) fn all(causes: &[Cause]) -> Vec<Self> {
        let own = causes.iter().filter(|it| *it.reason == *POD_WITHOUT_VF);
        let pods = own.filter_map(|cause| {
            let (namespace, name) = cause.object.as_ref()?.split_once('/')?;
            check_dns_label(namespace)
                .and(check_dns_subdomain(name))
                .ok()?;
            Some(Self {
                namespace: namespace.into(),
                name: name.into(),
                id: cause.id?,
            })
        });
        pods.collect()
    }

    pub(super) fn cause(&self) -> Cause {
        Cause {
            id: Some(self.id),
            ..Cause::new(POD_WITHOUT_VF, Some(&self.to_string()))
        }
    }

    /// `vf` describes the VF, if it is known.
    pub(crate) fn text(&self, vf: Option<&str>) -> String {
        let vf = vf.unwrap_or("VF");
        format!("The pod {self} has lost its {vf}. Delete the pod.")
    }

    pub(crate) fn restart_command(&self) -> String {
        format!("kubectl -n {} delete pod {}", self.namespace, self.name)
    }
}

impl fmt::Display for LostPod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// A running pod for which Multus names a device.
#[derive(Clone, Debug)]
pub(crate) struct AttachedPod {
    /// The entry for this pod, should it lose a VF.
    pub(crate) key: LostPod,
    pub(crate) uid: Box<str>,
    pub(crate) addresses: Box<[Box<str>]>,
    /// The network of each address.
    networks: Box<[Option<Box<str>>]>,
    /// The description of the VF that a report has shown as lost.
    pub(crate) lost_vf: Option<String>,
    attached_at: Timestamp,
    /// `None` for a pod with a claim, whose VF need not belong to any of its requests.
    requested: Option<DeviceCounts>,
}

impl AttachedPod {
    pub(crate) fn new(pod: &PodFields) -> Option<Self> {
        let PodFields {
            metadata,
            spec,
            status,
        } = pod;
        // A pod that stops returns its VFs to the host.
        if is_finished(status.phase.as_deref()) || metadata.deletion_timestamp.is_some() {
            return None;
        }
        let annotation = metadata.annotations.as_ref()?.get(NETWORK_STATUS)?;
        let addresses = attached_addresses(annotation);
        let attached_at = status.sandbox_ready_at()?;
        let has_claim = spec.resource_claims.iter().flatten().next().is_some();
        (!addresses.is_empty()).then(|| Self {
            key: LostPod {
                namespace: metadata.namespace.as_str().into(),
                name: metadata.name.as_str().into(),
                id: stable_hash_of(&(&metadata.uid, attached_at.as_second())),
            },
            uid: metadata.uid.as_str().into(),
            networks: attached_networks(annotation, &addresses),
            lost_vf: None,
            addresses,
            attached_at,
            requested: (!has_claim).then(|| spec.requested()),
        })
    }

    /// Names a VF of the pod with its network and its NIC.
    pub(crate) fn describe_vf(&self, address: &str, state: &SriovNetworkNodeState) -> String {
        let mut all = self.addresses.iter().zip(&self.networks);
        let own = all.find(|(own, _)| ***own == *address);
        describe_vf(address, own.and_then(|it| it.1.as_deref()), state)
    }

    /// Returns the address of a VF that a report shows as lost or moved. `resources` are those that
    /// the node has or had, without their prefix.
    pub(crate) fn find_fault(
        &self,
        state: &SriovNetworkNodeState,
        reported_at: Timestamp,
        resources: &[&str],
    ) -> Option<(&str, VfFault)> {
        if !is_report_newer(reported_at, self.attached_at) {
            return None;
        }
        let none = DeviceCounts::new();
        let requested = self.requested.as_ref().unwrap_or(&none);
        // The device of any other pod comes from another device plugin.
        let mut names = requested.keys().filter_map(|it| it.rsplit('/').next());
        let is_ours = self.requested.is_none() || names.any(|it| resources.contains(&it));
        let addresses = self.addresses.iter();
        let faults = addresses.filter_map(|it| Some((&**it, find_vf_fault(it, requested, state)?)));
        faults
            .filter(|(_, fault)| is_ours || *fault != VfFault::Lost)
            .min_by_key(|(_, fault)| *fault != VfFault::Lost)
    }
}
