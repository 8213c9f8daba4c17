//! Reads the templates of `--templates-dir`.

use std::{fmt::Display, fs, io::ErrorKind, path::Path};

use crate::{
    base::text::decode,
    rules::render::{Component, RenderError, Renderer},
};

/// Returns a renderer with the templates `<component>/NNN-name.yaml` of the directory, or with the
/// built-in templates without one.
///
/// A missing folder falls back to the built-in one. A directory or a folder without a template is
/// an error, because it shows a wrong path or an empty volume.
pub(crate) fn load_renderer(directory: Option<&Path>) -> Result<Renderer, RenderError> {
    let Some(directory) = directory else {
        return Renderer::embedded();
    };
    let mut templates = Vec::new();
    for component in Component::ALL.map(Component::name) {
        let path = directory.join(component);
        let before = templates.len();
        let entries = match fs::read_dir(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            entries => entries.map_err(|error| unreadable(&path, &error))?,
        };
        for entry in entries {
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
            let bytes = fs::read(&file).map_err(|error| unreadable(&file, &error))?;
            templates.push((format!("{component}/{name}"), decode(&bytes)));
        }
        if templates.len() == before {
            return Err(unreadable(&path, &"no file named NNN-name.yaml"));
        }
    }
    if templates.is_empty() {
        fs::read_dir(directory).map_err(|error| unreadable(directory, &error))?;
        return Err(unreadable(
            directory,
            &"no file named COMPONENT/NNN-name.yaml",
        ));
    }
    Renderer::from_texts(templates)
}

fn unreadable(path: &Path, problem: &dyn Display) -> RenderError {
    RenderError::Directory {
        path: path.to_owned(),
        problem: problem.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_can_be_in_utf_16() {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join("injector")).unwrap();
        let load = |text: &str| {
            let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            fs::write(directory.path().join("injector/010-a.yaml"), bytes).unwrap();
            load_renderer(Some(directory.path())).map(drop)
        };
        load("\u{feff}{% if true %}\r\n{% endif %}\r\n").unwrap();
        let error = load("\u{feff}{% misspelled %}").unwrap_err().to_string();
        assert!(error.contains("misspelled"), "{error}");
    }
}
