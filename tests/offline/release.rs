//! The scripts and settings that create and check the files of a release.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use anyhow::{Result, ensure};
use serde_json::Value;

use crate::support::helm::{Helm, Objects, RELEASE, path};
use crate::support::kinds::text;
use crate::support::manifests::root;
use crate::support::stand_ins::StandIns;

fn run(folder: &Path, script: &str) -> Result<Output> {
    Ok(Command::new("bash")
        .args(["-euc", script])
        .current_dir(folder)
        .env("ROOT", root())
        .stdin(Stdio::null())
        .output()?)
}

/// Links `program`, which needs one symbol version of a library. The library is a stand-in, so the
/// glibc of the machine does not matter.
fn link(folder: &Path, library: &str, version: &str) -> Result<()> {
    let script = format!(
        "echo 'void f(void) {{}}' >library.c
         echo '{version} {{ global: f; }};' >versions
         echo 'void f(void); void _start(void) {{ f(); }}' >program.c
         cc -nostdlib -shared -fPIC -Wl,-soname,{library},--version-script,versions -o library.so library.c
         cc -nostdlib -o program program.c library.so"
    );
    let output = run(folder, &script)?;
    ensure!(output.status.success(), "{output:?}");
    Ok(())
}

#[test]
fn the_check_accepts_only_programs_that_start_on_rhel_8() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let check = || run(folder.path(), "\"$ROOT/deploy/check-glibc.sh\" program");
    for (library, version, problem) in [
        ("libc.so.6", "GLIBC_2.28", None),
        // As text, this version is greater than 2.28.
        ("libc.so.6", "GLIBC_2.3.4", None),
        ("libgcc_s.so.1", "GCC_4.2.0", None),
        ("libm.so.6", "GLIBC_2.29", Some("GLIBC_2.29")),
        ("libc.so.6", "GLIBC_2.100", Some("GLIBC_2.100")),
        ("libc.so.6", "GLIBC_ABI_DT_RELR", Some("GLIBC_ABI_DT_RELR")),
        ("libgcc_s.so.1", "GCC_12.0.0", Some("GCC_12.0.0")),
        ("libssl.so.3", "GLIBC_2.17", Some("libssl.so.3")),
    ] {
        link(folder.path(), library, version)?;
        let output = check()?;
        let said = String::from_utf8(output.stderr)?;
        ensure!(
            output.status.success() == problem.is_none()
                && said.contains(problem.unwrap_or_default()),
            "{version} of {library}: {said}"
        );
    }
    let program = fs::read(folder.path().join("program"))?;
    for broken in [b"".as_slice(), b"#!/bin/sh\n", &program[..100]] {
        fs::write(folder.path().join("program"), broken)?;
        let said = String::from_utf8(check()?.stderr)?;
        ensure!(said.contains("is not a Linux program"), "{said}");
    }
    Ok(())
}

#[test]
fn a_release_links_for_the_old_glibc_and_checks_its_archive() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    fs::create_dir(folder.join("tools"))?;
    // These stand-ins install a compiler that records its arguments and delivers the linked
    // program.
    for (name, script) in [
        ("python3", "mkdir -p \"$3\"; cp -r tools \"$3/bin\""),
        ("pip", "true"),
        (
            "cargo-zigbuild",
            "echo \"$@\" >arguments; install -D program target/aarch64-unknown-linux-gnu/dist/sriov-operator",
        ),
    ] {
        let tool = folder.join("tools").join(name);
        fs::write(&tool, format!("#!/usr/bin/env bash\n{script}\n"))?;
        fs::set_permissions(&tool, Permissions::from_mode(0o755))?;
    }
    let release = "mkdir -p deploy
        cp \"$ROOT\"/deploy/{release,check-glibc}.sh deploy
        cp \"$ROOT\"/{Cargo.toml,LICENSE,NOTICE} .
        install /dev/null deploy/licenses.sh
        XDG_CACHE_HOME=$PWD/cache PATH=$PWD/tools:$PATH deploy/release.sh binary aarch64-unknown-linux-gnu";
    link(folder, "libc.so.6", "GLIBC_2.17")?;
    let output = run(folder, release)?;
    ensure!(output.status.success(), "{output:?}");
    let arguments = fs::read_to_string(folder.join("arguments"))?;
    ensure!(arguments.contains("--target aarch64-unknown-linux-gnu.2.28"));

    link(folder, "libc.so.6", "GLIBC_2.39")?;
    let output = run(folder, release)?;
    let said = String::from_utf8(output.stderr)?;
    ensure!(!output.status.success());
    ensure!(
        said.contains("linux-arm64.tar.gz does not start") && said.contains("GLIBC_2.39"),
        "{said}"
    );
    Ok(())
}

#[test]
fn a_released_chart_replaces_the_upstream_operator_by_the_released_image() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let released = "registry.example.com/sriov-operator:1.0.0@sha256:12";
    let script = format!(
        "cp -r \"$ROOT\"/{{deploy,Cargo.toml}} .
         deploy/release.sh image earlier:1
         deploy/release.sh image {released}"
    );
    let output = run(folder.path(), &script)?;
    ensure!(output.status.success(), "{output:?}");
    let chart = path(&folder.path().join("deploy/chart"));
    for value in [
        "operator.replicas=2",
        "images.operator=ghcr.io/k8snetworkplumbingwg/sriov-network-operator",
    ] {
        let rendered = Helm::Four.run(&["template", RELEASE, &chart, "--set", value])?;
        let objects = Objects::parse(&rendered)?;
        ensure!(text(objects.pod()?, "/spec/containers/0/image") == released);
    }
    Ok(())
}

#[test]
fn a_tag_is_refused_with_all_that_stops_it() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let version = env!("CARGO_PKG_VERSION");
    let check = |changelog: &str, digest: &str| {
        let script = format!(
            r#"cp -r "$ROOT"/{{deploy,Cargo.toml}} .
               echo '{changelog}' >CHANGELOG.md
               printf 'images:\n  webhook: ""\n  a: a:1{digest}\n  b: b:1@sha256:1\n  c: c:1{digest}\n' \
                 >deploy/chart/values.yaml
               deploy/release.sh version v{version}"#
        );
        run(folder.path(), &script)
    };
    let refused = check("## Unreleased", "")?;
    let said = String::from_utf8(refused.stderr)?;
    ensure!(!refused.status.success() && refused.stdout.is_empty());
    for blocker in ["has no section", "no digest: images.a, images.c. "] {
        ensure!(said.contains(blocker), "{said}");
    }
    let accepted = check(&format!("## {version}"), "@sha256:1")?;
    ensure!(accepted.status.success(), "{accepted:?}");
    ensure!(String::from_utf8(accepted.stdout)?.trim() == version);
    Ok(())
}

#[test]
fn only_the_builds_for_users_get_the_commit() -> Result<()> {
    let tools = StandIns::new()?;
    tools.add("git", "echo 1d5c0fa3")?;
    let commit = if root().join(".git").exists() {
        "1d5c0fa3"
    } else {
        ""
    };
    for target in ["install", "image", "release", "demo", "test", "lint"] {
        let commands = tools
            .run(&format!("make --dry-run {target}"), &[])?
            .succeeded()?;
        let is_for_users = ["install", "image", "release"].contains(&target);
        let has_commit = commands.contains(&format!("SRIOV_OPERATOR_COMMIT={commit} "));
        ensure!(has_commit == is_for_users, "{commands}");
    }
    Ok(())
}

/// Dependabot reads only the images that a `FROM` line names, and only in the listed directories.
#[test]
fn dependabot_finds_every_base_image() -> Result<()> {
    let settings = fs::read_to_string(root().join(".github/dependabot.yml"))?;
    let settings: Value = serde_saphyr::from_str(&settings)?;
    let updates = settings["updates"].as_array().into_iter().flatten();
    let listed: Vec<&Value> = updates
        .filter(|update| update["package-ecosystem"] == "docker")
        .flat_map(|update| update["directories"].as_array().into_iter().flatten())
        .collect();
    for (directory, images) in [("/", 2), ("/tests/e2e/node", 1)] {
        ensure!(listed.iter().any(|listed| *listed == directory));
        let file = root().join(&directory[1..]).join("Dockerfile");
        let dockerfile = fs::read_to_string(file)?;
        let mut stages = Vec::new();
        for line in dockerfile.lines() {
            let words = line.split_whitespace();
            let words: Vec<&str> = words.filter(|word| !word.starts_with("--")).collect();
            match words.as_slice() {
                ["FROM", image, "AS", stage] if image.contains(':') => stages.push(*stage),
                ["FROM", argument, ..] => {
                    let name = argument.trim_matches(['$', '{', '}']);
                    let is_default = |stage| dockerfile.contains(&format!("ARG {name}={stage}\n"));
                    ensure!(stages.iter().any(is_default), "{directory}: {line}");
                }
                _ => {}
            }
        }
        ensure!(stages.len() == images, "{directory} has {stages:?}");
    }
    Ok(())
}
