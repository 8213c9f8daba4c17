//! The Go modules from which the tests build their programs.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Result, ensure};

use crate::support::manifests::root;

/// Returns the version of each library of a program. A replacement wins, because it comes later.
fn versions(program: &str) -> Result<BTreeMap<String, String>> {
    let text = fs::read_to_string(root().join("tests/tools").join(program).join("go.mod"))?;
    let entries = text.lines().filter_map(|line| {
        let entry = line.strip_prefix('\t')?.trim_end_matches(" // indirect");
        let (library, version) = (entry.split_once(' ')?.0, entry.rsplit_once(' ')?.1);
        Some((library.to_owned(), version.to_owned()))
    });
    Ok(entries.collect())
}

/// With one other version, Go compiles each package above that library again, for many minutes.
#[test]
fn cert_manager_is_built_with_the_libraries_of_the_control_plane() -> Result<()> {
    let (own, built) = (versions("cert-manager")?, versions("control-plane")?);
    ensure!(own.contains_key("k8s.io/client-go") && built.contains_key("k8s.io/client-go"));
    let replacements: Vec<String> = built
        .iter()
        .filter(|(library, version)| own.get(*library).is_some_and(|own| own != *version))
        .map(|(library, version)| format!("{library} => {library} {version}"))
        .collect();
    ensure!(
        replacements.is_empty(),
        "tests/tools/cert-manager/go.mod needs these replacements:\n{}",
        replacements.join("\n")
    );
    Ok(())
}
