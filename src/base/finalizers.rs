//! Patches that add or remove one finalizer. They fail if the object or its finalizers have changed
//! since the read. Pure.

use json_patch::Patch;
use kube::api::ObjectMeta;
use serde::Deserialize;
use serde_json::{Value, json};

/// A change of one finalizer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FinalizerChange {
    Add,
    Remove,
}

/// The finalizers of one version of an object.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Finalizers<'a> {
    pub uid: &'a str,
    pub version: &'a str,
    pub names: &'a [String],
}

impl<'a> Finalizers<'a> {
    pub(crate) fn of(metadata: &'a ObjectMeta) -> Self {
        Self {
            uid: metadata.uid.as_deref().unwrap_or_default(),
            version: metadata.resource_version.as_deref().unwrap_or_default(),
            names: metadata.finalizers.as_deref().unwrap_or_default(),
        }
    }

    /// Returns the patch for a change, or `None` if the object needs none.
    pub(crate) fn patch(self, change: FinalizerChange, finalizer: &str) -> Option<Patch> {
        let index = self.names.iter().position(|known| known == finalizer);
        let patch = match (change, index) {
            (FinalizerChange::Add, None) => json!([
                {"op": "test", "path": "/metadata/resourceVersion", "value": self.version},
                {
                    "op": "add", "path": "/metadata/finalizers",
                    "value": ([self.names, &[finalizer.to_owned()]].concat()),
                },
            ]),
            (FinalizerChange::Remove, Some(index)) => {
                let entry = format!("/metadata/finalizers/{index}");
                json!([
                    {"op": "test", "path": "/metadata/uid", "value": self.uid},
                    {"op": "test", "path": entry, "value": finalizer},
                    {"op": "remove", "path": entry},
                ])
            }
            _ => return None,
        };
        serde_json::from_value(patch).ok()
    }
}

impl FinalizerChange {
    /// Changes a copy of an object, for a preview.
    pub(crate) fn preview(self, object: &mut Value, finalizer: &str) {
        let field = &mut object["metadata"]["finalizers"];
        let mut names = Vec::<String>::deserialize(&*field).unwrap_or_default();
        match self {
            Self::Add if names.iter().any(|name| name == finalizer) => {}
            Self::Add => names.push(finalizer.to_owned()),
            Self::Remove => names.retain(|name| name != finalizer),
        }
        *field = names.into();
    }
}

#[cfg(test)]
mod tests {
    use super::{
        FinalizerChange::{Add, Remove},
        *,
    };

    const OWN: &str = "own.example.com";

    fn patch(change: FinalizerChange, uid: &str, version: &str, names: &[&str]) -> Option<Patch> {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let names = &names;
        Finalizers {
            uid,
            version,
            names,
        }
        .patch(change, OWN)
    }

    fn patched(finalizers: &[&str], patch: &Patch) -> Result<Value, json_patch::PatchError> {
        let mut object = json!({"metadata": {"uid": "u", "resourceVersion": "2"}, "spec": {"zero": 0, "no": false}});
        if !finalizers.is_empty() {
            object["metadata"]["finalizers"] = json!(finalizers);
        }
        json_patch::patch(&mut object, patch)?;
        assert_eq!(object["spec"], json!({"zero": 0, "no": false}));
        Ok(object["metadata"]["finalizers"].clone())
    }

    #[test]
    fn a_finalizer_is_added_to_the_others() {
        for (before, after) in [(vec![], vec![OWN]), (vec!["x/y"], vec!["x/y", OWN])] {
            let patch = patch(Add, "u", "2", &before).unwrap();
            assert_eq!(patched(&before, &patch).unwrap(), json!(after));
        }
    }

    #[test]
    fn a_finalizer_is_removed_and_the_others_stay() {
        let before = ["a/b", OWN, "c/d"];
        let patch = patch(Remove, "u", "2", &before).unwrap();
        assert_eq!(patched(&before, &patch).unwrap(), json!(["a/b", "c/d"]));
    }

    #[test]
    fn an_object_that_needs_no_change_gets_no_patch() {
        assert_eq!(patch(Remove, "u", "2", &["a/b"]), None);
        assert_eq!(patch(Add, "u", "2", &[OWN]), None);
    }

    #[test]
    fn a_patch_fails_if_the_object_has_changed() {
        for (patch, live) in [
            (patch(Add, "u", "1", &[]), vec!["c/d"]),
            (patch(Remove, "u", "2", &[OWN]), vec!["c/d", OWN]),
            (patch(Remove, "other", "2", &[OWN]), vec![OWN]),
        ] {
            assert!(patched(&live, &patch.unwrap()).is_err());
        }
    }
}
