//! The form of the changelog: `docs/develop/releases.md`.

use anyhow::{Context, Result, ensure};

use crate::support::manifests::root;

#[test]
fn a_default_installation_finds_its_steps_within_250_words() -> Result<()> {
    let text = std::fs::read_to_string(root().join("CHANGELOG.md"))?;
    let (mut headings, mut news, mut words) = (Vec::new(), 0, 0);
    for line in text.lines() {
        let Some(first) = line.split_whitespace().next() else {
            continue;
        };
        if first.starts_with('#') {
            if headings.last() == Some(&"#### Everyone") {
                break;
            }
            headings.push(line);
        } else if headings.last() == Some(&"### New") {
            news += 1;
        }
        let has_letter = |word: &&str| word.contains(char::is_alphabetic);
        words += line.split_whitespace().filter(has_letter).count();
    }
    let of_version = headings.get(2..).context("no version")?;
    ensure!(
        of_version == ["### New", "### Act before you upgrade", "#### Everyone"],
        "{headings:?}"
    );
    ensure!((1..=6).contains(&news), "New has {news} lines");
    ensure!(words <= 250, "the last step ends after {words} words");
    Ok(())
}
