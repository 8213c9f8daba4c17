//! The limits of the config daemon on some operating systems.

use crate::rules::model::operating_system::OperatingSystem::{
    self, Debian, Flatcar, Suse, Talos, Ubuntu,
};

/// The step that prepares a node for `vfio-pci` (`addVfioDesiredKernelArg`).
pub(crate) const IOMMU_STEP: &str =
    "add the kernel arguments iommu=pt and, for Intel CPUs, intel_iommu=on";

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
