//! Decodes the spec of an object. A decoding error becomes an error with the path of the field.

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{subject::ValidationSubject, validation::Validation};
use crate::base::field_error::{FieldError, decode_spec};

impl ValidationSubject<'_> {
    /// Decodes the spec. Adds an error for each missing field of `required`, which contains names
    /// and descriptions, or an error for the field that does not decode.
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
        let missing: Vec<FieldError> = required
            .iter()
            .filter(|(field, _)| spec.is_object() && spec.get(field).is_none())
            .map(|(field, description)| FieldError::required(format!("spec.{field}"), *description))
            .collect();
        if !missing.is_empty() {
            validation.add_errors(missing);
            return None;
        }
        decode_spec(spec)
            .map_err(|error| validation.add_error(error))
            .ok()
    }
}
