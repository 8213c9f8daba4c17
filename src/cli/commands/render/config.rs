//! Reads the `SriovOperatorConfig` from a file, which may contain other objects.

use std::path::Path;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::{
    api::{API_VERSION, DEFAULT_CONFIG_NAME, SriovOperatorConfigSpec},
    base::{field_error::decode_spec, text::quote},
    cli::{
        input::{
            cluster::operator_namespace,
            files::{FileLimit, file, input},
        },
        preview::api_server::{Checker, file_findings::describe_denial},
    },
    settings::Settings,
};

/// The config of a file.
pub(crate) struct ConfigFile {
    pub(crate) namespace: Option<String>,
    pub(crate) spec: SriovOperatorConfigSpec,
    /// The probable mistakes in its text.
    pub(crate) warnings: Vec<String>,
    /// The name of the file.
    source: String,
    text: String,
}

impl ConfigFile {
    pub(crate) fn read(path: &Path) -> Result<Self> {
        let text = file::read(path, FileLimit::Config)?;
        Self::parse(path, text).with_context(|| format!("--config {}", path.display()))
    }

    /// Returns the reasons why `check --offline` fails for this file. The decoder of the spec
    /// ignores an unknown field, and accepts each text. Omits the fields that a warning names.
    pub(crate) fn denials(&self, settings: &Settings, warnings: &[String]) -> Vec<String> {
        let mut documents = Vec::new();
        let read =
            input::add_documents(&self.text, &self.source, FileLimit::Config, &mut documents);
        // The command has its own warning about the namespace of the config.
        let mut settings = settings.clone();
        operator_namespace::of_files(&documents).clone_into(&mut settings.process.namespace);
        let mut verdicts = Checker::review_offline(settings, &documents);
        let is_named = |field: &str| {
            warnings
                .iter()
                .any(|it| it.starts_with(&format!("{field} ")))
        };
        for object in &mut verdicts {
            object.errors.retain(|error| !is_named(&error.field));
        }
        let denied = verdicts.iter().filter(|object| !object.errors.is_empty());
        let unusable = read.err().map(|error| format!("{error:#}"));
        unusable
            .into_iter()
            .chain(denied.map(|object| describe_denial(object, false)))
            .collect()
    }

    fn parse(path: &Path, text: String) -> Result<Self> {
        let documents = input::parse_with_warnings(&text).context("must be YAML or JSON")?;
        let is_config = |(document, _): &(Value, _)| {
            document["apiVersion"] == API_VERSION && document["kind"] == "SriovOperatorConfig"
        };
        let mut configs = documents.into_iter().filter(is_config);
        let (config, warnings) = configs.next().with_context(|| {
            format!(
                "must contain an object with apiVersion {API_VERSION} and kind SriovOperatorConfig"
            )
        })?;
        if configs.next().is_some() {
            bail!("must contain only one SriovOperatorConfig");
        }
        let metadata = |field: &str| config["metadata"][field].as_str().map(str::to_owned);
        if let Some(name) = metadata("name").filter(|name| name != DEFAULT_CONFIG_NAME) {
            bail!(
                "metadata.name of the SriovOperatorConfig is {}, but must be {DEFAULT_CONFIG_NAME:?}",
                quote(&name)
            );
        }
        let spec = match &config["spec"] {
            Value::Null => SriovOperatorConfigSpec::default(),
            spec => decode_spec(spec)?,
        };
        Ok(Self {
            namespace: metadata("namespace"),
            spec,
            warnings,
            source: path.display().to_string(),
            text,
        })
    }
}
