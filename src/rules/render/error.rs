//! The errors and warnings of rendering.

use std::{fmt, path::PathBuf};

use crate::settings::tls::TlsWarning;

/// An error in a template or in its context.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
    /// The operator cannot read the directory of templates.
    #[error("templates directory {path}: {problem}", path = path.display())]
    Directory { path: PathBuf, problem: String },
    /// The template is invalid, or uses an undefined variable.
    #[error("template {file}, line {line}: {problem}")]
    Template {
        /// The path in the directory of templates.
        file: String,
        line: usize,
        problem: String,
    },
    #[error("template {file} does not render valid YAML: {problem}")]
    Yaml { file: String, problem: String },
    /// A document cannot be applied.
    #[error("template {file}, document {document}: {problem}")]
    Object {
        file: String,
        /// The number of the document, from 1.
        document: usize,
        /// The error, with the path of the field.
        problem: String,
    },
}

/// The reason why the operator cannot deploy an enabled component. The operator still deploys the
/// other components.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ComponentError {
    /// The variables of the images that are missing.
    #[error("{}", describe_missing_images(.0))]
    ImageNotSet(Vec<&'static str>),
    /// The platform does not support the config.
    #[error("{0}")]
    Unsupported(&'static str),
    #[error("failed to create the context of the templates: {0}")]
    Context(String),
    #[error(transparent)]
    Render(#[from] RenderError),
}

fn describe_missing_images(variables: &[&str]) -> String {
    let (verb, noun) = if variables.len() == 1 {
        ("is", "image")
    } else {
        ("are", "images")
    };
    let variables = variables.join(", ");
    format!("{variables} {verb} not set, but must name the {noun} of the enabled component")
}

/// A part of the config or of the settings that the operator ignores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RenderWarning {
    /// A name in `spec.configDaemonEnvVars` that the operator sets itself.
    ReservedVariable(String),
    /// A TLS setting that the proxy of the metrics exporter does not support.
    ProxyTls(TlsWarning),
}

impl fmt::Display for RenderWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ReservedVariable(name) => write!(
                f,
                "spec.configDaemonEnvVars[{name}] has no effect, because the operator sets this variable"
            ),
            Self::ProxyTls(warning) => write!(f, "metrics exporter: {warning}"),
        }
    }
}
