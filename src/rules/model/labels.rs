//! The labels of a node.

use std::{cmp::Ordering, collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Deserializer};

/// The labels of a node, as one text with a line `key=value` per label, sorted by key. This saves
/// memory, because the operator keeps the labels of all nodes. Clones share the text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LabelList(Arc<str>);

impl LabelList {
    /// Returns the value of a label. This is a binary search, because a kubelet can give its node a
    /// hundred thousand labels.
    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        let mut lines = &*self.0;
        loop {
            let mut first_half = lines.bytes().take(lines.len() / 2);
            let middle = first_half.rposition(|byte| byte == b'\n');
            let (before, rest) = lines.split_at(middle.map_or(0, |end| end + 1));
            let (own, rest) = rest.split_once('=')?;
            let (value, after) = rest.split_once('\n')?;
            lines = match own.cmp(key) {
                Ordering::Equal => return Some(value),
                Ordering::Less => after,
                Ordering::Greater => before,
            };
        }
    }

    /// Returns true if a node selector selects these labels.
    pub(crate) fn has_all(&self, selector: &BTreeMap<String, String>) -> bool {
        selector
            .iter()
            .all(|(key, value)| self.get(key) == Some(value))
    }

    /// Returns the labels, sorted by key.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.lines().filter_map(|label| label.split_once('='))
    }
}

impl<'a> FromIterator<(&'a str, &'a str)> for LabelList {
    fn from_iter<I: IntoIterator<Item = (&'a str, &'a str)>>(labels: I) -> Self {
        let text: String = BTreeMap::from_iter(labels)
            .into_iter()
            .flat_map(|(key, value)| [key, "=", value, "\n"])
            .collect();
        Self(text.into())
    }
}

impl<'de> Deserialize<'de> for LabelList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let labels = Option::<BTreeMap<String, String>>::deserialize(deserializer)?;
        let labels = labels.iter().flatten();
        Ok(labels.map(|(key, value)| (&**key, &**value)).collect())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_label_is_found_by_its_whole_key() {
        let labels: LabelList = serde_json::from_str(
            r#"{"role": "bm", "ro": "", "example.com/role": "vm", "r\u006flle": "x"}"#,
        )
        .unwrap();
        for (key, value) in [
            ("role", Some("bm")),
            ("ro", Some("")),
            ("example.com/role", Some("vm")),
            ("rolle", Some("x")),
            ("rol", None),
            ("", None),
        ] {
            assert_eq!(labels.get(key), value, "{key}");
        }
        let in_another_order: LabelList = serde_json::from_str(
            r#"{"example.com/role": "vm", "rolle": "x", "role": "bm", "ro": ""}"#,
        )
        .unwrap();
        assert_eq!(labels, in_another_order);
        let none: LabelList = serde_json::from_str("null").unwrap();
        assert_eq!(none, LabelList::default());
        assert_eq!(none.get("role"), None);
    }

    proptest! {
        #[test]
        fn the_search_agrees_with_a_map(
            map in prop::collection::btree_map("[ab./z-]{1,3}", "[aä]{0,9}", 0..40),
            other in "[ab./z-]{0,3}",
        ) {
            let labels: LabelList = map.iter().map(|(key, value)| (&**key, &**value)).collect();
            for key in map.keys().chain([&other]) {
                prop_assert_eq!(labels.get(key), map.get(key).map(String::as_str));
            }
        }
    }

    #[test]
    fn a_search_does_not_read_all_labels() {
        // Only a search from the beginning finds the first line, which is out of order.
        let text = format!("z=first\n{}z=last\n", "a=\n".repeat(1000));
        assert_eq!(LabelList(text.into()).get("z"), Some("last"));
    }
}
