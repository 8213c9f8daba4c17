//! The status that a config daemon writes.

use std::{future::pending, time::Duration};

use serde_json::{Value, json};
use tokio::time::sleep;

use super::{daemon::ConfigDaemon, nic::Nic, operator::DaemonVersion};
use crate::testing::simulation::objects::{DAEMON_MESSAGE, ObjectFields, STATES, now_text};

/// The number of times that version 1.7 repeats its reports while it waits for a drain. The real
/// one never stops, but no cluster would then settle.
const REPEATED_WAITS: usize = 2;

impl ConfigDaemon {
    /// Reports the NICs. `read` is the node state on which the config daemon works.
    pub(super) fn report(&self, read: &Value, sync_status: &str, error: Value) {
        let mut status = json!({ "syncStatus": sync_status, "system": { "rdmaMode": "shared" } });
        status["lastSyncError"] = error;
        status["interfaces"] = self.nic_reports();
        let name = &self.server.name;
        if self.version < DaemonVersion::V1_7 {
            return self.writer().merge_status(STATES, name, status);
        }
        // The mock API server takes null for an omitted field, which an older version can own.
        if status["interfaces"].is_null() {
            let no_nics = json!({ "interfaces": null });
            self.writer().merge_status(STATES, name, no_nics);
        }
        status["lastSyncError"] = status["lastSyncError"].text().into();
        self.apply_status(read, status, false);
    }

    /// Switches the conditions back and forth, as version 1.7 does at each poll. Never returns.
    pub(super) async fn report_wait(&self, read: &Value) {
        let repeat = |is_waiting| {
            let status = self.state()["status"].clone();
            if status["syncStatus"] == "InProgress" && self.version == DaemonVersion::V1_7 {
                self.apply_status(read, status, is_waiting);
            }
        };
        repeat(true);
        for _ in 0..REPEATED_WAITS {
            sleep(Duration::from_secs(30)).await;
            repeat(false);
            repeat(true);
        }
        pending::<()>().await;
    }

    fn apply_status(&self, read: &Value, mut status: Value, is_waiting: bool) {
        let (ready, progressing) = match status["syncStatus"].text() {
            "InProgress" if is_waiting => ("WaitingForDrain", "WaitingForDrain"),
            "InProgress" => ("NotReady", "ApplyingConfiguration"),
            "Succeeded" => ("NodeConfigurationReady", "NotProgressing"),
            _ => ("NotReady", "NotProgressing"),
        };
        let stored = self.state();
        let condition = |type_, is_true: bool, reason| {
            let before = stored.condition(type_);
            let since = if !before.is_null() && stored.is(type_) == is_true {
                before["lastTransitionTime"].clone()
            } else {
                now_text().into()
            };
            json!({
                "type": type_, "status": if is_true { "True" } else { "False" }, "reason": reason,
                "message": DAEMON_MESSAGE, "observedGeneration": read.generation(), "lastTransitionTime": since,
            })
        };
        status["conditions"] = json!([
            condition("Progressing", progressing != "NotProgressing", progressing),
            condition("Ready", ready == "NodeConfigurationReady", ready),
        ]);
        self.writer()
            .apply_status(STATES, &self.server.name, status);
    }

    pub(super) fn nic_reports(&self) -> Value {
        let mut nics: Vec<Value> = self.server.truth().found_nics().map(Nic::report).collect();
        // Only a build with a corrected netlink library reads the admin MAC.
        if self.version == DaemonVersion::V1_7 && self.server.name.ends_with(['0', '2', '4']) {
            let first_vfs = nics.iter_mut().filter_map(|nic| nic.pointer_mut("/Vfs/0"));
            for vf in first_vfs.filter(|vf| vf["name"].is_string()) {
                vf["mac"] = "02:00:00:00:00:0a".into();
                vf["adminMac"] = "02:00:00:00:00:0A".into();
            }
        }
        if nics.is_empty() {
            Value::Null
        } else {
            nics.into()
        }
    }
}
