//! The limits of the config daemon on some operating systems.
//!
//! This file follows `pkg/plugins/generic/generic_plugin.go` and `bindata/scripts/kargs.sh`.

use crate::rules::model::operating_system::OperatingSystem::{
    self, Debian, Flatcar, Suse, Talos, Ubuntu,
};

/// The step that prepares a node for `vfio-pci` (`addVfioDesiredKernelArg`).
pub(crate) const IOMMU_STEP: &str =
    "add the kernel arguments iommu=pt and, for Intel CPUs, intel_iommu=on";

/// The step that prepares a node for systemd mode, if [`needs_boot_script`] is true.
pub(crate) const BOOT_SCRIPT_STEP: &str = "create the empty file /bindata/scripts/kargs.sh";

/// Returns true if the boot service of systemd mode fails, and so creates no VFs. It runs
/// `kargs.sh` with `/bin/sh` of the host, which lacks that script. The service accepts the exit
/// code 127 of bash, but dash exits with 2.
pub(crate) fn needs_boot_script(system: OperatingSystem) -> bool {
    matches!(system, Debian | Ubuntu)
}

/// Returns false if the host lacks the writable `/etc`, the shell or systemd.
pub(crate) fn can_run_daemon(system: OperatingSystem) -> bool {
    system != Talos
}

/// Returns true if the node reboots in a loop while a kernel argument is wrong. The script
/// `kargs.sh` skips Ubuntu, and elsewhere it needs `grubby` or `rpm-ostree`. The config daemon
/// reboots the node anyway (`syncDesiredKernelArgs`).
pub(crate) fn needs_manual_arguments(system: OperatingSystem) -> bool {
    matches!(system, Debian | Flatcar | Suse | Ubuntu)
}

/// Returns the step that prepares a node for an RDMA mode (`configRdmaKernelArg`). The argument
/// must wait for the reboot of the change, because the old mode does not accept it.
pub(crate) fn rdma_step(mode: &str) -> &'static str {
    match mode {
        "exclusive" => "set the kernel argument ib_core.netns_mode=0 for the next boot",
        "shared" => "set the kernel argument ib_core.netns_mode=1 for the next boot",
        _ => "remove the kernel argument ib_core.netns_mode for the next boot",
    }
}
