//! A `helm upgrade` of a page is safe to paste, because it keeps the earlier values.

use anyhow::{Result, ensure};

use super::pages;

#[test]
fn each_upgrade_keeps_the_earlier_values() -> Result<()> {
    let mut count = 0;
    for page in pages::all()? {
        for block in page.blocks()? {
            for command in block.text.replace("\\\n", " ").lines() {
                let words: Vec<&str> = command.split_whitespace().collect();
                if words.contains(&"helm") && words.contains(&"upgrade") {
                    // The backup has all values of the release.
                    let keeps = ["--reset-then-reuse-values", "backup/values.yaml"];
                    let is_safe = keeps.iter().any(|word| words.contains(word));
                    ensure!(is_safe, "{}: {command}", page.path.display());
                    count += 1;
                }
            }
        }
    }
    ensure!(count > 0, "no page has an upgrade");
    Ok(())
}
