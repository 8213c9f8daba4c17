//! Reads objects from files: YAML documents or JSON values, one after the other, and the items of
//! Lists.

use std::path::PathBuf;

use anyhow::{Result, anyhow, bail, ensure};
use memchr::memmem;
use serde_json::{Value, json};

use super::{
    FileLimit, file, invisible, json,
    lines::{Excerpt, Lines},
    tree::{self, ParsedDocument, TooLarge, TreeBuilder},
    yaml::YamlReader,
};

/// The most bytes of the kind and the apiVersion of a List, which each item gets.
const MAX_TYPE: usize = 400;
/// The most keys and values of a file. A map such as `{"a":1}` needs a hundred times the size of
/// its text.
const MAX_NODES: usize = 3_000_000;
/// A dump grows with the cluster, so it may have one key or value for this many bytes.
const DUMP_NODE_BYTES: usize = 4;

/// An object and the file that contains it.
#[derive(Clone, Debug)]
pub struct Document {
    /// The name of the file, `-` for the standard input.
    pub(crate) source: String,
    /// A JSON object with a `kind`.
    pub object: Value,
    /// The probable mistakes in the text that kubectl accepts.
    pub(crate) warnings: Vec<String>,
    lines: Lines,
    /// The text and the number of lines before it, if `object` has only the type and the name.
    text: Option<(Box<str>, usize)>,
}

/// The part of an object that stays in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Retention {
    Whole,
    /// The type, the name, the warnings, and the text for [`Document::restore`]. An item of a List
    /// stays whole, because it has no text of its own.
    Text,
    Nothing,
}

pub(crate) type RetentionRule = dyn Fn(&Document) -> Retention;

impl Document {
    /// Returns an object whose lines are unknown.
    pub(crate) fn new(source: &str, object: Value) -> Self {
        Self {
            source: source.to_owned(),
            object,
            warnings: Vec::new(),
            lines: Lines::default(),
            text: None,
        }
    }

    /// Returns the line of a field in the file, or that of its nearest parent.
    pub(crate) fn line(&self, field: &str) -> Option<usize> {
        self.lines.nearest(field).line
    }

    /// Returns the text of a field that YAML has read as a number or a boolean.
    pub(crate) fn unquoted(&self, field: &str) -> Option<&str> {
        self.lines.nearest(field).unquoted.as_deref()
    }

    /// Replaces all but the type and the name of the object by its text.
    fn reduce(&mut self, excerpt: Excerpt<'_>) {
        let (object, metadata) = (&self.object, &self.object["metadata"]);
        self.object = json!({
            "apiVersion": object["apiVersion"],
            "kind": object["kind"],
            "metadata": {"name": metadata["name"], "namespace": metadata["namespace"]},
        });
        self.lines = Lines::default();
        self.text = Some((excerpt.text.into(), excerpt.skipped));
    }

    /// Makes an object whole again after [`Retention::Text`]. Keeps a namespace that it has
    /// received since.
    pub(crate) fn restore(&mut self) -> Result<()> {
        let Some((ref text, skipped)) = self.text.take() else {
            return Ok(());
        };
        let namespace = self.object["metadata"]["namespace"].take();
        parse_documents(
            Excerpt { text, skipped },
            FileLimit::Objects,
            |parsed, _| {
                (self.object, self.lines) = (parsed.value, parsed.lines);
            },
        )?;
        if let Some(Value::Object(metadata)) = self.object.get_mut("metadata") {
            metadata.insert("namespace".to_owned(), namespace);
        }
        Ok(())
    }
}

/// Returns the objects of all files, in their order.
pub(crate) fn read(files: &[PathBuf], limit: FileLimit) -> Result<Vec<Document>> {
    let mut documents = Vec::new();
    for path in files {
        let source = path.display().to_string();
        add_documents(&file::read(path, limit)?, &source, limit, &mut documents)?;
    }
    Ok(documents)
}

/// Adds the objects of a file. Returns the first error, but also adds the objects after a document
/// that is no object.
pub fn add_documents(
    text: &str,
    source: &str,
    limit: FileLimit,
    documents: &mut Vec<Document>,
) -> Result<()> {
    add_retaining(
        text,
        source,
        limit,
        &|_| Retention::Whole,
        documents,
        &mut 0,
    )
}

/// Adds objects like [`add_documents`], but only their parts that `rule` returns. Counts the
/// objects of which nothing stays in `dropped`.
pub(super) fn add_retaining(
    text: &str,
    source: &str,
    limit: FileLimit,
    rule: &RetentionRule,
    documents: &mut Vec<Document>,
    dropped: &mut usize,
) -> Result<()> {
    let known = (documents.len(), *dropped);
    let mut result = Ok(());
    let parsed = parse_documents(Excerpt { text, skipped: 0 }, limit, |parsed, excerpt| {
        let is_list = tree::item_kind(&parsed.value).is_some();
        let mut objects = Vec::new();
        let added = add_objects(parsed.value, parsed.lines, source, &mut objects);
        if result.is_ok() {
            result = added;
        }
        if let Some(first) = objects.first_mut() {
            first.warnings = parsed.warnings;
        }
        objects.retain_mut(|document| {
            let retention = rule(document);
            if retention == Retention::Text && !is_list {
                document.reduce(excerpt);
            }
            *dropped += usize::from(retention == Retention::Nothing);
            retention != Retention::Nothing
        });
        documents.append(&mut objects);
    });
    if let Err(error) = parsed {
        documents.truncate(known.0);
        *dropped = known.1;
        let problem = if error.is::<TooLarge>() {
            "is too large"
        } else {
            "must contain YAML or JSON"
        };
        return Err(error.context(format!("{source} {problem}")));
    }
    // An invisible character can hide the key `kind`.
    result.map_err(|error| match invisible::describe_first(text, 0) {
        Some(slip) => anyhow!("{error}; {slip}"),
        None => error,
    })
}

/// Parses all documents. An error does not quote the text, because a symbolic link can lead to a
/// file with secrets.
pub(crate) fn parse(text: &str) -> Result<Vec<Value>> {
    let documents = parse_with_warnings(text)?.into_iter();
    Ok(documents.map(|(value, _)| value).collect())
}

/// Parses like [`parse`], and also returns the probable mistakes in the text of each document.
pub(crate) fn parse_with_warnings(text: &str) -> Result<Vec<(Value, Vec<String>)>> {
    let mut documents = Vec::new();
    parse_documents(Excerpt { text, skipped: 0 }, FileLimit::Objects, |it, _| {
        documents.push((it.value, it.warnings));
    })?;
    Ok(documents)
}

/// Passes each document that is not empty to `add`, together with its text.
fn parse_documents(
    Excerpt { text, skipped }: Excerpt<'_>,
    limit: FileLimit,
    mut add: impl FnMut(ParsedDocument, Excerpt<'_>),
) -> Result<()> {
    // Files that a user has concatenated keep their byte order marks.
    let has_mark = memmem::find(text.as_bytes(), "\n\u{feff}".as_bytes()).is_some();
    let unmarked = has_mark.then(|| text.replace("\n\u{feff}", "\n"));
    let text = unmarked.as_deref().unwrap_or(text);
    let mut tree = match limit {
        // A dump gets no line numbers, because they would double its memory.
        FileLimit::Dump => TreeBuilder::new(MAX_NODES.max(text.len() / DUMP_NODE_BYTES), false),
        _ => TreeBuilder::new(MAX_NODES, true),
    };
    let file = Excerpt { text, skipped };
    if json::is_json(text) {
        for excerpt in json::split(file) {
            add(json::parse(excerpt, &mut tree)?, excerpt);
        }
    } else {
        let mut reader = YamlReader::new(file);
        while let Some((document, excerpt)) = reader.next(&mut tree)? {
            if !document.value.is_null() {
                add(document, excerpt);
            }
        }
    }
    Ok(())
}

/// Adds an object, or the items of a List. Ignores empty documents.
fn add_objects(
    mut object: Value,
    mut lines: Lines,
    source: &str,
    documents: &mut Vec<Document>,
) -> Result<()> {
    if object.is_null() {
        return Ok(());
    }
    let line = lines.line;
    let place = || {
        line.map_or_else(
            || source.to_owned(),
            |line| format!("{source}: line {line}"),
        )
    };
    let kind = object.get("kind").and_then(Value::as_str);
    let Some(kind) = kind.map(str::to_owned) else {
        bail!(
            "{}: a document is not a Kubernetes object, because it has no kind",
            place()
        );
    };
    if let Some(item_kind) = tree::item_kind(&object).map(str::to_owned) {
        let items = match object["items"].take() {
            Value::Array(items) => items,
            Value::Null => Vec::new(),
            _ => bail!("{}: the items of a {kind} must be an array", place()),
        };
        let version = &object["apiVersion"];
        ensure!(
            kind.len() + version.to_string().len() <= MAX_TYPE,
            "{}: the kind and the apiVersion of a List must have at most {MAX_TYPE} bytes",
            place()
        );
        let mut lines = lines.take("items");
        for (index, mut item) in items.into_iter().enumerate() {
            // The items of a typed List do not repeat its kind.
            if let Some(fields) = item.as_object_mut()
                && !item_kind.is_empty()
            {
                fields
                    .entry("kind")
                    .or_insert_with(|| item_kind.as_str().into());
                fields
                    .entry("apiVersion")
                    .or_insert_with(|| version.clone());
            }
            add_objects(item, lines.take(&index.to_string()), source, documents)?;
        }
        return Ok(());
    }
    documents.push(Document {
        lines,
        ..Document::new(source, object)
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kinds(text: &str) -> Vec<String> {
        let mut documents = Vec::new();
        for value in parse(text).unwrap() {
            add_objects(value, Lines::default(), "f", &mut documents).unwrap();
        }
        let kinds = documents.iter().map(|document| &document.object["kind"]);
        kinds
            .map(|kind| kind.as_str().unwrap().to_owned())
            .collect()
    }

    /// Parses with the stack of a main thread. A build without optimization needs it for 64 levels.
    #[expect(clippy::unwrap_in_result, reason = "the result is that of the parser")]
    fn parse_deep(text: &str) -> Result<Vec<Value>> {
        let (text, thread) = (
            text.to_owned(),
            std::thread::Builder::new().stack_size(8 << 20),
        );
        thread.spawn(move || parse(&text)).unwrap().join().unwrap()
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
            assert!(parse_deep(&opening.repeat(200_000)).is_err(), "{opening}");
        }
    }

    #[test]
    fn aliases_make_little_of_little() {
        let of = |size, aliases| {
            let text = "x".repeat(size);
            let aliases = "- *a\n".repeat(aliases);
            parse(&format!("kind: List\na: &a {text}\nitems:\n{aliases}"))
        };
        assert!(of(100, 40_000).is_ok());
        assert!(of(1_000_000, 100).is_ok());
        let error = of(1_000_000, 1_000).unwrap_err().to_string();
        assert!(error.contains("more than 256 MiB"), "{error}");
        let policy = |n: usize| format!("- {{kind: A, name: p{n}, selector: *a}}\n");
        let policies: String = (0..4_000).map(policy).collect();
        let selectors = format!("kind: List\na: &a {{x: y, z: w}}\nitems:\n{policies}");
        assert!(parse(&selectors).is_ok());
        let level = |n: usize| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1);
        let doubled: String = (1..40).map(level).collect();
        assert!(parse(&format!("kind: List\na0: &a0 [x, x]\n{doubled}")).is_err());
    }

    fn assert_too_large(text: &str, said: &str) {
        let error = parse(text).unwrap_err().to_string();
        assert!(error.contains(said), "{error}");
    }

    #[test]
    fn a_dense_object_is_an_error_with_the_limit() {
        let items = vec![r#"{"a":1}"#; 200_000].join(",");
        for text in [
            format!(r#"{{"kind": "A", "b": [{items}]}}"#),
            format!("b: [{items}]"),
            ("- ".repeat(60) + "a\n").repeat(12_000),
        ] {
            assert_too_large(&text, "an object has more than 200000");
        }
    }

    #[test]
    fn only_the_items_of_a_list_are_objects_of_their_own() {
        let items = format!("[&a {{b: [{}]}}, *a, *a]", "1,".repeat(70_000));
        parse(&format!("items: {items}\nkind: List")).unwrap();
        for text in [
            format!("items: {items}\nkind: A"),
            format!("kind: A\nb: {{kind: List, items: {items}}}"),
        ] {
            assert_too_large(&text, "an object has more than 200000");
        }
    }

    #[test]
    fn aliases_count_toward_the_limits() {
        let (anchor, aliases) = ("{a: 1},".repeat(1000), "*a,".repeat(200));
        let text = |key| format!("a: &a [{anchor}]\n{key}: [{aliases}]");
        assert_too_large(&text("b"), "an object has more than 200000");
        assert_too_large(&text("items"), "or 500000 values");
    }

    #[test]
    #[ignore = "slow: make test-all"]
    fn a_dense_file_is_an_error_with_the_limit() {
        let text = "- metadata: {}\n---\n".repeat(800_000);
        let text = Excerpt {
            text: &text,
            skipped: 0,
        };
        let error = parse_documents(text, FileLimit::Objects, |_, _| {}).unwrap_err();
        assert!(error.to_string().contains("the file has more than 3000000"));
    }

    #[test]
    #[ignore = "slow: make test-all"]
    fn many_ordinary_objects_can_have_more_entries_than_one_object() {
        let object = serde_json::json!({"kind": "A", "metadata": {}, "a": vec![[0; 0]; 90]});
        let objects = vec![object.to_string(); 2_000];
        let list = format!(r#"{{"kind": "List", "items": [{}]}}"#, objects.join(","));
        for text in [objects.join("\n---\n"), objects.join("\n"), list] {
            parse(&text).unwrap();
        }
        let dump = "- metadata: {name: worker}\n".repeat(800_000);
        let text = &format!("items:\n{dump}kind: List");
        parse_documents(Excerpt { text, skipped: 0 }, FileLimit::Dump, |_, _| {}).unwrap();
    }

    #[test]
    fn only_values_count_toward_the_limit_of_an_object() {
        let lines = "  a, [b], {c}\n".repeat(60_000);
        parse(&format!("kind: A\ntext: |\n{lines}")).unwrap();
        let of = |items: usize| parse(&format!("{{\"a\": [{}1]}}", "1,".repeat(items - 1)));
        assert!(of(199_998).is_ok() && of(199_999).is_err());
    }

    #[test]
    fn the_limit_of_an_object_holds_although_it_has_the_word_metadata() {
        let items = format!("{}\"metadata\",", "1,".repeat(100_000)).repeat(3);
        let text = format!(r#"{{"kind": "A", "a": [{items} 1]}}"#);
        let error = add_documents(&text, "f", FileLimit::Dump, &mut Vec::new()).unwrap_err();
        assert!(
            format!("{error:#}").contains("more than 200000 values"),
            "{error}"
        );
    }

    #[test]
    fn a_hash_that_looks_like_a_huge_number_is_a_text() {
        let text = "kind: A\na: &a 1234e567\nb: *a\nc:\nd: ~\ne: [null, 1.5]\nf: &n1\ng: # 1.0\n";
        for limit in [FileLimit::Objects, FileLimit::Dump] {
            let mut documents = Vec::new();
            add_documents(text, "f", limit, &mut documents).unwrap();
            let expected = serde_json::json!({
                "kind": "A", "a": "1234e567", "b": "1234e567", "c": null, "d": null, "e": [null, 1.5],
                "f": null, "g": null,
            });
            assert_eq!(documents[0].object, expected);
        }
        assert!(
            parse("a: .inf")
                .unwrap_err()
                .to_string()
                .contains("add quotes")
        );
    }

    #[test]
    fn a_merge_replaces_the_keys_before_it_as_in_kubectl() {
        let text = "a: 1\nb: 1\n<<: [{a: 2, c: 2}, {a: 3, d: 3}]\nc: 4";
        for limit in [FileLimit::Objects, FileLimit::Dump] {
            let mut value = Value::Null;
            parse_documents(Excerpt { text, skipped: 0 }, limit, |it, _| {
                value = it.value;
            })
            .unwrap();
            assert_eq!(value, serde_json::json!({"a": 2, "b": 1, "c": 4, "d": 3}));
        }
    }

    #[test]
    fn a_control_character_is_an_error_and_ends_no_file() {
        for text in [
            "kind: A\n\0b: 1",
            "kind: A # \x1a",
            "k\0i\0n\0d\0",
            "a: \"\x07\"",
        ] {
            assert!(parse(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn concatenated_files_can_keep_their_byte_order_marks() {
        assert_eq!(kinds("kind: A\n---\n\u{feff}kind: B"), ["A", "B"]);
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
            let error =
                add_objects(value, Lines::default(), "f.yaml", &mut Vec::new()).unwrap_err();
            assert!(error.to_string().contains("f.yaml"), "{text}: {error}");
        }
        assert!(parse("a: [").is_err());
    }

    #[test]
    fn probable_mistakes_are_warnings_with_a_line() {
        let Document {
            object: value,
            warnings,
            ..
        } = documents("a: 1\na: 0100\nb: 05\nkind: A\nmode: 0644").remove(0);
        assert_eq!(
            value,
            serde_json::json!({"a": 64, "b": 5, "kind": "A", "mode": 420})
        );
        assert_eq!(warnings.len(), 2);
        assert!(warnings[0].starts_with("line 2: 0100 is an octal number and means 64"));
        assert!(warnings[1].starts_with("line 2: the key \"a\" is repeated"));
    }

    #[test]
    fn too_many_levels_are_an_error_with_the_limit() {
        let yaml = |levels| "- ".repeat(levels) + "a";
        let json = |levels| format!("{}1{}", "{\"a\":".repeat(levels), "}".repeat(levels));
        assert!(parse_deep(&yaml(64)).is_ok() && parse_deep(&json(127)).is_ok());
        for (text, said) in [
            (yaml(65), "more than 64 levels"),
            (json(128), "more than 127 levels"),
        ] {
            let error = parse_deep(&text).unwrap_err().to_string();
            assert!(error.contains(said), "{error}");
        }
    }

    fn documents(text: &str) -> Vec<Document> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        read(&[file.path().into()], FileLimit::Objects).unwrap()
    }

    #[test]
    fn each_field_has_its_line() {
        let text = "kind: A\r\n---\r\nkind: List
items:
- kind: B
  base: &base
    vlan: 1
  spec:
    <<: *base
    names:
    - a
    - b
    labels:
      a: b
      a.b/c: d
    twice: 1
    twice: 2
";
        let document = documents(text).remove(1);
        for (field, line) in [
            ("spec.vlan", 7),
            ("spec.names", 10),
            ("spec.names[1]", 12),
            ("spec.labels[a]", 14),
            ("spec.labels[a.b/c]", 15),
            ("spec.labels.a.b/c", 15),
            ("spec.twice", 17),
            ("spec.missing.inner", 8),
            ("metadata.name", 5),
        ] {
            assert_eq!(document.line(field), Some(line), "{field}");
        }
    }

    #[test]
    fn json_has_lines_warnings_and_the_numbers_of_kubectl() {
        let text = "{\"kind\": \"A\"}\n{\n\t\"kind\": \"B\",\n\t\"a\": 1,\n\t\"a\": 8.0\n}\n";
        let document = documents(text).remove(1);
        assert!(document.object["a"].is_i64());
        assert_eq!(document.line("a"), Some(5));
        assert!(document.warnings[0].starts_with("line 5: the key \"a\""));
    }

    #[test]
    fn a_document_that_kubectl_ignores_is_a_warning() {
        for text in ["kind: A\r---\rkind: B\r", "kind: A\n...\nkind: B\n"] {
            let documents = documents(text);
            assert_eq!(documents.len(), 1);
            assert!(documents[0].warnings[0].contains("kubectl ignores this document"));
        }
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
        let error = add_objects(list, Lines::default(), "f", &mut Vec::new()).unwrap_err();
        assert!(error.to_string().contains("at most 400 bytes"), "{error}");
    }

    #[test]
    fn an_unrendered_template_is_named_if_it_is_no_yaml() {
        for (text, line) in [
            ("kind: A\nspec:\n  numVfs: {{ .Values.numVfs }}", Some(3)),
            ("{{- if .Values.enabled }}\nkind: A\n{{- end }}", Some(1)),
            ("{{/* A policy. */}}\nkind: A", Some(1)),
            (
                "kind: A\n---\nkind: B\nnames:\n  - {{ .Values.nic | quote }}",
                Some(5),
            ),
            (
                "kind: A\nlabels:\n  {{- include \"labels\" . | nindent 2 }}",
                Some(3),
            ),
            ("kind: A\nnames: [{{ .Values.nic }}]", Some(2)),
            ("kind: A\nname: {{ .Release.Name }}-fast", Some(2)),
            ("kind: A\n{% if fast %}\nnumVfs: 4\n{% endif %}", Some(2)),
            (
                "kind: A # a: {{ b }}\nsummary: \"Node: {{ $labels.node }}\"\n[a]: b",
                None,
            ),
            ("kind: A\nsummary: Node {{ $labels.node }}\n[a]: b", None),
            (
                "a: |\n  summary: {{ $labels.node }}\nb:\n    c: 1\n  d: 2",
                None,
            ),
            ("a: >- # b\n  c\n\n  {{ $labels.node }}\nd: 1\n e: 2", None),
            ("a:\n- |2\n  summary: {{ $labels.node }}\nb: 1\n c: 2", None),
            ("a: |\n    b: 1\n  summary: {{ $labels.node }}", None),
            (
                "a:\n  b: |\n    c:\n d:\n      summary: {{ $labels.node }}",
                None,
            ),
            (
                "a: |\n  summary: {{ $labels.node }}\nb: {{ .Values.b }}",
                Some(3),
            ),
            ("a:\n- b: |\n    c\n  d: {{ .Values.d }}", Some(4)),
            ("a:\n  b: |\n{{ .Values.b | indent 4 }}", Some(3)),
        ] {
            let error = parse(text).unwrap_err().to_string();
            let hint = line.map(|line| format!("; line {line} looks like a part of a template"));
            assert_eq!(error.contains("helm template"), hint.is_some(), "{error}");
            assert!(error.contains(&hint.unwrap_or_default()), "{error}");
        }
        parse("kind: A\nrules: |\n  {{ $labels.node }}").unwrap();
    }

    #[test]
    fn a_pasted_invisible_character_is_named() {
        let findings = |text: &str| {
            let mut documents = Vec::new();
            match add_documents(text, "f", FileLimit::Objects, &mut documents) {
                Ok(()) => documents.pop().unwrap().warnings.concat(),
                Err(error) => format!("{error:#}"),
            }
        };
        let no_break = "line 3 has a no-break space (U+00A0)";
        for (text, said) in [
            ("kind: A\nspec:\n  a:\u{a0}1\n  b: 2", no_break),
            ("kind: A\nspec:\n\u{a0}\u{a0}a: 1", no_break),
            ("kind: A\n---\nkind: B\u{a0}\r\n", no_break),
            ("kind: A\nipam: |\n  {\u{a0}}", no_break),
            ("{\n\"kind\": \"A\",\n\u{a0}\"a\": 1}", no_break),
            ("kind: A\n\u{3000}a: 1\n\u{3000}b: 1", "lines up to 3"),
            ("kind: A\na: ens\u{200b}3", "(U+200B)"),
            ("\u{200b}kind: A", "an invisible character (U+200B)"),
        ] {
            assert!(findings(text).contains(said), "{}", findings(text));
        }
        assert_eq!(findings("kind: A #\u{a0}a\nnote: 25\u{a0}Gbit/s"), "");
    }
}
