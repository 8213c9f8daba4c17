//! Compares a plan with those for other results of the same apply. Each comparison costs a plan, so
//! ordinary files cause none.

use serde_json::Value;

use super::{
    nodes::Baseline,
    other_outcome::{self, OtherOutcome},
    report::PlanReport,
};
use crate::cli::snapshot::{
    checker::Checker, cluster_state::ClusterState, operator_webhook::toggle_warning,
};

/// Returns the plan for the applied files, with all that the apply leaves open.
pub(super) fn plan(checker: &Checker, mut before: Baseline) -> PlanReport {
    let state = &checker.state;
    let mut report = PlanReport::new(state, &before);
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
    report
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
