//! Generates the reference of the custom resources from the CRDs.

use std::fmt::Write as _;

use anyhow::{Context, Result};
use serde_json::Value;
use sriov_operator::api::crd;

use super::pages::Page;

/// The kinds in the order in which an administrator meets them. Other kinds follow.
const FIRST_KINDS: [&str; 6] = [
    "SriovNetworkNodePolicy",
    "SriovNetwork",
    "SriovIBNetwork",
    "OVSNetwork",
    "SriovNetworkPoolConfig",
    "SriovOperatorConfig",
];

#[test]
fn the_reference_has_every_field() -> Result<()> {
    let mut crds = crd::all();
    crds.sort_by_key(|crd| {
        let kind = &crd["spec"]["names"]["kind"];
        let position = FIRST_KINDS.iter().position(|first| kind == first);
        position.unwrap_or(FIRST_KINDS.len())
    });
    let mut text = String::new();
    let mut described = Vec::new();
    for crd in &crds {
        let kind = crd["spec"]["names"]["kind"].as_str().context("no kind")?;
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
        write!(text, "\n## {kind}\n\n{}\n", description(schema, kind)?)?;
        let short_names = crd["spec"]["names"]["shortNames"].as_array();
        let short_names = short_names.context("no short names")?.iter();
        let short_names: Vec<&str> = short_names.filter_map(Value::as_str).collect();
        write!(text, "\nFor kubectl: `{}`.\n", short_names.join("` or `"))?;
        for part in ["spec", "status"] {
            text.push_str("\n| Field | Type | Description |\n| --- | --- | --- |\n");
            let object = &schema["properties"][part];
            write_fields(&mut text, &mut described, kind, part, object)?;
        }
    }
    text.push('\n');
    Page::read("docs/reference/custom-resources.md")?.settle("kinds", &text)
}

/// An object whose fields the page already lists.
struct Described<'a> {
    fields: &'a Value,
    place: String,
}

/// Writes a row for each field of an object and of its nested objects. A nested object with the
/// fields of an earlier one only refers to it.
fn write_fields<'a>(
    text: &mut String,
    described: &mut Vec<Described<'a>>,
    kind: &str,
    parent: &str,
    object: &'a Value,
) -> Result<()> {
    let mut fields: Vec<_> = object["properties"]
        .as_object()
        .into_iter()
        .flatten()
        .collect();
    fields.sort_by_key(|(name, _)| *name);
    for (name, field) in fields {
        let path = format!("{parent}.{name}");
        let mut required = object["required"].as_array().into_iter().flatten();
        let is_required = required.any(|required| required == name);
        write!(
            text,
            "| `{path}` | {}{} | {}{}",
            type_name(field),
            if is_required { ", required" } else { "" },
            description(field, &path)?,
            constraints(field)?
        )?;
        if let Some(fields) = field.get("properties") {
            if let Some(earlier) = described.iter().find(|it| it.fields == fields) {
                writeln!(text, " The fields are those of {}. |", earlier.place)?;
                continue;
            }
            let place = format!("`{path}` in {kind}");
            described.push(Described { fields, place });
        }
        text.push_str(" |\n");
        match field.get("items") {
            // Conditions have the fields that Kubernetes defines, and
            // `docs/reference/conditions.md` lists their values.
            Some(_) if name == "conditions" => {}
            Some(item) => write_fields(text, described, kind, &format!("{path}[]"), item)?,
            None => write_fields(text, described, kind, &path, field)?,
        }
    }
    Ok(())
}

fn type_name(field: &Value) -> String {
    if let Some(item) = field.get("items") {
        format!("list of {}s", type_name(item))
    } else if let Some(value) = field.get("additionalProperties") {
        format!("map of {}s", type_name(value))
    } else if field["x-kubernetes-int-or-string"] == true {
        "integer or string".to_owned()
    } else {
        field["type"].as_str().unwrap_or("value").to_owned()
    }
}

/// Returns the description as one line of a table.
fn description(field: &Value, path: &str) -> Result<String> {
    let text = field["description"].as_str();
    let text = text.with_context(|| format!("{path} has no description"))?;
    Ok(text.replace('\n', " ").replace('|', "\\|"))
}

/// Returns the allowed values and the default as sentences.
fn constraints(field: &Value) -> Result<String> {
    let code = |value: &Value| match value.as_str() {
        Some(text) if !text.is_empty() => format!("`{text}`"),
        _ => format!("`{value}`"),
    };
    let mut text = String::new();
    if let Some(values) = field.get("items").unwrap_or(field)["enum"].as_array() {
        let values: Vec<String> = values.iter().map(code).collect();
        write!(text, " Values: {}.", values.join(", "))?;
    }
    for (key, label) in [
        ("minimum", "Minimum"),
        ("maximum", "Maximum"),
        ("default", "Default"),
    ] {
        if let Some(value) = field.get(key) {
            write!(text, " {label}: {}.", code(value))?;
        }
    }
    Ok(text)
}
