//! The signs of a config daemon that fails. In daemon mode, commit 249e2001 reports no error: the
//! node state stays `InProgress`.
//!
//! This file follows `pkg/daemon/daemon.go`.

use std::time::Duration;

use jiff::Timestamp;

/// The number of new pods of the device plugin in one step that shows a failure. With
/// `blockDevicePluginUntilConfigured`, each attempt to configure the NICs begins with the deletion
/// of this pod. A healthy step can have three: the first pod, the pod of the attempt, and that of
/// an update.
pub(crate) const FAILED_ATTEMPTS: u32 = 4;
/// The number of reboots for one spec that shows a loop. The config daemon prepares all settings
/// before its first reboot.
pub(crate) const LOOP_REBOOTS: u32 = 2;
/// The number of drains or repairs after a success for the same spec that shows a loop. Two can
/// have different causes.
pub(crate) const LOOP_DRAINS: u32 = 3;
/// The config daemon and the kubelet usually show a change within this time.
pub(crate) const SETTLING: Duration = Duration::from_secs(60);
/// The reason of the Event that the config daemon records before each reboot.
pub(crate) const REBOOT_EVENT: &str = "RebootNode";

/// Returns the number of reboots that the config daemon began after `since`, and that have ended.
/// `events` has the last time and the count of each [`REBOOT_EVENT`]. `up_since` is the time since
/// which the node is up.
pub(crate) fn ended_reboots(
    events: impl IntoIterator<Item = (Option<Timestamp>, u32)>,
    since: Option<Timestamp>,
    up_since: Option<Timestamp>,
) -> u32 {
    let mut count = 0_u32;
    let mut last = None;
    for (at, times) in events.into_iter().filter(|(at, _)| *at >= since) {
        count = count.saturating_add(times);
        last = last.max(at);
    }
    count.saturating_sub(u32::from(up_since <= last))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ended_reboots_for_the_current_spec_count() {
        let at = |second| Timestamp::from_second(second).ok();
        let events = [(at(10), 1), (at(200), 1), (at(400), 1)];
        assert_eq!(ended_reboots(events, at(0), at(500)), 3);
        assert_eq!(ended_reboots(events, at(0), at(300)), 2);
        assert_eq!(ended_reboots(events, at(300), None), 0);
        assert_eq!(ended_reboots([(at(10), 6)], None, None), 5);
    }
}
