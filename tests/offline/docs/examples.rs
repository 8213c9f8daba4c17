//! Examples with their output: the manifests in `tests/data/admission` and `examples`, and the YAML
//! blocks of some pages. `sriov-operator` checks each example for the recorded nodes.

use std::fmt::Write as _;
use std::io::Write as _;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use super::pages::{Page, fenced};
use super::workloads::workload_examples;
use crate::support::generated;
use crate::support::manifests::root;
use crate::support::operator::binary;

const CHECK: [&str; 4] = ["check", "--cluster-state", "tests/data/seed.yaml", "-"];
const PLAN: [&str; 4] = [
    "plan",
    "--cluster-state",
    "tests/data/new-node.yaml",
    "-f=-",
];
/// The line of an example after which `make generate` writes the output, as comments.
const OUTPUT: &str = "\n# Output:\n";

#[test]
fn every_admission_rule_has_the_shown_output() -> Result<()> {
    let mut seen = settle_examples("docs/reference/admission.md", &CHECK)?;
    let wide = [&CHECK[..], &["--output=wide"]].concat();
    for file in std::fs::read_dir(root().join("tests/data/admission"))? {
        let path = format!("tests/data/admission/{}", file?.file_name().display());
        let text = std::fs::read_to_string(root().join(&path))?;
        let objects = text.split(OUTPUT).next().unwrap_or_default();
        let mut wanted = format!("{objects}{OUTPUT}");
        for line in output_for(objects, &wide)?.lines() {
            writeln!(wanted, "# {line}")?;
        }
        generated::check(&path, &wanted)?;
        seen += 1;
    }
    ensure!(seen >= 20, "only {seen} examples were found");
    Ok(())
}

#[test]
fn the_readme_shows_a_real_denial() -> Result<()> {
    let mut blocks = Page::read("README.md")?.blocks()?.into_iter();
    let example = blocks.find(|block| block.text.contains("kind: SriovNetworkNodePolicy"));
    let example = example.context("the README has no policy")?.text;
    let (policy, denial) = example.split_once("\n# ").context("it has no denial")?;
    let output = output_for(policy, &CHECK)?;
    ensure!(
        output.contains("1 denied") && output.contains(denial),
        "{output}"
    );
    Ok(())
}

/// The quick start shows what its own command `generate` prints, and the plan for these objects.
#[test]
fn the_quick_start_shows_real_objects_and_their_plan() -> Result<()> {
    let mut page = Page::read("docs/start/quick-start.md")?;
    let (_, rest) = page
        .text
        .split_once("kubectl sriov generate ")
        .context("the page generates nothing")?;
    let (flags, _) = rest.split_once('>').context("no file gets the objects")?;
    let mut generate = vec!["generate", "--offline"];
    generate.extend(flags.split_whitespace().filter(|word| *word != "\\"));
    let objects = output_for("", &generate)?;
    page.settle("objects", &fenced("yaml", &objects))?;
    page.settle("plan", &fenced("text", &output_for(&objects, &PLAN)?))
}

/// Each page shows the custom resources of its example, and warns if their plan has a reboot. The
/// page about VLANs also shows that plan.
#[test]
fn the_workloads_show_their_objects_and_their_plan() -> Result<()> {
    for path in workload_examples()? {
        let name = path.file_stem().context("no name")?.display();
        let example = std::fs::read_to_string(&path)?;
        let mut objects = Vec::new();
        // The first three lines describe the file, and send its reader to the page.
        let body = example.splitn(4, '\n').last().unwrap_or_default();
        for object in body.split("---\n") {
            if !object.contains("\nkind: Deployment\n") {
                objects.push(object);
            }
        }
        let mut page = Page::read(&format!("docs/workloads/{name}.md"))?;
        page.settle("objects", &fenced("yaml", &objects.join("---\n")))?;
        let plan = output_for(&example, &PLAN)?;
        if path.ends_with("vlan.yaml") {
            page.settle("plan", &fenced("text", &plan))?;
        }
        let may_reboot = plan.contains("  reboot ") || plan.contains("  maybe reboot ");
        ensure!(
            !may_reboot || page.text.contains("reboot"),
            "{name}.md does not warn of the reboot in this plan:\n{plan}"
        );
    }
    Ok(())
}

/// Compares the output of a command for each YAML block with the next text block. Returns the
/// number of examples.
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
