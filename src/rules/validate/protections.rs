//! Finds the pools, holds and limits that cover no node, or that another setting turns off.
//! Admission, the previews and `status` share these rules.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    annotation_keys::{annotation_gaps, ineffective_labels},
    node_policy::describe_no_node,
    protection_gap::{GapKind, ProtectionGap},
    subject::{ResourceKind, ValidationSubject, describe_other_namespace},
};
use crate::{
    api::{
        DEFAULT_CONFIG_NAME,
        annotations::{CANARY_NODES, DRAIN_TIMEOUT},
    },
    base::{field_error::annotation_path, text::ShortList},
    rules::model::{
        ClusterView, drainer::Drainer, max_unavailable::FIELD as MAX_UNAVAILABLE, pool::Pool,
        rollout_settings::RolloutSettings,
    },
};

const USE_CANARIES: &str = "use canaries to test a change on a few nodes first";

/// The cluster in which protections are checked.
#[derive(Clone, Copy)]
pub(crate) struct Protections<'a> {
    view: ClusterView<'a>,
    has_nodes: bool,
}

impl<'a> Protections<'a> {
    pub(crate) fn new(view: ClusterView<'a>) -> Self {
        Self {
            view,
            has_nodes: !view.cluster.nodes().is_empty(),
        }
    }

    /// Ignores the nodes of the cluster, because they are placeholders.
    pub(crate) fn without_nodes(view: ClusterView<'a>) -> Self {
        Self {
            view,
            has_nodes: false,
        }
    }

    /// Returns all gaps of a stored object. `namespace` is that of the operator.
    pub(crate) fn of_stored(
        self,
        kind: ResourceKind,
        object: &Value,
        namespace: &str,
    ) -> Vec<ProtectionGap> {
        let subject = ValidationSubject::new(kind, object, None);
        let annotations = subject.annotations;
        let is_read = subject.namespace == namespace;
        let mut gaps = match kind {
            ResourceKind::PoolConfig if !is_read => return vec![misplaced_object(kind, namespace)],
            ResourceKind::PoolConfig => match self.view.cluster.pool(subject.name) {
                Some(pool) => self.of_pool(pool, annotations),
                None => Vec::new(),
            },
            ResourceKind::OperatorConfig if is_read && subject.name == DEFAULT_CONFIG_NAME => {
                self.of_config(annotations, subject.spec["disableDrain"] == true)
            }
            ResourceKind::OperatorConfig => {
                return Vec::from_iter(
                    holds_of(annotations)
                        .can_hold()
                        .then(|| ignored_config(namespace)),
                );
            }
            ResourceKind::NodePolicy => Vec::new(),
            _ => return Vec::new(),
        };
        gaps.extend(annotation_gaps(kind, annotations, subject.spec));
        gaps.extend(ineffective_labels(
            kind,
            &object["metadata"]["labels"],
            annotations,
        ));
        gaps
    }

    /// Returns the gaps of a pool with these annotations.
    pub(super) fn of_pool(self, pool: &Pool, annotations: &Value) -> Vec<ProtectionGap> {
        let cluster = self.view.cluster;
        let size = self.has_states().then(|| cluster.members_of(pool).len());
        let mut gaps = Vec::from_iter(self.empty_pool(pool, size));
        gaps.extend(limit_gaps(pool, annotations, cluster.drainer()));
        match holds_of(annotations).canary {
            Some(canary) => gaps.extend(size.and_then(|size| only_canaries(canary.nodes, size))),
            None if cluster.has_config_canaries() && size != Some(0) => {
                gaps.push(ProtectionGap::new(
                    GapKind::ConfigCanaries,
                    "metadata.annotations: the pool has no canaries, because those of the \
                     SriovOperatorConfig cover only nodes without a pool",
                    format!("set {CANARY_NODES} on the pool"),
                ));
            }
            None => {}
        }
        gaps
    }

    /// Returns the gaps of the config with these annotations.
    pub(super) fn of_config(self, annotations: &Value, disables_drain: bool) -> Vec<ProtectionGap> {
        let canary = holds_of(annotations).canary;
        let mut gaps = Vec::from_iter(canary.and_then(|it| self.config_canaries(it.nodes)));
        if disables_drain && let Some(pools) = self.pool_names(Pool::has_limit) {
            gaps.push(ProtectionGap::new(
                GapKind::DisabledLimit,
                format!(
                    "spec.disableDrain: all nodes can change or reboot at the same time, because \
                     maxUnavailable has no effect in these pools: {pools}"
                ),
                USE_CANARIES,
            ));
        }
        gaps
    }

    /// Returns false if the nodes with a config daemon are unknown, as during an installation.
    fn has_states(self) -> bool {
        self.has_nodes && self.view.cluster.daemon_nodes().next().is_some()
    }

    fn pool_names(self, is_wanted: impl Fn(&Pool) -> bool) -> Option<String> {
        let pools = self.view.cluster.pools().filter(|pool| is_wanted(pool));
        let names: ShortList = pools.map(Pool::name).collect();
        (!names.is_empty()).then(|| names.join(", "))
    }

    fn config_canaries(self, canaries: usize) -> Option<ProtectionGap> {
        let cluster = self.view.cluster;
        let path = annotation_path(CANARY_NODES);
        let is_empty = |pool: &Pool| self.has_states() && cluster.members_of(pool).is_empty();
        let uncovered = self.pool_names(|pool| pool.rollout().canary.is_none() && !is_empty(pool));
        if let Some(pools) = uncovered {
            return Some(ProtectionGap::new(
                GapKind::ConfigCanaries,
                format!(
                    "{path}: covers only nodes without a pool, so these pools have no canaries: \
                     {pools}"
                ),
                "set the annotation on each pool",
            ));
        }
        if !self.has_states() {
            return None;
        }
        match cluster.nodes_without_pool().count() {
            0 => Some(ProtectionGap::new(
                GapKind::UselessCanaries,
                format!("{path}: covers no node, because each node has a pool"),
                "remove it, because the pools have their own canaries",
            )),
            size => only_canaries(canaries, size),
        }
    }

    /// `size` is the number of the selected nodes with a config daemon, if it is known.
    fn empty_pool(self, pool: &Pool, size: Option<usize>) -> Option<ProtectionGap> {
        // A policy that waits for nodes shows that the user expects more of them.
        if !self.has_nodes || size > Some(0) || self.view.waiting_except("").next().is_some() {
            return None;
        }
        let nodes = self.view.cluster.nodes();
        let cause = if pool.selector_error().is_some() {
            "the selector is invalid".to_owned()
        } else if pool.selected_nodes(nodes).next().is_none() {
            let unknown: BTreeMap<String, String> = pool
                .required_labels()
                .filter(|(key, values)| !values.iter().any(|it| nodes.has_label(key, it)))
                .filter_map(|(key, values)| Some((key.to_owned(), values.first()?.clone())))
                .collect();
            if unknown.is_empty() {
                "no node meets all requirements".to_owned()
            } else {
                describe_no_node(&unknown, nodes)
            }
        } else if size.is_some() {
            "the config daemon runs on none of the selected nodes".to_owned()
        } else {
            return None;
        };
        Some(ProtectionGap::new(
            GapKind::NoNodes,
            format!("spec.nodeSelector: the pool protects no node, because {cause}"),
            "correct the selector, or label the nodes",
        ))
    }
}

/// Returns the gap of a config, a policy or a pool that the operator in `namespace` does not read.
pub(crate) fn misplaced_object(kind: ResourceKind, namespace: &str) -> ProtectionGap {
    let (what, remedy) = match kind {
        ResourceKind::OperatorConfig => (
            format!(
                "has no effect, because the operator reads only the config \
                 {DEFAULT_CONFIG_NAME:?} in namespace {namespace:?}"
            ),
            "delete this one; if the operator has no config yet, apply it there first",
        ),
        ResourceKind::NodePolicy => (
            describe_other_namespace("policies", namespace),
            "delete this one; if that namespace lacks the policy, apply it there first",
        ),
        _ => (
            describe_other_namespace("pools", namespace),
            "move the pool to that namespace",
        ),
    };
    ProtectionGap::new(GapKind::NoNodes, what, remedy)
}

fn ignored_config(namespace: &str) -> ProtectionGap {
    ProtectionGap::new(
        GapKind::NoNodes,
        "metadata.annotations: the holds have no effect, because the operator ignores this object",
        format!("set them on {DEFAULT_CONFIG_NAME:?} in namespace {namespace:?}"),
    )
}

fn holds_of(annotations: &Value) -> RolloutSettings {
    RolloutSettings::of_config(|key| annotations[key].as_str())
}

/// Returns a gap if each of several nodes is a canary. A single node has no better setting.
fn only_canaries(canaries: usize, size: usize) -> Option<ProtectionGap> {
    (size > 1 && canaries >= size).then(|| {
        let path = annotation_path(CANARY_NODES);
        ProtectionGap::new(
            GapKind::UselessCanaries,
            format!("{path}: holds no node, because all {size} nodes are canaries"),
            "set a lower number",
        )
    })
}

fn limit_gaps(pool: &Pool, annotations: &Value, drainer: Drainer) -> Vec<ProtectionGap> {
    let mut gaps = Vec::new();
    let Some(cause) = drainer.cause_without_limits() else {
        return gaps;
    };
    if pool.has_limit() {
        let what = format!("{MAX_UNAVAILABLE}: has no effect, because {cause}");
        gaps.push(if drainer == Drainer::Disabled {
            ProtectionGap::new(GapKind::DisabledLimit, what, USE_CANARIES)
        } else {
            ProtectionGap::new(GapKind::Limit, what, "set the limit in that drainer")
        });
    }
    if annotations[DRAIN_TIMEOUT].is_string() {
        let what = format!(
            "{}: has no effect, because {cause}",
            annotation_path(DRAIN_TIMEOUT)
        );
        gaps.push(ProtectionGap::new(
            GapKind::DisabledTimeout,
            what,
            "remove it",
        ));
    }
    gaps
}
