//! Replays the recordings of a real node in `tests/data/recordings`, for the tests of the
//! conditions and of the commands.

mod replay;

use std::{fs, ops::Range, path::Path};

use serde_json::Value;

pub(crate) use self::replay::{Moment, NODE};
use crate::rules::rollout::{
    progress::judge::{NodeVerdict, phase_of_report},
    terms::{DaemonReport, DrainPhase, NodePhase},
};

/// Returns the verdict about a node whose history adds nothing to its report.
pub(crate) fn verdict(report: &DaemonReport, drain: DrainPhase) -> NodeVerdict {
    let phase = match report.error() {
        Some(_) => NodePhase::Failing,
        None => phase_of_report(report, drain),
    };
    NodeVerdict::of_report(phase, None, report.clone(), drain)
}

/// The faults of the broken recordings. Each has the seconds during which a report may have a
/// problem. Then follow the seconds during which it must name a cause. In all other recordings and
/// seconds, nothing is wrong.
const FAULTS: [Fault; 8] = [
    ("02", 10.9..44.4, &[(10.9..44.4, "enp1s0 has no link")]),
    ("07", 54.8..76.0, &[(54.8..76.0, "NotReady")]),
    ("10", 3.6..665.6, &[(120.0..665.6, "mtu: 1500 -> 9500")]),
    ("12", 0.0..30.0, &[(0.0..30.0, "has 0 of")]),
    (
        "13",
        44.5..178.4,
        &[(44.5..85.5, "NotReady"), (141.8..178.4, "has 0 of")],
    ),
    ("14", 304.9..429.6, &[(304.9..429.6, "intel_iommu=on")]),
    ("17", 53.5..69.3, &[(53.5..69.3, "NotReady")]),
    // The policy `both` loses its VFs to another one.
    ("21", 0.0..f64::INFINITY, &[]),
];

type Fault = (
    &'static str,
    Range<f64>,
    &'static [(Range<f64>, &'static str)],
);

/// A recording, with the conditions that the operator computes at each moment.
pub(crate) struct Recording {
    pub(crate) name: String,
    pub(crate) moments: Vec<Moment>,
    file: Value,
}

impl Recording {
    pub(crate) fn all() -> Vec<Self> {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/recordings");
        let mut paths: Vec<_> = fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.extension().is_some_and(|it| it == "json"))
            .collect();
        paths.sort();
        assert_eq!(paths.len(), 25);
        paths
            .iter()
            .map(|path| {
                let file = serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap();
                Self {
                    name: path.file_stem().unwrap().to_string_lossy().into_owned(),
                    moments: replay::moments(&file),
                    file,
                }
            })
            .collect()
    }

    fn fault(&self) -> Option<Fault> {
        FAULTS
            .into_iter()
            .find(|(number, ..)| self.name.starts_with(number))
    }

    fn is_healthy(&self, moment: &Moment) -> bool {
        self.fault()
            .is_none_or(|(_, seconds, _)| !seconds.contains(&moment.seconds))
    }

    fn cause(&self, moment: &Moment) -> Option<&'static str> {
        self.fault()?
            .2
            .iter()
            .find(|(seconds, _)| seconds.contains(&moment.seconds))
            .map(|(_, cause)| *cause)
    }

    /// Asserts that a command finds no problem in a healthy moment, and that it names the cause of
    /// a broken one.
    pub(crate) fn check(&self, mut find_problems: impl FnMut(&Moment) -> Vec<String>) {
        for moment in &self.moments {
            let problems = find_problems(moment);
            let name = &self.name;
            let seconds = moment.seconds;
            if self.is_healthy(moment) {
                assert_eq!(problems, [""; 0], "{name} after {seconds} s");
            } else if let Some(cause) = self.cause(moment) {
                let is_named = problems.iter().any(|problem| problem.contains(cause));
                assert!(
                    is_named,
                    "{name} after {seconds} s: {cause} is not in {problems:#?}"
                );
            }
        }
    }
}

fn condition<'a>(object: &'a Value, type_: &str) -> &'a Value {
    object["status"]["conditions"]
        .as_array()
        .unwrap()
        .iter()
        .find(|condition| condition["type"] == type_)
        .unwrap()
}

#[test]
#[ignore = "slow: make test-all"]
fn a_policy_is_ready_only_while_pods_can_get_its_vfs() {
    for recording in Recording::all() {
        for moment in &recording.moments {
            for policy in moment
                .policies
                .iter()
                .filter(|policy| condition(policy, "Ready")["status"] == "True")
            {
                let place = format!("{} after {} s: {policy}", recording.name, moment.seconds);
                let resource = format!(
                    "openshift.io/{}",
                    policy["spec"]["resourceName"].as_str().unwrap()
                );
                let offered = moment.node["status"]["allocatable"][resource].as_str();
                assert!(offered.is_some_and(|count| count != "0"), "{place}");
                assert_eq!(
                    condition(&moment.node, "Ready")["status"],
                    "True",
                    "{place}"
                );
                assert!(moment.is_applied, "{place}");
            }
        }
        let last = recording.moments.last().unwrap();
        for object in last.policies.iter().chain([&last.state]) {
            let is_overridden =
                recording.name.starts_with("21") && object["metadata"]["name"] == "both";
            assert_eq!(
                condition(object, "Ready")["status"] == "True",
                !is_overridden,
                "{}: {object}",
                recording.name
            );
        }
        let recorded = &recording.file["after"]["nodeState"]["spec"];
        let spec_hash = |spec: &Value| {
            crate::rules::node_state::hash_spec(&serde_json::from_value(spec.clone()).unwrap())
        };
        assert_eq!(
            spec_hash(&last.state["spec"]),
            spec_hash(recorded),
            "{}",
            recording.name
        );
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn the_conditions_name_each_fault_and_no_other() {
    for recording in Recording::all() {
        for moment in &recording.moments {
            let place = format!("{} after {} s", recording.name, moment.seconds);
            let must_fail = ["10", "14"]
                .iter()
                .any(|number| recording.name.starts_with(number));
            let is_link = recording.name.starts_with("02");
            let cause = recording.cause(moment);
            for object in moment.policies.iter().chain([&moment.state]) {
                let degraded = condition(object, "Degraded");
                if recording.is_healthy(moment) || !must_fail {
                    assert_eq!(degraded["status"], "False", "{place}: {degraded}");
                } else if let Some(cause) = cause {
                    assert!(
                        degraded["message"].as_str().unwrap().contains(cause),
                        "{place}: {degraded}"
                    );
                }
            }
            let Some(cause) = cause else {
                continue;
            };
            // A link is not a part of `Ready`, because the VFs of one PF still reach each other.
            let objects = if is_link {
                std::slice::from_ref(&moment.state)
            } else {
                &moment.policies
            };
            for ready in objects.iter().map(|object| condition(object, "Ready")) {
                assert!(
                    ready["message"].as_str().unwrap().contains(cause),
                    "{place}: {ready}"
                );
                assert_eq!(ready["status"] == "True", is_link, "{place}: {ready}");
            }
        }
    }
}
