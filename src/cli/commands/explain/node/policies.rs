//! Names the policy that provides the virtual functions of a NIC, and the policies without an
//! effect.

use serde_json::json;

use super::facts::NodeFacts;
use crate::{
    api::{
        SriovNetworkNodePolicy, SriovNetworkNodeState, condition::READY,
        node_policy::DEFAULT_POLICY_NAME, node_state::VfGroup,
    },
    base::{text::ShortList, time::span},
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::{judged_node::NodeWithVerdict, unused_nics},
    },
    rules::{
        model::{ParsedPolicy, nic_selector::Nic, nics::USABLE_NICS, supported_nics::CONFIG_MAP},
        node::config_daemon::failures::SETTLING,
        node_state::{misfit::yielding_conflict, waiting_nics},
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let (Some(_), Some(policies), Some(state)) =
        (facts.node(), facts.policies.read(), facts.state())
    else {
        return Vec::new();
    };
    let mut explanations = Vec::new();
    let mut selecting = Vec::new();
    for policy in policies {
        let name = policy.metadata.name.as_deref().unwrap_or_default();
        match ParsedPolicy::new(policy) {
            Ok(parsed) if is_selected(facts, &parsed) => {
                explanations.extend(explain_unreconciled(facts, policy));
                selecting.push(parsed);
            }
            Ok(_) => {}
            Err(error) => explanations.push(Explanation::problem(
                &format!("The policy {name} is invalid, so it is not applied."),
                vec![Evidence::new(
                    &format!("SriovNetworkNodePolicy {name}"),
                    "spec",
                    error,
                )],
                facts.kubectl(&format!("edit sriovnetworknodepolicy {name}")),
            )),
        }
    }
    // The strongest policy comes first.
    selecting.sort_by(|a, b| b.compare_strength(a));
    if selecting.is_empty() {
        let labels = facts.labels().map(|labels| json!(labels).to_string());
        explanations.push(Explanation::information(
            "No policy selects the node.",
            vec![Evidence::new(
                &facts.node_name(),
                "metadata.labels",
                labels.unwrap_or_default(),
            )],
            facts.kubectl("get sriovnetworknodepolicies -o yaml"),
        ));
    }
    let reported = facts
        .judged()
        .map(|node| (node.state.nics.to_vec(), node.state.ignored_nics));
    let (nics, ignored) = reported.unwrap_or_default();
    if ignored > 0 {
        explanations.push(explain_ignored(facts, ignored));
    }
    for nic in &nics {
        let matching: Vec<&ParsedPolicy> = selecting
            .iter()
            .filter(|policy| policy.nics().is_match(nic))
            .collect();
        if !matching.is_empty() {
            explanations.extend(explain_nic(facts, state, nic, &matching));
        }
    }
    selecting.retain(|policy| {
        let renamed =
            explain_renamed(facts, policy, &nics).or_else(|| explain_other_slot(facts, policy));
        let is_unexplained = renamed.is_none();
        explanations.extend(renamed);
        is_unexplained
    });
    // A config daemon that starts reports no NICs.
    if !nics.is_empty() || facts.judged().is_some_and(NodeWithVerdict::is_settled) {
        let unmatched = selecting
            .iter()
            .filter(|policy| !nics.iter().any(|nic| policy.nics().is_match(nic)));
        explanations.extend(unmatched.map(|policy| explain_unmatched(facts, policy, &nics)));
    }
    explanations
}

/// Returns true if the node has an unused NIC, and a policy selects the node, but none of its NICs.
pub(super) fn can_overlook_nic(facts: &NodeFacts) -> bool {
    let Some(NodeWithVerdict { state, .. }) = facts.judged() else {
        return false;
    };
    let policies = facts.policies.read().into_iter().flatten();
    let mut policies = policies.filter_map(|it| ParsedPolicy::new(it).ok());
    let nics = || state.nics.iter();
    nics().any(|nic| !state.written.nics.contains(nic))
        && policies.any(|it| is_selected(facts, &it) && !nics().any(|nic| it.nics().is_match(nic)))
}

/// Returns true if the node has an unused NIC that can replace one which a policy has lost.
pub(super) fn has_successor(facts: &NodeFacts) -> bool {
    let policies = facts.policies.read().into_iter().flatten();
    let mut policies = policies.filter_map(|it| ParsedPolicy::new(it).ok());
    policies.any(|it| is_selected(facts, &it) && explain_other_slot(facts, &it).is_some())
}

fn is_selected(facts: &NodeFacts, policy: &ParsedPolicy) -> bool {
    let labels = facts.labels();
    let has =
        |key: &String, value: &String| labels.and_then(|labels| labels.get(key)) == Some(value);
    let mut selector = policy.node_selector().iter();
    policy.name() != DEFAULT_POLICY_NAME
        && policy.vf_count() > 0
        && selector.all(|(key, value)| has(key, value))
}

/// Explains that the node state says nothing about the latest change of a policy.
fn explain_unreconciled(facts: &NodeFacts, policy: &SriovNetworkNodePolicy) -> Option<Explanation> {
    let name = policy.metadata.name.as_deref()?;
    let generation = policy.metadata.generation?;
    let observed = policy.condition(READY)?.observed_generation?;
    if observed >= generation {
        return None;
    }
    let answer = Explanation::information(
        &format!("The operator has not reconciled the latest change of the policy {name} yet."),
        vec![Evidence::new(
            &format!("SriovNetworkNodePolicy {name}"),
            "metadata.generation",
            format!("{generation}, but the conditions are about {observed}"),
        )],
        facts.kubectl(&format!("get sriovnetworknodepolicy {name} -o yaml")),
    );
    Some(answer.with_wait(&format!(
        "the node waits for the change of the policy {name}"
    )))
}

fn explain_ignored(facts: &NodeFacts, ignored: usize) -> Explanation {
    Explanation::problem(
        &format!("The operator ignores NICs of the node, because {USABLE_NICS}."),
        vec![Evidence::new(
            &facts.state_name(),
            "status.interfaces",
            format_args!("{ignored} ignored"),
        )],
        facts.show_state(),
    )
}

/// Explains why a matching policy has no virtual functions of the NIC. The strongest policy comes
/// first.
fn explain_nic(
    facts: &NodeFacts,
    state: &SriovNetworkNodeState,
    nic: &Nic,
    matching: &[&ParsedPolicy],
) -> Option<Explanation> {
    let wanted = state
        .spec
        .interfaces
        .iter()
        .flatten()
        .find(|wanted| *wanted.pci_address == *nic.pci_address);
    let groups: Vec<&VfGroup> = wanted
        .into_iter()
        .flat_map(|wanted| wanted.vf_groups.iter().flatten())
        .collect();
    let label = nic.label();
    let field = format!("spec.interfaces[{label}].vfGroups");
    let shown: Vec<String> = groups.iter().map(|group| describe(group)).collect();
    let shown = if shown.is_empty() {
        "missing".to_owned()
    } else {
        shown.join(", ")
    };
    let mut evidence = vec![Evidence::new(&facts.state_name(), &field, shown)];
    let (winners, losers): (Vec<&ParsedPolicy>, Vec<&ParsedPolicy>) =
        matching.iter().copied().partition(|policy| {
            groups
                .iter()
                .any(|group| group.policy_name.as_deref() == Some(policy.name()))
        });
    for policy in matching {
        let object = format!("SriovNetworkNodePolicy {}", policy.name());
        evidence.push(Evidence::new(&object, "spec.priority", policy.priority()));
    }
    let show = |name: &str| facts.kubectl(&format!("get sriovnetworknodepolicy {name} -o yaml"));
    let next = |policy: &ParsedPolicy| show(policy.name());
    if let Some(waiting) = waiting_nics(std::slice::from_ref(nic), matching).first() {
        let policy = &waiting.policy;
        let existing = waiting.existing;
        let needed = waiting.needed;
        let field = format!("status.interfaces[{label}].numVfs");
        evidence.push(Evidence::new(&facts.state_name(), &field, existing));
        return Some(Explanation::problem(
            &format!(
                "{label} is externally managed, and has {existing} of the {needed} virtual \
                 functions that the policy {policy} needs. \
                 Create them on the node. The operator uses them as soon as they exist."
            ),
            evidence,
            show(policy),
        ));
    }
    for (loser, winner) in losers
        .iter()
        .flat_map(|loser| winners.iter().map(move |it| (loser, it)))
    {
        if let Some(conflict) = yielding_conflict(loser, winner, std::slice::from_ref(nic)) {
            let text = format!(
                "The policy {} waited for the node, and is not applied because it conflicts with \
                 another one: {conflict}",
                loser.name()
            );
            return Some(Explanation::problem(&text, evidence, next(loser)));
        }
    }
    Some(match (&winners[..], &losers[..]) {
        ([], all) if is_change_pending(facts) => Explanation::information(
            &format!(
                "The operator has not applied the {} to {label} yet.",
                names(all)
            ),
            evidence,
            "kubectl sriov plan".to_owned(),
        )
        .with_wait(&format!("the node waits for the {}", names(all))),
        ([], all) => Explanation::problem(
            &format!(
                "The operator has not applied the {} to {label}.",
                names(all)
            ),
            evidence,
            facts.operator_log(),
        ),
        (_, []) => return None,
        (_, [first, ..]) => Explanation::information(
            &format!(
                "The virtual functions of {label} come from the {}, and none from the {}. If \
                 policies overlap, the lowest priority number wins, \
                 and the last name if the numbers are equal.",
                names(&winners),
                names(&losers)
            ),
            evidence,
            next(first),
        ),
    })
}

/// Names policies, such as `policies a, b`.
fn names(policies: &[&ParsedPolicy]) -> String {
    let names: Vec<&str> = policies.iter().map(|policy| policy.name()).collect();
    let noun = if names.len() == 1 {
        "policy"
    } else {
        "policies"
    };
    format!("{noun} {}", names.join(", "))
}

/// Returns true if the node is held, or if the operator has had no time for the last change.
fn is_change_pending(facts: &NodeFacts) -> bool {
    let changed = facts
        .judged()
        .and_then(|node| node.state.changed_at)
        .max(facts.policies_changed_at());
    facts.held.is_some() || changed.is_some_and(|changed| span(changed, facts.now) < SETTLING)
}

/// Explains that a policy selects a NIC only by a name that the NIC has lost.
fn explain_renamed(facts: &NodeFacts, policy: &ParsedPolicy, nics: &[Nic]) -> Option<Explanation> {
    let is_lost = |(old, new): &(&str, &str)| {
        nics.iter().filter(|nic| *nic.name == **new).any(|nic| {
            let before = Nic {
                name: (*old).into(),
                ..nic.clone()
            };
            policy.nics().is_match(&before) && !policy.nics().is_match(nic)
        })
    };
    let (old, new) = facts
        .judged()?
        .state
        .renamed_nics()
        .into_iter()
        .find(is_lost)?;
    let name = policy.name();
    Some(Explanation::problem(
        &format!("The NIC {old} is now {new}. Add that name to pfNames of the policy {name}."),
        vec![Evidence::new(&facts.state_name(), "status.interfaces", new)],
        facts.kubectl(&format!("edit sriovnetworknodepolicy {name}")),
    ))
}

/// Explains that a policy has lost a NIC, and overlooks a card that can be the same one.
fn explain_other_slot(facts: &NodeFacts, policy: &ParsedPolicy) -> Option<Explanation> {
    let (missing, unused) = unused_nics::find_successors(policy, &facts.judged()?.state)?;
    let names = unused
        .iter()
        .map(|it| it.label())
        .collect::<ShortList>()
        .join(" or ");
    Some(Explanation::problem(
        &format!(
            "The NIC {missing} is missing, and no policy uses {names}. If the card is in another \
             slot now, {}: {names}.",
            unused_nics::advice(policy)
        ),
        vec![Evidence::new(
            &facts.state_name(),
            "status.interfaces",
            &names,
        )],
        facts.kubectl(&format!("edit sriovnetworknodepolicy {}", policy.name())),
    ))
}

fn explain_unmatched(facts: &NodeFacts, policy: &ParsedPolicy, nics: &[Nic]) -> Explanation {
    let name = policy.name();
    let selector = json!(policy.spec().nic_selector).to_string();
    let nics: Vec<&str> = nics.iter().map(Nic::label).collect();
    let nics = if nics.is_empty() {
        "none".to_owned()
    } else {
        nics.join(", ")
    };
    let evidence = vec![
        Evidence::new(
            &format!("SriovNetworkNodePolicy {name}"),
            "spec.nicSelector",
            selector,
        ),
        Evidence::new(&facts.state_name(), "status.interfaces", nics),
    ];
    if let Some(NodeWithVerdict { state, .. }) = facts.judged()
        && let unused @ [_, ..] = &facts.used_models.find_unused(policy, state)[..]
    {
        let unused: ShortList = unused.iter().map(|it| it.label()).collect();
        let text = format!(
            "The policy {name} selects none of the NICs of the node, although it uses the model of \
             {} on other nodes. To give the node these VFs, {}.",
            unused.join(", "),
            unused_nics::advice(policy)
        );
        let next = facts.kubectl(&format!("edit sriovnetworknodepolicy {name}"));
        // A node with the VFs of other policies can lack these on purpose.
        return Explanation::new(!state.written.configures, &text, evidence, next);
    }
    Explanation::information(
        &format!(
            "The policy {name} selects the node, but none of its NICs. The config daemon reports \
             only the NICs whose ids are in the \
             ConfigMap {CONFIG_MAP}."
        ),
        evidence,
        facts.kubectl(&format!("get configmap {CONFIG_MAP} -o yaml")),
    )
}

/// Describes a group, such as `0-3 (policy a)`.
fn describe(group: &VfGroup) -> String {
    let range = group.vf_range.as_deref().unwrap_or_default();
    let policy = group.policy_name.as_deref().unwrap_or_default();
    format!("{range} (policy {policy})")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cli::{
            commands::explain::node::tests::{change_state, facts, policy, problem},
            input::cluster::Readable,
        },
        testing::object,
    };

    #[test]
    fn an_ignored_nic_is_a_problem() {
        let mut facts = facts();
        change_state(&mut facts, |state| {
            state["status"]["interfaces"][0]["name"] = json!("a\"b");
        });
        problem(&explain(&facts), &["ignores NICs", "1 ignored"]);
    }

    #[test]
    fn the_policy_that_wins_and_those_that_lose_are_named() {
        let mut facts = facts();
        let nic = json!({"pfNames": ["ens1f0"]});
        facts.policies = Readable::Read(vec![
            object(policy("fast", 10, &nic)),
            object(policy("slow", 99, &nic)),
            object(policy("other", 10, &json!({"vendor": "15b3"}))),
        ]);
        let answers = explain(&facts);
        assert!(
            answers.iter().all(|answer| !answer.is_problem),
            "{answers:?}"
        );
        let texts: Vec<&str> = answers.iter().map(|answer| &*answer.text).collect();
        let expected = [
            "The virtual functions of ens1f0 come from the policy fast, and none from the policy slow.",
            "The policy other selects the node, but none of its NICs.",
        ];
        assert_eq!(texts.len(), 2, "{texts:?}");
        for (text, expected) in texts.iter().zip(expected) {
            assert!(text.starts_with(expected), "{text}");
        }
        assert!(
            answers[0]
                .next
                .ends_with("get sriovnetworknodepolicy slow -o yaml")
        );
    }

    #[test]
    fn a_policy_that_gives_way_is_a_problem() {
        let mut facts = facts();
        let nic = json!({"pfNames": ["ens1f0"]});
        let mut early = policy("early", 1, &nic);
        early["metadata"]["annotations"] =
            json!({"sriovnetwork.openshift.io/wait-for-nodes": "true"});
        facts.policies = Readable::Read(vec![object(policy("fast", 10, &nic)), object(early)]);
        problem(
            &explain(&facts),
            &["early waited for the node", "uses VFs 0-3"],
        );
    }

    #[test]
    fn a_node_without_supported_nics_is_explained() {
        let mut facts = facts();
        change_state(&mut facts, |state| {
            state["spec"] = json!({});
            state["status"]["interfaces"] = json!([]);
        });
        let answers = explain(&facts);
        let next = "kubectl -n sriov get configmap supported-nic-ids -o yaml";
        assert_eq!(answers[0].next, next, "{answers:?}");
    }

    #[test]
    fn policies_without_effect_are_problems() {
        let mut facts = facts();
        change_state(&mut facts, |state| state["spec"] = json!({}));
        problem(&explain(&facts), &["has not applied", "fast"]);
        let invalid = json!({"pfNames": ["ens1f0#"]});
        facts.policies = Readable::Read(vec![object(policy("bad", 10, &invalid))]);
        problem(&explain(&facts), &["bad is invalid", "pfNames[0]"]);
    }

    #[test]
    fn an_externally_managed_nic_without_virtual_functions_is_a_problem() {
        let mut facts = facts();
        let mut external = policy("fast", 10, &json!({"pfNames": ["ens1f0"]}));
        external["spec"]["externallyManaged"] = json!(true);
        facts.policies = Readable::Read(vec![object(external)]);
        change_state(&mut facts, |state| {
            state["spec"]["interfaces"] = json!([]);
            state["status"]["interfaces"][0]["numVfs"] = json!(0);
        });
        let said = [
            "ens1f0 is externally managed, and has 0 of the 4 virtual functions",
            "status.interfaces[ens1f0].numVfs",
        ];
        problem(&explain(&facts), &said);
    }

    #[test]
    fn an_unused_nic_of_the_model_of_the_policy_is_named() {
        let mut facts = facts();
        facts
            .used_models
            .add(&facts.state().unwrap().clone().into());
        assert!(!can_overlook_nic(&facts));
        change_state(&mut facts, |state| {
            state["spec"] = json!({});
            state["status"]["interfaces"][0]["name"] = "ens4f0".into();
        });
        assert!(can_overlook_nic(&facts));
        problem(
            &explain(&facts),
            &["the model of ens4f0", "pfNames of the policy fast"],
        );
    }
}
