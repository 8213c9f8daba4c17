//! Reads objects from files: YAML documents or JSON values, one after the other, and the items of Lists.

use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use super::{
    file::{self, FileLimit},
    yaml::{self, YamlDocument},
};

/// The most bytes of the kind and the apiVersion of a List, which each item gets.
const MAX_TYPE: usize = 400;

/// An object and the file that contains it.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    /// The name of the file, `-` for the standard input.
    pub(crate) source: String,
    /// A JSON object with a `kind`.
    pub(crate) object: Value,
    /// The probable mistakes in the text that kubectl accepts.
    pub(crate) warnings: Vec<String>,
}

/// The flag of kubectl for directories.
#[derive(Debug, clap::Args)]
pub(crate) struct DirectoryArgs {
    /// Also read the subdirectories of a directory. In a directory, only .yaml, .yml and .json files count.
    #[arg(short = 'R', long)]
    recursive: bool,
}

impl DirectoryArgs {
    /// Returns the objects that a user wrote in these files and directories.
    pub(crate) fn read(&self, paths: &[PathBuf]) -> Result<Vec<Document>> {
        let mut files = Vec::new();
        for path in paths {
            file::find(path, self.recursive, &mut files)?;
        }
        read(&files, FileLimit::Objects)
    }
}

/// Returns the objects of all files, in their order.
pub(crate) fn read(files: &[PathBuf], limit: FileLimit) -> Result<Vec<Document>> {
    let mut documents = Vec::new();
    for path in files {
        let source = path.display().to_string();
        let values = parse_with_warnings(&file::read(path, limit)?)
            .with_context(|| format!("{source} must contain YAML or JSON"))?;
        for (value, warnings) in values {
            let first = documents.len();
            add_objects(value, &source, &mut documents)?;
            if let Some(document) = documents.get_mut(first) {
                document.warnings = warnings;
            }
        }
    }
    Ok(documents)
}

/// Parses all documents. An error does not quote the text, because a symbolic link can lead to a file with secrets.
pub(crate) fn parse(text: &str) -> Result<Vec<Value>> {
    Ok(parse_with_warnings(text)?
        .into_iter()
        .map(|(value, _)| value)
        .collect())
}

fn parse_with_warnings(text: &str) -> Result<Vec<YamlDocument>> {
    if text.trim_start().starts_with('{') {
        let values = serde_json::Deserializer::from_str(text).into_iter::<Value>();
        let json: Result<Vec<YamlDocument>, _> = values
            .map(|it| it.map(|value| (value, Vec::new())))
            .collect();
        if let Ok(values) = json {
            return Ok(values);
        }
    }
    yaml::parse(text)
}

/// Adds an object, or the items of a List. Ignores empty documents.
fn add_objects(mut object: Value, source: &str, documents: &mut Vec<Document>) -> Result<()> {
    if object.is_null() {
        return Ok(());
    }
    let kind = object.get("kind").and_then(Value::as_str);
    let Some(kind) = kind.map(str::to_owned) else {
        bail!("{source}: a document is not a Kubernetes object, because it has no kind");
    };
    let items = object.get_mut("items").map(Value::take);
    if let (Some(item_kind), Some(items)) = (kind.strip_suffix("List"), items) {
        let items = match items {
            Value::Array(items) => items,
            Value::Null => Vec::new(),
            _ => bail!("{source}: the items of a {kind} must be an array"),
        };
        let version = &object["apiVersion"];
        if kind.len() + version.to_string().len() > MAX_TYPE {
            bail!(
                "{source}: the kind and the apiVersion of a List must have at most {MAX_TYPE} bytes"
            );
        }
        for mut item in items {
            // The items of a typed List do not repeat its kind.
            if let Some(fields) = item.as_object_mut()
                && !item_kind.is_empty()
            {
                fields.entry("kind").or_insert_with(|| item_kind.into());
                fields
                    .entry("apiVersion")
                    .or_insert_with(|| version.clone());
            }
            add_objects(item, source, documents)?;
        }
        return Ok(());
    }
    documents.push(Document {
        source: source.to_owned(),
        object,
        warnings: Vec::new(),
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kinds(text: &str) -> Vec<String> {
        let mut documents = Vec::new();
        for value in parse(text).unwrap() {
            add_objects(value, "f", &mut documents).unwrap();
        }
        let kinds = documents.iter().map(|document| &document.object["kind"]);
        kinds
            .map(|kind| kind.as_str().unwrap().to_owned())
            .collect()
    }

    #[test]
    fn documents_and_lists_are_taken_apart() {
        for (text, expected) in [
            ("kind: A\n---\n---\nkind: B\n", vec!["A", "B"]),
            (
                "kind: List\nitems: [{kind: A}, {kind: List, items: [{kind: B}]}]",
                vec!["A", "B"],
            ),
            ("kind: NodeList\nitems: [{metadata: {}}]", vec!["Node"]),
            ("kind: NodeList\nitems: null", vec![]),
            (r#"{"kind": "A"} {"kind": "B"}"#, vec!["A", "B"]),
            ("{kind: A}", vec!["A"]),
            ("", vec![]),
            ("# nothing\n", vec![]),
        ] {
            assert_eq!(kinds(text), expected, "{text}");
        }
    }

    #[test]
    fn no_depth_is_too_deep_for_an_answer() {
        for opening in ["[", "{a: ", "- ", "{\"a\":", "[{\"a\":"] {
            assert!(parse(&opening.repeat(200_000)).is_err(), "{opening}");
        }
    }

    #[test]
    fn aliases_make_little_of_little() {
        let of = |size, aliases| {
            let (text, aliases) = ("x".repeat(size), "- *a\n".repeat(aliases));
            parse(&format!("kind: List\na: &a {text}\nitems:\n{aliases}"))
        };
        assert!(of(100, 40_000).is_ok());
        assert!(of(1_000_000, 100).is_ok());
        assert!(of(1_000_000, 1_000).is_err());
        let policy = |n: usize| format!("- {{kind: A, name: p{n}, selector: *a}}\n");
        let policies: String = (0..4_000).map(policy).collect();
        let selectors = format!("kind: List\na: &a {{x: y, z: w}}\nitems:\n{policies}");
        assert!(parse(&selectors).is_ok());
        let doubled = (1..40).map(|n| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1));
        let doubled: String = doubled.collect();
        assert!(parse(&format!("kind: List\na0: &a0 [x, x]\n{doubled}")).is_err());
    }

    #[test]
    fn yaml_scalars_have_the_same_types_as_in_kubectl() {
        let value = &parse("trust: on\nvendor: 8086\nname: \"on\"").unwrap()[0];
        assert_eq!(
            *value,
            serde_json::json!({"trust": true, "vendor": 8086, "name": "on"})
        );
    }

    #[test]
    fn a_value_that_is_no_object_is_an_error() {
        for text in [
            "5",
            "[1]",
            "a: b",
            "kind: 5",
            "{kind: List, items: {}}",
            "{kind: NodeList, items: no}",
        ] {
            let value = parse(text).unwrap().remove(0);
            let error = add_objects(value, "f.yaml", &mut Vec::new()).unwrap_err();
            assert!(error.to_string().contains("f.yaml"), "{text}: {error}");
        }
        assert!(parse("a: [").is_err());
    }

    #[test]
    fn probable_mistakes_are_warnings_with_a_line() {
        let (value, warnings) = parse_with_warnings("a: 1\na: 0100\nb: 05")
            .unwrap()
            .remove(0);
        assert_eq!(value, serde_json::json!({"a": 64, "b": 5}));
        assert_eq!(warnings.len(), 2);
        assert!(warnings[0].starts_with("line 2: 0100 is an octal number and means 64"));
        assert!(warnings[1].starts_with("line 2: the key \"a\" is repeated"));
    }

    #[test]
    fn too_many_levels_are_an_error_with_the_limit() {
        let error = parse(&"- ".repeat(100)).unwrap_err().to_string();
        assert!(error.contains("more than 64 levels"), "{error}");
    }

    #[test]
    fn an_error_names_the_line_without_its_text() {
        let error = parse("[default]\nkey = secret\n").unwrap_err().to_string();
        assert!(
            error.contains("line") && !error.contains("secret"),
            "{error}"
        );
    }

    #[test]
    fn the_type_of_a_list_is_limited() {
        let list =
            serde_json::json!({"kind": "PodList", "apiVersion": "v".repeat(1000), "items": [{}]});
        assert!(add_objects(list, "f", &mut Vec::new()).is_err());
    }
}
