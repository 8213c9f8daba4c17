//! Reads the state of a network interface from sysfs.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use tokio::time::{Instant, sleep};

use crate::cli::reports::probe::ProbedInterface;

/// The time that a driver gets to find the link of a VF that has just moved into the pod.
const CARRIER_WITHIN: Duration = Duration::from_secs(15);
const POLL_PERIOD: Duration = Duration::from_millis(250);

/// The directory of an interface in sysfs.
pub(super) struct SysfsInterface(PathBuf);

impl SysfsInterface {
    pub(super) fn new(interfaces: &Path, name: &str) -> Self {
        Self(interfaces.join(name))
    }

    /// Returns `None` if the interface does not exist.
    pub(super) fn read(&self) -> Option<ProbedInterface> {
        let number = |name: &str| {
            let text = fs::read_to_string(self.0.join(name)).ok()?;
            text.trim().parse::<u32>().ok()
        };
        let device = fs::read_link(self.0.join("device")).ok();
        let device = device.as_ref().and_then(|path| path.file_name()?.to_str());
        Some(ProbedInterface {
            mtu: number("mtu")?,
            // The file cannot be read while the interface is down.
            has_carrier: number("carrier") == Some(1),
            pci_address: device.filter(|it| it.contains(':')).map(str::to_owned),
        })
    }

    /// Returns the MTU when the interface has a carrier, or `None` if the interface does not exist.
    pub(super) async fn wait_for_carrier(&self) -> Option<u32> {
        loop {
            let state = self.read()?;
            if state.has_carrier {
                return Some(state.mtu);
            }
            sleep(POLL_PERIOD).await;
        }
    }

    /// Returns when the interface has had no carrier for [`CARRIER_WITHIN`].
    pub(super) async fn wait_for_lost_carrier(&self) {
        let mut seen = Instant::now();
        while seen.elapsed() < CARRIER_WITHIN {
            sleep(POLL_PERIOD).await;
            if self.read().is_some_and(|state| state.has_carrier) {
                seen = Instant::now();
            }
        }
    }
}
