//! Parses the annotations of an object, and collects their errors.

use crate::base::field_error::{FieldError, annotation_path};

/// The annotations of one object.
pub(super) struct AnnotationReader<F> {
    /// Returns the value of an annotation.
    get: F,
    pub(super) errors: Vec<FieldError>,
}

impl<'a, F: Fn(&str) -> Option<&'a str>> AnnotationReader<F> {
    pub(super) fn new(get: F) -> Self {
        let errors = Vec::new();
        Self { get, errors }
    }

    /// Parses an annotation, and records the error if it is invalid. The error of `parse` names the
    /// allowed values.
    pub(super) fn parse<T, E: Into<String>>(
        &mut self,
        key: &str,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Option<T> {
        let text = (self.get)(key)?;
        let error = |allowed: E| FieldError::invalid(annotation_path(key), text, allowed);
        let parsed = parse(text.trim()).map_err(error);
        parsed.map_err(|error| self.errors.push(error)).ok()
    }
}
