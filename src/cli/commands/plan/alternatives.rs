//! Compares a plan with those for other results of the same apply. Each comparison costs a plan, so
//! ordinary files cause none.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    nodes::Baseline,
    other_outcome::{self, OtherOutcome},
    report::PlanReport,
    screen::{counts_text, resource_text},
};
use crate::{
    base::text::ShortList,
    cli::preview::{
        api_server::{
            Checker,
            kept_fields::{self, KeptField},
            operator_webhook::toggle_warning,
        },
        state::ClusterState,
    },
};

/// The most groups of kept fields whose effects are told apart.
const MAX_GROUPS: usize = 8;

/// Returns the plan for the applied files, with all that the apply leaves open.
pub(super) fn plan(checker: &Checker, mut before: Baseline) -> PlanReport {
    let state = &checker.state;
    let mut report = PlanReport::new(state, &before);
    let kept = describe_kept_fields(checker, &before, &report);
    if let Some(warning) = toggle_warning(&checker.after_toggle) {
        let other = plan_with(state, &checker.after_toggle, &before);
        if !is_same(&report, &other) {
            let changes = other.nodes.into_iter().map(|it| (it.name, it.changes));
            before.other_outcome = Some(OtherOutcome(changes.collect()));
            report = PlanReport::new(state, &before);
            other_outcome::merge_rows(
                &mut report.shrinking_resources,
                &other.shrinking_resources,
                |resource, condition| {
                    if std::mem::take(&mut resource.is_certain) {
                        resource.condition = condition;
                    }
                },
            );
            other_outcome::merge_rows(
                &mut report.warnings,
                &other.warnings,
                |warning, condition| {
                    *warning = format!("{condition}, {warning}");
                },
            );
            report.warnings.insert(0, warning);
        }
    }
    report.warnings.extend(kept);
    report
}

/// Returns a warning about the kept fields whose removal would change the plan.
fn describe_kept_fields(
    checker: &Checker,
    before: &Baseline,
    report: &PlanReport,
) -> Option<String> {
    let groups = group(&checker.kept_fields);
    if groups.is_empty() {
        return None;
    }
    let state = &checker.state;
    let without =
        |fields: &[&KeptField]| plan_with(state, &kept_fields::remove(state, fields), before);
    let without_all = without(&groups.concat());
    if is_same(report, &without_all) {
        return None;
    }
    // A field can matter only together with others, such as a pause that holds their removal.
    let matters = |index: &usize| {
        let mut others = groups.clone();
        let own = others.remove(*index);
        !is_same(report, &without(&own)) || !is_same(&without_all, &without(&others.concat()))
    };
    let mut named = ShortList::new(MAX_GROUPS);
    if (2..=MAX_GROUPS).contains(&groups.len()) {
        named.extend(
            (0..groups.len())
                .filter(matters)
                .flat_map(|index| &groups[index]),
        );
    }
    if named.is_empty() {
        named.extend(groups.concat());
    }
    let resources = |plan: &PlanReport| -> Vec<String> {
        let shrinking = plan.shrinking_resources.iter();
        shrinking.map(|it| resource_text(it, false)).collect()
    };
    let shown = resources(report);
    let mut changes = vec![describe_difference(report, &without_all)];
    changes.extend(
        resources(&without_all)
            .into_iter()
            .filter(|it| !shown.contains(it)),
    );
    Some(format!(
        "the plan keeps what the files lack: {}. If your tool removes that, as Helm, Flux and \
         kubectl replace can, the plan changes: {}",
        named.join(", "),
        changes.join("; ")
    ))
}

/// Returns each field alone. Many fields are grouped by their paths.
fn group(fields: &[KeptField]) -> Vec<Vec<&KeptField>> {
    if fields.len() <= MAX_GROUPS {
        return fields.iter().map(|it| vec![it]).collect();
    }
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for field in fields {
        groups.entry(&field.path).or_default().push(field);
    }
    groups.into_values().collect()
}

fn describe_difference(report: &PlanReport, other: &PlanReport) -> String {
    let counts = counts_text(&other.summary);
    let paces = |plan: &PlanReport| plan.drains.iter().map(|it| it.at_once).collect::<Vec<_>>();
    if counts != counts_text(&report.summary) {
        counts
    } else if other.held != report.held {
        let waiting: usize = other.held.iter().map(|it| it.nodes.len()).sum();
        format!("{counts}, {waiting} wait")
    } else if paces(other) == paces(report) {
        "the nodes get other settings".to_owned()
    } else {
        "another number of nodes drains at once".to_owned()
    }
}

/// Returns the plan for a cluster that stores these objects instead.
fn plan_with(state: &ClusterState, objects: &[Value], before: &Baseline) -> PlanReport {
    let mut state = state.clone();
    for object in objects {
        state.insert(object);
    }
    PlanReport::new(&state, before)
}

fn is_same(a: &PlanReport, b: &PlanReport) -> bool {
    serde_json::to_vec(a).ok() == serde_json::to_vec(b).ok()
}
