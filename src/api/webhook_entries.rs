//! Finds the main entry of a webhook configuration. Another program can put its own entry first.

use serde_json::Value;

use super::dry_run::is_test_entry;

/// The names of the main entries of the operator webhook and of the injector.
const MAIN_ENTRIES: [&str; 2] = [
    "operator-webhook.sriovnetwork.openshift.io",
    "network-resources-injector-config.k8s.io",
];

pub(crate) fn is_main_entry(name: &str) -> bool {
    MAIN_ENTRIES.contains(&name)
}

/// Returns the main entry in the list `webhooks` of a configuration, or null. If a copied template
/// has renamed that entry, it is the first one.
pub(crate) fn main_entry(entries: &Value) -> &Value {
    let mut all = entries.as_array().into_iter().flatten();
    let named = all
        .clone()
        .find(|it| it["name"].as_str().is_some_and(is_main_entry));
    let entry = named.or_else(|| all.find(|it| !is_test_entry(it)));
    entry.unwrap_or(&Value::Null)
}
