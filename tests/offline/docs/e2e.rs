//! The end-to-end suite runs the commands of the pages: it extracts each code block with a mark
//! such as `e2e:install`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};

use super::pages;
use crate::support::manifests::root;

#[test]
fn the_suite_runs_the_commands_that_the_pages_show() -> Result<()> {
    let suite = std::fs::read_to_string(root().join("tests/e2e/run.sh"))?;
    let tested: BTreeSet<&str> = suite
        .lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| {
            let mut words = line.split_whitespace();
            words.find(|word| *word == "documented")?;
            words.next()
        })
        .collect();
    let mut shown = BTreeMap::new();
    for page in pages::all()? {
        for block in page.blocks()? {
            let place = format!("{}, line {}", page.path.display(), block.lines.start);
            let Some(name) = block.marks().find_map(|mark| mark.strip_prefix("e2e:")) else {
                let changes_release = block.text.lines().any(|line| {
                    line.contains("helm ")
                        && line
                            .split_whitespace()
                            .any(|word| ["install", "upgrade", "uninstall"].contains(&word))
                });
                ensure!(
                    !changes_release,
                    "{place}: tests/e2e/run.sh does not run this block"
                );
                continue;
            };
            ensure!(
                tested.contains(name),
                "{place}: tests/e2e/run.sh does not run {name}"
            );
            let text = block.text_without_indentation();
            let (first, first_place) = shown
                .entry(name.to_owned())
                .or_insert_with(|| (text.clone(), place.clone()));
            ensure!(
                *first == text,
                "{place} and {first_place}: the commands of {name} differ"
            );
        }
    }
    for name in tested {
        shown
            .get(name)
            .with_context(|| format!("no page has a block with the mark e2e:{name}"))?;
    }
    Ok(())
}
