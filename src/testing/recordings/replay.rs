//! Builds the objects of a cluster at each moment of a recording. The config daemon, the kubelet
//! and the drains act as recorded, and the rules compute the specs and the conditions.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::{
    api::{
        DEVICE_PLUGIN_LABEL, FIELD_MANAGER,
        annotations::{CORDONED_BY, CURRENT_STATE, DESIRED_STATE, STATE},
    },
    base::time::{after, annotation_text},
    rules::{
        model::{NodeSummary, ParsedPolicy},
        node_state::{hash_spec, interfaces},
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        rollout::{
            conditions::{STATUS_MANAGER, StoredConditions},
            progress::{
                judge::{JudgeSettings, NodeHistory, NodeVerdict},
                selection::{LabeledNode, SelectionSummary},
            },
            stored::NodeStateSummary,
        },
    },
};

/// The name of the recorded node.
pub(crate) const NODE: &str = "worker-0";
/// The time of everything that happened before a recording.
const EARLIER: &str = "2027-01-15T07:00:00Z";
const START: &str = "2027-01-15T08:00:00Z";

/// The objects at one time.
#[derive(Clone)]
pub(crate) struct Moment {
    pub(crate) seconds: f64,
    pub(crate) now: Timestamp,
    pub(crate) node: Value,
    pub(crate) state: Value,
    pub(crate) policies: Vec<Value>,
    /// The pods of the config daemon and the device plugin.
    pub(crate) pods: Vec<Value>,
    /// The Events about the node state.
    pub(crate) events: Vec<Value>,
    /// The config daemon has reported success after the last change of the spec.
    pub(crate) is_applied: bool,
    is_installed: bool,
    /// The last report about the NICs, which outlasts the node state.
    nics: Value,
}

fn decode<T: DeserializeOwned>(value: &Value) -> T {
    serde_json::from_value(value.clone()).unwrap()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the moments of a recording: after each change, and every five seconds until six minutes
/// after the last change.
pub(super) fn moments(recording: &Value) -> Vec<Moment> {
    let entries = ["change", "observed"].map(|list| recording[list].as_array().unwrap());
    let mut steps: Vec<(f64, Option<&Value>)> = entries
        .into_iter()
        .flatten()
        .map(|entry| (entry["seconds"].as_f64().unwrap(), Some(entry)))
        .collect();
    let end = steps
        .iter()
        .map(|(seconds, _)| *seconds)
        .fold(0.0, f64::max);
    let ticks = (0_u16..2000)
        .step_by(5)
        .map(f64::from)
        .filter(|seconds| *seconds <= end + 60.0);
    steps.extend(ticks.chain([end + 360.0]).map(|seconds| (seconds, None)));
    steps.sort_by(|a, b| a.0.total_cmp(&b.0));

    let mut moment = Moment::before(recording);
    let mut history =
        NodeHistory::recover(&decode(&moment.node), &moment.summary(), Some(moment.now));
    moment.write_conditions(&mut history);
    let mut moments = Vec::new();
    for steps in steps.chunk_by(|a, b| a.0.total_cmp(&b.0).is_eq()) {
        moment.seconds = steps[0].0;
        moment.now = after(
            START.parse().unwrap(),
            Duration::from_secs_f64(moment.seconds),
        );
        for entry in steps.iter().filter_map(|(_, entry)| *entry) {
            moment.apply(entry, &mut history);
            moment.judge(&mut history);
        }
        if moment.is_installed {
            moment.write_conditions(&mut history);
            moments.push(moment.clone());
        }
    }
    moments
}

impl Moment {
    fn before(recording: &Value) -> Self {
        let (before, state) = (&recording["before"], &recording["before"]["nodeState"]);
        let mut status = state["status"].clone();
        status["conditions"] = json!([]);
        let is_applied = status["syncStatus"] == "Succeeded";
        let mut moment = Self {
            seconds: 0.0,
            // The beginning of a running attempt is not recorded.
            now: if is_applied { EARLIER } else { START }.parse().unwrap(),
            node: json!({
                "metadata": {
                    "name": NODE, "annotations": {STATE: "Idle"},
                    "labels": {"kubernetes.io/hostname": NODE, DEVICE_PLUGIN_LABEL: "Enabled"},
                },
                "spec": {},
                "status": {
                    "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": EARLIER}],
                    "allocatable": before["allocatable"], "nodeInfo": {"bootID": before["bootID"]},
                },
            }),
            state: json!({
                "metadata": {
                    "name": NODE, "generation": state["generation"],
                    "annotations": {DESIRED_STATE: state["desired-state"], CURRENT_STATE: state["current-state"]},
                    "managedFields": [
                        {"manager": FIELD_MANAGER, "time": EARLIER},
                        {"manager": "config-daemon", "subresource": "status", "time": EARLIER},
                        {"manager": STATUS_MANAGER, "subresource": "status", "time": EARLIER},
                    ],
                },
                "spec": state["spec"], "status": status,
            }),
            policies: Vec::new(),
            pods: Vec::new(),
            events: Vec::new(),
            is_applied,
            is_installed: true,
            nics: state["status"]["interfaces"].clone(),
        };
        for (name, spec) in before["policies"].as_object().unwrap() {
            moment.set_policy(name, Some(spec));
        }
        // A recording names a pod only when it changes. A pod that is not pending at its first
        // change is older than the recording.
        let mut first: BTreeMap<&str, &str> = BTreeMap::new();
        for entry in recording["observed"].as_array().unwrap() {
            if let Some(name) = text(&entry["object"]).strip_prefix("pod/") {
                first.entry(name).or_insert(text(&entry["value"]));
            }
        }
        let has_vfs = !state["spec"]["interfaces"][0].is_null();
        for app in [CONFIG_DAEMON, DEVICE_PLUGIN]
            .into_iter()
            .take(1 + usize::from(has_vfs))
        {
            let known = first
                .iter()
                .find(|(name, phase)| name.starts_with(app) && **phase != "pending");
            moment.set_pod(known.map_or(app, |(name, _)| name), "ready");
        }
        moment
    }

    fn summary(&self) -> NodeStateSummary {
        NodeStateSummary::of(&self.state).unwrap()
    }

    /// Records a write of the field manager with this index.
    fn touch(&mut self, manager: usize) {
        self.state["metadata"]["managedFields"][manager]["time"] = annotation_text(self.now).into();
    }

    fn apply(&mut self, entry: &Value, history: &mut NodeHistory) {
        let value = entry["value"].clone();
        let now = annotation_text(self.now);
        match (text(&entry["action"]), text(&entry["object"]), text(&entry["field"])) {
            ("apply", ..) => self.set_policy(text(&entry["policy"]), Some(&entry["spec"])),
            ("delete", ..) => self.set_policy(text(&entry["policy"]), None),
            ("helm uninstall", ..) => self.is_installed = false,
            (_, "nodeState", "state") => assert_eq!(value, "deleted"),
            (_, "nodeState", "generation") if !self.is_installed => *history = self.create_state(),
            (_, "nodeState", field) => self.change_state(field, value),
            (_, "node", "desired-state") => self.node["metadata"]["annotations"][STATE] = value,
            (_, "node", "unschedulable") => {
                let cordon = (value == true).then_some("sriov-operator");
                let patch = json!({"metadata": {"annotations": {CORDONED_BY: cordon}}, "spec": {"unschedulable": value}});
                json_patch::merge(&mut self.node, &patch);
            }
            (_, "node", "allocatable") => self.node["status"]["allocatable"] = value,
            (_, "node", "bootID") => self.node["status"]["nodeInfo"]["bootID"] = value,
            (_, "node", "Ready") => {
                self.node["status"]["conditions"] = json!([{"type": "Ready", "status": value, "lastTransitionTime": now}]);
            }
            (_, "node", field) => panic!("unknown field {field} of the node"),
            (_, "event", reason) if value["about"] == "SriovNetworkNodeState" => self.events.push(json!({
                "metadata": {}, "involvedObject": {}, "reason": reason, "message": value["message"], "lastTimestamp": now,
            })),
            (_, object, _) if [CONFIG_DAEMON, DEVICE_PLUGIN].iter().any(|app| object.starts_with(&format!("pod/{app}"))) => {
                let name = object.trim_start_matches("pod/");
                if self.set_pod(name, text(&value)) && name.starts_with(DEVICE_PLUGIN) {
                    history.record_plugin_pod(self.now);
                }
            }
            _ => {}
        }
    }

    /// A new installation creates the node state. Returns the history of its first leader.
    fn create_state(&mut self) -> NodeHistory {
        let now = annotation_text(self.now);
        let metadata = &mut self.state["metadata"];
        for entry in metadata["managedFields"].as_array_mut().unwrap() {
            entry["time"] = Value::Null;
        }
        json_patch::merge(
            metadata,
            &json!({"generation": 1, "creationTimestamp": now}),
        );
        self.state["spec"] = json!({});
        self.state["status"] = json!({});
        self.is_installed = true;
        self.is_applied = false;
        self.touch(0);
        NodeHistory::recover(&decode(&self.node), &self.summary(), Some(self.now))
    }

    fn change_state(&mut self, field: &str, value: Value) {
        match field {
            "generation" => {
                self.state["metadata"]["generation"] = value;
                self.state["spec"] = self.wanted_spec();
                self.is_applied = false;
                self.touch(0);
            }
            "current-state" => {
                self.state["metadata"]["annotations"][CURRENT_STATE] = value;
                self.touch(0);
            }
            "desired-state" => self.state["metadata"]["annotations"][DESIRED_STATE] = value,
            "syncStatus" => {
                self.is_applied = value == "Succeeded";
                self.state["status"]["syncStatus"] = value;
                self.state["status"]["interfaces"] = self.nics.clone();
                self.touch(1);
            }
            field => {
                self.set_nic(field.strip_prefix("status ").unwrap(), &value);
                self.touch(1);
            }
        }
    }

    /// Sets the status of a NIC. A recording has only the different drivers and MTUs of the VFs,
    /// and the first VFs have the largest MTU.
    fn set_nic(&mut self, name: &str, recorded: &Value) {
        let nic = self
            .nics
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .find(|nic| nic["name"] == name)
            .unwrap();
        for field in ["numVfs", "mtu", "linkAdminState", "linkSpeed"] {
            json_patch::merge(nic, &json!({field: recorded[field]}));
        }
        let mtu = recorded["vfMtus"].as_array().unwrap().last();
        let vfs = (0..recorded["numVfs"].as_i64().unwrap()).map(|id| json!({"vfID": id, "pciAddress": format!("{name}.{id}"), "driver": recorded["vfDrivers"][0], "mtu": mtu}));
        nic["Vfs"] = vfs.collect();
        self.state["status"]["interfaces"] = self.nics.clone();
    }

    fn set_policy(&mut self, name: &str, spec: Option<&Value>) {
        self.policies
            .retain(|policy| policy["metadata"]["name"] != name);
        self.policies.extend(spec.map(|spec| {
            let mut spec = spec.clone();
            // The operator webhook sets these defaults.
            for (field, value) in [("priority", json!(99)), ("deviceType", json!("netdevice"))] {
                spec.as_object_mut().unwrap().entry(field).or_insert(value);
            }
            json!({"metadata": {"name": name, "generation": 1, "creationTimestamp": annotation_text(self.now)}, "spec": spec})
        }));
    }

    /// Changes a pod. Returns true if it is new.
    fn set_pod(&mut self, name: &str, phase: &str) -> bool {
        let known = self
            .pods
            .iter()
            .position(|pod| pod["metadata"]["name"] == name);
        let now = annotation_text(self.now);
        let mut pod = known.map_or_else(
            || {
                let app = if name.starts_with(DEVICE_PLUGIN) {
                    DEVICE_PLUGIN
                } else {
                    CONFIG_DAEMON
                };
                json!({
                    "metadata": {"name": name, "labels": {"app": app}, "creationTimestamp": now},
                    "spec": {"nodeName": NODE, "containers": []},
                })
            },
            |index| self.pods.remove(index),
        );
        pod["status"] = json!({"conditions": [{"type": "Ready", "status": if phase == "ready" { "True" } else { "False" }}]});
        if phase == "pending" {
            let state = json!({"waiting": {"reason": "ContainerCreating"}});
            pod["status"]["containerStatuses"] = json!([{"name": "a", "image": "a", "imageID": "", "ready": false, "restartCount": 0, "state": state}]);
        } else if phase == "terminating" {
            pod["metadata"]["deletionTimestamp"] = now.into();
        }
        self.pods.extend((phase != "deleted").then_some(pod));
        known.is_none()
    }

    fn parsed_policies(&self) -> Vec<ParsedPolicy> {
        self.policies
            .iter()
            .map(|policy| ParsedPolicy::new(&decode(policy)).unwrap())
            .collect()
    }

    fn wanted_spec(&self) -> Value {
        let policies = self.parsed_policies();
        json!({"interfaces": interfaces(&self.summary().nics, &policies.iter().collect::<Vec<_>>())})
    }

    fn judge(&self, history: &mut NodeHistory) -> NodeVerdict {
        let settings = JudgeSettings {
            timeout: Some(Duration::from_mins(30)),
            prefix: Some("openshift.io"),
            daemon: None,
        };
        let node: NodeSummary = decode(&self.node);
        history.judge(&node, &self.summary(), settings, self.now)
    }

    fn write_conditions(&mut self, history: &mut NodeHistory) {
        let state = self.summary();
        let verdict = self.judge(history);
        let conditions = verdict.conditions_of(NODE, &state, None, None, self.now);
        if !state.conditions.is_equal_to(&conditions) {
            self.state["status"]["conditions"] = json!(conditions);
            self.touch(2);
        }
        let is_pending = hash_spec(&decode(&self.wanted_spec())) != state.written.spec_hash;
        for (parsed, policy) in self.parsed_policies().iter().zip(&mut self.policies) {
            let node = LabeledNode {
                name: NODE,
                judged: Some((&state, &verdict)),
                hold: None,
                is_pending,
            };
            let selection = SelectionSummary::of_policy(parsed, &[node]);
            let wanted = selection
                .nodes
                .conditions(selection.missing_vfs(&[(NODE, &state.nics)]).as_deref());
            policy["status"] =
                json!({"conditions": StoredConditions::default().next(&wanted, Some(1), self.now)});
        }
    }
}
