//! Compares the plan and the warnings of the webhook with what the real programs did in each
//! recording of `tests/data/recordings`.

use serde_json::{Value, json};

use super::{command, plan_of};
use crate::{
    cli::{input::cluster::operator_settings, preview::state::ClusterState},
    rules::validate::{
        ResourceKind, ValidationSettings, ValidationSubject, deletion_warnings, validate,
    },
    settings::GivenSettings,
    testing::{NAMESPACE, custom_resource_in, node_state},
};

const NODE: &str = "worker-0";

fn recordings() -> Vec<(String, Value)> {
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/recordings");
    let paths = std::fs::read_dir(directory)
        .unwrap()
        .map(|it| it.unwrap().path())
        .filter(|path| path.extension().is_some_and(|it| it == "json"));
    let mut all: Vec<(String, Value)> = paths
        .map(|path| {
            let name = path.file_stem().unwrap().to_string_lossy().into_owned();
            (
                name,
                serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap(),
            )
        })
        .collect();
    all.sort_by(|a, b| a.0.cmp(&b.0));
    all
}

fn recording(number: &str) -> Value {
    let mut all = recordings().into_iter();
    all.find(|(name, _)| name.starts_with(number)).unwrap().1
}

fn policy(name: &str, spec: &Value) -> Value {
    custom_resource_in(NAMESPACE, "SriovNetworkNodePolicy", name, spec.clone())
}

/// Returns the cluster at a moment in the format of `before` and `after`.
fn cluster(moment: &Value) -> ClusterState {
    let settings = operator_settings::assume(NAMESPACE, &GivenSettings::default());
    let mut state = ClusterState::new(settings.unwrap());
    let recorded = &moment["nodeState"];
    let labels = json!({"kubernetes.io/hostname": NODE, "kubernetes.io/os": "linux", "node-role.kubernetes.io/worker": ""});
    let request = json!({"sriovnetwork.openshift.io/state": recorded["desired-state"]});
    let metadata = json!({"name": NODE, "labels": labels, "annotations": request});
    state.insert(&json!({"apiVersion": "v1", "kind": "Node", "metadata": metadata}));
    let metadata = json!({"name": "supported-nic-ids", "namespace": NAMESPACE});
    let data = json!({"igb": "8086 10c9 10ca"});
    state.insert(
        &json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}),
    );
    let mut node_state = node_state(NAMESPACE, NODE, &recorded["spec"], &recorded["status"]);
    // The recordings omit the times and most messages of conditions.
    for condition in node_state["status"]["conditions"]
        .as_array_mut()
        .into_iter()
        .flatten()
    {
        condition["lastTransitionTime"] = "2027-01-01T00:00:00Z".into();
        condition["message"] = "".into();
    }
    state.insert(&node_state);
    for (name, spec) in moment["policies"].as_object().unwrap() {
        // The recorded policies came from `kubectl apply`, so a later file removes the fields that
        // it lacks.
        let mut policy = policy(name, spec);
        let applied =
            json!({"kubectl.kubernetes.io/last-applied-configuration": policy.to_string()});
        policy["metadata"]["annotations"] = applied;
        state.insert(&policy);
    }
    assert_eq!(state.ignored, [""; 0]);
    state
}

/// The predictions for one change.
struct Prediction {
    /// The node in the plan, or null.
    node: Value,
    warnings: String,
}

impl Prediction {
    /// Predicts the steps of an administrator. The warnings are those of the last step.
    fn new(moment: &Value, steps: &[&Value]) -> Self {
        let settings = ValidationSettings {
            namespace: NAMESPACE.into(),
            dev_mode: false,
        };
        let mut flags = Vec::new();
        let mut objects = Vec::new();
        let mut warnings = Vec::new();
        let mut state = cluster(moment);
        for step in steps {
            let name = step["policy"].as_str().unwrap();
            let new = policy(name, &step["spec"]);
            let old = state.stored(&new).cloned();
            let subject = ValidationSubject::new(ResourceKind::NodePolicy, &new, old.as_ref());
            if step["action"] == "delete" {
                warnings = deletion_warnings(&subject, (&state.cluster).into(), &settings);
                state.cluster.remove_policy(name);
                flags.extend(["--delete", name]);
            } else {
                warnings = validate(&subject, (&state.cluster).into(), &settings).warnings();
                objects.push(new);
            }
        }
        let mut plan = plan_of(cluster(moment), &command(&flags).unwrap(), &objects).unwrap();
        let node = plan["nodes"].get_mut(0).map_or_default(Value::take);
        Self {
            node,
            warnings: warnings.join("\n"),
        }
    }

    fn texts(&self) -> Vec<&str> {
        self.node["changes"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|it| it["text"].as_str().unwrap())
            .collect()
    }
}

/// Returns the first `apply` of a recording, or its deletions. A later `apply` is a revert.
fn steps(recording: &Value) -> Vec<&Value> {
    let all = || recording["change"].as_array().unwrap().iter();
    let applied = all().find(|step| step["action"] == "apply");
    all()
        .filter(|step| step["action"] == "delete")
        .chain(applied)
        .collect()
}

fn count(recording: &Value, field: &str, value: impl Fn(&Value) -> bool) -> usize {
    recording["observed"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it["field"] == field && value(&it["value"]))
        .count()
}

/// Returns the moment before the first step with a policy. In one recording, an administrator has
/// created VFs until then.
fn start(recording: &Value) -> Value {
    let mut moment = recording["before"].clone();
    let applied_at = steps(recording)
        .first()
        .and_then(|step| step["seconds"].as_f64());
    let mut earlier = recording["observed"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it["seconds"].as_f64() < applied_at);
    if earlier.any(|it| it["field"] == "status enp2s0") {
        let interfaces = &recording["after"]["nodeState"]["status"]["interfaces"];
        moment["nodeState"]["status"]["interfaces"] = interfaces.clone();
    }
    moment
}

#[test]
fn the_predictions_match_each_recording() {
    let all = recordings();
    assert_eq!(all.len(), 25);
    for (name, recording) in &all {
        let steps = steps(recording);
        let Prediction { node, warnings } = Prediction::new(&start(recording), &steps);
        if steps.is_empty() {
            assert_eq!(node, Value::Null, "{name}: nothing is pending");
            continue;
        }
        let seen = format!("{name}: {node}\n{warnings}");
        let is_drained = recording["summary"]["drains"] != 0;
        let is_rebooted = count(recording, "RebootNode", |_| true) > 0;
        // The drain comes when another tool creates the VFs.
        let is_later = count(recording, "VirtualFunctionsMissing", |_| true) > 0;
        let is_in_progress =
            recording["before"]["nodeState"]["status"]["syncStatus"] == "InProgress";
        let (effect, possible) = match (is_drained, is_rebooted) {
            _ if is_later => ("nothing", json!("drain")),
            // The report does not show the VFs of the attempt that still runs.
            (true, false) if is_in_progress => ("configure", json!("drain")),
            (false, _) => ("configure", Value::Null),
            (true, false) => ("drain", Value::Null),
            (true, true) => ("drain", json!("restart")),
        };
        assert_eq!(
            (&node["effect"], &node["possibleEffect"]),
            (&json!(effect), &possible),
            "{seen}"
        );
        assert_eq!(warnings.contains("be drained"), is_drained, "{seen}");
        assert_eq!(warnings.contains("may reboot"), is_rebooted, "{seen}");

        let pods = |field: &str| recording["summary"][field].as_i64().unwrap();
        let plugin = match pods("devicePluginPodsCreated") - pods("devicePluginPodsDeleted") {
            _ if is_later => Value::Null,
            1 => json!("start"),
            -1 => json!("stop"),
            _ => json!("restart"),
        };
        assert!(pods("devicePluginPodsDeleted") > 0, "{seen}");
        assert_eq!(node["devicePlugin"], plugin, "{seen}");
    }
}

#[test]
fn nothing_is_pending_after_a_recording() {
    for (name, recording) in recordings() {
        assert_eq!(
            Prediction::new(&recording["after"], &[]).node,
            Value::Null,
            "{name}"
        );
    }
}

#[test]
fn a_planned_number_of_virtual_functions_is_the_recorded_one() {
    let mut compared = 0;
    for (name, recording) in recordings() {
        let prediction = Prediction::new(&start(&recording), &steps(&recording));
        for change in prediction.node["changes"].as_array().into_iter().flatten() {
            let Some(numbers) = change["text"].as_str().unwrap().strip_prefix("numVfs: ") else {
                continue;
            };
            let planned = numbers
                .split([' ', ','])
                .nth(2)
                .unwrap()
                .parse::<i64>()
                .unwrap();
            let nics = recording["after"]["nodeState"]["status"]["interfaces"]
                .as_array()
                .unwrap();
            let nic = nics
                .iter()
                .find(|nic| nic["name"] == change["nic"])
                .unwrap();
            assert_eq!(nic["numVfs"].as_i64().unwrap_or(0), planned, "{name}");
            compared += 1;
        }
    }
    assert!(compared >= 5, "{compared}");
}

#[test]
fn the_deletion_of_one_of_two_policies_needs_no_drain() {
    let recording = recording("11");
    let first = Prediction::new(&recording["before"], &steps(&recording)[..1]);
    assert_eq!(
        [&first.node["effect"], &first.node["devicePlugin"]],
        ["configure", "restart"]
    );
    assert_eq!(
        first.warnings,
        "VFs leave their resource on 1 node without a drain, so delete the pods of second after the change\n\
         no other policy provides the resource second. While a network names it, this change waits on each node on which a pod uses it"
    );
}

#[test]
fn the_plan_shows_a_deletion_that_the_config_daemon_has_not_finished() {
    let recording = recording("11");
    let mut moment = recording["before"].clone();
    moment["policies"] = json!({});
    let state = &mut moment["nodeState"];
    state["spec"] = recording["after"]["nodeState"]["spec"].clone();
    state["status"]["conditions"] =
        json!([{"type": "Phase", "status": "True", "reason": "Reading"}]);
    assert_eq!(
        Prediction::new(&moment, &[]).node["possibleEffect"],
        "drain"
    );
    moment["nodeState"]["desired-state"] = "Drain_Required".into();
    assert_eq!(Prediction::new(&moment, &[]).node["effect"], "drain");
}

#[test]
fn the_mtu_names_the_virtual_functions_of_its_policy() {
    let recording = recording("10");
    let prediction = Prediction::new(&recording["before"], &steps(&recording));
    assert!(
        prediction.texts().contains(&"mtu of VFs 0-1: 9000 -> 9500"),
        "{}",
        prediction.node
    );
}

#[test]
fn external_virtual_functions_drain_the_node_when_they_return_after_a_reboot() {
    let rebooted = recording("13");
    let empty = recording("12");
    assert_eq!(rebooted["summary"]["drains"], 1);
    let mut moment = empty["before"].clone();
    moment["policies"] = rebooted["before"]["policies"].clone();
    let waiting = Prediction::new(&moment, &[]);
    assert_eq!(
        waiting.texts(),
        ["externally managed: as soon as the VFs exist, now 0 of 2"]
    );
    moment["nodeState"]["status"] = rebooted["after"]["nodeState"]["status"].clone();
    assert_eq!(Prediction::new(&moment, &[]).node["effect"], "drain");
}

#[test]
fn the_plan_names_the_resource_whose_used_vfs_move() {
    let recording = recording("21");
    let prediction = Prediction::new(&recording["before"], &steps(&recording));
    assert_eq!(prediction.node["movedResources"], json!(["both"]));
}
