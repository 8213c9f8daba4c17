//! Tests the Dockerfile and the content of the image without a container engine.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use anyhow::{Context, Result, bail, ensure};
use tempfile::TempDir;

use crate::support::{dockerfile::FinalStage, manifests::root};

/// The libraries of the base image that Rust programs need: glibc and the unwinder.
const BASE: [&str; 8] = [
    "ld-linux-aarch64.so.1",
    "ld-linux-x86-64.so.2",
    "libc.so.6",
    "libdl.so.2",
    "libgcc_s.so.1",
    "libm.so.6",
    "libpthread.so.0",
    "librt.so.1",
];

/// buildah 1.28 skips a stage that only an argument names, and Debian resolves few short names.
#[test]
fn each_base_image_has_a_registry_and_a_digest() -> Result<()> {
    for ExternalImage { name, .. } in external_images()? {
        let (registry, _) = name.split_once('/').unwrap_or_default();
        ensure!(registry.contains('.'), "{name} names no registry");
        ensure!(name.contains("@sha256:"), "{name} has no digest");
    }
    Ok(())
}

/// Before buildah 1.40, the `--platform` of a stage also applies to the images of later stages.
#[test]
fn the_base_is_pulled_before_a_stage_sets_the_platform() -> Result<()> {
    let images = external_images()?;
    let lines: Vec<&str> = images.iter().map(|image| image.line.as_str()).collect();
    let expected = [
        "FROM ${BASE_IMAGE} AS base",
        "FROM --platform=$BUILDPLATFORM ${RUST_IMAGE} AS build",
    ];
    ensure!(lines == expected, "{lines:?}");
    let dockerfile = fs::read_to_string(root().join("Dockerfile"))?;
    let last = dockerfile.lines().rfind(|line| line.starts_with("FROM "));
    ensure!(last == Some("FROM base"), "{last:?}");
    Ok(())
}

#[test]
fn the_rust_image_has_the_rust_version_of_the_crate() -> Result<()> {
    let tag = concat!("/rust:", env!("CARGO_PKG_RUST_VERSION"), "-");
    let images = external_images()?;
    ensure!(
        images.iter().any(|image| image.name.contains(tag)),
        "RUST_IMAGE differs from rust-version: run `make images`"
    );
    Ok(())
}

#[test]
fn the_program_needs_only_the_libraries_of_the_base_image() -> Result<()> {
    let needed = libraries(Path::new(env!("CARGO_BIN_EXE_sriov-operator")))?;
    ensure!(!needed.is_empty());
    for library in needed {
        let name = library.file_name().unwrap_or_default().to_string_lossy();
        ensure!(
            BASE.contains(&name.as_ref()),
            "the binary needs {name}, which the base image lacks"
        );
    }
    Ok(())
}

#[test]
#[ignore = "needs root"]
fn the_program_runs_with_only_the_files_of_the_image_as_root() -> Result<()> {
    let image = Image::assemble()?;
    let version = image.run(&["--version"])?;
    ensure!(version.status.success(), "{version:?}");
    ensure!(String::from_utf8(version.stdout)?.contains(env!("CARGO_PKG_VERSION")));

    let crds = image.run(&["crds"])?;
    ensure!(
        crds.status.success() && String::from_utf8(crds.stdout)?.contains("sriovoperatorconfigs")
    );

    let unset = image.run(&["run"])?;
    ensure!(!unset.status.success());
    let words = String::from_utf8(unset.stderr)?;
    ensure!(
        words.contains("NAMESPACE") || words.contains("CLUSTER_TYPE"),
        "the error without environment variables is {words}"
    );
    Ok(())
}

#[test]
fn the_build_stage_gets_every_file_that_the_program_contains() -> Result<()> {
    let dockerfile = fs::read_to_string(root().join("Dockerfile"))?;
    let ignored = fs::read_to_string(root().join(".dockerignore"))?;
    let mut folders = vec![root().join("src")];
    let mut found = 0;
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let source = fs::read_to_string(&path)?;
            for rest in source.split("include_str!(\"").skip(1) {
                let file = rest.split('"').next().unwrap_or_default();
                let file = path.with_file_name(file).canonicalize()?;
                let file = file.strip_prefix(root().canonicalize()?)?;
                if !file.starts_with("src") && !file.starts_with("tests") {
                    let file = file.display();
                    found += 1;
                    ensure!(
                        dockerfile.contains(&format!("COPY {file} {file}\n")),
                        "{file}"
                    );
                    ensure!(ignored.contains(&format!("!{file}\n")), "{file}");
                }
            }
        }
    }
    ensure!(found > 0);
    Ok(())
}

#[test]
#[ignore = "slow: make test-all"]
fn the_licenses_of_the_libraries_are_complete() -> Result<()> {
    let output = Command::new(root().join("deploy/licenses.sh")).output()?;
    let licenses = String::from_utf8(output.stdout)?;
    for part in [
        "\n  serde 1.",
        "\n  aws-lc-sys 0.",
        "Version 2.0, January 2004",
        "Permission is hereby granted",
    ] {
        ensure!(licenses.contains(part), "{part:?} is missing");
    }
    Ok(())
}

#[test]
fn the_user_is_a_number_so_that_the_kubelet_can_check_it() -> Result<()> {
    let stage = FinalStage::read()?;
    let (user, group) = stage.user.split_once(':').context("USER names no group")?;
    ensure!(
        user.parse::<u32>()? > 0 && group.parse::<u32>()? > 0,
        "USER is {}",
        stage.user
    );
    ensure!(stage.entrypoint == "/usr/bin/sriov-operator");
    Ok(())
}

#[test]
fn the_allocator_keeps_little_free_memory() -> Result<()> {
    let stage = FinalStage::read()?;
    let is_set = |name: &str| stage.environment.iter().any(|(known, _)| known == name);
    ensure!(is_set("MALLOC_ARENA_MAX") && is_set("MALLOC_TRIM_THRESHOLD_"));
    Ok(())
}

/// An image that the build pulls.
struct ExternalImage {
    /// The `FROM` line.
    line: String,
    /// The name of the image in a build without arguments.
    name: String,
}

/// Returns the image of each `FROM` line that does not name an earlier stage directly.
fn external_images() -> Result<Vec<ExternalImage>> {
    let dockerfile = fs::read_to_string(root().join("Dockerfile"))?;
    let (mut stages, mut images) = (Vec::new(), Vec::new());
    for line in dockerfile.lines().filter(|line| line.starts_with("FROM ")) {
        let mut words = line.split_whitespace().skip(1);
        let source = words
            .find(|word| !word.starts_with("--"))
            .context("FROM names no image")?;
        if !stages.contains(&source) {
            let argument = format!("ARG {}=", source.trim_matches(['$', '{', '}']));
            let default = dockerfile
                .lines()
                .find_map(|other| other.strip_prefix(&argument));
            images.push(ExternalImage {
                line: line.to_owned(),
                name: default.unwrap_or(source).to_owned(),
            });
        }
        stages.extend(words.nth(1));
    }
    Ok(images)
}

/// A root directory with only the files of the final stage and the libraries of the program.
struct Image {
    folder: TempDir,
    stage: FinalStage,
}

impl Image {
    fn assemble() -> Result<Self> {
        let stage = FinalStage::read()?;
        let folder = tempfile::tempdir()?;
        // The user of the image must be able to enter the directory.
        fs::set_permissions(folder.path(), Permissions::from_mode(0o755))?;
        let binary = Path::new(env!("CARGO_BIN_EXE_sriov-operator"));
        for (from, to) in &stage.copies {
            let from = match from.as_str() {
                "/out/sriov-operator" => binary.to_owned(),
                "/out/THIRD-PARTY-LICENSES" => continue,
                path => root().join(path),
            };
            place(&from, folder.path(), Path::new(to))?;
        }
        for library in libraries(binary)? {
            let name = library.file_name().context("the library has no name")?;
            // The image has no cache of ldconfig, so only the loader can keep an unusual path.
            if name.to_string_lossy().starts_with("ld-") {
                place(&library, folder.path(), &library)?;
            } else {
                place(&library, folder.path(), &Path::new("/lib").join(name))?;
                place(&library, folder.path(), &Path::new("/lib64").join(name))?;
            }
        }
        Ok(Self { folder, stage })
    }

    /// Runs the program with chroot, as the user of the image.
    fn run(&self, arguments: &[&str]) -> Result<Output> {
        // After `su`, root has the PATH of the user, which can lack the directory of chroot.
        let mut path = std::env::var_os("PATH").unwrap_or_else(|| "/usr/bin".into());
        path.push(":/usr/sbin:/sbin");
        Command::new("chroot")
            .arg(format!("--userspec={}", self.stage.user))
            .arg(self.folder.path())
            .arg(&self.stage.entrypoint)
            .args(arguments)
            .env_clear()
            .env("PATH", path)
            .envs(self.stage.environment.iter().cloned())
            .stdin(Stdio::null())
            .output()
            .context("failed to run chroot")
    }
}

fn place(from: &Path, folder: &Path, to: &Path) -> Result<()> {
    let to = folder.join(to.strip_prefix("/")?);
    fs::create_dir_all(to.parent().context("the path has no parent directory")?)?;
    fs::copy(from, &to).with_context(|| format!("failed to copy {}", from.display()))?;
    Ok(())
}

/// Returns the shared libraries and the loader of a program.
fn libraries(binary: &Path) -> Result<Vec<PathBuf>> {
    let output = Command::new("ldd")
        .arg(binary)
        .stdin(Stdio::null())
        .output()
        .context("failed to run ldd")?;
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    let mut found = Vec::new();
    for line in String::from_utf8(output.stdout)?.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            [name, "=>", path, _] if path.starts_with('/') => {
                ensure!(!name.is_empty());
                found.push(PathBuf::from(path));
            }
            [loader, _] if loader.starts_with('/') => found.push(PathBuf::from(loader)),
            [vdso, _] if vdso.starts_with("linux-vdso") => {}
            _ => bail!("ldd printed {line}"),
        }
    }
    Ok(found)
}
