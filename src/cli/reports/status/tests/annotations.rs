//! Tests the warnings about annotations that the operator ignores.

use super::{
    pools::{annotations, pool, with_pools},
    *,
};
use crate::{
    api::annotations::{
        DEVICE_ALLOCATION, DRAIN_TIMEOUT, DRAIN_TIMEOUT_ACTION, PAUSED, WAIT_FOR_NODES, WINDOW,
    },
    testing::{custom_resource_in, merged},
};

fn warnings(world: &StatusObjects) -> Vec<String> {
    let warnings = StatusReport::new(world).warnings.into_iter();
    warnings
        .map(|it| format!("{} -> {}", it.what, it.remedy))
        .collect()
}

#[test]
fn an_invalid_value_of_a_pool_is_a_warning_that_changes_no_verdict() {
    let with = |key: &str, value: &str| {
        let change = merged(annotations(DRAIN_TIMEOUT, "30m"), &annotations(key, value));
        with_pools(&json!({}), &[pool("a", &change), pool("b", &change)])
    };
    let valid = StatusReport::new(&with(DRAIN_TIMEOUT_ACTION, "give-up"));
    assert_eq!(valid.warnings, []);
    // The operator reads this as 30 minutes.
    assert_eq!(warnings(&with(DRAIN_TIMEOUT, "30min")), [""; 0]);
    for (key, value, effect) in [
        (DRAIN_TIMEOUT, "30", "ignores it"),
        (DRAIN_TIMEOUT, "30mn", "ignores it"),
        (DRAIN_TIMEOUT, "0s", "ignores it"),
        (DRAIN_TIMEOUT_ACTION, "giveup", "ignores it"),
        (DEVICE_ALLOCATION, "DRA", "keep their mode"),
        (WINDOW, "at night", "pauses the rollout"),
    ] {
        let mut world = with(key, value);
        let report = StatusReport::new(&world);
        assert_eq!(
            (report.verdict, &report.problems),
            (valid.verdict, &valid.problems)
        );
        // The finding does not depend on the nodes.
        world.nodes = denied();
        let found = warnings(&world);
        let start = format!(
            "SriovNetworkPoolConfig a, b: metadata.annotations[{key}]: Invalid value: {value:?}"
        );
        assert!(
            matches!(&found[..], [only] if only.starts_with(&start) && only.ends_with(effect)),
            "{found:#?}"
        );
    }
}

#[test]
fn the_annotations_of_each_kind_are_checked() {
    let mut world = with_pools(&annotations(DRAIN_TIMEOUT, "30m"), &[]);
    let waiting = merged(policy("p", &json!(1)), &annotations(WAIT_FOR_NODES, "yes"));
    world.policies = Readable::Read(vec![object(waiting)]);
    let mut expected = vec![
        "SriovOperatorConfig default: ".to_owned(),
        "SriovNetworkNodePolicy p: ".to_owned(),
    ];
    for kind in NetworkKind::ALL {
        let network = custom_resource_in("team", kind.as_str(), "net", json!({}));
        let network = object(merged(network, &annotations(PAUSED, "true")));
        world.networks.insert(kind, Readable::Read(vec![network]));
        expected.push(format!("{} team/net: ", kind.as_str()));
    }
    let found = warnings(&world);
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for start in expected {
        assert!(found.iter().any(|it| it.starts_with(&start)), "{found:#?}");
    }
}

#[test]
fn a_time_limit_is_named_if_the_operator_does_not_drain() {
    let pools = [pool("a", &annotations(DRAIN_TIMEOUT, "30m"))];
    let found = warnings(&with_pools(
        &json!({"spec": {"disableDrain": true}}),
        &pools,
    ));
    assert!(
        matches!(&found[..], [only] if only.contains("drain-timeout]: has no effect")),
        "{found:#?}"
    );
}

#[test]
fn a_mistake_that_the_condition_quotes_is_not_repeated() {
    let key = "sriovnetwork.openshift.io/rollout-pause";
    let conditions = [
        condition("Ready", "True", ""),
        condition("Degraded", "True", "x"),
        causes(&json!([{"reason": "IgnoredAnnotation"}])),
    ];
    let pools = ["a", "b", "c", "d"].map(|name| pool(name, &annotations(key, "true")));
    let config = json!({"status": {"conditions": conditions}});
    let found = |pools| {
        let mut found = warnings(&with_pools(&config, pools));
        found.retain(|it| it.contains(key));
        found
    };
    assert_eq!(found(&pools[..3]), [""; 0]);
    assert_eq!(found(&pools).len(), 1, "the condition omits the last pool");

    let both = merged(
        annotations(key, "true"),
        &annotations(DRAIN_TIMEOUT, "30mn"),
    );
    let found = warnings(&with_pools(&config, &[pool("a", &both)]));
    assert!(
        matches!(&found[..], [only] if only.contains("30mn")),
        "the condition has no invalid time limit: {found:#?}"
    );
}
