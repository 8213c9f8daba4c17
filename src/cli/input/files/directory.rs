//! Reads the files and directories that a user names. A repository also has files of other
//! programs, which must not hide ours.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use anyhow::{Result, bail, ensure};
use serde::Serialize;

use super::{
    Document, FileLimit, file,
    input::{Retention, RetentionRule, add_retaining},
};
use crate::{
    api::GROUP,
    base::text::{ShortList, error_chain},
    cli::output::print_warning,
};

/// A file with one of these texts is about SR-IOV, even if it is invalid.
const OWN_TEXTS: [&str; 3] = [GROUP, "k8s.v1.cni.cncf.io", "kind: Sriov"];

/// The flag of kubectl for directories.
#[derive(Debug, clap::Args)]
pub(crate) struct DirectoryArgs {
    /// Also read the subdirectories of a directory. In a directory, only .yaml, .yml and .json
    /// files count.
    #[arg(short = 'R', long)]
    recursive: bool,
}

/// The content of the files.
#[derive(Debug, Default)]
pub(crate) struct InputFiles {
    pub(crate) documents: Vec<Document>,
    /// The number of objects that `documents` lacks on purpose.
    pub(crate) dropped: usize,
    pub(crate) ignored: Vec<IgnoredFile>,
    /// With kustomize, the files are not the objects that the cluster gets.
    pub(crate) has_kustomization: bool,
}

/// A file with a document that is no Kubernetes object.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct IgnoredFile {
    source: String,
    /// The reason, which begins with the file.
    pub(crate) reason: String,
    /// True if the file can contain an SR-IOV object, so that a result without it is incomplete.
    pub(crate) unusable: bool,
}

impl DirectoryArgs {
    /// Reads these files and directories. Fails if one of them cannot be opened, or has no
    /// manifest.
    pub(crate) fn read(&self, paths: &[PathBuf]) -> Result<InputFiles> {
        self.read_retaining(paths, &|_| Retention::Whole)
    }

    /// Reads like [`Self::read`], but keeps only that part of each object which `rule` returns.
    pub(crate) fn read_retaining(
        &self,
        paths: &[PathBuf],
        rule: &RetentionRule,
    ) -> Result<InputFiles> {
        let mut input = InputFiles::default();
        for path in paths {
            let mut files = Vec::new();
            file::find(path, self.recursive, &mut files)?;
            let hint = if self.recursive {
                ""
            } else {
                "; --recursive also reads its subdirectories"
            };
            ensure!(
                !files.is_empty(),
                "{} contains no .yaml, .yml or .json file{hint}",
                path.display()
            );
            for file in &files {
                input.add(file, file == path, rule)?;
            }
            if !self.recursive {
                warn_about_subdirectories(path);
            }
        }
        Ok(input)
    }

    /// Returns the objects for a prediction, which would be wrong without one of them. Names the
    /// files of other programs.
    pub(crate) fn read_all(&self, paths: &[PathBuf]) -> Result<Vec<Document>> {
        let input = self.read(paths)?;
        if let Some(file) = input.ignored.iter().find(|file| file.unusable) {
            bail!("{}", file.reason);
        }
        for file in &input.ignored {
            print_warning(format_args!("ignoring {}", file.reason));
        }
        if let Some(path) = paths.first()
            && input.documents.is_empty()
        {
            bail!("{} contains no object", path.display());
        }
        Ok(input.documents)
    }
}

/// Names the subdirectories with SR-IOV objects, which Flux applies although kubectl skips them.
fn warn_about_subdirectories(path: &Path) {
    let has_own_file = |directory: &PathBuf| {
        let mut files = Vec::new();
        // A directory that the user has not asked for must not fail the command.
        let _ = file::find(directory, true, &mut files);
        let mut texts = files
            .iter()
            .flat_map(|it| file::read(it, FileLimit::Objects));
        texts.any(|text| has_own_text(&text))
    };
    let entries = path.read_dir().into_iter().flatten().flatten();
    let directories = entries.filter(|it| it.file_type().is_ok_and(|it| it.is_dir()));
    let skipped: BTreeSet<PathBuf> = directories
        .map(|it| it.path())
        .filter(has_own_file)
        .collect();
    let skipped: ShortList = skipped.iter().map(|it| it.display()).collect();
    if !skipped.is_empty() {
        print_warning(format_args!(
            "ignoring the SR-IOV objects in {}; add -R to read subdirectories",
            skipped.join(", ")
        ));
    }
}

fn has_own_text(text: &str) -> bool {
    OWN_TEXTS.iter().any(|own| text.contains(own))
}

impl InputFiles {
    /// Adds a file that the user has named, or that is in a directory.
    fn add(&mut self, path: &Path, is_named: bool, rule: &RetentionRule) -> Result<()> {
        let source = path.display().to_string();
        let is_kustomization = path.file_stem().is_some_and(|it| it == "kustomization");
        self.has_kustomization |= is_kustomization;
        let (result, is_own) = match file::read(path, FileLimit::Objects) {
            Ok(text) => (
                add_retaining(
                    &text,
                    &source,
                    FileLimit::Objects,
                    rule,
                    &mut self.documents,
                    &mut self.dropped,
                ),
                is_named || has_own_text(&text),
            ),
            Err(error) if is_named => return Err(error),
            Err(error) => (Err(error), true),
        };
        if let Err(error) = result {
            self.ignored.push(IgnoredFile {
                source,
                reason: error_chain(error.as_ref()),
                unusable: is_own && !is_kustomization,
            });
        }
        Ok(())
    }
}
