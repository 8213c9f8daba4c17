//! Reads the templates of `--templates-dir`.

use std::{fmt::Display, fs, path::Path};

use crate::rules::render::{Component, RenderError, Renderer};

/// Returns a renderer with the templates `<component>/NNN-name.yaml` of the directory, or with the built-in templates without one.
///
/// A component without a template is an error. Otherwise, the operator would delete everything if the directory is empty.
pub(crate) fn load_renderer(directory: Option<&Path>) -> Result<Renderer, RenderError> {
    let Some(directory) = directory else {
        return Renderer::embedded();
    };
    let mut templates = Vec::new();
    for component in Component::ALL.map(Component::name) {
        let path = directory.join(component);
        let before = templates.len();
        for entry in fs::read_dir(&path).map_err(|error| unreadable(&path, &error))? {
            let file = entry.map_err(|error| unreadable(&path, &error))?.path();
            let Some(name) = file.file_name().and_then(|name| name.to_str()) else {
                continue;
            };
            let is_template = file
                .extension()
                .is_some_and(|extension| extension == "yaml");
            if name.starts_with('.') || !is_template {
                continue;
            }
            let text = fs::read_to_string(&file).map_err(|error| unreadable(&file, &error))?;
            templates.push((format!("{component}/{name}"), text));
        }
        if templates.len() == before {
            return Err(unreadable(&path, &"no file named NNN-name.yaml"));
        }
    }
    Renderer::from_texts(templates)
}

fn unreadable(path: &Path, problem: &dyn Display) -> RenderError {
    RenderError::Directory {
        path: path.to_owned(),
        problem: problem.to_string(),
    }
}
