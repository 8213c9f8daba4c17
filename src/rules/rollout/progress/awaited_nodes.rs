//! The conditions of a policy that may exist before its nodes.
//!
//! Without nodes, the policy waits, which is not a failure. A node that does not fit the policy
//! is a failure, because admission would have denied the policy.

use crate::{
    api::condition_reason::{POLICY_DOES_NOT_FIT, WAITING_FOR_NODES},
    base::text::ShortList,
    rules::{
        model::{Cluster, Node, ParsedPolicy, nic_selector::Nic},
        rollout::conditions::{
            ConditionKind::{Degraded, Progressing, Ready},
            WantedCondition,
        },
    },
};

/// The most NICs in a message.
const MAX_NICS: usize = 8;

/// The effect of missing and unfit nodes on the conditions of a policy.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum AwaitedNodes {
    /// No selected node runs the config daemon. The text is the message.
    Missing(String),
    /// The policy does not fit a node. The text is the message.
    Unfit(String),
    /// A policy without the annotation is not applied to a node. The text is the message.
    Refused(String),
    /// The conditions follow from the nodes. The text is added to the message of `Ready`.
    Note(String),
}

/// The findings about a policy that do not depend on its annotation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PolicyFindings<'a> {
    /// The nodes with the labels of the policy, sorted by name.
    pub(crate) selected: &'a [&'a Node],
    /// The number of these nodes that run the config daemon.
    pub(crate) matched: usize,
    /// The reason why the policy does not work on a node.
    pub(crate) fault: Option<&'a str>,
    /// True if the fault keeps the policy from being applied to that node.
    pub(crate) is_refused: bool,
    /// The reason why the policy lacks its VFs.
    pub(crate) missing_vfs: Option<&'a str>,
}

impl AwaitedNodes {
    /// Returns `None` if no condition changes.
    pub(crate) fn find(
        policy: &ParsedPolicy,
        findings: PolicyFindings<'_>,
        cluster: &Cluster,
    ) -> Option<Self> {
        if !policy.may_wait_for_nodes() {
            if findings.is_refused {
                return findings.fault.map(|fault| Self::Refused(fault.to_owned()));
            }
            let error = policy.annotation_error()?;
            return Some(Self::Note(format!("{error}; the annotation has no effect")));
        }
        if findings.matched == 0 {
            let is_valid = findings.fault.is_none();
            return is_valid.then(|| Self::Missing(describe_wait(findings.selected)));
        }
        if let Some(fault) = findings.fault {
            return Some(Self::Unfit(fault.to_owned()));
        }
        let mut has_nic = false;
        let mut without_nic = ShortList::default().with_noun("node");
        for node in findings.selected {
            let nics = cluster.nics(node.name()).unwrap_or_default();
            if nics.iter().any(|nic| policy.nics().is_match(nic)) {
                has_nic = true;
            } else if !nics.is_empty() || cluster.has_found_no_nic(node.name()) {
                without_nic.add(|| describe_nics(node.name(), nics));
            }
        }
        let without_nic = (!without_nic.is_empty()).then(|| {
            format!(
                "spec.nicSelector selects no NIC of {}",
                without_nic.join("; ")
            )
        });
        // Another program can still create the VFs of an externally managed NIC.
        let is_final = !(has_nic && policy.is_externally_managed());
        match findings.missing_vfs {
            Some(missing) if is_final => {
                let cause = if has_nic { None } else { without_nic };
                Some(Self::Unfit(cause.unwrap_or_else(|| missing.to_owned())))
            }
            _ => without_nic.map(Self::Note),
        }
    }

    /// Changes the conditions that follow from the nodes of the policy.
    pub(crate) fn adjust(&self, conditions: &mut [WantedCondition]) {
        for condition in conditions {
            let kind = condition.kind;
            *condition = match (self, kind) {
                (Self::Missing(text), Ready | Progressing) => {
                    WantedCondition::new(kind, false, WAITING_FOR_NODES, text)
                }
                (Self::Unfit(text), Ready) => {
                    WantedCondition::new(kind, false, POLICY_DOES_NOT_FIT, text)
                }
                // The failure of a node keeps its reason.
                (Self::Unfit(text) | Self::Refused(text), Degraded) if !condition.status => {
                    WantedCondition::new(kind, true, POLICY_DOES_NOT_FIT, text)
                }
                (Self::Note(note), Ready) => WantedCondition {
                    message: format!("{}; {note}", condition.message),
                    ..*condition
                },
                _ => continue,
            };
        }
    }
}

fn describe_wait(selected: &[&Node]) -> String {
    if selected.is_empty() {
        return "the policy waits for nodes with the labels of spec.nodeSelector".to_owned();
    }
    let names: ShortList = selected.iter().map(|node| node.name()).collect();
    format!(
        "the policy waits for nodes that run the config daemon; if it does not start on {}, check \
         spec.configDaemonNodeSelector of the SriovOperatorConfig",
        names.join(", ")
    )
}

fn describe_nics(node: &str, nics: &[Nic]) -> String {
    if nics.is_empty() {
        return format!("node {node}, which reports no supported NIC");
    }
    let mut listed = ShortList::new(MAX_NICS);
    for nic in nics {
        listed.add(|| format!("{} ({} {})", nic.label(), nic.vendor, nic.device_id));
    }
    format!("node {node}, which has {}", listed.join(", "))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        api::annotations::WAIT_FOR_NODES, rules::rollout::conditions::SelectedNodes,
        testing::policy_spec,
    };

    /// Returns the conditions as text. Each node has a name, and the status of its node state if it
    /// has one.
    fn conditions(
        annotation: Option<&str>,
        is_external: bool,
        nodes: &[(&str, Option<Value>)],
        fault: Option<&str>,
        missing_vfs: Option<&str>,
    ) -> Vec<String> {
        let spec = policy_spec("ens1", &json!({"externallyManaged": is_external}));
        let (policy, _) = ParsedPolicy::parse("fast", &serde_json::from_value(spec).unwrap());
        let policy = policy.with_wait_for_nodes(annotation);
        let mut cluster = Cluster::default();
        for (name, status) in nodes {
            cluster.insert_node(name, [], "");
            if let Some(status) = status {
                cluster.insert_state(name, serde_json::from_value(status.clone()).unwrap());
            }
        }
        let selected: Vec<&Node> = nodes
            .iter()
            .map(|(name, _)| cluster.nodes().get(name).unwrap())
            .collect();
        let findings = PolicyFindings {
            selected: &selected,
            matched: cluster.daemon_nodes().count(),
            fault,
            is_refused: false,
            missing_vfs,
        };
        let mut conditions = SelectedNodes::default().conditions(fault.or(missing_vfs));
        if let Some(awaited) = AwaitedNodes::find(&policy, findings, &cluster) {
            awaited.adjust(&mut conditions);
        }
        conditions
            .iter()
            .map(|it| format!("{} {}: {}", it.status, it.reason, it.message))
            .collect()
    }

    const WAITS: Option<&str> = Some("true");
    const NOT_DEGRADED: &str = "false NotDegraded: ";

    fn with_nic<'a>(node: &'a str, nic: &str) -> (&'a str, Option<Value>) {
        let nic = json!({"name": nic, "pciAddress": "0000:18:00.0", "vendor": "8086", "deviceID": "158b"});
        (node, Some(json!({"interfaces": [nic]})))
    }

    #[test]
    fn a_policy_without_nodes_waits_and_is_not_degraded() {
        for (nodes, said) in [
            (vec![], "with the labels of spec.nodeSelector"),
            (vec![("new", None)], "if it does not start on new, check"),
        ] {
            let found = conditions(WAITS, false, &nodes, None, None);
            let waits = "false WaitingForNodes: the policy waits for nodes";
            assert!(
                found[0].starts_with(waits) && found[0].contains(said),
                "{found:?}"
            );
            assert_eq!(found[1..], [&found[0], NOT_DEGRADED]);
        }
    }

    #[test]
    fn only_a_valid_policy_with_the_annotation_waits() {
        let plain = conditions(None, false, &[], None, None);
        assert!(plain[0].starts_with("false NoMatchingNodes"), "{plain:?}");
        assert_eq!(conditions(Some("false"), false, &[], None, None), plain);
        let invalid = conditions(Some("yes"), false, &[], None, None);
        let error = format!("[{WAIT_FOR_NODES}]: Invalid value: \"yes\"");
        assert!(
            invalid[0].starts_with(&plain[0]) && invalid[0].contains(&error),
            "{invalid:?}"
        );
        let found = conditions(WAITS, false, &[], Some("bad name"), None);
        assert_eq!(found[0], "false PolicyNotReady: bad name");
    }

    #[test]
    fn a_node_without_a_report_changes_no_condition() {
        let nodes = [("new", Some(json!({})))];
        let plain = conditions(None, false, &nodes, None, None);
        assert_eq!(conditions(WAITS, false, &nodes, None, None), plain);
    }

    #[test]
    fn a_node_that_does_not_fit_degrades_the_policy() {
        let no_nic = ("a", Some(json!({"syncStatus": "Succeeded"})));
        for (node, (fault, missing_vfs), said) in [
            (with_nic("a", "ens1"), (Some("too many"), None), "too many"),
            (with_nic("a", "ens1"), (None, Some("taken")), "taken"),
            (
                with_nic("a", "eth0"),
                (None, Some("none")),
                "spec.nicSelector selects no NIC of node a, which has eth0 (8086 158b)",
            ),
            (
                no_nic,
                (None, Some("none")),
                "spec.nicSelector selects no NIC of node a, which reports no supported NIC",
            ),
        ] {
            let found = conditions(WAITS, false, &[node], fault, missing_vfs);
            assert_eq!(found[0], format!("false PolicyDoesNotFit: {said}"));
            assert_eq!(found[2], format!("true PolicyDoesNotFit: {said}"));
        }
    }

    #[test]
    fn cases_that_admission_allows_do_not_degrade_the_policy() {
        let nodes = [with_nic("a", "ens1"), with_nic("b", "eth0")];
        let mixed = conditions(WAITS, false, &nodes, None, None);
        assert!(
            mixed[0].ends_with("no NIC of node b, which has eth0 (8086 158b)"),
            "{mixed:?}"
        );
        assert_eq!(mixed[2], NOT_DEGRADED);
        let external = conditions(Some("true"), true, &nodes[..1], None, Some("0 of 4"));
        assert_eq!(external[0], "false PolicyNotReady: 0 of 4");
        assert_eq!(external[2], NOT_DEGRADED);
    }
}
