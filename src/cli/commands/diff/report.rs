//! The differences, and their formats.

use anyhow::Result;
use serde::Serialize;
use serde_json::{Value, json};
use similar::{ChangeTag, TextDiff};

use crate::{
    base::{object::ObjectTexts as _, text::escape_control},
    cli::output::{self, ReportFormat},
    k8s::apply::Preview,
};

/// Fields of the metadata that change with every write.
const VOLATILE: [&str; 6] = [
    "creationTimestamp",
    "generation",
    "managedFields",
    "resourceVersion",
    "selfLink",
    "uid",
];
/// An annotation that the API server sets.
const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";
/// The number of equal lines that surround a difference.
const CONTEXT: usize = 3;

/// The format of the differences.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum DiffFormat {
    /// Unified diff of each object as YAML.
    #[default]
    Diff,
    /// Prints one line for each object, with its change.
    Name,
    /// JSON with each object before and after the change.
    Json,
    /// The same as YAML.
    Yaml,
}

/// The change of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum DiffAction {
    Create,
    Change,
    Delete,
}

impl DiffAction {
    pub(super) fn verb(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Change => "change",
            Self::Delete => "delete",
        }
    }
}

/// An object that the operator would create, change or delete.
#[derive(Debug, PartialEq, Serialize)]
pub(crate) struct ObjectChange {
    pub(super) action: DiffAction,
    pub(super) before: Option<Value>,
    pub(super) after: Option<Value>,
}

/// All differences.
#[derive(Debug, Default, Serialize)]
pub(crate) struct DiffReport {
    /// The settings, NICs and workloads that stop working, each with the remedy.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) losses: Vec<String>,
    pub(crate) changes: Vec<ObjectChange>,
    /// The tasks that the operator cannot do, each with the reason.
    pub(crate) warnings: Vec<String>,
}

impl DiffReport {
    /// Adds an object, unless it stays as it is.
    pub(crate) fn add(&mut self, preview: Preview) {
        let [before, after] = [preview.before, preview.after].map(|it| it.map(without_volatile));
        let action = match (&before, &after) {
            _ if before == after => return,
            (None, _) => DiffAction::Create,
            (_, None) => DiffAction::Delete,
            _ => DiffAction::Change,
        };
        self.changes.push(ObjectChange {
            action,
            before,
            after,
        });
    }

    /// Returns one line for each loss.
    pub(crate) fn print_losses(&self, colors: bool) -> String {
        let label = output::paint("loss", output::BAD, colors);
        let mut text = String::new();
        for loss in &self.losses {
            text.extend([label.as_str(), ": ", &escape_control(loss), "\n"]);
        }
        text
    }

    /// Returns the differences as text.
    pub(crate) fn print(&self, format: DiffFormat, colors: bool) -> Result<String> {
        let changes = self.changes.iter();
        match format {
            DiffFormat::Diff => changes.map(|change| change.diff(colors)).collect(),
            DiffFormat::Name => Ok(changes.map(ObjectChange::line).collect()),
            DiffFormat::Json => output::to_text(ReportFormat::Json, &self),
            DiffFormat::Yaml => output::to_text(ReportFormat::Yaml, &self),
        }
    }
}

impl ObjectChange {
    /// Returns kind, namespace and name.
    fn name(&self) -> String {
        let object = self.after.as_ref().or(self.before.as_ref());
        let name = object.map_or_else(String::new, |it| match it.namespace() {
            "" => format!("{} {}", it.kind(), it.name()),
            namespace => format!("{} {namespace}/{}", it.kind(), it.name()),
        });
        escape_control(&name).into_owned()
    }

    fn line(&self) -> String {
        format!("{} {}\n", self.action.verb(), self.name())
    }

    /// Returns a unified diff. A missing object has the name `/dev/null`, as other diff programs
    /// expect.
    fn diff(&self, colors: bool) -> Result<String> {
        let yaml = |object: &Option<Value>| -> Result<String> {
            let Some(object) = object else {
                return Ok(String::new());
            };
            let text = output::to_text(ReportFormat::Yaml, object)?;
            Ok(text.trim_start_matches("---\n").to_owned())
        };
        let before = yaml(&self.before)?;
        let after = yaml(&self.after)?;
        let name = self.name();
        let header = |object: &Option<Value>| match object {
            Some(_) => name.as_str(),
            None => "/dev/null",
        };
        let title = format!(
            "--- {}\n+++ {}\n",
            header(&self.before),
            header(&self.after)
        );
        let mut lines = vec![output::paint(&title, output::STRONG, colors)];
        let diff = TextDiff::from_lines(&before, &after);
        for hunk in diff.unified_diff().context_radius(CONTEXT).iter_hunks() {
            lines.push(format!("{}\n", hunk.header()));
            for change in hunk.iter_changes() {
                let line = format!("{}{}", change.tag(), change.value());
                lines.push(match change.tag() {
                    ChangeTag::Equal => line,
                    ChangeTag::Delete => output::paint(&line, output::BAD, colors),
                    ChangeTag::Insert => output::paint(&line, output::GOOD, colors),
                });
            }
        }
        Ok(lines.concat())
    }
}

/// Removes the status and the metadata that the API server sets.
fn without_volatile(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.remove("status");
    }
    if let Some(metadata) = object["metadata"].as_object_mut() {
        metadata.retain(|name, _| !VOLATILE.contains(&name.as_str()));
        if let Some(Value::Object(annotations)) = metadata.get_mut("annotations") {
            annotations.remove(TEMPLATE_GENERATION);
        }
        // An empty object means the same as a missing one.
        metadata.retain(|_, value| *value != json!({}));
    }
    object
}
