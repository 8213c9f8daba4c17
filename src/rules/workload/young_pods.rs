//! Decides when the DaemonSet of a node program may get a new pod template.
//!
//! A young pod is ready, but has not been so for `minReadySeconds`. Kubernetes counts it as
//! unavailable, and replaces all unavailable pods at once. So directly after a rollout, a wrong
//! image would reach all nodes.

use std::time::Duration;

use k8s_openapi::{api::apps::v1::DaemonSet, apimachinery::pkg::util::intstr::IntOrString};

/// The longest delay of a template. Pods in a crash loop stay young, and the template can be their
/// repair. Kubernetes needs up to twice `minReadySeconds` to count a pod as available.
const LONGEST_DELAY: Duration = Duration::from_secs(70);
/// The part of [`LONGEST_DELAY`] that is left for the next check and for the write.
const TIME_TO_APPLY: Duration = Duration::from_secs(5);
/// The interval at which a template that waits is checked again.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Returns true if a new template must wait, because it would replace too many working pods at
/// once. `wanted_for` is the time since the operator has first rendered that template.
pub(crate) fn must_wait(live: &DaemonSet, wanted_for: Duration) -> bool {
    wanted_for.saturating_add(TIME_TO_APPLY) < LONGEST_DELAY
        && max_unavailable(live).is_some_and(|limit| count_young(live) > limit)
}

/// Describes the awaited event.
pub(crate) fn describe_wait(daemon_set: &str) -> String {
    format!(
        "the young pods of DaemonSet {daemon_set} to become available, because Kubernetes would \
         replace all of them at once. This takes at most {} seconds",
        LONGEST_DELAY.as_secs()
    )
}

/// Returns the number of pods that are ready, but not available yet.
pub(crate) fn count_young(live: &DaemonSet) -> usize {
    let status = live.status.as_ref();
    let young = status.map(|it| it.number_ready - it.number_available.unwrap_or_default());
    usize::try_from(young.unwrap_or_default()).unwrap_or_default()
}

/// Returns `maxUnavailable` as a number of pods. Returns `None` with `OnDelete` or `maxSurge`,
/// because Kubernetes then deletes no ready pod before its successor is available.
pub(crate) fn max_unavailable(live: &DaemonSet) -> Option<usize> {
    let strategy = live.spec.as_ref()?.update_strategy.as_ref()?;
    if strategy.type_.as_deref() == Some("OnDelete") {
        return None;
    }
    let limit = match strategy.rolling_update.as_ref()?.max_unavailable.as_ref()? {
        IntOrString::Int(pods) => usize::try_from(*pods).ok()?,
        IntOrString::String(text) => {
            let percent: usize = text.strip_suffix('%')?.parse().ok()?;
            let nodes = usize::try_from(live.status.as_ref()?.desired_number_scheduled).ok()?;
            nodes.saturating_mul(percent).div_ceil(100)
        }
    };
    (limit > 0).then_some(limit)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::testing::object;

    fn daemon_set(strategy: &Value, [nodes, ready, available]: [i32; 3]) -> DaemonSet {
        object(json!({
            "spec": {"updateStrategy": strategy},
            "status": {
                "desiredNumberScheduled": nodes, "numberReady": ready,
                "numberAvailable": (available > 0).then_some(available),
            },
        }))
    }

    fn rolling(limit: impl Into<Value>) -> Value {
        json!({"rollingUpdate": {"maxUnavailable": limit.into()}})
    }

    #[test]
    fn a_template_waits_while_more_pods_are_young_than_an_update_may_replace() {
        let on_delete = json!({"type": "OnDelete", "rollingUpdate": {"maxUnavailable": 1}});
        for (strategy, pods, expected) in [
            (rolling("33%"), [3, 3, 0], true),
            (rolling("33%"), [3, 3, 1], true),
            (rolling("33%"), [3, 3, 2], false),
            (rolling("33%"), [7, 7, 3], true),
            (rolling("33%"), [7, 7, 4], false),
            (rolling("33%"), [1, 1, 0], false),
            (rolling("33%"), [3, 0, 0], false),
            (rolling("100%"), [3, 3, 0], false),
            (rolling(2), [9, 9, 6], true),
            (rolling(2), [9, 9, 7], false),
            (rolling(0), [3, 3, 0], false),
            (rolling("0%"), [3, 3, 0], false),
            (on_delete, [3, 3, 0], false),
        ] {
            let waits = must_wait(&daemon_set(&strategy, pods), Duration::ZERO);
            assert_eq!(waits, expected, "{strategy} {pods:?}");
        }
    }

    #[test]
    fn the_wait_outlasts_the_timers_of_kubernetes_and_ends_before_70_seconds() {
        let live = daemon_set(&rolling(1), [3, 3, 0]);
        assert!(must_wait(&live, Duration::from_secs(64)));
        let last_check = Duration::from_secs(68).saturating_sub(CHECK_INTERVAL);
        assert!(!must_wait(&live, last_check));
    }
}
