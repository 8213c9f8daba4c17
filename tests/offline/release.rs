//! The scripts and settings that create and check the files of a release.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use anyhow::{Result, ensure};
use serde_json::Value;

use crate::support::cli::Outcome;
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
               printf 'ARG RUST_IMAGE=r:1@sha256:1\nARG BASE_IMAGE=b:1{digest}\n' >Dockerfile
               deploy/release.sh version v{version}"#
        );
        run(folder.path(), &script)
    };
    let refused = check("## Unreleased", "")?;
    let said = String::from_utf8(refused.stderr)?;
    ensure!(!refused.status.success() && refused.stdout.is_empty());
    for blocker in [
        "has no section",
        "no digest: images.a, images.c, BASE_IMAGE. ",
    ] {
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
fn dependabot_finds_the_base_image_of_the_test_node() -> Result<()> {
    let settings = fs::read_to_string(root().join(".github/dependabot.yml"))?;
    let settings: Value = serde_saphyr::from_str(&settings)?;
    let updates = settings["updates"].as_array().into_iter().flatten();
    let listed: Vec<&Value> = updates
        .filter(|update| update["package-ecosystem"] == "docker")
        .flat_map(|update| update["directories"].as_array().into_iter().flatten())
        .collect();
    ensure!(listed.iter().any(|listed| *listed == "/tests/e2e/node"));
    let dockerfile = fs::read_to_string(root().join("tests/e2e/node/Dockerfile"))?;
    let names_image = |line: &str| line.starts_with("FROM ") && line.contains(':');
    ensure!(dockerfile.lines().any(names_image), "{dockerfile}");
    Ok(())
}

const NEW_DIGEST: &str = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
const BASE_IMAGES: &str = "ARG RUST_IMAGE=example.com:5000/rust:1.80-trixie@sha256:1
ARG BASE_IMAGE=example.com/cc:nonroot
";

/// Runs `make images` in a copy of the repository with this Dockerfile and `rust-version` 1.999.
/// The script `crane` answers for the registry. Also returns the new Dockerfile.
fn make_images(dockerfile: &str, crane: &str, arguments: &str) -> Result<(Outcome, String)> {
    let tools = StandIns::new()?;
    tools.add("git", "echo 1 refs/tags/v9.0.0")?;
    tools.add("crane", crane)?;
    let file = tools.path().join("Dockerfile");
    fs::write(&file, dockerfile)?;
    fs::write(
        tools.path().join("Cargo.toml"),
        "rust-version = \"1.999\"\n",
    )?;
    let copy = "cp --parents Makefile deploy/update-images.sh deploy/chart/values.yaml ~ && cd";
    let outcome = tools.run(&format!("{copy} && make images {arguments}"), &[])?;
    Ok((outcome, fs::read_to_string(file)?))
}

#[test]
fn make_images_updates_each_base_image() -> Result<()> {
    let before = fs::read_to_string(root().join("Dockerfile"))?;
    let (outcome, after) = make_images(&before, &format!("echo {NEW_DIGEST}"), "")?;
    outcome.succeeded()?;
    let tag = concat!("rust:", env!("CARGO_PKG_RUST_VERSION"));
    let mut expected = before.replace(tag, "rust:1.999");
    for (_, digest) in before.lines().filter_map(|line| line.split_once('@')) {
        expected = expected.replace(digest, NEW_DIGEST);
    }
    ensure!(after == expected && after != before, "{after}");
    Ok(())
}

#[test]
fn a_base_image_stays_if_its_digest_is_unknown() -> Result<()> {
    for crane in ["exit 1", "echo Name: table"] {
        let (outcome, after) = make_images(BASE_IMAGES, crane, "")?;
        let warning = "example.com:5000/rust:1.999-trixie is not known";
        ensure!(
            outcome.success && outcome.err.contains(warning),
            "{outcome:?}"
        );
        ensure!(after == BASE_IMAGES, "{after}");
    }
    Ok(())
}

#[test]
fn keep_versions_adds_only_the_missing_digest_of_a_base_image() -> Result<()> {
    let without = |image: &str| format!("[[ $2 != */{image}* ]] && echo {NEW_DIGEST}");
    let (outcome, after) = make_images(BASE_IMAGES, &without("rust"), "KEEP_VERSIONS=1")?;
    outcome.succeeded()?;
    let expected = BASE_IMAGES.replace("nonroot", &format!("nonroot@{NEW_DIGEST}"));
    ensure!(after == expected, "{after}");

    let (outcome, after) = make_images(BASE_IMAGES, &without("cc"), "KEEP_VERSIONS=1")?;
    let error = outcome.failed()?;
    ensure!(error.contains("example.com/cc:nonroot"), "{error}");
    ensure!(after == BASE_IMAGES, "{after}");
    Ok(())
}

#[test]
fn make_image_gives_podman_and_buildah_both_platforms() -> Result<()> {
    // podman prints its client and then its server. Docker indents the line.
    let podman = "echo 'OS/Arch:  darwin/arm64'; echo 'OS/Arch:  linux/arm64'";
    let docker = "echo ' OS/Arch:  linux/arm64'";
    for (version, chosen, target, native) in [
        (podman, "", Some("linux/arm64"), Some("linux/arm64")),
        (
            podman,
            "linux/amd64",
            Some("linux/amd64"),
            Some("linux/arm64"),
        ),
        (docker, "", None, None),
        ("exit 1", "linux/amd64", Some("linux/amd64"), None),
    ] {
        let tools = StandIns::new()?;
        tools.add("git", "echo 1d5c0fa3")?;
        tools.add(
            "engine",
            &format!("[[ $1 == version ]] || exit 0; {version}"),
        )?;
        let line = format!("make image CONTAINER_ENGINE=engine IMAGE_PLATFORM={chosen}");
        tools.run(&line, &[])?.succeeded()?;
        let calls = tools.take_calls()?;
        for (flag, expected) in [("--platform ", target), ("BUILDPLATFORM=", native)] {
            let value = calls
                .split_once(flag)
                .and_then(|(_, rest)| rest.split(' ').next());
            ensure!(value == expected, "{calls}");
        }
    }
    Ok(())
}
