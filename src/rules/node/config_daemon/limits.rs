//! The settings that the config daemon cannot give to a NIC.
//!
//! The daemon finds most of them only after the drain. It then repeats the attempt without end, and
//! the device plugin of the node waits for it, so that the node offers no resource at all.
//!
//! This file follows `pkg/host/internal/sriov/sriov.go` and
//! `pkg/plugins/mellanox/mellanox_plugin.go`.

use super::reported::ReportedPf;
use crate::{
    api::{
        node_policy::{E_SWITCH_LEGACY, E_SWITCH_SWITCHDEV},
        node_state::Interface,
    },
    base::{
        field_error::FieldError,
        text::{non_empty, quote},
    },
    rules::model::{
        ParsedPolicy,
        daemon_settings::DaemonSettings,
        nic_selector::{MELLANOX, MELLANOX_MAX_VFS, Nic},
    },
};

/// `ETH_MAX_MTU` of Linux.
pub(crate) const MAX_MTU: i64 = 65_535;

/// The settings that a policy or a node state requests for a PF.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PfRequest<'a> {
    num_vfs: i64,
    mtu: Option<i64>,
    link_type: Option<&'a str>,
    e_switch_mode: &'a str,
    is_external: bool,
    has_vdpa: bool,
    has_vdpa_with_vfio: bool,
}

impl<'a> From<&'a ParsedPolicy> for PfRequest<'a> {
    fn from(policy: &'a ParsedPolicy) -> Self {
        Self {
            num_vfs: policy.spec().num_vfs,
            mtu: policy.mtu(),
            link_type: policy.link_type(),
            e_switch_mode: policy.e_switch_mode(),
            is_external: policy.is_externally_managed(),
            has_vdpa: policy.uses_vdpa(),
            has_vdpa_with_vfio: policy.uses_vdpa() && policy.uses_vfio(),
        }
    }
}

impl<'a> From<&'a Interface> for PfRequest<'a> {
    fn from(settings: &'a Interface) -> Self {
        let vdpa_groups = || {
            settings
                .groups()
                .filter(|it| non_empty(it.vdpa_type.as_ref()).is_some())
        };
        Self {
            num_vfs: settings.num_vfs.unwrap_or_default(),
            mtu: settings.mtu,
            link_type: non_empty(settings.link_type.as_ref()),
            e_switch_mode: non_empty(settings.e_switch_mode.as_ref()).unwrap_or(E_SWITCH_LEGACY),
            is_external: settings.externally_managed == Some(true),
            has_vdpa: vdpa_groups().next().is_some(),
            has_vdpa_with_vfio: vdpa_groups()
                .any(|it| it.device_type.as_deref() == Some("vfio-pci")),
        }
    }
}

/// The properties of a PF that limit its settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PfLimits<'a> {
    is_mellanox: bool,
    is_virtual: bool,
    has_firmware_plugin: bool,
    total_vfs: i64,
    mtu: i64,
    link_type: &'a str,
    e_switch_mode: &'a str,
}

/// A setting that a PF cannot get.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PfLimit {
    /// `configSriovPFDevice`, and `ConfigSriovDevicesVirtual` in a virtual machine.
    NumVfs,
    /// Only the Mellanox plugin changes a link type.
    LinkType,
    /// `checkExternallyManagedPF`.
    ExternalMtu,
    /// `OnNodeStateChange` of the Mellanox plugin.
    ExternalLinkType,
    /// `checkExternallyManagedPF`.
    ExternalMode,
    /// The kernel refuses more than [`MAX_MTU`]. In a virtual machine, the daemon ignores the MTU.
    Mtu,
    /// The daemon creates vDPA devices only in switchdev mode, and drains again while they lack.
    VdpaMode,
    /// A vDPA device needs the kernel driver of its VF.
    VdpaDriver,
}

impl<'a> PfLimits<'a> {
    pub(crate) fn of_nic(nic: &'a Nic, settings: DaemonSettings) -> Self {
        let mode = Some(&*nic.e_switch_mode).filter(|mode| !mode.is_empty());
        Self {
            is_mellanox: &*nic.vendor == MELLANOX,
            is_virtual: nic.is_virtual(),
            has_firmware_plugin: !settings.disables_mellanox_plugin,
            total_vfs: nic.total_vfs,
            mtu: nic.mtu,
            link_type: &nic.link_type,
            e_switch_mode: mode.unwrap_or(E_SWITCH_LEGACY),
        }
    }

    pub(super) fn of_pf(pf: &'a ReportedPf, settings: DaemonSettings) -> Self {
        Self {
            is_mellanox: pf.is_mellanox,
            is_virtual: pf.is_virtual,
            has_firmware_plugin: !settings.disables_mellanox_plugin,
            total_vfs: pf.total_vfs,
            mtu: pf.mtu,
            link_type: &pf.link_type,
            e_switch_mode: &pf.e_switch_mode,
        }
    }

    /// Returns the limits that a request exceeds.
    pub(crate) fn exceeded(self, request: PfRequest<'_>) -> impl Iterator<Item = PfLimit> + use<> {
        let is_external = request.is_external;
        let link_type = request.link_type;
        let has_other_link = link_type.is_some_and(|it| !it.eq_ignore_ascii_case(self.link_type));
        // A NIC without a kernel driver reports no link type.
        let is_link_fixed = !self.link_type.is_empty() && !self.can_change_firmware();
        let has_lower_mtu = request.mtu.is_some_and(|mtu| mtu > self.mtu);
        let has_other_mode = request.e_switch_mode != self.e_switch_mode;
        let is_physical = !self.is_virtual;
        let is_switchdev = request.e_switch_mode == E_SWITCH_SWITCHDEV;
        let limits = [
            (PfLimit::NumVfs, request.num_vfs > self.max_vfs(request)),
            (
                PfLimit::LinkType,
                !is_external && has_other_link && is_link_fixed,
            ),
            (PfLimit::ExternalMtu, is_external && has_lower_mtu),
            (PfLimit::ExternalLinkType, is_external && has_other_link),
            (PfLimit::ExternalMode, is_external && has_other_mode),
            (
                PfLimit::Mtu,
                is_physical && !is_external && request.mtu > Some(MAX_MTU),
            ),
            (
                PfLimit::VdpaMode,
                is_physical && request.has_vdpa && !is_switchdev,
            ),
            (
                PfLimit::VdpaDriver,
                is_physical && request.has_vdpa_with_vfio,
            ),
        ];
        limits
            .into_iter()
            .filter_map(|(limit, is_exceeded)| is_exceeded.then_some(limit))
    }

    /// Describes a limit, as the words after the name of the NIC: `supports 8 VFs`.
    pub(crate) fn describe(self, limit: PfLimit, request: PfRequest<'_>) -> String {
        let is_fixed = self.is_mellanox && !self.is_virtual && !self.has_firmware_plugin;
        let reason = if is_fixed && !request.is_external {
            ", and disablePlugins of the SriovOperatorConfig contains mellanox"
        } else {
            ""
        };
        match limit {
            PfLimit::NumVfs if self.is_virtual => "is one VF of a virtual machine".to_owned(),
            PfLimit::NumVfs => format!("supports {} VFs{reason}", self.max_vfs(request)),
            PfLimit::LinkType | PfLimit::ExternalLinkType => {
                format!("has {}{reason}", quote(self.link_type))
            }
            PfLimit::ExternalMtu => format!("has {}", self.mtu),
            PfLimit::ExternalMode => format!("has {}", quote(self.e_switch_mode)),
            PfLimit::Mtu => format!("accepts no MTU above {MAX_MTU}"),
            PfLimit::VdpaMode => "needs switchdev for VFs with a vdpaType".to_owned(),
            PfLimit::VdpaDriver => "needs netdevice for VFs with a vdpaType".to_owned(),
        }
    }

    fn can_change_firmware(self) -> bool {
        self.is_mellanox && !self.is_virtual && self.has_firmware_plugin
    }

    fn max_vfs(self, request: PfRequest<'_>) -> i64 {
        if self.is_virtual {
            1
        } else if self.can_change_firmware() || (self.is_mellanox && request.is_external) {
            // The tool that manages a NIC can also change its firmware. The config daemon has no
            // limit of its own.
            MELLANOX_MAX_VFS.max(self.total_vfs)
        } else {
            self.total_vfs
        }
    }
}

impl PfLimit {
    /// Returns true if each physical NIC has this limit, so that admission needs no node to find it.
    pub(crate) fn is_universal(self) -> bool {
        matches!(self, Self::Mtu | Self::VdpaMode | Self::VdpaDriver)
    }

    /// Returns the error of a policy. `nics` names the NICs, each with the result of
    /// [`PfLimits::describe`].
    pub(crate) fn error(self, request: PfRequest<'_>, nics: &str) -> FieldError {
        let external =
            |setting: &str| format!("an externally managed PF must already have {setting}: {nics}");
        match self {
            Self::NumVfs => FieldError::invalid("spec.numVfs", request.num_vfs, nics),
            Self::Mtu => FieldError::invalid("spec.mtu", request.mtu, nics),
            Self::VdpaMode => FieldError::invalid("spec.eSwitchMode", request.e_switch_mode, nics),
            Self::VdpaDriver => FieldError::invalid("spec.deviceType", "vfio-pci", nics),
            Self::LinkType => FieldError::invalid(
                "spec.linkType",
                request.link_type,
                format!(
                    "only the Mellanox plugin of the config daemon changes a link type: {nics}"
                ),
            ),
            Self::ExternalMtu => {
                FieldError::invalid("spec.mtu", request.mtu, external("at least this MTU"))
            }
            Self::ExternalLinkType => FieldError::invalid(
                "spec.linkType",
                request.link_type,
                external("this link type"),
            ),
            Self::ExternalMode => FieldError::invalid(
                "spec.eSwitchMode",
                request.e_switch_mode,
                external("this mode"),
            ),
        }
    }
}
