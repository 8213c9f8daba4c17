//! The examples of `docs/reference/admission.md` and `docs/operate/preview.md`: `sriov-operator` checks each YAML block for the recorded nodes, and the
//! next text block contains the output.

use std::io::Write as _;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use super::pages::Page;
use crate::support::manifests::root;
use crate::support::operator::binary;

#[test]
fn every_admission_rule_has_the_shown_output() -> Result<()> {
    let check = ["check", "--cluster-state", "tests/data/seed.yaml", "-"];
    let seen = settle_examples("docs/reference/admission.md", &check)?;
    ensure!(seen >= 20, "only {seen} examples were found");
    Ok(())
}

#[test]
fn the_plan_has_the_shown_output() -> Result<()> {
    let plan = ["plan", "--cluster-state", "tests/data/rollout.yaml", "-f=-"];
    let seen = settle_examples("docs/operate/preview.md", &plan)?;
    ensure!(seen == 1, "{seen} examples were found");
    Ok(())
}

/// Compares the output of a command for each YAML block with the next text block. Returns the number of examples.
fn settle_examples(page: &str, command: &[&str]) -> Result<usize> {
    let mut page = Page::read(page)?;
    let mut seen = 0;
    let mut index = 0;
    while let Some(example) = page.blocks()?.get(index).cloned() {
        index += 1;
        if example.info != "yaml" {
            continue;
        }
        seen += 1;
        let blocks = page.blocks()?;
        let output = blocks.get(index).filter(|block| block.info == "text");
        let output =
            output.with_context(|| format!("no output after line {}", example.lines.end))?;
        page.settle_lines(output.lines.clone(), &output_for(&example.text, command)?)?;
    }
    Ok(seen)
}

/// Returns the output of a command of `sriov-operator` for these objects.
fn output_for(objects: &str, command: &[&str]) -> Result<String> {
    let mut check = Command::new(binary()?)
        .args(command)
        .current_dir(root())
        .env_remove("NAMESPACE")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let mut input = check
        .stdin
        .take()
        .context("the process has no standard input")?;
    input.write_all(objects.as_bytes())?;
    drop(input);
    let output = check.wait_with_output()?;
    ensure!(
        output.status.code() != Some(2) && !output.stdout.is_empty(),
        "{objects}{}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?)
}
