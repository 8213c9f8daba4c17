//! The formats of the differences.

use serde_json::json;

use super::report::{DiffFormat, DiffReport};
use crate::k8s::apply::Preview;

fn report() -> DiffReport {
    let object = |name: &str, version: &str, size: u8| {
        Some(json!({
            "kind": "Thing",
            "metadata": {"name": name, "namespace": "apps", "resourceVersion": version},
            "spec": {"size": size},
            "status": {"version": version},
        }))
    };
    let mut report = DiffReport::default();
    for (before, after) in [
        (object("same", "1", 1), object("same", "2", 1)),
        (object("a", "1", 1), object("a", "1", 2)),
        (None, object("b", "1", 1)),
        (object("c", "1", 1), None),
        (None, None),
    ] {
        report.add(Preview { before, after });
    }
    report
}

#[test]
fn only_differences_are_printed() {
    let names = report().print(DiffFormat::Name, false).unwrap();
    assert_eq!(
        names,
        "change Thing apps/a\ncreate Thing apps/b\ndelete Thing apps/c\n"
    );
    let text = report().print(DiffFormat::Diff, false).unwrap();
    let expected = "--- Thing apps/a
+++ Thing apps/a
@@ -3,4 +3,4 @@
   name: a
   namespace: apps
 spec:
-  size: 1
+  size: 2
--- /dev/null
+++ Thing apps/b
";
    assert!(text.starts_with(expected), "{text}");
    assert!(text.contains("--- Thing apps/c\n+++ /dev/null\n"), "{text}");
}

#[test]
fn each_line_has_its_own_color() {
    let text = report().print(DiffFormat::Diff, true).unwrap();
    assert!(
        text.contains("\n\x1b[31m-  size: 1\x1b[0m\n\x1b[32m+  size: 2\x1b[0m\n"),
        "{text}"
    );
}

#[test]
fn yaml_has_the_content_of_json() {
    let [json, yaml] =
        [DiffFormat::Json, DiffFormat::Yaml].map(|it| report().print(it, false).unwrap());
    assert!(yaml.starts_with("---\nchanges:"), "{yaml}");
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(
        serde_saphyr::from_str::<serde_json::Value>(&yaml).unwrap(),
        json
    );
}
