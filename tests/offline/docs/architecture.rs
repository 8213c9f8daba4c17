//! Checks that the map of the core in `docs/develop/architecture.md` names existing code.

use anyhow::{Context, Result, ensure};

use super::pages::Page;
use crate::support::manifests::root;

/// The number of duties of the config's reconciler.
const DUTIES: usize = 13;

/// Returns the texts between backticks.
fn code_spans(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// Returns true if the source has a function with this name and a test attribute.
fn has_test(source: &str, name: &str) -> bool {
    let signature = format!("fn {name}(");
    source.split("\n\n").any(|item| {
        item.contains(&signature) && (item.contains("#[test]") || item.contains("#[tokio::test"))
    })
}

#[test]
fn the_map_of_the_core_names_existing_files_and_tests() -> Result<()> {
    let page = Page::read("docs/develop/architecture.md")?.text;
    let mut sections = page.split("\n## ");
    let core = sections.find(|section| section.starts_with("The core\n"));
    let core = core.context("the page has no section about the core")?;
    for path in code_spans(core).filter(|span| span.starts_with("src/")) {
        ensure!(root().join(path).exists(), "{path} does not exist");
    }

    let rows: Vec<&str> = core.lines().filter(|it| it.starts_with("| **")).collect();
    ensure!(rows.len() >= DUTIES, "the table has only {rows:?}");
    for row in rows {
        let spans: Vec<&str> = code_spans(row).collect();
        let [code, file, test] = spans.last_chunk().with_context(|| row.to_owned())?;
        ensure!(code.starts_with("src/"), "{row} names no file of src");
        let source = std::fs::read_to_string(root().join(file))
            .with_context(|| format!("failed to read {file}"))?;
        ensure!(has_test(&source, test), "{file} has no test {test}");
    }
    Ok(())
}
