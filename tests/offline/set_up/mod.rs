//! The scripts that provide the control plane and Helm, with stand-ins for the tools they call.

mod downloads;
mod portable;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use crate::support::stand_ins::StandIns;

/// Installs programs that print their package.
const MICROMAMBA: &str = r#"bin=${*: -2:1}/bin; mkdir -p "$bin"
    for name in etcd kube-apiserver kube-controller-manager kubectl helm; do
      echo "echo ${*: -1}" >"$bin/$name"; chmod +x "$bin/$name"
    done"#;
/// Builds a program that prints `built`.
const GO: &str = r#"[[ $1 != version ]] || { echo "go version go1.22.2 linux/amd64"; exit; }
    [[ $1 != list ]] || exit 0
    [[ $1 == build ]] || exit 1
    while [[ $1 != -o ]]; do shift; done
    echo "echo built" >"$2"; chmod +x "$2""#;
const CONTROL_PLANE: &str = "tests/tools/control-plane/build.sh";

fn tools() -> Result<StandIns> {
    let tools = StandIns::new()?;
    tools.add("micromamba", MICROMAMBA)?;
    tools.add("go", GO)?;
    Ok(tools)
}

/// Returns true for a call that only checks the version of Go.
fn only_asks_go(call: &str) -> bool {
    call == "go version" || call.starts_with("go list ")
}

/// Returns the first argument of each call that downloads or builds a program.
fn subcommands(calls: &str) -> Vec<&str> {
    let calls = calls.lines().filter(|it| !only_asks_go(it));
    calls.filter_map(|it| it.split(' ').nth(1)).collect()
}

/// Runs a script that prints a directory, and returns the name and the source of each program
/// there.
fn provided(tools: &StandIns, line: &str) -> Result<String> {
    let line = format!(
        r#"set -e; folder=$({line}); cd "$folder"; for name in *; do echo "$name $(./$name)"; done"#
    );
    tools.run(&line, &[])?.succeeded()
}

#[test]
fn a_program_comes_from_the_first_source_that_has_it() -> Result<()> {
    let tools = tools()?;
    let lacks = "[[ $* != *kubernetes-client* ]] || exit 1";
    tools.add("micromamba", &format!("{lacks}\n{MICROMAMBA}"))?;
    let give = r#"mkdir ~/given; echo "echo given" >~/given/etcd; chmod +x ~/given/etcd"#;
    tools.run(give, &[])?.succeeded()?;
    let line = format!("KUBEBUILDER_ASSETS=~/given {CONTROL_PLANE} --download");
    for expected_calls in [&["create", "create", "build"][..], &[]] {
        let programs = provided(&tools, &line)?;
        let expected = "etcd given\nkube-apiserver kubernetes-server=1.34.3\n\
            kube-controller-manager kubernetes-server=1.34.3\nkubectl built\n";
        ensure!(programs == expected, "{programs}");
        let calls = tools.take_calls()?;
        ensure!(subcommands(&calls) == expected_calls, "{calls}");
    }
    Ok(())
}

#[test]
fn without_arguments_the_scripts_build_although_a_download_exists() -> Result<()> {
    let tools = tools()?;
    for (script, count) in [(CONTROL_PLANE, 4), ("tests/tools/helm/build.sh", 2)] {
        let downloaded = provided(&tools, &format!("{script} --download"))?;
        ensure!(downloaded.matches('=').count() == count, "{downloaded}");
        let built = provided(&tools, script)?;
        ensure!(built.matches(" built").count() == count, "{built}");
        // A build on request replaces the download of Helm, but not that of the control plane.
        let expected = if script == CONTROL_PLANE {
            downloaded
        } else {
            built
        };
        ensure!(provided(&tools, &format!("{script} --download"))? == expected);
    }
    Ok(())
}

#[test]
fn after_failed_downloads_only_the_named_programs_are_built() -> Result<()> {
    let tools = tools()?;
    tools.add("micromamba", "exit 1")?;
    let line = "tests/tools/set-up.sh etcd kube-apiserver -- echo noise";
    let first = tools.run(line, &[])?;
    ensure!(first.err.lines().count() < 20 && !first.err.contains("noise"));
    let programs = provided(&tools, line)?;
    ensure!(
        programs == "etcd built\nkube-apiserver built\n",
        "{programs}"
    );
    let calls = tools.take_calls()?;
    let sources = subcommands(&calls);
    ensure!(sources == ["create", "create", "build", "build"], "{calls}");
    Ok(())
}

#[test]
fn a_new_go_without_a_connection_fails_before_the_compilation() -> Result<()> {
    let tools = StandIns::new()?;
    tools.add("cargo", "")?;
    tools.add("micromamba", "exit 1")?;
    tools.add("curl", "exit 6")?;
    let offline = "[[ $1 != build ]] || { echo no such host; exit 1; }";
    tools.add("go", &format!("{offline}\n{GO}"))?;
    for program in ["etcd", "helm"] {
        let line = format!("tests/tools/set-up.sh {program} -- cargo build");
        let error = tools.run(&line, &[])?.failed()?;
        ensure!(error.contains("no such host"), "{error}");
        ensure!(!tools.take_calls()?.contains("cargo build"));
    }
    Ok(())
}

/// conda-forge has no etcd for arm64, and the Go of Debian 12 cannot read the modules.
#[test]
fn a_program_without_a_source_is_named_before_the_compilation() -> Result<()> {
    for go in [
        None,
        Some("[[ $1 == version ]] && echo go version go1.19.8 linux/arm64"),
    ] {
        let tools = StandIns::new()?;
        tools.add("cargo", "")?;
        if let Some(go) = go {
            tools.add("go", go)?;
        }
        ensure!(
            tools
                .run("tests/tools/tools.sh", &[])?
                .failed()?
                .contains("missing: go")
        );
        tools.add("micromamba", "exit 1")?;
        for program in ["etcd", "helm"] {
            let line = format!("tests/tools/set-up.sh {program} -- cargo build");
            let error = tools.run(&line, &[])?.failed()?;
            ensure!(error.contains("install Go 1.21"), "{error}");
            ensure!(!tools.take_calls()?.contains("cargo"));
        }
        tools.add("micromamba", MICROMAMBA)?;
        ensure!(
            provided(&tools, "tests/tools/set-up.sh etcd -- cargo build")? == "etcd etcd=3.4.16\n"
        );
        ensure!(tools.take_calls()?.contains("cargo build"));
    }
    Ok(())
}

/// Like that of Fedora or RHEL, this Go is too old for the modules, and its defaults prevent the
/// download of a newer one.
#[test]
fn an_old_go_downloads_a_newer_one_or_fails_before_the_compilation() -> Result<()> {
    let old = "[[ $1 == version || ${GOTOOLCHAIN:-} == auto && -e ~/online ]] ||
          { echo 'go.mod requires a newer go' >&2; exit 1; }";
    for (setting, program) in [("", "etcd"), ("GOTOOLCHAIN=local", "etcd"), ("", "helm")] {
        let tools = StandIns::new()?;
        tools.add("cargo", "")?;
        tools.add("go", &format!("{old}\n{GO}"))?;
        let line = format!("{setting} tests/tools/set-up.sh {program} -- cargo build");
        let error = tools.run(&line, &[])?.failed()?;
        ensure!(
            error.contains("install Go") && !error.contains("Go 1.21"),
            "{error}"
        );
        let calls = tools.take_calls()?;
        ensure!(
            !calls.contains("cargo build") && !calls.contains("go build"),
            "{calls}"
        );

        tools
            .run(&format!(": >~/online; {line}"), &[])?
            .succeeded()?;
        let calls = tools.take_calls()?;
        ensure!(
            calls.contains("\ngo build") && calls.contains("cargo build"),
            "{calls}"
        );
    }
    Ok(())
}

#[test]
fn a_failed_step_prints_the_end_of_its_log_and_the_path() -> Result<()> {
    let tools = tools()?;
    tools.add("cargo", "printf 'line %s.\\n' {1..100}; exit 101")?;
    let failed = tools.run("tests/tools/set-up.sh etcd -- cargo build", &[])?;
    ensure!(failed.code == Some(101), "{failed:?}");
    ensure!(failed.err.contains("line 100.") && !failed.err.contains("line 1."));
    let mut lines = failed.err.lines();
    let (_, log) = lines
        .find_map(|line| line.split_once("The whole log is "))
        .context("the path is missing")?;
    ensure!(fs::read_to_string(Path::new(log))?.starts_with("line 1."));

    tools.add("go", &format!("[[ $1 != build ]] || exit 3\n{GO}"))?;
    let failed = tools.run(&format!("{CONTROL_PLANE} kubectl"), &[])?;
    ensure!(
        failed.code == Some(3) && failed.out.is_empty(),
        "{failed:?}"
    );
    Ok(())
}

#[test]
fn the_number_of_cluster_tests_follows_the_cores() -> Result<()> {
    let tools = StandIns::new()?;
    for (cores, given, threads) in [(1, "", "2"), (2, "", "4"), (64, "", "8"), (1, "12", "12")] {
        tools.add("nproc", &format!("echo {cores}"))?;
        let printed = tools.run("tests/tools/threads.sh", &[("THREADS", given)])?;
        ensure!(printed.out.trim() == threads, "{cores} cores: {printed:?}");
    }
    Ok(())
}

#[test]
fn a_run_of_the_tests_ends_with_the_total() -> Result<()> {
    let tools = tools()?;
    for (failed, code, total) in [(0, 0, "7 passed, 0 failed"), (1, 1, "7 passed, 1 failed")] {
        let harness = format!(
            "[[ $* != *--no-run* ]] || exit 0
            echo 'test result: ok. 3 passed; 0 failed; 1 ignored'
            echo 'test result: other. 4 passed; {failed} failed; 0 ignored'
            exit {failed}"
        );
        tools.add("cargo", &harness)?;
        let run = tools.run("TIER=unit THREADS=1 tests/tools/run.sh", &[])?;
        ensure!(
            run.code == Some(code) && run.out.lines().last() == Some(total),
            "{run:?}"
        );
    }
    Ok(())
}

#[test]
fn a_tier_builds_only_its_own_targets_and_fails_without_a_test() -> Result<()> {
    let tools = tools()?;
    let harness = "[[ $* == *--no-run* ]] || echo 'test result: ok. 0 passed; 0 failed; 1 ignored'";
    tools.add("cargo", harness)?;
    for (tier, own, other) in [
        ("unit", "--lib", "--test "),
        ("offline", "--test fuzz --test suite", "--lib"),
        ("cluster", "--test suite", "--lib"),
    ] {
        let run = tools.run(
            &format!("TIER={tier} SUBJECT=typo THREADS=1 tests/tools/run.sh"),
            &[],
        )?;
        ensure!(
            run.code == Some(1) && run.out.contains("no test has run with SUBJECT=typo"),
            "{run:?}"
        );
        let calls = tools.take_calls()?;
        ensure!(
            calls.contains(&format!("--no-run {own}\n")) && !calls.contains(other),
            "{calls}"
        );
    }
    Ok(())
}

#[test]
fn the_rest_has_the_slow_tests_that_the_core_leaves_out() -> Result<()> {
    let tools = tools()?;
    tools.add("nproc", "echo 1")?;
    tools.add("comm", r#"command -p comm "$@""#)?;
    let harness = r#"case $* in
          *--list) awk '/^cluster/ { print $1 ": test" }' tests/tools/core.txt ;;
          *--format*) echo 'test result: ok. 1 passed; 0 failed;' ;;
        esac"#;
    tools.add("cargo", harness)?;
    for (part, expected) in [
        ("core", None),
        ("rest", Some("--ignored")),
        ("all", Some("--include-ignored")),
    ] {
        let line = format!("THREADS=1 tests/tools/run.sh {part}");
        tools.run(&line, &[])?.succeeded()?;
        let calls = tools.take_calls()?;
        for tier in ["--lib -- ", "fuzz -- ", "--skip cluster:: --skip timed::"] {
            let call = calls.lines().find(|it| it.contains(tier)).context(tier)?;
            let flag = call.split(' ').find(|it| it.ends_with("-ignored"));
            ensure!(flag == expected, "{part}: {call}");
        }
    }
    let line = "THREADS=1 tests/tools/run.sh rest unit";
    tools.run(line, &[])?.succeeded()?;
    let calls = tools.take_calls()?;
    let runs: Vec<&str> = calls.lines().filter(|it| it.contains("--format")).collect();
    ensure!(
        matches!(runs[..], [run] if run.contains("--lib") && run.contains(" --ignored")),
        "{calls}"
    );
    Ok(())
}

#[test]
fn only_the_loop_with_a_subject_compiles_incrementally() -> Result<()> {
    let tools = tools()?;
    tools.add("cargo", "echo incremental=$CARGO_INCREMENTAL; exit 1")?;
    for (goal, expected) in [("demo", 0), ("test", 0), ("test SUBJECT=drain", 1)] {
        let line = format!("make --assume-old=tools {goal} THREADS=1");
        let said = tools.run(&line, &[])?.failed()?;
        ensure!(said.contains(&format!("incremental={expected}")), "{said}");
    }
    Ok(())
}

#[test]
fn invalid_input_is_named() -> Result<()> {
    let tools = tools()?;
    for (line, said) in [
        ("THREADS=0 tests/tools/run.sh", "THREADS is 0"),
        ("tests/tools/run.sh some", "argument is some"),
        ("OSTYPE=darwin24 tests/tools/tools.sh", "needs Linux"),
        ("OSTYPE=darwin24 tests/tools/helm/build.sh", "needs Linux"),
        (
            "tests/tools/control-plane/build.sh kubelet",
            "argument is kubelet",
        ),
        ("tests/tools/helm/build.sh helm5", "argument is helm5"),
        (
            "KUBEBUILDER_ASSETS=/missing tests/tools/set-up.sh etcd -- true",
            "KUBEBUILDER_ASSETS=/missing",
        ),
    ] {
        let failed = tools.run(line, &[])?;
        ensure!(
            failed.code == Some(2) && failed.err.contains(said),
            "{failed:?}"
        );
    }
    ensure!(tools.take_calls()?.lines().all(only_asks_go));
    Ok(())
}
