//! The record with which the operator stops a node that reboots in a loop. The operator takes
//! `DrainComplete` back when the config daemon begins one more reboot, so that it waits afterwards.

use serde::{Deserialize, Serialize};

use crate::rules::model::{NodeSummary, daemon_settings::DaemonSettings};

/// The way out for a stopped node.
pub(crate) const STOPPED: &str = "the operator has stopped the reboots, and allows another one \
    when you reboot the node or change its settings. If the last reboot has applied them, reboot \
    the node once more";

/// The annotation `reboots-stopped`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RebootStop {
    /// The hash of the boot ID at the time of the record.
    boot: Option<u64>,
    /// False until the last reboot of the config daemon has ended.
    has_booted: bool,
    disables_plugin: bool,
}

/// The next step for a node with a [`RebootStop`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StopStep {
    Wait,
    /// The last reboot has ended, so that the next boot is that of a person.
    Record(RebootStop),
    Grant,
}

impl RebootStop {
    pub(crate) fn new(node: &NodeSummary, has_booted: bool, settings: DaemonSettings) -> Self {
        Self {
            boot: node.boot,
            has_booted,
            disables_plugin: settings.disables_mellanox_plugin,
        }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }

    pub(crate) fn annotation(self) -> Option<String> {
        serde_json::to_string(&self).ok()
    }

    /// `is_looping` is false once the judge no longer sees the loop, as after a new spec.
    pub(crate) fn next_step(
        self,
        node: &NodeSummary,
        is_looping: bool,
        settings: DaemonSettings,
    ) -> StopStep {
        let has_new_boot = node.boot != self.boot;
        if !is_looping
            || settings.disables_mellanox_plugin != self.disables_plugin
            || has_new_boot && self.has_booted
        {
            StopStep::Grant
        } else if has_new_boot {
            StopStep::Record(Self::new(node, true, settings))
        } else {
            StopStep::Wait
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::object;

    #[test]
    fn only_a_step_of_a_person_grants_another_reboot() {
        let node = |boot: &str| -> NodeSummary {
            object(json!({"metadata": {}, "status": {"nodeInfo": {"bootID": boot}}}))
        };
        let usual = DaemonSettings::default();
        let stop = RebootStop::new(&node("a"), false, usual);
        assert_eq!(stop.next_step(&node("a"), true, usual), StopStep::Wait);
        let StopStep::Record(stop) = stop.next_step(&node("b"), true, usual) else {
            panic!("the boot of the config daemon grants nothing");
        };
        let stored = r#"{"boot":3876335077,"hasBooted":true,"disablesPlugin":false}"#;
        assert_eq!(stop.annotation().as_deref(), Some(stored));
        assert_eq!(RebootStop::parse(stored), Some(stop));
        let without_plugin = DaemonSettings {
            disables_mellanox_plugin: true,
            ..usual
        };
        for (boot, is_looping, settings, expected) in [
            ("b", true, usual, StopStep::Wait),
            ("c", true, usual, StopStep::Grant),
            ("b", false, usual, StopStep::Grant),
            ("b", true, without_plugin, StopStep::Grant),
        ] {
            assert_eq!(stop.next_step(&node(boot), is_looping, settings), expected);
        }
    }
}
