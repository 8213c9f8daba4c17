//! Reads the `SriovOperatorConfig` from a file, which may contain other objects.

use std::path::Path;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::{
    api::{API_VERSION, DEFAULT_CONFIG_NAME, SriovOperatorConfigSpec},
    base::{field_error::decode_spec, text::quote},
    cli::snapshot::files::{
        file::{self, FileLimit},
        input,
    },
};

/// The config of a file.
pub(crate) struct ConfigFile {
    pub(crate) namespace: Option<String>,
    pub(crate) spec: SriovOperatorConfigSpec,
    /// The probable mistakes in its text.
    pub(crate) warnings: Vec<String>,
}

impl ConfigFile {
    pub(crate) fn read(path: &Path) -> Result<Self> {
        let text = file::read(path, FileLimit::Config)?;
        Self::parse(&text).with_context(|| format!("--config {}", path.display()))
    }

    fn parse(text: &str) -> Result<Self> {
        let documents = input::parse_with_warnings(text).context("must be YAML or JSON")?;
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
        let text = |field: &str| config["metadata"][field].as_str().map(str::to_owned);
        if let Some(name) = text("name").filter(|name| name != DEFAULT_CONFIG_NAME) {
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
            namespace: text("namespace"),
            spec,
            warnings,
        })
    }
}
