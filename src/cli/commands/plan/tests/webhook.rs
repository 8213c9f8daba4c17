//! The plan follows `enableOperatorWebhook`.

use super::*;

fn config(is_on: bool) -> Value {
    custom_resource(
        "SriovOperatorConfig",
        "default",
        json!({"enableOperatorWebhook": is_on}),
    )
}

fn plan_if(is_on: bool, files: &[Value]) -> Result<Value> {
    let (command, state) = dump_with(|it| each(it, "SriovOperatorConfig", &config(is_on)))?;
    plan_of(state, &command, files)
}

/// Returns a policy that takes the Intel NICs from `fast` if its priority counts as 0.
pub(super) fn rival() -> Value {
    let selector = json!({"vendor": "8086", "pfNames": null});
    let spec = json!({"resourceName": "other", "numVfs": 2, "nicSelector": selector});
    merged(policy(&spec), &json!({"metadata": {"name": "aaa"}}))
}

#[test]
fn only_the_webhook_gives_a_policy_the_lowest_priority() {
    for (is_on, drains) in [(true, 0), (false, 1)] {
        for files in [vec![rival()], vec![config(is_on), rival()]] {
            let plan = plan_if(is_on, &files).unwrap();
            assert_eq!(plan["summary"]["drain"], drains, "{plan:#}");
            assert_eq!(plan["summary"]["unclear"], 0, "{plan:#}");
        }
    }
}

#[test]
fn an_edit_keeps_the_priority_of_a_policy_that_was_stored_without_the_webhook() {
    let (command, state) = dump_with(|items| {
        each(items, "SriovOperatorConfig", &config(true));
        items.push(merged(
            rival(),
            &json!({"metadata": {"namespace": NAMESPACE}}),
        ));
    })
    .unwrap();
    for (change, drains) in [
        (json!({"numVfs": 3}), 1),
        (json!({"numVfs": 3, "priority": 99}), 0),
    ] {
        let edited = merged(rival(), &json!({"spec": change}));
        let plan = plan_of(state.clone(), &command, &[edited]).unwrap();
        assert_eq!(plan["summary"]["drain"], drains, "{plan:#}");
    }
}

#[test]
fn a_drain_that_depends_on_a_toggle_is_uncertain() {
    for is_on in [true, false] {
        for files in [[config(!is_on), rival()], [rival(), config(!is_on)]] {
            let plan = plan_if(is_on, &files).unwrap();
            assert_eq!(plan["summary"]["drain"], 0, "{plan:#}");
            assert_eq!(plan["nodes"][0]["possibleEffect"], "drain", "{plan:#}");
            assert_eq!(plan["shrinkingResources"][0]["certain"], false, "{plan:#}");
            assert!(plan["warnings"][0].to_string().contains("isRdma: aaa"));
        }
    }
}

#[test]
fn a_toggle_without_an_effect_on_the_plan_is_not_named() {
    let more = policy(&json!({"numVfs": 16, "priority": null}));
    let toggled = plan_if(false, &[config(true), more.clone()]).unwrap();
    assert_eq!(toggled, plan_if(false, &[more]).unwrap());
}

#[test]
fn an_error_says_what_the_cluster_does_with_the_files() {
    let typo = || policy(&json!({"nicSelector": {"pfNames": ["ens1fO"]}}));
    let against_schema = policy(&json!({"numVfs": "4"}));
    let others = "kubectl still applies the other objects";
    for (is_on, files, said, unsaid) in [
        (true, vec![typo()], "would deny", others),
        (true, vec![typo(), rival()], others, "nothing stops"),
        (true, vec![config(false), typo()], "may store", "would deny"),
        (false, vec![typo()], "nothing stops", "would deny"),
        (false, vec![against_schema], "would deny", "nothing stops"),
    ] {
        let error = plan_if(is_on, &files).unwrap_err().to_string();
        assert!(error.contains(said) && !error.contains(unsaid), "{error}");
    }
}
