//! Names that YAML would read as a number or a boolean stay text.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::support::helm::{Helm, Objects, chart, everything, path, values_file};

/// Returns true if a value contains this number at any depth.
fn has_number(value: &Value, number: u64) -> bool {
    match value {
        Value::Array(items) => items.iter().any(|it| has_number(it, number)),
        Value::Object(fields) => fields.values().any(|it| has_number(it, number)),
        _ => *value == number,
    }
}

#[test]
fn no_name_becomes_a_number_or_a_boolean() -> Result<()> {
    let files = json!({"caCrt": "a", "tlsCrt": "b", "tlsKey": "c"});
    let provided = json!({"custom": {"enabled": true, "operator": files, "injector": files}});
    let issued = json!({"certManager": {"enabled": true, "generateSelfSigned": true}});
    for (name, mut certificates) in [("123", provided), ("123", issued.clone()), ("no", issued)] {
        certificates["secretNames"] = json!({"operator": name, "injector": "124"});
        let mut values = everything();
        values["fullnameOverride"] = name.into();
        values["imagePullSecrets"] = json!([name]);
        values["dra"] = json!({"enabled": true, "driverImage": "example.com/driver:1"});
        let operator = &mut values["operator"];
        operator["admissionControllers"]["certificates"] = certificates;
        operator["metricsExporter"]["certificates"] = json!({"secretName": "125"});
        operator["extraEnv"]["ON"] = "x".into();
        let file = values_file(&values)?;
        let file = path(file.path());
        let text = Helm::Four.run(&["template", name, &chart(), "-n", name, "--values", &file])?;
        for line in text.lines().filter(|line| !line.contains('#')) {
            ensure!(!line.ends_with(": no") && !line.ends_with(": ON"), "{line}");
        }
        for object in Objects::parse(&text)?.0 {
            ensure!(!(123..=125).any(|it| has_number(&object, it)), "{object}");
        }
    }
    Ok(())
}
