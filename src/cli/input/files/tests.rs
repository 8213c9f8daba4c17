//! Tests that files are read as kubectl reads them. Each expected result is that of
//! `kubectl label --local`.

use serde_json::{Value, json};

use super::{FileLimit, input::add_documents};

/// Returns the objects or the error, which must be the same for a file and for a dump.
fn read(text: &str) -> Result<Vec<Value>, String> {
    let [of_file, of_dump] = [FileLimit::Objects, FileLimit::Dump].map(|limit| {
        let mut documents = Vec::new();
        match add_documents(text, "f", limit, &mut documents) {
            Ok(()) => Ok(documents.into_iter().map(|it| it.object).collect()),
            Err(error) => Err(format!("{error:#}")),
        }
    });
    assert_eq!(of_file, of_dump, "{text:?}");
    of_file
}

fn assert_field(text: &str, expected: &Value) {
    let objects = read(&format!("kind: A\na: {text}"));
    let expected = json!({"kind": "A", "a": expected});
    assert_eq!(objects, Ok(vec![expected]), "{text:?}");
}

fn assert_refused(text: &str, said: &str) {
    let error = read(text).unwrap_err();
    assert!(error.contains(said), "{text:?}: {error}");
}

#[test]
fn a_separator_can_have_a_comment() {
    for separator in [
        "---# second",
        "--- # next",
        "---\t\r",
        "---\n---",
        "...\n---",
    ] {
        let objects = read(&format!("--- # a\nkind: A\n{separator}\nkind: B\n---"));
        let expected = vec![json!({"kind": "A"}), json!({"kind": "B"})];
        assert_eq!(objects, Ok(expected), "{separator:?}");
    }
}

#[test]
fn a_separator_with_content_and_a_directive_are_errors() {
    for (text, said) in [
        ("--- {kind: A}", "line 1: only a comment may follow ---"),
        ("kind: A\n----\nkind: B", "line 2: only a comment"),
        ("%YAML 1.1\n---\nkind: A", "at line 2"),
        ("---# first\nkind: A", "at line 2"),
        ("kind: A\na: \"b\n---\n  c\"", "that begins in line 2"),
    ] {
        assert_refused(text, said);
    }
}

#[test]
fn a_comment_needs_no_blank_and_brackets_can_contain_tabs() {
    assert_field("\"8086\"# Intel", &json!("8086"));
    assert_field("[ens1]# left", &json!(["ens1"]));
    assert_field("[\n\tens1,\n\tens2\n]", &json!(["ens1", "ens2"]));
    assert_field("|\n  b\n  \tc\n", &json!("b\n\tc\n"));
}

#[test]
fn a_tab_before_the_content_of_a_line_is_an_error() {
    for spec in [
        "numVfs: 4\n\t\n  mtu: 9000",
        "numVfs: 4\n\t# jumbo\n  mtu: 9000",
        "pfNames:\n  -\tens1",
    ] {
        let text = format!("kind: A\n---\nkind: B\nspec:\n  {spec}\n");
        assert_refused(&text, "line 6 has a tab; replace it with spaces");
    }
}

#[test]
fn scalars_have_the_types_of_go_yaml() {
    for text in [
        "yEs", "nULL", "4021e987", "0x", "0x+1", "+", "+inf", "-nan", "._5", "1:30", "<<",
    ] {
        assert_field(text, &json!(text));
    }
    for (text, expected) in [
        ("[Y, off, ~, Null]", json!([true, false, null, null])),
        (
            "[0X1F, -0x1f, 0o17, 017, 0b11]",
            json!([31, -31, 15, 15, 3]),
        ),
        (
            "[+5, 1_000, 08, 1e3, 5., .5]",
            json!([5, 1000, 8, 1000, 5, 0.5]),
        ),
        (
            "[2001-01-01, 0000:3b:00.0]",
            json!(["2001-01-01", "0000:3b:00.0"]),
        ),
        ("[!!str 5, !own 5, !!binary aGk=]", json!(["5", "5", "hi"])),
        ("[!!int '5', !!float 5, !!null '']", json!([5, 5, null])),
        (
            "{yes: 1, 0x10: 2, 'no': 3}",
            json!({"true": 1, "16": 2, "no": 3}),
        ),
        ("{'<<': {b: 1}}", json!({"<<": {"b": 1}})),
        ("|\n  last line", json!("last line\n")),
    ] {
        assert_field(text, &expected);
    }
}

#[test]
fn an_invalid_value_is_an_error_with_its_line() {
    for (text, said) in [
        ("a: !!int b", "line 3: the value does not fit its tag"),
        ("~: 1", "line 3: a key must be a text"),
        ("a: *b", "line 3: an alias must follow"),
        ("a: [&b 1, &b [*b]]", "line 3: an alias must follow"),
        ("<<: 5", "line 3: the value of << must be a map"),
        ("a: b\x7f", "control characters are not allowed at line 3"),
        ("a: \"\\", "that begins in line 3"),
        ("a: [!b, !c]", "line 3; add quotes"),
    ] {
        assert_refused(&format!("kind: &b A\n---\n{text}"), said);
    }
}

#[test]
fn aliases_count_toward_the_levels() {
    let nested = |inner| format!("{}{inner}{}", "[".repeat(40), "]".repeat(40));
    let text = format!("kind: A\na: &a {}\nb: {}", nested("1"), nested("*a"));
    assert_refused(&text, "line 3: the document has more than 64 levels");
}

#[test]
fn json_that_is_no_yaml_has_lines() {
    let text = "{\"kind\": \"A\", \"a\": \"\\ud83d\\ude00\",\n\"<<\"\n: [1.10\n, true]}";
    let mut documents = Vec::new();
    add_documents(text, "f", FileLimit::Objects, &mut documents).unwrap();
    let lines = ["a", "<<", "<<[0]", "<<[1]"].map(|it| documents[0].line(it));
    assert_eq!(lines, [1, 2, 3, 4].map(Some));
    let texts = ["<<[0]", "<<[1]"].map(|it| documents[0].unquoted(it));
    assert_eq!(texts, ["1.10", "true"].map(Some));
}

#[test]
fn a_file_with_a_syntax_error_adds_no_object() {
    let mut documents = Vec::new();
    add_documents("kind: A", "f", FileLimit::Objects, &mut documents).unwrap();
    add_documents("kind: B\n---\n[", "g", FileLimit::Objects, &mut documents).unwrap_err();
    assert_eq!(documents.len(), 1);
}

#[test]
#[ignore = "slow: make test-all"]
fn the_values_of_anchors_count_for_each_document() {
    let document = format!("kind: A\na: &a [{}]\n---\n", "1,".repeat(5000));
    let mut documents = Vec::new();
    add_documents(&document.repeat(101), "f", FileLimit::Dump, &mut documents).unwrap();
    assert_eq!(documents.len(), 101);
}
