//! Decodes the spec of an object. A decoding error becomes an error with the path of the field.

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_path_to_error::{Path, Segment};

use super::{subject::ValidationSubject, validation::Validation};
use crate::{field_error::FieldError, text::json_error};

impl ValidationSubject<'_> {
    /// Decodes the spec. Adds an error for each missing field of `required`, which contains names and descriptions, or an error
    /// for the field that does not decode.
    pub(crate) fn decode<T: DeserializeOwned>(
        &self,
        required: &[(&str, &str)],
        validation: &mut Validation,
    ) -> Option<T> {
        let empty = Value::Object(serde_json::Map::new());
        let spec = if self.spec.is_null() {
            &empty
        } else {
            self.spec
        };
        let missing = required
            .iter()
            .filter(|(field, _)| spec.is_object() && spec.get(field).is_none());
        let missing: Vec<FieldError> = missing
            .map(|(field, description)| FieldError::required(format!("spec.{field}"), *description))
            .collect();
        if !missing.is_empty() {
            validation.add_errors(missing);
            return None;
        }
        match serde_path_to_error::deserialize(spec) {
            Ok(spec) => Some(spec),
            Err(error) => {
                let path = error.path().to_string();
                let field = match path.as_str() {
                    "." => "spec".to_owned(),
                    path => format!("spec.{path}"),
                };
                let value = value_at(spec, error.path());
                validation.add_error(FieldError::invalid(field, value, json_error(error.inner())));
                None
            }
        }
    }
}

fn value_at<'a>(value: &'a Value, path: &Path) -> Option<&'a Value> {
    path.iter().try_fold(value, |value, segment| match segment {
        Segment::Seq { index } => value.get(index),
        Segment::Map { key } => value.get(key),
        _ => None,
    })
}
