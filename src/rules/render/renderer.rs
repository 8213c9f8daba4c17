//! Renders the templates of a component in the order of their file names.
//!
//! Undefined variables are errors. Each expression is written as JSON, so that any text of a user
//! is one YAML scalar. Templates therefore put no quotes around an expression, and join text with
//! `~`.

use std::collections::{BTreeMap, BTreeSet};

use minijinja::{
    Environment, Output, State, UndefinedBehavior, Value as Variable, syntax::SyntaxConfig,
    value::Serde,
};
use serde::Serialize;
use serde_json::Value;

use super::{RenderError, objects};

/// Renders the templates of all components.
pub struct Renderer {
    environment: Environment<'static>,
    /// The templates by directory, sorted by file name.
    files: BTreeMap<String, Vec<String>>,
    /// The templates that are not built in.
    copied: BTreeSet<String>,
}

impl Renderer {
    /// Uses the built-in templates.
    pub fn embedded() -> Result<Self, RenderError> {
        let mut environment = environment()?;
        embedded(&mut environment);
        let names: Vec<String> = environment
            .templates()
            .map(|(name, _)| name.to_owned())
            .collect();
        Ok(Self {
            environment,
            files: by_directory(names),
            copied: BTreeSet::new(),
        })
    }

    /// Uses these templates instead of the built-in ones. Each has a name such as
    /// `<component>/NNN-name.yaml`, and its text.
    ///
    /// A missing directory or file falls back to the built-in one, so that a copy keeps working
    /// after a release adds a template. A directory without any name of a built-in file is no copy,
    /// and replaces the whole built-in directory.
    pub(crate) fn from_texts(templates: Vec<(String, String)>) -> Result<Self, RenderError> {
        let mut renderer = Self::embedded()?;
        for (name, text) in templates {
            renderer
                .environment
                .add_template_owned(name.clone(), text)
                .map_err(|error| template_error(&name, &error))?;
            renderer.copied.insert(name);
        }
        for (directory, copied) in by_directory(renderer.copied.iter().cloned().collect()) {
            let files = renderer.files.entry(directory).or_default();
            if !copied.iter().any(|file| files.contains(file)) {
                files.clear();
            }
            files.extend(copied);
            files.sort();
            files.dedup();
        }
        Ok(renderer)
    }

    /// Renders the templates of a component, without the label and the owner.
    pub(super) fn objects(
        &self,
        directory: &str,
        input: &impl Serialize,
    ) -> Result<Vec<Value>, RenderError> {
        let name = |object: &Value| [object["kind"].clone(), object["metadata"]["name"].clone()];
        let mut rendered = Vec::new();
        let mut copied = Vec::new();
        let context = Variable::from(Serde(input));
        for file in self.files.get(directory).into_iter().flatten() {
            let template = self
                .environment
                .get_template(file)
                .map_err(|error| template_error(file, &error))?;
            let text = template
                .render(context.clone())
                .map_err(|error| template_error(file, &error))?;
            let objects = objects::parse(file, &text)?;
            let is_copied = self.copied.contains(file);
            if is_copied {
                copied.extend(objects.iter().map(name));
            }
            rendered.extend(objects.into_iter().map(|object| (object, is_copied)));
        }
        // A copy can have an object in another file than the built-in templates.
        rendered.retain(|(object, is_copied)| *is_copied || !copied.contains(&name(object)));
        Ok(rendered.into_iter().map(|(object, _)| object).collect())
    }
}

/// Adds the built-in templates. The build fails if a template is invalid.
#[allow(
    clippy::expect_used,
    reason = "the generated code has it, and the build has checked it"
)]
fn embedded(environment: &mut Environment<'static>) {
    minijinja_embed::load_templates!(*environment);
}

fn environment() -> Result<Environment<'static>, RenderError> {
    let mut environment = Environment::new();
    let syntax = SyntaxConfig::builder()
        .trim_blocks(true)
        .lstrip_blocks(true)
        .build()
        .map_err(|error| template_error("", &error))?;
    environment.set_syntax(syntax);
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_formatter(write_scalar);
    // Errors name the undefined variable.
    environment.set_debug(true);
    Ok(environment)
}

fn by_directory(mut names: Vec<String>) -> BTreeMap<String, Vec<String>> {
    names.sort();
    let mut files: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for name in names {
        if let Some((directory, _)) = name.split_once('/') {
            files.entry(directory.to_owned()).or_default().push(name);
        }
    }
    files
}

/// Returns the error with the line in the template.
fn template_error(file: &str, error: &minijinja::Error) -> RenderError {
    let detail = error
        .detail()
        .map_or_default(|detail| format!(": {detail}"));
    RenderError::Template {
        file: file.to_owned(),
        line: error.line().unwrap_or_default(),
        problem: format!("{}{detail}", error.kind()),
    }
}

/// Writes a value as JSON in ASCII, which is always valid YAML.
///
/// Other JSON is not always valid, because YAML treats some Unicode characters as line breaks and
/// has no surrogate pairs.
fn write_scalar(out: &mut Output, _: &mut State, value: &Variable) -> Result<(), minijinja::Error> {
    let json = serde_json::to_string(value).map_err(|error| {
        minijinja::Error::new(minijinja::ErrorKind::BadSerialization, error.to_string())
    })?;
    for character in json.chars() {
        match u32::from(character) {
            0x20..0x7f => write!(out, "{character}")?,
            code @ 0..=0xffff => write!(out, "\\u{code:04x}")?,
            code => write!(out, "\\U{code:08x}")?,
        }
    }
    Ok(())
}
