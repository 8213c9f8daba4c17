//! Facts about a node without problems, which the tests of the questions change.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::*;
use crate::{
    api::{
        DEVICE_PLUGIN_LABEL,
        annotations::{CURRENT_STATE, DESIRED_STATE},
    },
    cli::{
        commands::explain::report::{ExplainReport, ExplainVerdict},
        input::cluster::{Readable, unused_nics::UsedModels},
        output::Report,
    },
    rules::{
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        rollout::terms::NodePhase,
    },
    testing::{
        object,
        recordings::{NODE, Recording},
        reported_nic,
    },
};

const WORKER: &str = "node-role.kubernetes.io/worker";

/// Returns facts about the node `worker-1`, whose NIC has 4 virtual functions that pods can use.
pub(super) fn facts() -> NodeFacts {
    let now: Timestamp = "2027-01-15T08:00:00Z".parse().unwrap();
    let pod = |name: &str, app: &str| {
        json!({
            "metadata": {"name": name, "labels": {"app": app}},
            "spec": {"containers": [], "nodeName": "worker-1"},
        })
    };
    let group = json!({"resourceName": "fast", "vfRange": "0-3", "policyName": "fast"});
    let nic =
        json!({"name": "ens1f0", "pciAddress": "0000:18:00.0", "numVfs": 4, "vfGroups": [group]});
    let reported = reported_nic(&json!({"numVfs": 4, "mtu": 1500, "linkType": "ETH"}));
    let plugin_config = json!({"resourceList": [{"resourceName": "fast"}]});
    let mut facts = NodeFacts {
        judged: None,
        held: None,
        config: Readable::Read(Some(object(json!({"metadata": {}, "spec": {}})))),
        is_operator_stopped: false,
        pools: Readable::Read(Vec::new()),
        pod_problems: Some(Vec::new()),
        supported_nics: Readable::Read(None),
        vfio_pods: Vec::new(),
        used_models: UsedModels::default(),
        now,
        name: "worker-1".to_owned(),
        namespace: "sriov".to_owned(),
        node: Readable::Read(Some(object(json!({
            "metadata": {
                "name": "worker-1",
                "labels": {"kubernetes.io/os": "linux", WORKER: "", DEVICE_PLUGIN_LABEL: "Enabled"},
            },
            "status": {"allocatable": {"cpu": "64", "example.com/fast": "4"}},
        })))),
        state: Readable::Read(Some(object(json!({
            "metadata": {
                "name": "worker-1", "creationTimestamp": "2027-01-15T07:00:00Z",
                "annotations": {DESIRED_STATE: "Idle", CURRENT_STATE: "Idle"},
            },
            "spec": {"interfaces": [nic]},
            "status": {"syncStatus": "Succeeded", "interfaces": [reported]},
        })))),
        policies: Readable::Read(vec![object(policy(
            "fast",
            10,
            &json!({"pfNames": ["ens1f0"]}),
        ))]),
        daemon_set: Readable::Read(Some(object(json!({
            "metadata": {"name": CONFIG_DAEMON},
            "spec": {"selector": {}, "template": {"spec": {
                "containers": [], "nodeSelector": {"kubernetes.io/os": "linux", WORKER: ""},
            }}},
        })))),
        plugin_config: Readable::Read(vec![object(json!({
            "metadata": {"name": "device-plugin-config-1"},
            "data": {"worker-1": plugin_config.to_string()},
        }))]),
        pods: Readable::Read(vec![
            object(pod("daemon-x", CONFIG_DAEMON)),
            object(plugin_pod()),
        ]),
        events: Readable::Read(Vec::new()),
        log: None,
    };
    facts.judge();
    facts
}

/// Returns the pod of the device plugin.
pub(super) fn plugin_pod() -> Value {
    let container = json!({"name": "plugin", "args": ["--resource-prefix=example.com"]});
    json!({
        "metadata": {"name": "plugin-x", "labels": {"app": DEVICE_PLUGIN}},
        "spec": {"containers": [container], "nodeName": "worker-1"},
    })
}

/// Returns a policy that selects all workers.
pub(super) fn policy(name: &str, priority: i64, nic_selector: &Value) -> Value {
    json!({
        "metadata": {"name": name},
        "spec": {
            "resourceName": name, "numVfs": 4, "priority": priority, "nicSelector": nic_selector,
            "nodeSelector": {WORKER: ""},
        },
    })
}

/// Returns a condition of the generation 1.
pub(super) fn condition(type_: &str, status: &str, reason: &str, message: &str) -> Value {
    json!({
        "type": type_, "status": status, "reason": reason, "message": message,
        "observedGeneration": 1, "lastTransitionTime": "2027-01-15T07:00:00Z",
    })
}

pub(super) fn change_state(facts: &mut NodeFacts, change: impl FnOnce(&mut Value)) {
    let mut state = json!(facts.state().unwrap());
    change(&mut state);
    facts.state = Readable::Read(Some(object(state)));
    facts.judge();
}

pub(super) fn change_node(facts: &mut NodeFacts, change: impl FnOnce(&mut Value)) {
    let mut node = json!(facts.node().unwrap());
    change(&mut node);
    facts.node = Readable::Read(Some(object(node)));
    facts.judge();
}

pub(super) fn change_pod(facts: &mut NodeFacts, name: &str, change: impl FnOnce(&mut Value)) {
    let mut pods: Vec<Value> = object(json!(facts.pods.read()));
    let pod = pods.iter_mut().find(|pod| pod["metadata"]["name"] == name);
    change(pod.unwrap());
    facts.pods = Readable::Read(object(json!(pods)));
    facts.judge();
}

/// Asserts that the first answer is a problem, and that the answer contains all these texts.
#[track_caller]
pub(super) fn problem(explanations: &[Explanation], said: &[&str]) {
    let first = explanations.first().expect("there is no answer");
    assert!(first.is_problem, "{first:?}");
    let all = json!(first).to_string();
    for said in said {
        assert!(all.contains(said), "{said} is missing in {all}");
    }
}

#[test]
fn a_node_that_works_has_no_problems() {
    assert_eq!(explain(&facts()), []);
}

/// A user without permissions gets no wrong answers.
#[test]
fn what_cannot_be_read_is_not_explained() {
    fn denied<T>() -> Readable<T> {
        Readable::from_failure("no")
    }
    let mut facts = facts();
    facts.node = denied();
    facts.state = denied();
    facts.config = denied();
    facts.policies = denied();
    facts.daemon_set = denied();
    facts.plugin_config = denied();
    facts.pods = denied();
    facts.events = denied();
    facts.judge();
    assert_eq!(explain(&facts), []);
}

#[test]
#[ignore = "slow: make test-all"]
fn each_moment_of_the_recordings_is_explained() {
    for recording in Recording::all() {
        recording.check(|moment| {
            let mut facts = NodeFacts {
                now: moment.now,
                name: NODE.to_owned(),
                node: Readable::Read(object(moment.node.clone())),
                state: Readable::Read(object(moment.state.clone())),
                policies: Readable::Read(object(json!(moment.policies))),
                daemon_set: Readable::Read(object(json!({"metadata": {}}))),
                pods: Readable::Read(object(json!(moment.pods))),
                events: Readable::Read(object(json!(moment.events))),
                ..facts()
            };
            facts.judge();
            let answers = explain(&facts);
            if facts.judged().unwrap().verdict.phase != NodePhase::Ready {
                let has_cause = answers.iter().any(|it| it.is_problem || it.wait.is_some());
                assert!(has_cause, "{}: {answers:?}", recording.name);
            }
            let problems = answers.into_iter().filter(|answer| answer.is_problem);
            problems.map(|answer| answer.text).collect()
        });
    }
}

/// Returns the last line about a node without problems.
fn last_line(facts: &NodeFacts) -> String {
    let report = ExplainReport::new(String::new(), explain(facts), Vec::new());
    let text = report.text(false).unwrap();
    assert_eq!(report.verdict, ExplainVerdict::Healthy, "{text}");
    text.lines().last().unwrap().to_owned()
}

#[test]
fn the_report_about_an_unfinished_node_ends_with_its_wait() {
    assert_eq!(last_line(&facts()), "No problems found.");

    let mut waiting = facts();
    change_state(&mut waiting, |state| {
        state["metadata"]["annotations"][DESIRED_STATE] = json!("Drain_Required");
        state["status"]["syncStatus"] = json!("InProgress");
    });
    assert_eq!(
        last_line(&waiting),
        "Not ready yet: the config daemon waits for the drain of the node."
    );

    let mut edited = policy("fast", 10, &json!({"pfNames": ["ens1f0"]}));
    edited["metadata"]["generation"] = json!(2);
    edited["status"] = json!({"conditions": [condition("Ready", "True", "PolicyReady", "")]});
    let mut outdated = facts();
    outdated.policies = Readable::Read(vec![object(edited)]);
    assert_eq!(
        last_line(&outdated),
        "Not ready yet: the node waits for the change of the policy fast."
    );
}

#[test]
fn each_wait_for_something_missing_is_named() {
    for reason in ["LabelMissing", "ObjectMissing", "NoPolicy"] {
        let mut facts = facts();
        facts.policies = Readable::Read(Vec::new());
        change_state(&mut facts, |state| {
            state["metadata"]["generation"] = json!(1);
            state["status"]["conditions"] = json!([
                condition("Progressing", "False", reason, "x is missing"),
                condition("Phase", "True", "Ready", "")
            ]);
        });
        facts.held = facts.judged.clone().unwrap().hold;
        assert_eq!(
            last_line(&facts),
            format!("Not ready yet: x is missing ({reason}).")
        );
    }
}
