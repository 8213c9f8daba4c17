//! Reads input files and the standard input. The size is limited, because a path may name a device
//! that never ends.

use std::{
    fs::File,
    io::{Read, stdin},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail};

use super::bundle::{self, CLUSTER_STATE, GZIP_MAGIC};
use crate::base::text::decode;

const MIB: u64 = 1 << 20;

/// The largest input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileLimit {
    /// One SriovOperatorConfig.
    Config,
    /// Objects that a user wrote.
    Objects,
    /// A dump of a cluster, which can be in a support bundle. With 5,000 nodes, it has hundreds of
    /// megabytes.
    Dump,
}

impl FileLimit {
    const fn bytes(self) -> u64 {
        match self {
            Self::Config => MIB,
            Self::Objects => 64 * MIB,
            Self::Dump => 1024 * MIB,
        }
    }
}

/// Returns the text of a file, or of the standard input for `-`.
pub(crate) fn read(file: &Path, limit: FileLimit) -> Result<String> {
    if file.as_os_str() == "-" {
        return unpack(stdin().lock(), "the standard input", limit);
    }
    let name = file.display().to_string();
    let file = File::open(file).with_context(|| format!("failed to read {name}"))?;
    // Fails before it reads a file that is too large.
    if file.metadata().is_ok_and(|file| file.len() > limit.bytes()) {
        return too_large(&name, limit);
    }
    unpack(file, &name, limit)
}

/// Returns the text of an input, or the dump in it if it is a support bundle.
fn unpack(mut input: impl Read, name: &str, limit: FileLimit) -> Result<String> {
    let mut start = Vec::new();
    let read = input.by_ref().take(2).read_to_end(&mut start);
    read.with_context(|| format!("failed to read {name}"))?;
    let input = start.as_slice().chain(input);
    if limit != FileLimit::Dump || start != GZIP_MAGIC {
        return read_text(input, name, limit);
    }
    bundle::read_dump(input, name, |dump, size| {
        let name = format!("{CLUSTER_STATE} in {name}");
        if size > limit.bytes() {
            return too_large(&name, limit);
        }
        read_text(dump, &name, limit)
    })
}

/// Adds a file, or the manifests of a directory in the order of their names. Like kubectl, follows
/// no link to an inner directory.
pub(super) fn find(path: &Path, recursive: bool, files: &mut Vec<PathBuf>) -> Result<()> {
    if path.as_os_str() == "-" || !path.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }
    let mut entries: Vec<PathBuf> = path
        .read_dir()
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect())
        .with_context(|| format!("failed to read {}", path.display()))?;
    entries.sort();
    for entry in entries {
        if entry.is_dir() && !entry.is_symlink() {
            if recursive {
                find(&entry, recursive, files)?;
            }
        } else if entry
            .extension()
            .is_some_and(|it| it == "yaml" || it == "yml" || it == "json")
        {
            files.push(entry);
        }
    }
    Ok(())
}

fn read_text(input: impl Read, name: &str, limit: FileLimit) -> Result<String> {
    let mut bytes = Vec::new();
    let size = input
        .take(limit.bytes() + 1)
        .read_to_end(&mut bytes)
        .with_context(|| format!("failed to read {name}"))?;
    if u64::try_from(size).is_ok_and(|size| size <= limit.bytes()) {
        Ok(decode(&bytes))
    } else {
        too_large(name, limit)
    }
}

fn too_large(name: &str, limit: FileLimit) -> Result<String> {
    bail!(
        "{name} is larger than {} MiB, which is the limit",
        limit.bytes() / MIB
    )
}

#[cfg(test)]
mod tests {
    use flate2::{Compression, write::GzEncoder};

    use super::*;

    #[test]
    fn a_large_file_is_an_error_with_the_limit() {
        for (limit, said) in [(FileLimit::Config, "1 MiB"), (FileLimit::Objects, "64 MiB")] {
            let error = read(Path::new("/dev/zero"), limit).unwrap_err().to_string();
            assert!(
                error.starts_with("/dev/zero is larger than") && error.contains(said),
                "{error}"
            );
        }
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(1024 * MIB + 1).unwrap();
        let error = read(file.path(), FileLimit::Dump).unwrap_err().to_string();
        assert!(error.contains("1024 MiB"), "{error}");
    }

    #[test]
    fn a_file_of_the_largest_size_is_read() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(MIB).unwrap();
        assert_eq!(read(file.path(), FileLimit::Config).unwrap().len(), 1 << 20);
        file.as_file().set_len(MIB + 1).unwrap();
        assert!(read(file.path(), FileLimit::Config).is_err());
        assert!(read_text(&vec![b' '; (1 << 20) + 1][..], "stdin", FileLimit::Config).is_err());
    }

    /// Returns an archive. Each entry has a path, a content, and the size that its header claims.
    fn pack(entries: &[(&str, &str, Option<u64>)]) -> Vec<u8> {
        let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        for (path, text, size) in entries {
            let mut header = tar::Header::new_gnu();
            header.set_size(size.unwrap_or(text.len() as u64));
            archive
                .append_data(&mut header, path, text.as_bytes())
                .unwrap();
        }
        archive.into_inner().unwrap().finish().unwrap()
    }

    fn read_bundle(bytes: &[u8]) -> Result<String> {
        unpack(bytes, "bundle", FileLimit::Dump)
    }

    #[test]
    fn the_dump_is_found_among_other_entries() {
        let long = format!("sriov-support/logs/{}.log", "x".repeat(200));
        let bundle = pack(&[
            (&long, "log", None),
            (CLUSTER_STATE, "{}", None),
            ("z", "z", None),
        ]);
        assert_eq!(read_bundle(&bundle).unwrap(), "{}");
    }

    #[test]
    fn an_unusable_bundle_is_an_error_with_the_reason() {
        let whole = pack(&[(CLUSTER_STATE, "{}", None)]);
        for (bundle, said) in [
            (pack(&[("other", "", None)]), "has no entry sriov-support/"),
            (
                pack(&[(CLUSTER_STATE, "", Some((1 << 30) + 1))]),
                "larger than 1024 MiB",
            ),
            (
                pack(&[("other", "", Some(4096 * MIB))]),
                "more than 4096 MiB",
            ),
            (whole[..20].to_vec(), "failed to unpack"),
        ] {
            let error = format!("{:#}", read_bundle(&bundle).unwrap_err());
            assert!(error.contains(said), "{error}");
        }
    }

    #[test]
    fn a_directory_has_the_files_that_kubectl_reads() {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir(root.path().join("inner")).unwrap();
        for name in [
            "b.yml",
            "a.yaml",
            "c.json",
            "README.md",
            "d.YAML",
            "inner/e.yaml",
        ] {
            std::fs::write(root.path().join(name), "").unwrap();
        }
        let names = |recursive| -> Vec<PathBuf> {
            let mut files = Vec::new();
            find(root.path(), recursive, &mut files).unwrap();
            files
                .iter()
                .map(|it| it.strip_prefix(root.path()).unwrap().into())
                .collect()
        };
        let all = ["a.yaml", "b.yml", "c.json", "inner/e.yaml"].map(PathBuf::from);
        assert_eq!(names(false), all[..3]);
        assert_eq!(names(true), all);
    }
}
