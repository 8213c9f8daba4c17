//! Finds the annotations of custom resources that the operator ignores. `kubectl annotate` does not
//! reach the webhook, so nothing has denied them.

use kube::ResourceExt;
use serde_json::{Value, json};

use super::{gather::StatusObjects, report::StatusProblem};
use crate::rules::validate::{
    ResourceKind::{self, NodePolicy, OperatorConfig, PoolConfig},
    protection_gap::{GapList, ProtectionGap},
    stored_annotation_gaps,
};

/// Returns a warning for each mistake that no problem quotes. The condition `Degraded` names some
/// of them, but only the first few, and only while the operator runs.
pub(super) fn warnings(gathered: &StatusObjects, problems: &[StatusProblem]) -> Vec<StatusProblem> {
    let mut gaps = GapList::default();
    let mut add = |kind: &'static str, name: &str, found: Vec<ProtectionGap>| {
        for gap in found {
            let quote = format!(" {name}: {}", gap.what);
            if !problems.iter().any(|it| it.what.contains(&quote)) {
                gaps.add(kind, name, gap);
            }
        }
    };
    for config in gathered.config.read().into_iter().flatten() {
        let found = find(OperatorConfig, config, &Value::Null);
        add(OperatorConfig.as_str(), &config.name_any(), found);
    }
    for pool in gathered.pools.read().into_iter().flatten() {
        let found = find(PoolConfig, pool, &json!(pool.spec));
        add(PoolConfig.as_str(), &pool.name_any(), found);
    }
    for policy in gathered.policies.read().into_iter().flatten() {
        let found = find(NodePolicy, policy, &Value::Null);
        add(NodePolicy.as_str(), &policy.name_any(), found);
    }
    for (kind, networks) in &gathered.networks {
        for network in networks.read().into_iter().flatten() {
            add(
                kind.as_str(),
                &network.key(),
                network.annotation_gaps.clone(),
            );
        }
    }
    gaps.into_named()
        .map(|ProtectionGap { what, remedy, .. }| StatusProblem { what, remedy })
        .collect()
}

fn find(kind: ResourceKind, object: &impl ResourceExt, spec: &Value) -> Vec<ProtectionGap> {
    stored_annotation_gaps(kind, &json!(object.annotations()), spec)
}
