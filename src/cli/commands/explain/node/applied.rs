//! Checks that the NICs have the wanted settings after the config daemon has reported success.

use super::{
    facts::{NodeFacts, name_of},
    policies,
};
use crate::{cli::commands::explain::explanation::Explanation, rules::render::CONFIG_DAEMON};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    // The missing NIC has its own answer if the node has a successor for it.
    let settled = facts
        .judged()
        .filter(|node| node.is_settled() && !policies::has_successor(facts));
    let Some((node, difference)) = settled.zip(facts.difference()) else {
        return Vec::new();
    };
    let next = match facts.pod(CONFIG_DAEMON) {
        Some(pod) => facts.kubectl(&format!("delete pod {}", name_of(pod))),
        None => facts.kubectl("get pods -o wide"),
    };
    vec![Explanation::new(
        node.verdict.phase.is_failure(),
        "The config daemon reports success, but the NICs have other settings. Restart the config \
         daemon, so that it compares them again.",
        vec![difference],
        next,
    )]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::commands::explain::node::tests::{change_state, facts, problem};

    #[test]
    fn success_with_other_settings_is_a_problem() {
        for (field, wanted, actual, said) in [
            ("numVfs", json!(4), json!(2), "2 -> 4"),
            ("mtu", json!(9000), json!(1500), "1500 -> 9000"),
            (
                "eSwitchMode",
                json!("switchdev"),
                json!(null),
                "legacy -> switchdev",
            ),
            ("linkType", json!("IB"), json!("ETH"), "ETH -> IB"),
        ] {
            let mut facts = facts();
            assert_eq!(explain(&facts), []);
            change_state(&mut facts, |state| {
                state["spec"]["interfaces"][0][field] = wanted.clone();
                state["status"]["interfaces"][0][field] = actual.clone();
            });
            let difference = format!("ens1f0 {field}: {said}");
            problem(&explain(&facts), &[&difference, "delete pod daemon-x"]);
            change_state(&mut facts, |state| {
                state["metadata"]["creationTimestamp"] = json!("2027-01-15T07:59:50Z");
            });
            assert_eq!(explain(&facts), [], "the config daemon still compares them");
        }
    }

    #[test]
    fn equal_meanings_are_no_difference() {
        let mut facts = facts();
        change_state(&mut facts, |state| {
            let nic = &mut state["spec"]["interfaces"][0];
            nic["mtu"] = json!(1400);
            nic["linkType"] = json!("eth");
            nic["eSwitchMode"] = json!("legacy");
            nic["externallyManaged"] = json!(true);
            nic["numVfs"] = json!(2);
        });
        assert_eq!(explain(&facts), []);
    }
}
