//! Finds the cause of a failure in the log of a config daemon.
//!
//! An attempt begins with the line `new generation`, and a failed one ends with `Reconciler error`.
//! The first error in between is the cause, because each caller replaces it with a more general
//! one. A healthy config daemon also logs errors.
//!
//! This file follows `pkg/daemon/daemon.go`.

use serde_json::Value;

use crate::base::text::one_line;

/// The number of different errors that are kept.
const MAX_ERRORS: usize = 3;
const BEGINNING: &str = "new generation";
const FAILURE: &str = "Reconciler error";
/// The lines with which an attempt ends without an error.
const SUCCESSES: [&str; 4] = [
    "sync succeeded",
    "Interfaces not changed",
    "node drain still in progress",
    "reboot node",
];
/// The beginnings of errors after which the config daemon continues. Most of them are about devices
/// that no policy selects.
const HARMLESS: [&str; 18] = [
    "DiscoverSriovDevices()",
    "DiscoverSriovVirtualDevices()",
    "GetDevlinkDeviceParam()",
    "GetLinkType()",
    "GetNetDevLinkAdminState()",
    "GetNetDevMac()",
    "GetNetDevNodeGUID()",
    "GetNetdevMTU()",
    "GetNicSriovMode()",
    "MellanoxBlueFieldMode()",
    "TryToGetVirtualInterfaceName()",
    "VFIsReady()",
    "WriteCheckpointFile()",
    "addVfRepresentorUdevRule()",
    "can't get CPU vendor",
    "generic plugin editKernelArg(): grubby",
    "getVfInfo()",
    "mellanox-plugin resetFW(): mstfwreset failed",
];

/// The errors of the last attempt that has ended, or else those of the attempt that runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LastAttempt {
    /// The first different errors, in the order of the log.
    pub(crate) errors: Vec<String>,
    /// The attempt has ended with a failure.
    pub(crate) has_failed: bool,
}

impl LastAttempt {
    /// Reads the end of a log. `generation` is that of the node state, because a failure of an
    /// earlier spec does not count.
    pub(crate) fn new(log: &str, generation: Option<i64>) -> Self {
        let mut failed = None;
        let mut errors = Vec::new();
        let mut is_current = true;
        for line in log.lines().filter_map(LogLine::parse) {
            if line.message == BEGINNING {
                let read = line.details()["generation"].as_i64();
                let was_current = is_current;
                is_current = generation
                    .zip(read)
                    .is_none_or(|(wanted, read)| read >= wanted);
                if !is_current || !was_current {
                    failed = None;
                }
                errors.clear();
            } else if !line.is_error && line.starts_with_any(&SUCCESSES) {
                failed = None;
                errors.clear();
            } else if line.is_error && is_current && !line.starts_with_any(&HARMLESS) {
                let text = line.text();
                if errors.len() < MAX_ERRORS && !errors.contains(&text) {
                    errors.push(text);
                }
                if line.message == FAILURE {
                    failed = Some(std::mem::take(&mut errors));
                }
            }
        }
        Self {
            has_failed: failed.is_some(),
            errors: failed.unwrap_or(errors),
        }
    }
}

/// A line of the log. Tabs separate its fields. The last fields are the message and, as a JSON
/// object, the details.
struct LogLine<'a> {
    is_error: bool,
    message: &'a str,
    details: &'a str,
}

impl<'a> LogLine<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (level, fields) = line.split_once('\t')?.1.split_once('\t')?;
        let (fields, details) = match fields.rsplit_once('\t') {
            Some((before, last)) if last.starts_with('{') => (before, last),
            _ => (fields, ""),
        };
        Some(Self {
            is_error: level == "ERROR",
            message: fields.rsplit('\t').next().unwrap_or_default(),
            details,
        })
    }

    fn starts_with_any(&self, beginnings: &[&str]) -> bool {
        beginnings
            .iter()
            .any(|beginning| self.message.starts_with(beginning))
    }

    fn details(&self) -> Value {
        serde_json::from_str(self.details).unwrap_or_default()
    }

    /// Returns the message with its cause. For a program that has failed, `error` has only the exit
    /// status.
    fn text(&self) -> String {
        let details = self.details();
        let causes = ["error", "stderr"]
            .into_iter()
            .filter_map(|key| details[key].as_str())
            .filter(|cause| !cause.trim().is_empty());
        let parts: Vec<&str> = [self.message].into_iter().chain(causes).collect();
        one_line(&parts.join(": "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::node::config_daemon::known_errors;

    const BEGIN: &str = "t\tINFO\tReconcile\tdaemon.go:1\tnew generation\t{\"generation\": 10}\n";
    const NOISE: &str = "t\tERROR\ts.go:1\tDiscoverSriovDevices(): unable to get device name for device, skipping\t{\"device\": \"a\"}\n\
        t\tERROR\ts.go:1\tWriteCheckpointFile(): fail to decode, writing new file instead\t{\"error\": \"EOF\"}\n\
        t\tERROR\tn.go:1\tGetNetDevNodeGUID(): failed to get RDMA link\t{\"error\": \"x\"}\n";
    const REFUSED: &str = "t\tERROR\tn.go:1\tSetNetdevMTU(): fail to set mtu after retrying\t{\"error\": \"invalid argument\"}\n\
        t\tERROR\ts.go:1\tconfigSriovPFDevice(): fail to set mtu for PF\t{\"error\": \"invalid argument\"}\n\
        t\tERROR\ts.go:1\tconfigSriovInterfaces(): fail to configure sriov interface\t{\"error\": \"invalid argument\"}\n\
        t\tERROR\ts.go:1\tcannot configure sriov interfaces\t{\"error\": \"invalid argument\"}\n\
        t\tERROR\td.go:1\tplugin Apply failed\t{\"error\": \"cannot configure sriov interfaces\"}\n\
        t\tERROR\tc.go:1\tReconciler error\t{\"error\": \"cannot configure sriov interfaces\"}\n";

    fn attempt(parts: &[&str], generation: i64) -> LastAttempt {
        LastAttempt::new(&parts.concat(), Some(generation))
    }

    #[test]
    fn the_first_error_of_the_last_attempt_comes_first() {
        let earlier = "t\tERROR\tc.go:1\tReconciler error\t{\"error\": \"conflict\"}\n";
        let last = attempt(&[BEGIN, earlier, BEGIN, NOISE, REFUSED, BEGIN, NOISE], 10);
        assert!(last.has_failed);
        assert_eq!(last.errors.len(), MAX_ERRORS);
        assert_eq!(
            last.errors[0],
            "SetNetdevMTU(): fail to set mtu after retrying: invalid argument"
        );
    }

    #[test]
    fn a_healthy_config_daemon_has_no_errors() {
        let success = "t\tINFO\tApply\td.go:1\tsync succeeded\n";
        for (parts, generation) in [
            ([NOISE, BEGIN, NOISE, ""], 10),
            ([BEGIN, REFUSED, BEGIN, success], 10),
            ([BEGIN, NOISE, REFUSED, ""], 11),
        ] {
            assert_eq!(
                attempt(&parts, generation),
                LastAttempt::default(),
                "{parts:?}"
            );
        }
    }

    #[test]
    fn an_error_of_an_attempt_that_still_runs_is_no_failure() {
        let last = attempt(&[BEGIN, "t\tERROR\ts.go:1\tVF link is not ready\n"], 10);
        assert_eq!(
            (last.has_failed, last.errors),
            (false, vec!["VF link is not ready".to_owned()])
        );
    }

    #[test]
    fn a_failure_of_the_firmware_tool_has_its_output_and_a_remedy() {
        let message = "mellanox-plugin getMlnxNicFwData(): failed";
        for (stderr, end) in [("", ""), ("-E- no such device\n", ": -E- no such device")] {
            let details = serde_json::json!({"stderr": stderr, "error": "exit status 3"});
            let line = format!("t\tERROR\tm.go:1\t{message}\t{details}\n");
            let error = attempt(&[BEGIN, &line], 10).errors.remove(0);
            assert_eq!(error, format!("{message}: exit status 3{end}"));
            let known = known_errors::find(&error).unwrap();
            assert!(known.remedy.contains("disablePlugins"));
        }
    }

    #[test]
    fn the_mode_of_a_bluefield_is_the_cause_and_that_of_another_nic_is_no_error() {
        let other = "t\tERROR\tm.go:1\tMellanoxBlueFieldMode(): unknown device status\t{}\n";
        let dpu = "t\tERROR\td.go:1\tplugin Apply failed\t{\"error\": \"NIC 0000:17:00.0 is in DPU mode.\"}\n";
        let errors = attempt(&[BEGIN, other, dpu], 10).errors;
        let known = known_errors::find(&errors[0]).unwrap();
        assert!(known.cause.contains("BlueField") && known.remedy.contains("disablePlugins"));
    }
}
