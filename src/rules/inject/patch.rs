//! The JSON patch (RFC 6902) of an injection.
//!
//! A patch sets members of maps, appends elements to lists, and creates missing maps and lists. If
//! a patch does not apply, the API server denies the pod, whatever the failure policy is. A patch
//! can therefore change only the parts that [`PodPart`] lists, and debug builds apply each patch
//! before they send it.

use serde::Serialize;
use serde_json::Value;

use super::{pod::PodReview, spec::ContainerIndex};
use crate::{base::field_error::FieldError, rules::model::pod_claims::ClaimSource};

/// The size of a buffer that is large enough for most patches.
const USUAL_BYTES: usize = 2048;

/// The reason why there is no patch.
#[derive(Debug)]
pub(super) enum NoPatch {
    Denied(Vec<FieldError>),
    UnknownNetwork,
    UnreadClaims(Vec<ClaimSource>),
    Bug(String),
}

impl From<FieldError> for NoPatch {
    fn from(error: FieldError) -> Self {
        Self::Denied(vec![error])
    }
}

impl From<serde_json::Error> for NoPatch {
    fn from(error: serde_json::Error) -> Self {
        Self::Bug(format!("failed to write the patch: {error}"))
    }
}

/// A part of a pod that a patch can change.
#[derive(Debug, Clone, Copy)]
pub(super) enum PodPart {
    Annotations,
    NodeSelector,
    Volumes,
    Env(ContainerIndex),
    VolumeMounts(ContainerIndex),
    Resources(ContainerIndex),
    Limits(ContainerIndex),
    Requests(ContainerIndex),
}

impl PodPart {
    /// Appends the JSON pointer of the part to `pointer`.
    fn write_pointer(self, pointer: &mut String) {
        let (ContainerIndex { list, index }, field) = match self {
            Self::Annotations => return pointer.push_str("/metadata/annotations"),
            Self::NodeSelector => return pointer.push_str("/spec/nodeSelector"),
            Self::Volumes => return pointer.push_str("/spec/volumes"),
            Self::Env(container) => (container, "env"),
            Self::VolumeMounts(container) => (container, "volumeMounts"),
            Self::Resources(container) => (container, "resources"),
            Self::Limits(container) => (container, "resources/limits"),
            Self::Requests(container) => (container, "resources/requests"),
        };
        for part in ["/spec/", list, "/", &index.to_string(), "/", field] {
            pointer.push_str(part);
        }
    }
}

/// A patch under construction. It consists of text, because a tree of operations would cost more
/// time.
#[derive(Debug, Default)]
pub(super) struct Patch {
    /// The operations, each after a comma or bracket. All operations are `add`.
    text: Vec<u8>,
    /// The JSON pointer of the current operation.
    pointer: String,
    /// The first error of a value that has no JSON text.
    error: Option<serde_json::Error>,
}

impl Patch {
    pub(super) fn is_empty(&self) -> bool {
        self.text.is_empty()
    }

    /// Creates a missing part of the pod.
    pub(super) fn create(&mut self, part: PodPart, value: &impl Serialize) {
        self.at(part);
        self.add(value);
    }

    /// Sets a member of a map, and escapes `key` in the JSON pointer.
    pub(super) fn add_member(&mut self, map: PodPart, key: &str, value: &impl Serialize) {
        self.at(map);
        self.pointer.push('/');
        let mut rest = key;
        while let Some(at) = rest.bytes().position(|byte| byte == b'~' || byte == b'/') {
            let (plain, escaped) = rest.split_at(at);
            self.pointer.push_str(plain);
            self.pointer
                .push_str(if escaped.starts_with('~') { "~0" } else { "~1" });
            rest = &escaped[1..];
        }
        self.pointer.push_str(rest);
        self.add(value);
    }

    /// Appends `value` to a list, or creates the list. Call this only once for a missing list,
    /// because `exists` does not change.
    pub(super) fn push(&mut self, list: PodPart, exists: bool, value: &impl Serialize) {
        self.at(list);
        if exists {
            self.pointer.push_str("/-");
            self.add(value);
        } else {
            self.add(&[value]);
        }
    }

    fn at(&mut self, part: PodPart) {
        self.pointer.clear();
        part.write_pointer(&mut self.pointer);
    }

    fn add(&mut self, value: &impl Serialize) {
        if let Err(error) = self.write(value) {
            self.error.get_or_insert(error);
        }
    }

    fn write(&mut self, value: &impl Serialize) -> Result<(), serde_json::Error> {
        if self.text.is_empty() {
            self.text.reserve(USUAL_BYTES);
        }
        let text = &mut self.text;
        text.push(if text.is_empty() { b'[' } else { b',' });
        text.extend_from_slice(br#"{"op":"add","path":"#);
        serde_json::to_writer(&mut *text, &self.pointer)?;
        text.extend_from_slice(br#","value":"#);
        serde_json::to_writer(&mut *text, value)?;
        text.push(b'}');
        Ok(())
    }

    /// Returns the text of the patch for `pod`.
    pub(super) fn text(self, pod: &PodReview<'_>) -> Result<Vec<u8>, serde_json::Error> {
        if let Some(error) = self.error {
            return Err(error);
        }
        let mut text = self.text;
        text.push(b']');
        debug_assert!(can_apply(&text, pod), "a patch applies to its pod");
        Ok(text)
    }
}

/// Returns true if a library can apply the patch to the pod, or cannot decode the pod. This is too
/// slow for a release build.
fn can_apply(patch: &[u8], pod: &PodReview<'_>) -> bool {
    let Ok(mut pod) = serde_json::from_str::<Value>(&pod.text()) else {
        return true;
    };
    let patch = serde_json::from_slice::<json_patch::Patch>(patch);
    patch.is_ok_and(|patch| json_patch::patch(&mut pod, &patch).is_ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn text(pod: &Value, build: impl FnOnce(&mut Patch, ContainerIndex)) -> String {
        let pod = pod.to_string();
        let review = PodReview::new("default", &pod).unwrap();
        let spec = review.spec().unwrap().unwrap();
        let (place, _) = spec.first_container().unwrap();
        let mut patch = Patch::default();
        build(&mut patch, place);
        String::from_utf8(patch.text(&review).unwrap()).unwrap()
    }

    fn pod() -> Value {
        json!({ "metadata": { "annotations": {} }, "spec": { "containers": [{}] } })
    }

    #[test]
    fn keys_are_escaped() {
        let text = text(&pod(), |patch, _| {
            patch.add_member(PodPart::Annotations, "x~y/\"z", &1);
        });
        assert_eq!(
            text,
            r#"[{"op":"add","path":"/metadata/annotations/x~0y~1\"z","value":1}]"#
        );
    }

    #[test]
    fn values_are_appended_to_new_and_existing_lists() {
        let text = text(&pod(), |patch, place| {
            patch.push(PodPart::Volumes, false, &1);
            patch.push(PodPart::Volumes, true, &2);
            patch.push(PodPart::Env(place), false, &3);
        });
        assert_eq!(
            text,
            r#"[{"op":"add","path":"/spec/volumes","value":[1]},{"op":"add","path":"/spec/volumes/-","value":2},{"op":"add","path":"/spec/containers/0/env","value":[3]}]"#
        );
    }

    #[test]
    #[should_panic(expected = "a patch applies to its pod")]
    fn a_debug_build_panics_if_a_patch_does_not_apply() {
        text(&pod(), |patch, _| {
            patch.add_member(PodPart::NodeSelector, "a", &"b");
        });
    }
}
