//! The target and the inputs for the reader of YAML and JSON files.

use std::sync::LazyLock;

use proptest::{collection::vec, prelude::*, sample::Index, sample::select};
use serde_json::Value;
use sriov_operator::internals::files::{FileLimit, add_documents};

/// The syntax of YAML and JSON, and texts that are close to it.
#[rustfmt::skip]
const PIECES: &[&str] = &[
    "\n", "\n", "\n  ", "\n    ", "\r\n", "\r", "\t", " ", "\u{85}", "\u{a0}", "\u{2028}",
    "\u{feff}", "\0", "é", "\n---\n", "---", "\n...\n", "%YAML 1.1", "%TAG ! a", "#", " # a",
    "- ", "\n- ", "? ", ":", ": ", ",", "[", "]", "{", "}", "{{ a }}", "\"", "'", "\\", "\\u",
    "\\ud83d", "|", ">-", "|+2", "&a ", "*a", "&b ", "*b ", "\n<<: ", "<<: *a", "!", "!a", "!<a>",
    "!%C3", "!!int ", "!!binary ", "!!merge ", "a", "\na: ", "\nb: ", "\"a\":", "~", "yes", "-",
    "0", "010", "0x", "1e999", ".inf", "1.0", "_", "\nkind: List", "\nkind: AList", "\nitems: ",
    "{kind: A}", "{\"kind\":\"A\"}",
];

/// Returns a beginning of a file, or one of the examples, with pieces at random places.
pub(crate) fn texts() -> impl Strategy<Value = String> {
    static FILES: LazyLock<Vec<String>> = LazyLock::new(|| {
        let examples = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/examples"));
        let mut paths: Vec<_> = examples.unwrap().map(|it| it.unwrap().path()).collect();
        paths.retain(|it| it.extension().is_some_and(|it| it == "yaml"));
        paths.sort();
        let texts = paths.iter().map(|it| std::fs::read_to_string(it).unwrap());
        texts.collect()
    });
    let short = select(vec![
        "",
        "kind: A\na: ",
        "kind: A\na: &a {b: [1]}\nc:\n  <<: *a\n",
        "{\"kind\": \"A\", \"a\": [1.5, true, \"b\"]}\n",
    ]);
    let start = prop_oneof![3 => short.prop_map(str::to_owned), 1 => select(&FILES[..])];
    let insertions = vec((any::<Option<Index>>(), vec(select(PIECES), 1..5)), 0..5);
    (start, insertions).prop_map(|(mut text, insertions)| {
        for (place, pieces) in insertions {
            let place = place.map_or(text.len(), |it| it.index(text.len() + 1));
            text.insert_str(text.floor_char_boundary(place), &pieces.concat());
        }
        text
    })
}

/// Returns the objects of a text, and true if it has no error.
fn objects(text: &str, limit: FileLimit) -> (Vec<Value>, bool) {
    let mut documents = Vec::new();
    let is_valid = add_documents(text, "file", limit, &mut documents).is_ok();
    (
        documents.into_iter().map(|it| it.object).collect(),
        is_valid,
    )
}

/// Reads any text. A file and a dump have the same objects, and the JSON of an object is read as
/// that object again.
pub(crate) fn file(text: &str) {
    let read = objects(text, FileLimit::Objects);
    assert_eq!(read, objects(text, FileLimit::Dump));
    // `serde_json` can change the last digit of a fraction.
    for object in read.0.into_iter().filter(|it| !has_fraction(it)) {
        let again = objects(&format!("{object:#}"), FileLimit::Objects);
        assert_eq!(again, (vec![object], true));
    }
}

fn has_fraction(value: &Value) -> bool {
    value.is_f64() || crate::corpus::children(value).any(has_fraction)
}
