//! The record of one seed: its steps, its writes, its counts and its failures.

use std::{cell::RefCell, collections::BTreeMap, fmt::Display};

use serde_json::Value;

use super::{checks::Check, objects::ObjectFields};
use crate::{base::time, testing::fake_api::ObjectChange};

/// The amount of detail in a journal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// The disturbances and the failures.
    Steps,
    /// Also each write, and the inner steps of the servers.
    Writes,
    /// Like `Writes`, but prints each line at once.
    Printed,
}

#[derive(Default)]
pub(super) struct SeedResult {
    pub(super) lines: Vec<String>,
    pub(super) counts: BTreeMap<String, u64>,
    /// The first violation of each rule, by the check and the rule.
    pub(super) failures: BTreeMap<(Check, &'static str), String>,
}

pub(super) struct Journal {
    detail: Detail,
    result: RefCell<SeedResult>,
}

impl Journal {
    pub(super) fn new(detail: Detail) -> Self {
        let result = RefCell::default();
        Self { detail, result }
    }

    pub(super) fn step(&self, actor: &str, text: impl Display) {
        let line = format!("{} {actor:<22} {text}", clock());
        if self.detail == Detail::Printed {
            println!("{line}");
        }
        self.result.borrow_mut().lines.push(line);
    }

    pub(super) fn detail(&self, actor: &str, text: impl Display) {
        if self.detail != Detail::Steps {
            self.step(actor, text);
        }
    }

    pub(super) fn count(&self, what: impl Into<String>) {
        *self
            .result
            .borrow_mut()
            .counts
            .entry(what.into())
            .or_default() += 1;
    }

    pub(super) fn has_counted(&self, what: &str) -> bool {
        self.result.borrow().counts.contains_key(what)
    }

    /// Records a violation. The seed continues, so that one fault of the operator hides no other
    /// one.
    pub(super) fn fail(&self, check: Check, rule: &'static str, facts: impl Display) {
        if !self.result.borrow().failures.contains_key(&(check, rule)) {
            self.step("FAILED", format_args!("check {check:?}: {rule}: {facts}"));
            let failures = &mut self.result.borrow_mut().failures;
            failures.insert((check, rule), format!("{} {facts}", clock()));
        }
    }

    pub(super) fn write(&self, change: &ObjectChange) {
        let has_expired = change.path.plural() == "events" && change.after.is_null();
        if self.detail != Detail::Steps && !has_expired {
            self.step(&change.manager, describe(change));
        }
    }

    pub(super) fn take(&self) -> SeedResult {
        self.result.take()
    }
}

fn clock() -> impl Display {
    time::now().strftime("%H:%M:%S%.3f")
}

/// Returns the object of a write, and the new value of each field that has changed.
pub(super) fn describe(change: &ObjectChange) -> String {
    let kind = change.path.plural().replace("sriovnetwork", "");
    let after = &change.after;
    let object = format!("{kind}/{}", change.path.name);
    if after.is_null() {
        return format!("{object} deleted");
    }
    if kind == "events" {
        let about = after["involvedObject"]["name"].text();
        let reason = after["reason"].text();
        return format!("event/{about} {reason}: {}", after["message"].text());
    }
    if change.before.is_null() && ["pods", "daemonsets"].contains(&&*kind) {
        return format!("{object} created");
    }
    let mut old = BTreeMap::new();
    let mut new = BTreeMap::new();
    flatten(&change.before, "", &mut old);
    flatten(after, "", &mut new);
    let changed = new
        .iter()
        .filter(|(path, text)| old.get(*path) != Some(text))
        .map(|(path, text)| format!("{path}={text}"));
    let removed = old.keys().filter(|path| !new.contains_key(*path));
    let fields: Vec<String> = changed
        .chain(removed.map(|path| format!("-{path}")))
        .collect();
    let verb = if change.before.is_null() {
        " created"
    } else {
        ""
    };
    format!("{object}{verb} {}", fields.join(" | "))
}

/// Collects a short text for each field, condition and NIC.
fn flatten(value: &Value, path: &str, found: &mut BTreeMap<String, String>) {
    for (name, member) in value.as_object().into_iter().flatten() {
        let name = name.trim_start_matches("sriovnetwork.openshift.io/");
        match name {
            "managedFields" | "resourceVersion" | "apiVersion" | "kind" | "name" | "namespace"
            | "uid" | "creationTimestamp" | "ownerReferences" => {}
            "metadata" | "annotations" => flatten(member, path, found),
            "conditions" => found.extend(member.items().iter().map(condition_text)),
            "interfaces" => found.extend(member.items().iter().map(|nic| {
                (
                    format!("{path}nic[{}]", nic["pciAddress"].text()),
                    nic_text(nic),
                )
            })),
            _ if member.is_object() => flatten(member, &format!("{path}{name}."), found),
            _ => drop(found.insert(format!("{path}{name}"), member.to_string())),
        }
    }
}

fn condition_text(condition: &Value) -> (String, String) {
    let [type_, status, reason, message] =
        ["type", "status", "reason", "message"].map(|field| condition[field].text());
    let text = match condition["observedGeneration"].as_u64() {
        Some(generation) if type_ == "Ready" => {
            format!("{status} {reason} (generation {generation}) {message}")
        }
        _ => format!("{status} {reason} {message}"),
    };
    (type_.to_owned(), text.trim_end().to_owned())
}

fn nic_text(nic: &Value) -> String {
    let mut words = vec![nic["name"].text().to_owned()];
    for field in ["numVfs", "totalvfs", "mtu", "linkAdminState"] {
        if !nic[field].is_null() {
            words.push(format!("{field}:{}", nic[field]));
        }
    }
    for group in nic["vfGroups"].items() {
        let fields = ["policyName", "resourceName", "deviceType"];
        words.push(fields.map(|field| group[field].text()).join("/"));
    }
    let mut drivers: Vec<String> = nic["Vfs"]
        .items()
        .iter()
        .map(|vf| vf["driver"].to_string())
        .collect();
    drivers.dedup();
    words.extend(drivers);
    words.join(" ")
}
