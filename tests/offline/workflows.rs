//! The workflows of GitHub.

use anyhow::{Result, ensure};

use crate::support::manifests::{read_yaml, root};

/// The Go modules pin their sources, and a new compiler can reject them.
#[test]
fn only_one_weekly_job_takes_the_newest_go() -> Result<()> {
    let mut floating = Vec::new();
    for file in std::fs::read_dir(root().join(".github/workflows"))? {
        let workflow = read_yaml(&file?.path())?.remove(0);
        for (name, job) in workflow["jobs"].as_object().into_iter().flatten() {
            for step in job["steps"].as_array().into_iter().flatten() {
                let version = &step["with"]["go-version"];
                let is_pinned = version.as_str().is_some_and(|it| it.starts_with("1."));
                if !(version.is_null() || is_pinned) {
                    floating.push(format!("{} {name}", workflow["name"]));
                }
            }
        }
    }
    ensure!(floating == ["\"Weekly\" newest-go"], "{floating:?}");
    Ok(())
}
