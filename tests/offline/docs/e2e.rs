//! The end-to-end suite runs the commands of the pages: it extracts each code block with a mark
//! such as `e2e:install`. The tests in `tests/cluster/procedures` also run the blocks with a mark
//! such as `test:back-up`, with the real Helm or Argo CD. One cluster test runs all blocks with the
//! mark `on-cluster` beside a running operator. A mark follows the language of its block.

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
                let has_test = block.marks().any(|mark| mark.starts_with("test:"));
                ensure!(
                    has_test || !changes_release,
                    "{place}: neither tests/e2e/run.sh nor a cluster test runs this block"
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

#[test]
fn a_cluster_test_runs_each_block_with_its_mark() -> Result<()> {
    let mut tests = String::new();
    for file in std::fs::read_dir(root().join("tests/cluster/procedures"))? {
        tests += &std::fs::read_to_string(file?.path())?;
    }
    for page in pages::all()? {
        for block in page.blocks()? {
            for mark in block.marks().filter(|mark| mark.starts_with("test:")) {
                ensure!(
                    tests.contains(&format!("\"{mark}\"")),
                    "{}: no test in tests/cluster/procedures runs {mark}",
                    page.path.display()
                );
            }
        }
    }
    Ok(())
}
