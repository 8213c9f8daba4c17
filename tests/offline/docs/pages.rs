//! Reads the pages, their code blocks and their generated parts.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};

use crate::{support::generated, support::manifests::root};

/// A page of the documentation.
pub(crate) struct Page {
    /// The path in the repository.
    pub(crate) path: PathBuf,
    pub(crate) text: String,
}

/// A fenced code block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Block {
    /// The text after the fence, such as `sh`.
    pub(crate) info: String,
    pub(crate) text: String,
    /// The lines of the text, counted from 0.
    pub(crate) lines: std::ops::Range<usize>,
}

/// Returns all pages.
pub(crate) fn all() -> Result<Vec<Page>> {
    let mut pages = Vec::new();
    for (directory, deep) in [
        ("", false),
        ("docs", true),
        ("certs", true),
        ("deploy/chart", false),
    ] {
        collect(&root().join(directory), deep, &mut pages)?;
    }
    ensure!(
        pages.iter().any(|page| page.path == Path::new("README.md")),
        "the first page is missing"
    );
    pages.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(pages)
}

/// Returns the commands of the block with a mark, such as `e2e:install`.
pub(crate) fn commands(mark: &str) -> Result<String> {
    for page in all()? {
        for block in page.blocks()? {
            if block.marks().any(|found| found == mark) {
                return Ok(block.text_without_indentation());
            }
        }
    }
    bail!("no page has a block with the mark {mark}")
}

/// Returns a code block with this text, which ends with a line break.
pub(crate) fn fenced(language: &str, text: &str) -> String {
    format!("```{language}\n{text}```\n")
}

fn collect(directory: &Path, deep: bool, pages: &mut Vec<Page>) -> Result<()> {
    for entry in std::fs::read_dir(directory)? {
        let path = entry?.path();
        if deep && path.is_dir() {
            collect(&path, deep, pages)?;
        } else if path.extension().is_some_and(|extension| extension == "md") {
            pages.push(Page {
                text: std::fs::read_to_string(&path)?,
                path: path.strip_prefix(root())?.to_owned(),
            });
        }
    }
    Ok(())
}

impl Block {
    /// Returns the words after the language, such as `on-cluster`.
    pub(crate) fn marks(&self) -> impl Iterator<Item = &str> {
        self.info.split(' ').skip(1)
    }

    /// Returns the text without the indentation of the list that contains the block.
    pub(crate) fn text_without_indentation(&self) -> String {
        let first = self.text.lines().next().unwrap_or_default();
        let indentation = &first[..first.len() - first.trim_start().len()];
        let lines = self.text.lines();
        lines
            .flat_map(|line| [line.strip_prefix(indentation).unwrap_or(line), "\n"])
            .collect()
    }
}

impl Page {
    /// Reads the page at this path in the repository.
    pub(crate) fn read(path: &str) -> Result<Self> {
        let text = std::fs::read_to_string(root().join(path)).with_context(|| path.to_owned())?;
        Ok(Self {
            path: path.into(),
            text,
        })
    }

    /// Returns the fenced code blocks, including those in lists.
    pub(crate) fn blocks(&self) -> Result<Vec<Block>> {
        let lines: Vec<&str> = self.text.lines().collect();
        let mut blocks = Vec::new();
        let mut open: Option<(usize, &str)> = None;
        for (number, line) in lines.iter().enumerate() {
            let Some(info) = line.trim_start().strip_prefix("```") else {
                continue;
            };
            match open.take() {
                None => open = Some((number + 1, info)),
                Some((start, info)) => {
                    let body = lines[start..number].iter();
                    blocks.push(Block {
                        info: info.trim().to_owned(),
                        text: body.flat_map(|line| [line, "\n"]).collect(),
                        lines: start..number,
                    });
                }
            }
        }
        ensure!(open.is_none(), "{}: a fence is open", self.path.display());
        Ok(blocks)
    }

    /// Returns the position of a generated part in the text.
    pub(crate) fn find_part(&self, name: &str) -> Result<std::ops::Range<usize>> {
        let begin = format!("<!-- generated: {name} -->\n");
        let end = format!("<!-- end: {name} -->\n");
        let path = self.path.display();
        let found = self.text.find(&begin).zip(self.text.find(&end));
        let Some((start, stop)) = found else {
            bail!("{path} has no generated part {name}");
        };
        Ok(start + begin.len()..stop)
    }

    /// Compares a generated part with the expected text, or updates the part.
    pub(crate) fn settle(&mut self, name: &str, wanted: &str) -> Result<()> {
        let part = self.find_part(name)?;
        let path = self.path.display();
        if self.text.get(part.clone()) == Some(wanted) {
            return Ok(());
        }
        ensure!(
            generated::is_writing(),
            "{path}: {name} is not as the code says; `make generate` writes it"
        );
        self.text.replace_range(part, wanted);
        self.save()
    }

    /// Compares lines with the expected text, or updates the lines.
    pub(crate) fn settle_lines(
        &mut self,
        lines: std::ops::Range<usize>,
        wanted: &str,
    ) -> Result<()> {
        let all: Vec<&str> = self.text.lines().collect();
        let is: String = all[lines.clone()]
            .iter()
            .flat_map(|line| [line, "\n"])
            .collect();
        if is == wanted {
            return Ok(());
        }
        ensure!(
            generated::is_writing(),
            "{}, line {}: it says\n{is}and should say\n{wanted}`make generate` writes it",
            self.path.display(),
            lines.start + 1
        );
        let text: String = all[..lines.start]
            .iter()
            .copied()
            .chain(wanted.lines())
            .chain(all[lines.end..].iter().copied())
            .flat_map(|line| [line, "\n"])
            .collect();
        self.text = text;
        self.save()
    }

    /// Returns the end of a link to this page in `docs/SUMMARY.md`.
    fn summary_link(&self) -> String {
        match self.path.strip_prefix("docs") {
            Ok(path) => format!("]({})", path.display()),
            Err(_) => format!("](../{})", self.path.display()),
        }
    }

    fn save(&self) -> Result<()> {
        Ok(std::fs::write(root().join(&self.path), &self.text)?)
    }
}

#[test]
fn the_site_has_every_page() -> Result<()> {
    let summary = Page::read("docs/SUMMARY.md")?.text;
    for page in all()? {
        let is_unlisted = ["docs/SUMMARY.md", "CODE_OF_CONDUCT.md"]
            .map(Path::new)
            .contains(&page.path.as_path());
        ensure!(
            is_unlisted || summary.contains(&page.summary_link()),
            "docs/SUMMARY.md has no link to {}",
            page.path.display()
        );
    }
    Ok(())
}

#[test]
fn every_alert_has_a_runbook() -> Result<()> {
    let rules = root().join("deploy/chart/templates/monitoring/prometheusrule.yaml");
    let rules = std::fs::read_to_string(rules)?;
    let lines = rules.lines();
    let alerts: Vec<&str> = lines
        .filter_map(|line| line.trim().strip_prefix("- alert: "))
        .collect();
    let runbooks = Page::read("docs/troubleshooting/alerts.md")?.text;
    let lines = runbooks.lines();
    let headings: Vec<&str> = lines.filter_map(|line| line.strip_prefix("## ")).collect();
    ensure!(
        !alerts.is_empty() && alerts == headings,
        "alerts {alerts:?}, runbooks {headings:?}"
    );
    let reference = Page::read("docs/reference/metrics.md")?.text;
    for alert in alerts {
        let link = format!("[`{alert}`](../troubleshooting/alerts.md#{})", slug(alert));
        ensure!(
            reference.contains(&link),
            "docs/reference/metrics.md lacks {link}"
        );
    }
    Ok(())
}

#[test]
fn pages_name_the_image_of_this_version() -> Result<()> {
    let version = env!("CARGO_PKG_VERSION");
    for page in all()? {
        let images = [
            "sriov-operator:",
            "sriov-operator-bundle:",
            "sriov-operator-catalog:",
        ];
        for rest in images.iter().flat_map(|it| page.text.split(it).skip(1)) {
            let is_tag = rest.starts_with(|first: char| first.is_ascii_digit());
            let path = page.path.display();
            ensure!(
                !is_tag || rest.starts_with(version),
                "{path} names an image of another version than {version}"
            );
        }
    }
    Ok(())
}

#[test]
fn links_have_existing_targets() -> Result<()> {
    let site = std::fs::read_to_string(root().join("docs/site.sh"))?;
    for page in all()? {
        let own = root().join(&page.path);
        for link in page.text.split("](").skip(1) {
            let target = link.split(')').next().unwrap_or_default();
            if target.contains("://") || target.starts_with("mailto:") {
                continue;
            }
            let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
            let path = if file.is_empty() {
                own.clone()
            } else {
                own.with_file_name(file)
            };
            ensure!(path.exists(), "{}: {target}", page.path.display());
            let is_page = path.extension().is_some_and(|it| it == "md" || it == "svg");
            let file = path.canonicalize()?;
            let file = file.strip_prefix(root().canonicalize()?)?;
            let is_example = file.starts_with("examples");
            let file = file.display();
            ensure!(
                is_page || is_example || site.contains(&file.to_string()),
                "docs/site.sh does not copy {file}"
            );
            if !anchor.is_empty() {
                let text = std::fs::read_to_string(&path)?;
                let found = text
                    .lines()
                    .filter(|line| line.starts_with('#'))
                    .any(|line| slug(line) == anchor);
                ensure!(found, "{}: {target}", page.path.display());
            }
        }
    }
    Ok(())
}

/// Returns the anchor of a heading.
fn slug(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase();
    text.chars()
        .filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'))
        .map(|c| if c == ' ' { '-' } else { c })
        .collect()
}
