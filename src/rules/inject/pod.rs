//! The pod of a review. The injector borrows the few parts that it needs from the text of the
//! review.
//!
//! Most pods select no networks, so that the injector reads only their metadata. It reads the spec
//! later, if it needs the spec.

use std::borrow::Cow;

use super::{json_object::JsonObject, spec::PodSpecParts};
use crate::base::{
    field_error::{FieldError, annotation_path},
    json_scan::{Scanner, set_once, string},
    names::MAX_LABEL,
};

/// A pod that a user creates.
#[derive(Debug)]
pub struct PodReview<'a> {
    pub(super) namespace: Cow<'a, str>,
    pub(super) labels: JsonObject<'a>,
    pub(super) annotations: Option<JsonObject<'a>>,
    metadata: Option<&'a str>,
    spec: Option<&'a str>,
}

impl<'a> PodReview<'a> {
    /// Reads the metadata of a whole pod.
    pub fn new(namespace: &'a str, pod: &'a str) -> Result<Self, FieldError> {
        let mut metadata = None;
        let mut spec = None;
        let read = Scanner::new(pod).members(|key, scanner| match key {
            "metadata" => set_once(&mut metadata, scanner.value()?),
            "spec" => set_once(&mut spec, scanner.value()?),
            _ => scanner.value().map(drop),
        });
        read.ok_or_else(|| FieldError::malformed("object"))?;
        let given = |part: Option<&'a str>| part.filter(|text| *text != "null");
        Self::from_parts(namespace, given(metadata), given(spec))
    }

    /// Reads the metadata of a pod, from the JSON texts of its parts. `namespace` is the namespace
    /// of the request. If it is empty, the pod is in the namespace of its metadata, or in
    /// `default`.
    pub(crate) fn from_parts(
        namespace: &'a str,
        metadata: Option<&'a str>,
        spec: Option<&'a str>,
    ) -> Result<Self, FieldError> {
        let mut own_namespace = None;
        let mut labels = None;
        let mut annotations = None;
        if let Some(metadata) = metadata {
            let read = Scanner::new(metadata).members(|key, scanner| match key {
                "namespace" => set_once(&mut own_namespace, string(scanner.value()?)?),
                "labels" => set_once(&mut labels, JsonObject::read(scanner)?),
                "annotations" => set_once(&mut annotations, JsonObject::read(scanner)?),
                _ => scanner.value().map(drop),
            });
            read.ok_or_else(|| FieldError::malformed("metadata"))?;
        }
        let namespace = match own_namespace {
            _ if !namespace.is_empty() => Cow::Borrowed(namespace),
            Some(own) if !own.is_empty() => own,
            _ => Cow::Borrowed("default"),
        };
        // A denial can contain the namespace once for each network.
        if namespace.len() > MAX_LABEL {
            return Err(FieldError::too_long("metadata.namespace", MAX_LABEL));
        }
        Ok(Self {
            namespace,
            labels: labels.flatten().unwrap_or_default(),
            annotations: annotations.flatten(),
            metadata,
            spec,
        })
    }

    /// Returns the value of an annotation.
    pub(super) fn annotation(&self, key: &str) -> Result<Option<Cow<'a, str>>, FieldError> {
        let value = self.annotations.as_ref().and_then(|all| all.get(key));
        let text = value.map(|value| string(value).ok_or(value)).transpose();
        text.map_err(|_| FieldError::malformed(annotation_path(key)))
    }

    /// Returns the spec, if the pod has one.
    pub(super) fn spec(&self) -> Result<Option<PodSpecParts<'a>>, FieldError> {
        self.spec.map(PodSpecParts::read).transpose()
    }

    /// Returns the metadata and the spec as one JSON text.
    pub(super) fn text(&self) -> String {
        let [metadata, spec] = [self.metadata, self.spec].map(|part| part.unwrap_or("null"));
        format!(r#"{{"metadata":{metadata},"spec":{spec}}}"#)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_malformed_part() {
        for (metadata, part) in [
            ("[]", "metadata"),
            (r#"{"labels":5}"#, "metadata"),
            (r#"{"annotations":{},"annotations":{}}"#, "metadata"),
        ] {
            let error = PodReview::from_parts("ns", Some(metadata), None).unwrap_err();
            let expected = format!("{part}: Invalid value: the value is malformed");
            assert_eq!(error.to_string(), expected, "{metadata}");
        }
        for (spec, part) in [
            ("[]", "spec"),
            (r#"{"containers":{}}"#, "spec.containers"),
            (r#"{"containers":[5]}"#, "spec.containers"),
            (
                r#"{"containers":[{"name":"a","name":"b"}]}"#,
                "spec.containers",
            ),
            (r#"{"volumes":null,"volumes":null}"#, "spec.volumes"),
        ] {
            let pod = PodReview::from_parts("ns", None, Some(spec)).unwrap();
            let expected = format!("{part}: Invalid value: the value is malformed");
            assert_eq!(pod.spec().unwrap_err().to_string(), expected, "{spec}");
        }
    }

    #[test]
    fn a_namespace_that_is_too_long_is_an_error() {
        let long = "n".repeat(100_000);
        let error = PodReview::from_parts(&long, None, None).unwrap_err();
        assert!(error.to_string().len() < 256);
        assert!(PodReview::from_parts(&long[..MAX_LABEL], None, None).is_ok());
    }
}
