//! The recorded messages of the scheduler and the controllers, in `tests/data/messages`.

use std::{collections::BTreeMap, fs};

/// Returns the message about a situation from each version of Kubernetes, the oldest first.
pub(crate) fn all(situation: &str) -> Vec<String> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/messages");
    let mut found = BTreeMap::new();
    for file in fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()) {
        if file.extension().is_some_and(|it| it == "json") {
            let mut messages: BTreeMap<String, String> =
                serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
            found.extend(messages.remove(situation).map(|it| (file, it)));
        }
    }
    assert_eq!(found.len(), 3, "the recordings of {situation}");
    found.into_values().collect()
}

pub(crate) fn newest(situation: &str) -> String {
    all(situation).pop().unwrap()
}
