//! Chooses the settings of the VFs that fit the NICs and the other policies.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};

use super::{
    cluster::KnownCluster,
    hosts::TrafficSign,
    request::{NetworkRequest, is_pci_address},
    targets::{TargetNic, Targets},
};
use crate::{
    api::{node_policy::E_SWITCH_SWITCHDEV, node_state::Interface},
    base::text::ShortList,
    rules::{
        model::{
            nic_selector::{MELLANOX, Nic},
            vf_range::{VfRange, normalized},
        },
        node::cni::RdmaMove,
        node_state::host,
    },
};

/// The settings of a policy, without its nodes.
pub(super) struct VfSettings {
    pub(super) nics: NicChoice,
    pub(super) num_vfs: i64,
    pub(super) device: VfDevice,
    pub(super) is_infiniband: bool,
    /// `None` if the pods need no RDMA device, or see it without a move.
    pub(super) rdma_move: Option<RdmaMove>,
    /// The policies that share a NIC must agree about these two settings.
    pub(super) is_switchdev: bool,
    pub(super) is_external: bool,
}

pub(super) enum NicChoice {
    Physical {
        pf_names: Vec<String>,
        root_devices: Vec<String>,
        /// True if other policies have the other VFs.
        is_shared: bool,
    },
    /// The NICs of virtual machines in this network.
    Virtual(String),
}

/// The device that a pod gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum VfDevice {
    Kernel,
    Rdma,
    Vfio,
    /// The DPDK driver for Mellanox NICs needs the kernel driver and its RDMA device.
    ConnectxDpdk,
}

impl VfSettings {
    pub(super) fn choose(
        request: &NetworkRequest,
        targets: &Targets<'_>,
        known: &KnownCluster,
        warnings: &mut Vec<String>,
    ) -> Result<Self> {
        let is_infiniband = |nic: &Nic| nic.link_type.eq_ignore_ascii_case("ib");
        let is_infiniband =
            targets.common("have different link types", is_infiniband)? == Some(true);
        let network = targets.common("are not in the same network of virtual machines", |nic| {
            nic.net_filter.as_deref()
        })?;
        let network = network.flatten();
        if request.vlan.is_some() && is_infiniband {
            bail!("--vlan: InfiniBand has no VLANs");
        }
        if request.vlan.is_some() && network.is_some() {
            bail!("--vlan: a virtual machine cannot set the VLAN of its VF");
        }
        let is_unable = |it: &TargetNic<'_>| network.is_none() && it.nic.max_vfs() == 0;
        if let Some(places) = targets.places(is_unable) {
            bail!(
                "--nic: SR-IOV is off for {places}. Enable it in the BIOS and in the firmware of the NIC"
            );
        }
        let taken = || targets.nics.iter().filter_map(|it| it.taken.as_ref());
        let range = free_range(request, targets, warnings)?;
        let nics = match network {
            Some(network) => NicChoice::Virtual(network.to_string()),
            None => physical_nics(request, targets, range),
        };
        let needed = range.map_or(request.vfs.into(), |range| i64::from(range.end()) + 1);
        let device = device(request, targets, is_infiniband, warnings)?;
        let has_rdma = matches!(device, VfDevice::Rdma | VfDevice::ConnectxDpdk);
        let needs_move = has_rdma && has_exclusive_rdma(targets, known)?;
        Ok(Self {
            rdma_move: needs_move.then(|| RdmaMove::of_link(is_infiniband)),
            nics,
            num_vfs: taken().filter_map(|it| it.num_vfs).fold(needed, i64::max),
            device,
            is_infiniband,
            is_switchdev: targets.has_setting("eSwitchMode", |it| {
                it.e_switch_mode.as_deref() == Some(E_SWITCH_SWITCHDEV)
            })?,
            is_external: targets.has_setting("externallyManaged", |it| {
                it.externally_managed == Some(true)
            })?,
        })
    }
}

/// Returns true if the nodes have `rdmaMode: exclusive`, or get it from their pool.
fn has_exclusive_rdma(targets: &Targets<'_>, known: &KnownCluster) -> Result<bool> {
    let is_exclusive = |target: &TargetNic<'_>| {
        host::is_exclusive(&known.state.cluster, target.node) == Some(true)
    };
    Ok(targets.common_of_targets("have different RDMA modes", is_exclusive)? == Some(true))
}

fn device(
    request: &NetworkRequest,
    targets: &Targets<'_>,
    is_infiniband: bool,
    warnings: &mut Vec<String>,
) -> Result<VfDevice> {
    let is_connectx = |nic: &Nic| &*nic.vendor == MELLANOX;
    if request.dpdk {
        if targets.common("need different settings for DPDK", is_connectx)? == Some(true) {
            return Ok(VfDevice::ConnectxDpdk);
        }
        warnings.push(
            "vfio-pci needs the IOMMU: enable it before you apply the policy. Otherwise the node \
             reboots, on Debian and Ubuntu again \
             and again"
                .to_owned(),
        );
        return Ok(VfDevice::Vfio);
    }
    if let Some(places) =
        targets.places(|it| request.rdma && !is_infiniband && !is_connectx(it.nic))
    {
        warnings.push(format!(
            "a node offers only the VFs that have an RDMA device. Check that `rdma link show` lists {places}"
        ));
    }
    Ok(if request.rdma || is_infiniband {
        VfDevice::Rdma
    } else {
        VfDevice::Kernel
    })
}

/// Returns the first VFs that no other policy has on any of the NICs, or `None` if no other policy
/// uses them.
fn free_range(
    request: &NetworkRequest,
    targets: &Targets<'_>,
    warnings: &mut Vec<String>,
) -> Result<Option<VfRange>> {
    let taken = || targets.nics.iter().filter_map(|it| it.taken.as_ref());
    let groups = || taken().flat_map(|it| it.vf_groups.iter().flatten());
    let Some(places) = targets.places(|it| it.taken.is_some()) else {
        return Ok(None);
    };
    let policies: BTreeSet<&str> = groups()
        .filter_map(|it| it.policy_name.as_deref())
        .collect();
    let policies = policies.into_iter().collect::<ShortList>().join(", ");
    let ranges = groups().filter_map(|it| VfRange::parse(it.vf_range.as_deref()?));
    let count = u32::from(request.vfs);
    let mut start: u32 = 0;
    for range in normalized(ranges.collect()) {
        if range.start() < start.saturating_add(count) {
            start = range.end().saturating_add(1);
        }
    }
    let limits = targets.nics.iter().map(|it| {
        if it.nic.is_virtual() {
            1
        } else {
            it.nic.max_vfs()
        }
    });
    let limit = limits.min().unwrap_or_default();
    let end = start.saturating_add(count - 1);
    if i64::from(end) >= limit {
        let left = (limit - i64::from(start)).max(0);
        bail!(
            "--vfs: other policies ({policies}) use {places}, and leave {left} of {limit} VFs. To \
             replace a policy, give its name \
             with --name"
        );
    }
    let range = VfRange::new(start, end).context("--vfs: the number is too large")?;
    let grows = |it: &Interface| it.num_vfs.unwrap_or_default() <= i64::from(end);
    let effect = if taken().any(grows) {
        ". The NIC needs more VFs for that, which evicts the pods of its other VFs"
    } else {
        ""
    };
    warnings.push(format!(
        "other policies ({policies}) use {places}, so the new policy takes the VFs {range}{effect}"
    ));
    Ok(Some(range))
}

fn physical_nics(
    request: &NetworkRequest,
    targets: &Targets<'_>,
    range: Option<VfRange>,
) -> NicChoice {
    let given = request.nics.iter().map(String::as_str);
    let (addresses, mut names): (BTreeSet<&str>, BTreeSet<&str>) =
        given.partition(|it| is_pci_address(it));
    // Only `pfNames` accepts a range of VFs, so add the names of the NICs.
    if range.is_some() && names.is_empty() {
        names.extend(targets.nics.iter().map(|it| &*it.nic.name));
    }
    let suffix = range.map_or_default(|range| format!("#{range}"));
    NicChoice::Physical {
        pf_names: names.iter().map(|name| format!("{name}{suffix}")).collect(),
        root_devices: addresses.into_iter().map(str::to_owned).collect(),
        is_shared: range.is_some(),
    }
}

/// Warns about the NICs that something else than a policy uses, or that have no carrier.
pub(super) fn warn_about_other_uses(
    targets: &Targets<'_>,
    known: &KnownCluster,
    warnings: &mut Vec<String>,
) {
    let has_policy = |target: &TargetNic<'_>| {
        let spec = known.state.node_state_spec(target.node.name());
        let mut nics = spec
            .into_iter()
            .flat_map(|spec| spec.interfaces.iter().flatten());
        nics.any(|nic| *nic.pci_address == *target.nic.pci_address)
    };
    let mut signs: BTreeMap<TrafficSign, ShortList> = BTreeMap::new();
    for target in &targets.nics {
        let host = known.hosts.get(target.node.name());
        if let Some(sign) =
            host.and_then(|host| host.traffic_sign(&target.nic.pci_address, has_policy(target)))
        {
            signs.entry(sign).or_default().add(|| target.place());
        }
    }
    for (sign, places) in signs {
        warnings.push(format!(
            "the NIC {}: {}. A policy can interrupt this traffic, so check `ip route` on the node",
            sign.describe(),
            places.join(", ")
        ));
    }
    let lacks_carrier = |it: &TargetNic<'_>| {
        let host = known.hosts.get(it.node.name());
        host.is_some_and(|host| host.lacks_carrier(&it.nic.pci_address))
    };
    if let Some(places) = targets.places(lacks_carrier) {
        warnings.push(format!(
            "there is no carrier on {places}. Check the cable and the port of the switch"
        ));
    }
    let is_foreign = |it: &TargetNic<'_>| {
        it.nic.num_vfs > 0 && !it.nic.is_virtual() && it.taken.is_none() && !has_policy(it)
    };
    if let Some(places) = targets.places(is_foreign) {
        warnings.push(format!(
            "the policy takes over the VFs that something else has created on {places}. To leave \
             their number to that tool, set \
             externallyManaged: true"
        ));
    }
}
