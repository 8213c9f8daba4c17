//! The phases of a node, and the table of their limits. `docs/develop/architecture.md` has a
//! diagram.

use crate::api::condition_reason::{
    CONFIGURATION_FAILED, DRAIN_LOOP, PLUGIN_CONFIG_FULL, REBOOT_LOOP, RESOURCE_NOT_OFFERED,
};

/// The type of the condition that stores the phase of a node as its reason, and the beginning of
/// the phase as its time.
pub(crate) const PHASE: &str = "Phase";

const LOST_VFS: &str =
    "the node has lost its VFs, and the config daemon creates them only after a drain";
const LOST_OFFER: &str = "the node offers fewer VFs than before";
const NO_ROOM: &str = "the node lacks its policies, because its device plugin cannot get them";

/// The one thing that a node does now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodePhase {
    Starting,
    Reading,
    Configuring,
    WaitingForDrain,
    WaitingWithoutVfs,
    Draining,
    Rebooting,
    Moving,
    Differing,
    Incomplete,
    Offering,
    Ready,
    Down,
    Interrupted,
    Away,
    Unselected,
    Stalled,
    NotOffered,
    VfsLost,
    OfferLost,
    NoRoom,
    Failing,
    RebootLoop,
    DrainLoop,
}

/// The way in which a phase ends if the node does not end it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PhaseLimit {
    /// The node gets this phase after the progress timeout.
    Timeout(NodePhase),
    /// The phase has no limit of its own. The comment in the table names the limit, or the
    /// condition that calls a person.
    Open,
    /// The node is `Degraded` with this reason, until a success or a new spec.
    Failure(&'static str),
}

impl NodePhase {
    pub(crate) const ALL: [Self; 24] = [
        Self::Starting,
        Self::Reading,
        Self::Configuring,
        Self::WaitingForDrain,
        Self::WaitingWithoutVfs,
        Self::Draining,
        Self::Rebooting,
        Self::Moving,
        Self::Differing,
        Self::Incomplete,
        Self::Offering,
        Self::Ready,
        Self::Down,
        Self::Interrupted,
        Self::Away,
        Self::Unselected,
        Self::Stalled,
        Self::NotOffered,
        Self::VfsLost,
        Self::OfferLost,
        Self::NoRoom,
        Self::Failing,
        Self::RebootLoop,
        Self::DrainLoop,
    ];

    /// Returns the stored name, the limit and the text. Each comment names what ends the phase.
    fn row(self) -> (&'static str, PhaseLimit, &'static str) {
        use PhaseLimit::{Failure, Open, Timeout};
        let stalls = Timeout(Self::Stalled);
        match self {
            // The first report.
            Self::Starting => ("Starting", stalls, "the config daemon has not reported yet"),
            // Any report.
            Self::Reading => (
                "Reading",
                stalls,
                "the config daemon has not read the new settings yet",
            ),
            // A request for a drain, a reboot or a success.
            Self::Configuring => (
                "Configuring",
                stalls,
                "the config daemon configures the node",
            ),
            // The start of the drain. `Progressing` names a hold, and `DrainDegraded` each other
            // lasting cause.
            Self::WaitingForDrain => (
                "WaitingForDrain",
                Open,
                "the config daemon waits for the drain of the node",
            ),
            // The start of the drain. With a hold, the phase becomes `VfsLost`.
            Self::WaitingWithoutVfs => ("WaitingWithoutVfs", Open, LOST_VFS),
            // The end of the hold, or a drain that evicts no pod.
            Self::VfsLost => ("VfsLost", Failure(RESOURCE_NOT_OFFERED), LOST_VFS),
            // The return of the VFs, a change of the resource, or the deletion of the node state.
            Self::OfferLost => ("OfferLost", Failure(RESOURCE_NOT_OFFERED), LOST_OFFER),
            // Room in a ConfigMap of the device plugin.
            Self::NoRoom => ("NoRoom", Failure(PLUGIN_CONFIG_FULL), NO_ROOM),
            // The end of the last pod, or the `drain-timeout` of the pool. `DrainDegraded` names a
            // pod that stays.
            Self::Draining => ("Draining", Open, "the operator drains the node"),
            // A ready Node.
            Self::Rebooting => ("Rebooting", stalls, "the config daemon reboots the node"),
            // The last step of the move. After the progress timeout, the move ends or
            // `DrainDegraded` names the cause. A new program that lacks a resource makes it
            // `NotOffered`.
            Self::Moving => ("Moving", Open, "the node moves"),
            // The next comparison of the config daemon.
            Self::Differing => (
                "Differing",
                stalls,
                "the NICs do not have the new settings yet",
            ),
            // The return of the NIC, or a spec without it after 5 minutes. `Progressing` names a
            // hold of that spec. After an empty report, the loss makes it `OfferLost`.
            Self::Incomplete => (
                "Incomplete",
                Open,
                "the NICs do not have the new settings yet",
            ),
            // The resources in the status of the Node.
            Self::Offering => (
                "Offering",
                Timeout(Self::NotOffered),
                "the node does not offer its resources yet",
            ),
            Self::Ready => ("Ready", Open, "the NICs have the settings of the policies"),
            // A ready Node. `Ready` names the cause at once.
            Self::Down => ("Down", Open, "the node is NotReady"),
            // A ready Node. The config daemon had not finished.
            Self::Interrupted => ("Interrupted", stalls, "the node is NotReady"),
            // The return of the label, or the time in the annotation `config-daemon-away-until`.
            Self::Away => (
                "Away",
                Open,
                "the node waits for its config daemon, because spec.configDaemonNodeSelector of \
                 the SriovOperatorConfig does not select the node now; to stop waiting, delete \
                 its SriovNetworkNodeState",
            ),
            // The return of the label, or the deletion of the node state.
            Self::Unselected => (
                "Unselected",
                Open,
                "the config daemon does not run on the node",
            ),
            // Any step.
            Self::Stalled => (
                "Stalled",
                Failure(CONFIGURATION_FAILED),
                "the config daemon has made no progress",
            ),
            Self::NotOffered => (
                "NotOffered",
                Failure(RESOURCE_NOT_OFFERED),
                "the node does not offer the resource",
            ),
            Self::Failing => (
                "Failing",
                Failure(CONFIGURATION_FAILED),
                "the config daemon keeps failing to configure the node",
            ),
            Self::RebootLoop => (
                "RebootLoop",
                Failure(REBOOT_LOOP),
                "the node reboots in a loop, because the reboots change nothing",
            ),
            // A success that lasts for the progress timeout.
            Self::DrainLoop => (
                "DrainLoop",
                Failure(DRAIN_LOOP),
                "the config daemon changes the node again and again, because it loses its settings after each success",
            ),
        }
    }

    /// Returns the phase with this stored name.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|phase| phase.name() == name)
    }

    pub(crate) fn name(self) -> &'static str {
        self.row().0
    }

    /// Describes the phase without any fact about the node.
    pub(crate) fn text(self) -> &'static str {
        self.row().2
    }

    /// Returns the phase that follows after the progress timeout.
    pub(crate) fn at_timeout(self) -> Option<Self> {
        match self.row().1 {
            PhaseLimit::Timeout(next) => Some(next),
            _ => None,
        }
    }

    /// Returns the reason of the condition `Degraded`, if the phase is a failure.
    pub(crate) fn failure_reason(self) -> Option<&'static str> {
        match self.row().1 {
            PhaseLimit::Failure(reason) => Some(reason),
            _ => None,
        }
    }

    pub(crate) fn is_failure(self) -> bool {
        self.failure_reason().is_some()
    }

    /// Returns true for a failure of the config daemon. In the other failures, it has finished, or
    /// waits for the operator.
    pub(crate) fn is_stall(self) -> bool {
        self.is_failure()
            && !matches!(
                self,
                Self::NotOffered | Self::VfsLost | Self::OfferLost | Self::NoRoom
            )
    }

    /// Returns true if the config daemon or the operator has work on a node that is up.
    pub(crate) fn is_progressing(self) -> bool {
        self.is_changing() && !matches!(self, Self::Offering | Self::Down | Self::Interrupted)
    }

    /// Returns true if the node has neither finished nor failed.
    pub(crate) fn is_changing(self) -> bool {
        !matches!(self, Self::Ready | Self::Unselected) && !self.is_failure()
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;

    #[test]
    fn the_manual_has_each_phase_with_its_limit() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference/conditions.md");
        let page = fs::read_to_string(path).unwrap();
        let rows: Vec<Vec<&str>> = page
            .split("\n## ")
            .find(|section| section.starts_with("Phases of a node"))
            .unwrap()
            .lines()
            .filter_map(|line| line.strip_prefix("| `"))
            .map(|row| row.split(" | ").collect())
            .collect();
        for phase in NodePhase::ALL {
            let (name, limit, _) = phase.row();
            let Some(row) = rows.iter().find(|row| row[0].trim_matches('`') == name) else {
                panic!("the page lacks the phase {name}");
            };
            let has_limit = match limit {
                PhaseLimit::Timeout(next) => {
                    row[2] == format!("`{}` after the timeout", next.name())
                }
                PhaseLimit::Failure(reason) => row[2] == format!("`{reason}`"),
                PhaseLimit::Open => !row[2].starts_with('`'),
            };
            assert!(has_limit, "{name} has {limit:?}, but the page has {row:?}");
        }
        assert_eq!(rows.len(), NodePhase::ALL.len());
    }
}
