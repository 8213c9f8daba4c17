//! The errors of the config daemon with a known cause. `docs/reference/errors.md` shows the same
//! table.
//!
//! To add an error, add an entry to [`KNOWN_ERRORS`] and run `make generate`.
//!
//! The texts come from the kernel, `pkg/host/internal/sriov/sriov.go`,
//! `pkg/plugins/mellanox/mellanox_plugin.go`, `pkg/vendors/mellanox/mellanox.go` and
//! `cmd/sriov-network-config-daemon/service.go`.

use serde::Serialize;

/// An error with its cause and what the user can do.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct KnownError {
    /// A part of the error message.
    pub text: &'static str,
    pub cause: &'static str,
    pub remedy: &'static str,
}

/// The remedy if the config daemon cannot change the firmware of a Mellanox NIC.
const SET_FIRMWARE: &str = "Set the number of virtual functions in the firmware yourself. Then \
    add mellanox to spec.disablePlugins of the SriovOperatorConfig";

/// All known errors. The first one whose text an error contains applies.
pub const KNOWN_ERRORS: &[KnownError] = &[
    KnownError {
        text: "cannot allocate memory",
        cause: "SR-IOV is disabled in the BIOS, or the BIOS reserves too little memory for the virtual functions",
        remedy: "Enable SR-IOV in the BIOS. If it is enabled, add pci=realloc to the kernel arguments",
    },
    KnownError {
        text: "no space left on device",
        cause: "The NIC has no interrupt vectors (MSI-X) left for virtual functions, for example \
            because the driver irdma uses them",
        remedy: "If you do not need RDMA, do not load the driver irdma on the node. Otherwise, decrease numVfs",
    },
    KnownError {
        text: "mellanox device detected when in lockdown mode",
        cause: "Secure Boot does not allow the config daemon to change the firmware of the NIC",
        remedy: SET_FIRMWARE,
    },
    KnownError {
        text: "is in DPU mode",
        cause: "The config daemon cannot change the firmware of a BlueField in DPU mode",
        remedy: SET_FIRMWARE,
    },
    KnownError {
        text: "getMlnxNicFwData(): failed",
        cause: "The program mstconfig cannot read the firmware settings of the NIC",
        remedy: SET_FIRMWARE,
    },
    KnownError {
        text: "configFW(): failed",
        cause: "The program mstconfig cannot change the firmware settings of the NIC",
        remedy: SET_FIRMWARE,
    },
    KnownError {
        text: "does not support link type change",
        cause: "The NIC supports only one link type",
        remedy: "Remove linkType from the policy, or exclude the NIC in nicSelector",
    },
    KnownError {
        text: "required a change in the TotalVfs but the policy is externally managed",
        cause: "The firmware of the NIC allows another number of virtual functions, and the \
            config daemon does not change an externally managed NIC",
        remedy: "Set the number of virtual functions in the firmware yourself",
    },
    KnownError {
        text: "change required for link type but the policy is externally managed",
        cause: "The NIC has another link type, and the config daemon does not change an externally managed NIC",
        remedy: "Set the link type in the firmware yourself, or remove linkType from the policy",
    },
    KnownError {
        text: "reached maximum number of allowed reboots",
        cause: "A kernel argument or a firmware setting does not survive the reboot. The config \
            daemon gives up by itself if the operator has not stopped it before",
        remedy: "Make the setting on the node yourself, or revert the change. The log of the config \
            daemon names the setting",
    },
    KnownError {
        text: "failed to load PF status from disk",
        cause: "The config daemon cannot read the file in which it stores the settings of the NIC",
        remedy: "Delete the file of the NIC in /etc/sriov-operator/pci on the node",
    },
    KnownError {
        text: "fail to set mtu",
        cause: "The NIC does not accept the MTU",
        remedy: "Decrease mtu in the policy. `ip -details link` on the node shows the limit as maxmtu",
    },
    KnownError {
        text: "to update the plugin status exit status 2",
        cause: "With configurationMode: systemd, the boot service fails on Debian and Ubuntu, \
            because the host lacks a script",
        remedy: "Set configurationMode: daemon. Or create the empty file /bindata/scripts/kargs.sh \
            on each node, and drain and reboot the failed ones",
    },
    KnownError {
        text: "failed to apply configuration",
        cause: "With configurationMode: systemd, a service has failed to configure the node, and \
            the error does not contain the cause",
        remedy: "On the node, run `journalctl -u sriov-config.service -u sriov-config-post-network.service`",
    },
    KnownError {
        text: "operation not supported",
        cause: "The driver or the firmware of the NIC does not support a setting, often with InfiniBand",
        remedy: "Update the driver and the firmware of the NIC, and check linkType in the policy",
    },
];

impl KnownError {
    /// Returns the cause and the remedy.
    pub(crate) fn advice(&self) -> String {
        format!("{}. {}", self.cause, self.remedy)
    }
}

/// Returns the known error that a message contains.
pub(crate) fn find(message: &str) -> Option<&'static KnownError> {
    KNOWN_ERRORS
        .iter()
        .find(|known| message.contains(known.text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_is_found_by_a_part_of_its_message() {
        let message =
            "write /sys/bus/pci/devices/0000:3b:00.0/sriov_numvfs: cannot allocate memory";
        assert!(find(message).unwrap().advice().contains("pci=realloc"));
        assert_eq!(find("connection refused"), None);
    }
}
