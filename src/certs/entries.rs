//! The `caBundle` of each entry of a webhook configuration. Pure.
//!
//! The API server verifies a call with the bundle of the entry that matched. The CA injector of
//! cert-manager merges its CA into each entry separately, so the bundles can differ.

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::Value;

use super::bundle::Bundle;
use crate::api::dry_run::is_test_entry;

/// The list `webhooks` of a live webhook configuration. Its first entry is the main entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WebhookEntries<'a>(pub(crate) &'a Value);

/// A new `caBundle` for the entry with this index.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct BundleChange {
    pub(crate) index: usize,
    pub(crate) bundle: Bundle,
}

impl<'a> WebhookEntries<'a> {
    fn iter(self) -> impl Iterator<Item = &'a Value> {
        self.0.as_array().into_iter().flatten()
    }

    /// Returns true if any entry has a `caBundle`.
    pub(crate) fn has_any_bundle(self) -> bool {
        self.iter().any(|entry| encoded_bundle(entry).is_some())
    }

    /// Returns true if the entry with this name has a `caBundle`.
    pub(crate) fn has_bundle(self, name: &Value) -> bool {
        let mut entries = self.iter();
        entries.any(|entry| entry["name"] == *name && encoded_bundle(entry).is_some())
    }

    /// Returns the different bundles that a serving certificate must satisfy. An entry without a
    /// bundle does not count, and neither does the test entry, which admits no object.
    pub(crate) fn bundles(all: impl IntoIterator<Item = Self>) -> Vec<Bundle> {
        let entries = all.into_iter().flat_map(Self::iter);
        let mut texts: Vec<&str> = entries
            .filter(|entry| !is_test_entry(entry))
            .filter_map(encoded_bundle)
            .collect();
        texts.sort_unstable();
        texts.dedup();
        texts.into_iter().map(decode).collect()
    }

    /// Returns the bundles for the entries that have none: the bundle of the main entry, or
    /// `of_issuer` if the main entry has none either.
    pub(crate) fn fill(self, of_issuer: &Bundle) -> Vec<BundleChange> {
        let main = self.iter().next().and_then(encoded_bundle);
        let bundle = main.map_or_else(|| of_issuer.clone(), decode);
        let entries = self.iter().enumerate();
        entries
            .filter(|(_, entry)| !bundle.is_empty() && encoded_bundle(entry).is_none())
            .map(|(index, _)| BundleChange {
                index,
                bundle: bundle.clone(),
            })
            .collect()
    }

    /// Returns the bundles that contain one of these CAs, without them.
    pub(crate) fn remove(self, cas: &Bundle) -> Vec<BundleChange> {
        let change = |(index, entry)| {
            let before = decode(encoded_bundle(entry)?);
            let bundle = before.without(cas);
            (bundle != before).then_some(BundleChange { index, bundle })
        };
        self.iter().enumerate().filter_map(change).collect()
    }
}

fn encoded_bundle(entry: &Value) -> Option<&str> {
    let text = entry["clientConfig"]["caBundle"].as_str();
    text.filter(|text| !text.is_empty())
}

fn decode(text: &str) -> Bundle {
    Bundle::from_live(&STANDARD.decode(text).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::certificates::ca;

    fn new_bundle() -> Bundle {
        [ca().certificate().clone()].into_iter().collect()
    }

    fn entry(name: &str, bundles: &[&Bundle]) -> Value {
        let pem: String = bundles.iter().map(|bundle| bundle.to_pem()).collect();
        json!({"name": name, "clientConfig": {"caBundle": STANDARD.encode(pem)}})
    }

    fn change(index: usize, bundle: &Bundle) -> BundleChange {
        let bundle = bundle.clone();
        BundleChange { index, bundle }
    }

    #[test]
    fn only_empty_bundles_are_filled_and_the_main_entry_comes_before_the_issuer() {
        let [main, other, issuer] = [(); 3].map(|()| new_bundle());
        let none = Bundle::default();
        let added = json!([entry("a", &[&main]), entry("b", &[&other]), {"name": "new"}]);
        for of_issuer in [&issuer, &none] {
            assert_eq!(WebhookEntries(&added).fill(of_issuer), [change(2, &main)]);
        }
        let emptied = json!([entry("a", &[]), entry("b", &[&other]), {"name": "dry-run.a"}]);
        let emptied = WebhookEntries(&emptied);
        let filled = [change(0, &issuer), change(2, &issuer)];
        assert_eq!(emptied.fill(&issuer), filled);
        assert_eq!(emptied.fill(&none), []);
        assert!(emptied.has_any_bundle() && emptied.has_bundle(&json!("b")));
        assert!(!emptied.has_bundle(&json!("a")));
    }

    #[test]
    fn each_entry_keeps_its_other_cas() {
        let [old, one, other] = [(); 3].map(|()| new_bundle());
        let entries = json!([
            entry("a", &[&old, &one]),
            entry("b", &[&one]),
            entry("c", &[&other, &old]),
        ]);
        let removed = WebhookEntries(&entries).remove(&old);
        assert_eq!(removed, [change(0, &one), change(2, &other)]);
    }

    #[test]
    fn each_entry_with_a_bundle_counts_except_the_test_entry() {
        let [one, other, test] = [(); 3].map(|()| new_bundle());
        let first = json!([entry("a", &[&one]), entry("dry-run.a", &[&test])]);
        let second = json!([entry("a", &[&one]), entry("b", &[&other]), entry("c", &[])]);
        let bundles = WebhookEntries::bundles([&first, &second].map(WebhookEntries));
        assert_eq!(bundles.len(), 2);
        assert!(bundles.contains(&one) && bundles.contains(&other));
    }
}
