//! Finds the annotations of custom resources that the operator ignores. `kubectl annotate` does not
//! reach the webhook, so nothing has denied them.

use kube::ResourceExt;
use serde_json::{Value, json};

use super::{gather::StatusObjects, report::StatusProblem};
use crate::rules::validate::{
    ResourceKind::{self, NodePolicy, OperatorConfig, PoolConfig},
    annotation_warnings,
    protection_gap::{GapList, ProtectionGap},
    stored_annotation_gaps,
};

/// The number of mistakes that the condition `Degraded` names.
const REPORTED: usize = 3;

struct Mistake {
    kind: ResourceKind,
    name: String,
    gap: ProtectionGap,
    /// True if the operator puts such a mistake into the condition `Degraded`.
    degrades: bool,
}

/// Returns a warning for each mistake that no problem quotes. `is_reported` is true if the
/// condition `Degraded` has the first ones of the config, the pools and the policies.
pub(super) fn warnings(gathered: &StatusObjects, is_reported: bool) -> Vec<StatusProblem> {
    let configs = gathered.config.read().into_iter().flatten();
    let pools = gathered.pools.read().into_iter().flatten();
    let policies = gathered.policies.read().into_iter().flatten();
    let mut found: Vec<_> = configs
        .flat_map(|it| find(OperatorConfig, it, &Value::Null))
        .chain(pools.flat_map(|it| find(PoolConfig, it, &json!(it.spec))))
        .chain(policies.flat_map(|it| find(NodePolicy, it, &Value::Null)))
        .collect();
    if is_reported && found.iter().filter(|it| it.degrades).count() <= REPORTED {
        found.retain(|it| !it.degrades);
    }
    let mut gaps = GapList::default();
    for it in found {
        gaps.add(it.kind.as_str(), &it.name, it.gap);
    }
    for (kind, networks) in &gathered.networks {
        for network in networks.read().into_iter().flatten() {
            for gap in &network.annotation_gaps {
                gaps.add(kind.as_str(), &network.key(), gap.clone());
            }
        }
    }
    gaps.into_named()
        .map(|ProtectionGap { what, remedy, .. }| StatusProblem { what, remedy })
        .collect()
}

fn find(kind: ResourceKind, object: &impl ResourceExt, spec: &Value) -> Vec<Mistake> {
    let (name, annotations) = (object.name_any(), json!(object.annotations()));
    let of_operator = annotation_warnings(kind, &name, &annotations, spec);
    let gaps = stored_annotation_gaps(kind, &annotations, spec).into_iter();
    gaps.map(|gap| Mistake {
        kind,
        name: name.clone(),
        degrades: of_operator.iter().any(|it| it.contains(&gap.what)),
        gap,
    })
    .collect()
}
