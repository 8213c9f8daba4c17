//! Patches that add or remove one finalizer. They fail if the object or its finalizers have changed since the read. Pure.

use json_patch::Patch;
use serde_json::json;

/// Returns the patch that adds a finalizer to this version of an object. `current` are its finalizers. A preview needs no version.
pub fn addition(version: Option<&str>, current: &[String], finalizer: &str) -> Option<Patch> {
    let test = version.map(
        |version| json!({"op": "test", "path": "/metadata/resourceVersion", "value": version}),
    );
    let all = [current, &[finalizer.to_owned()]].concat();
    let add = json!({"op": "add", "path": "/metadata/finalizers", "value": all});
    serde_json::from_value(test.into_iter().chain([add]).collect()).ok()
}

/// Returns the patch that removes a finalizer. `None` if the object does not have it.
pub fn removal(uid: Option<&str>, current: &[String], finalizer: &str) -> Option<Patch> {
    let index = current.iter().position(|known| known == finalizer)?;
    let entry = format!("/metadata/finalizers/{index}");
    let patch = json!([
        {"op": "test", "path": "/metadata/uid", "value": uid},
        {"op": "test", "path": entry, "value": finalizer},
        {"op": "remove", "path": entry},
    ]);
    serde_json::from_value(patch).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    const OWN: &str = "own.example.com";

    fn texts(finalizers: &[&str]) -> Vec<String> {
        finalizers.iter().map(|name| (*name).to_owned()).collect()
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
            let patch = addition(Some("2"), &texts(&before), OWN).unwrap();
            assert_eq!(patched(&before, &patch).unwrap(), json!(after));
        }
    }

    #[test]
    fn a_finalizer_is_removed_and_the_others_stay() {
        let before = ["a/b", OWN, "c/d"];
        let patch = removal(Some("u"), &texts(&before), OWN).unwrap();
        assert_eq!(patched(&before, &patch).unwrap(), json!(["a/b", "c/d"]));
        assert_eq!(removal(Some("u"), &texts(&["a/b"]), OWN), None);
    }

    #[test]
    fn a_patch_fails_if_the_object_has_changed() {
        let patch = addition(Some("1"), &[], OWN).unwrap();
        assert!(patched(&["c/d"], &patch).is_err());
        let patch = removal(Some("u"), &texts(&[OWN]), OWN).unwrap();
        assert!(patched(&["c/d", OWN], &patch).is_err());
        let patch = removal(Some("other"), &texts(&[OWN]), OWN).unwrap();
        assert!(patched(&[OWN], &patch).is_err());
    }
}
