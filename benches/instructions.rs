//! Counts the instructions of pure functions with callgrind, and compares them with
//! `instructions.json`.
//!
//! The counts hardly depend on the machine, so that they show small changes that times would hide.
//! `BENCH_INSTRUCTIONS=write` updates the file. Give the reason in the commit.

use std::{collections::BTreeMap, path::PathBuf, process::Command};

use anyhow::{Context, Result, ensure};

use crate::{
    load::count,
    pure,
    report::{Limit, Report},
};

/// The counted functions. Under callgrind, a cluster of ten thousand nodes would take minutes.
const COUNTED: [&str; 9] = [
    "inject-without-networks",
    "inject-two-networks",
    "answer-without-networks",
    "answer-two-networks",
    "default-policy",
    "validate-among-1000",
    "validate-900-of-1000",
    "validate-900-of-1000-mixed",
    "render-everything",
];
/// The number of calls. Under callgrind, a call takes about fifty times as long.
const CALLS: usize = 10;
/// The allowed growth. Other versions of the compiler and of libraries also change the counts a
/// little.
const TOLERANCE: f64 = 1.05;

type Counts = BTreeMap<String, f64>;

/// Calls a function `calls` times, for callgrind.
pub(crate) fn run(name: &str, calls: usize) -> Result<()> {
    let call = pure::path(name)?;
    for _ in 0..calls {
        call();
    }
    Ok(())
}

/// Counts the instructions of all functions.
pub(crate) fn measure(report: &mut Report) -> Result<()> {
    let recorded = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("benches/instructions.json");
    let before: Counts = match std::fs::read(&recorded) {
        Ok(text) => serde_json::from_slice(&text)?,
        Err(_) => Counts::new(),
    };
    let mut now = Counts::new();
    for name in COUNTED {
        let none = instructions(name, 0)?;
        let some = instructions(name, CALLS)?;
        let each = ((some - none) / count(CALLS)).round();
        let limit = before.get(name).map_or(Limit::None, |before| {
            Limit::AtMost((before * TOLERANCE).round())
        });
        report.figure(format!("{name}, one call"), each, "instr", limit);
        now.insert(name.to_owned(), each);
    }
    report.figure(
        "validation with Intel and ConnectX ports, compared to Intel alone",
        now["validate-900-of-1000-mixed"] / now["validate-900-of-1000"],
        "times",
        Limit::AtMost(1.3),
    );
    if std::env::var_os("BENCH_INSTRUCTIONS").is_some_and(|what| what == "write") {
        std::fs::write(&recorded, serde_json::to_string_pretty(&now)? + "\n")?;
    }
    Ok(())
}

/// Returns the number of instructions of a process that calls a function `calls` times.
fn instructions(name: &str, calls: usize) -> Result<f64> {
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", "--callgrind-out-file=/dev/null"])
        .arg(std::env::current_exe()?)
        .args(["pure", name, &calls.to_string()])
        .output()
        .context("failed to start valgrind, which counts the instructions: install it")?;
    let output_text = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "valgrind failed: {output_text}");
    let collected = output_text
        .lines()
        .find_map(|line| line.split_once("Collected :"))
        .context("valgrind printed no count")?;
    Ok(collected.1.trim().parse()?)
}
