//! The binaries of the control plane. They are in `CONTROL_PLANE_ASSETS`, which the Makefile sets,
//! or in the directory of `tests/tools/control-plane/build.sh`.

use std::io::Write as _;
use std::ops::RangeBounds;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use anyhow::{Context, Result, anyhow, ensure};

/// The first minor version of Kubernetes with `resource.k8s.io/v1`.
const FIRST_WITH_DRA: u32 = 34;

/// Returns the path of a binary, such as `etcd`.
pub(crate) fn binary(name: &str) -> Result<PathBuf> {
    static DIRECTORY: OnceLock<Result<PathBuf, String>> = OnceLock::new();
    let directory = DIRECTORY
        .get_or_init(|| directory().map_err(|error| format!("{error:#}")))
        .as_ref()
        .map_err(|error| anyhow!("{error}"))?;
    let path = directory.join(name);
    ensure!(
        path.is_file(),
        "{} is missing: run the tests with make, which provides it",
        path.display()
    );
    Ok(path)
}

/// Returns the scheduler. It is downloaded unless it lies beside the other programs, because few
/// tests need it.
pub(crate) fn scheduler() -> Result<PathBuf> {
    const NAME: &str = "kube-scheduler";
    binary(NAME).or_else(|_| Ok(provide(&[NAME])?.join(NAME)))
}

/// Returns the minor version of the API server, such as 30 for Kubernetes 1.30.
pub(crate) fn kubernetes_minor() -> Result<u32> {
    minor_of("kube-apiserver", &["--version"])
}

/// Returns the minor version of kubectl, which can differ from that of the API server.
pub(crate) fn kubectl_minor() -> Result<u32> {
    minor_of("kubectl", &["version", "--client"])
}

fn minor_of(program: &str, arguments: &[&str]) -> Result<u32> {
    let output = Command::new(binary(program)?).args(arguments).output()?;
    let version = String::from_utf8_lossy(&output.stdout);
    let minor = version.split('.').nth(1).and_then(|it| it.parse().ok());
    minor.with_context(|| format!("failed to read the version {version:?} of {program}"))
}

/// Returns the flags with which the API server has all features of DRA that the tests use.
pub(crate) fn dra_flags() -> Result<&'static [&'static str]> {
    Ok(match kubernetes_minor()? {
        FIRST_WITH_DRA..36 => &["--feature-gates=DRAExtendedResource=true"],
        _ => &[],
    })
}

/// Returns true if the API server lacks `resource.k8s.io/v1`, and names the test that therefore
/// skips its checks.
pub(crate) fn skips_dra() -> Result<bool> {
    skips_unless(FIRST_WITH_DRA.., "the API of DRA")
}

/// Returns true if the API server is not one of the minor versions that have a feature, and names
/// the test that therefore skips its checks.
pub(crate) fn skips_unless(versions: impl RangeBounds<u32>, feature: &str) -> Result<bool> {
    let minor = kubernetes_minor()?;
    let skips = !versions.contains(&minor);
    if skips {
        // The test harness would hide the output of `eprintln!`, because the test passes.
        writeln!(
            std::io::stderr(),
            "SKIPPED: checks in {}, because Kubernetes 1.{minor} lacks {feature}",
            std::thread::current().name().unwrap_or("a test")
        )?;
    }
    Ok(skips)
}

fn directory() -> Result<PathBuf> {
    if let Some(set) = std::env::var_os("CONTROL_PLANE_ASSETS") {
        return Ok(set.into());
    }
    provide(&[])
}

fn provide(programs: &[&str]) -> Result<PathBuf> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tools/control-plane/build.sh");
    let output = Command::new(&script)
        .arg("--download")
        .args(programs)
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .with_context(|| format!("failed to run {}", script.display()))?;
    ensure!(output.status.success(), "{} failed", script.display());
    let text = String::from_utf8(output.stdout).context("the assets directory is no UTF-8")?;
    let last = text.lines().last().context("build.sh named no directory")?;
    Ok(last.into())
}
