//! The values that turn each webhook on or off.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::upstream_values::{ignored_keys, notes, render_with, values};
use crate::support::helm::{Helm, chart, render};

const INJECTOR: &str = "sriovOperatorConfig.enableInjector";
const OPERATOR: &str = "sriovOperatorConfig.enableOperatorWebhook";

fn toggles(common: Option<bool>, own: [Option<bool>; 2]) -> Value {
    values([
        ("sriovOperatorConfig.deploy", json!(true)),
        ("operator.admissionControllers.enabled", json!(common)),
        (INJECTOR, json!(own[0])),
        (OPERATOR, json!(own[1])),
    ])
}

#[test]
#[ignore = "slow: make test-all"]
fn the_config_the_notes_and_the_certificates_follow_each_toggle() -> Result<()> {
    let texts = [
        "injector is off",
        "operator webhook is off",
        "webhooks are off",
    ];
    for (common, own, expected, note) in [
        (None, [None, None], [true, true], ""),
        (None, [None, Some(false)], [true, false], texts[1]),
        (Some(false), [None, None], [false, false], texts[2]),
        (Some(true), [None, None], [true, true], ""),
        (Some(true), [Some(false), None], [false, true], texts[0]),
        (Some(false), [None, Some(true)], [false, true], texts[0]),
        (Some(false), [Some(true), None], [true, false], texts[1]),
        (
            Some(true),
            [Some(false), Some(false)],
            [false, false],
            texts[2],
        ),
    ] {
        let mut values = toggles(common, own);
        let notes = notes(&values)?;
        ensure!(
            texts
                .iter()
                .all(|text| notes.contains(text) == (*text == note)),
            "{notes}"
        );
        ensure!(!notes.contains("no effect"), "{notes}");

        // A cluster without cert-manager gets no Certificate while both webhooks are off.
        values["operator"]["admissionControllers"]["certificates"] =
            json!({ "certManager": { "enabled": true, "generateSelfSigned": true } });
        let flags = ["--api-versions", "apps/v1/Deployment"];
        let objects = render_with(Helm::Four, &chart(), &values, &flags)?;
        let spec = &objects.get("SriovOperatorConfig", "default")?["spec"];
        ensure!(spec["enableInjector"] == expected[0], "{values}");
        ensure!(spec["enableOperatorWebhook"] == expected[1], "{values}");
        ensure!((objects.of("Certificate").count() > 0) == expected.contains(&true));
    }
    Ok(())
}

#[test]
fn without_the_config_the_notes_say_that_a_toggle_has_no_effect() -> Result<()> {
    let given = values([(INJECTOR, json!(false)), (OPERATOR, json!(true))]);
    ensure!(ignored_keys(&given)? == [INJECTOR, OPERATOR]);
    ensure!(render(&given)? == render(&json!({}))?);
    Ok(())
}

#[test]
fn a_mistake_in_a_toggle_is_an_error() -> Result<()> {
    let typo = "sriovOperatorConfig.enableInjecter";
    for setting in [(INJECTOR, json!("off")), (typo, json!(false))] {
        let error = render(&values([setting])).err();
        ensure!(format!("{error:?}").contains("enableInjector"), "{error:?}");
    }
    Ok(())
}
