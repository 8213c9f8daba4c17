//! Compares what a node reports with a new spec.

use crate::{
    api::SriovNetworkNodeStateSpec,
    rules::{
        model::daemon_settings::DaemonSettings,
        node::config_daemon::{NodeEffect, ReportedNode, RolloutView, predict_changes},
    },
};

/// Returns whether a new spec drains or restarts a node, or may do so. `disableDrain` does not
/// matter, because then the change disturbs the pods without a drain.
pub(crate) fn is_drain_needed(
    reported: &ReportedNode,
    stored: &SriovNetworkNodeStateSpec,
    new: &SriovNetworkNodeStateSpec,
    settings: DaemonSettings,
) -> bool {
    let settings = DaemonSettings {
        disables_drain: false,
        ..settings
    };
    let changes = predict_changes(&RolloutView {
        reported,
        before: stored,
        after: new,
        is_spec_changed: true,
        settings_before: settings,
        settings,
    });
    changes
        .iter()
        .any(|change| change.effect >= NodeEffect::Drain)
}
