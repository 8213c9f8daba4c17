//! A protection that covers less than it seems to.

use std::{collections::BTreeMap, fmt};

use crate::base::text::ShortList;

/// A pool, a hold or a limit that covers no node, or that another setting turns off.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ProtectionGap {
    pub(crate) kind: GapKind,
    /// The field, and the finding.
    pub(crate) what: String,
    pub(crate) remedy: String,
}

/// The causes of gaps. The most surprising one comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum GapKind {
    /// The operator ignores the object, or the pool selects no node.
    NoNodes,
    /// A label has the key of an annotation.
    Label,
    /// An annotation is misspelled, is on the wrong kind, or has an invalid value.
    Annotation,
    /// The canaries of the config do not cover a pool. Both objects have this gap.
    ConfigCanaries,
    /// The canaries leave no node to wait for them.
    UselessCanaries,
    /// `disableDrain` turns off `maxUnavailable`. Both objects have this gap.
    DisabledLimit,
    /// A limit of the drains is missing, or has no effect for another reason.
    Limit,
    /// The operator does not drain, so `drain-timeout` has no effect.
    DisabledTimeout,
}

impl GapKind {
    /// Returns true if the config and a pool both have the gap, so that a report needs only one.
    pub(crate) fn is_shared(self) -> bool {
        matches!(self, Self::ConfigCanaries | Self::DisabledLimit)
    }

    /// Returns true if the gap matters only for a change that needs a drain.
    pub(crate) fn is_about_drains(self) -> bool {
        matches!(
            self,
            Self::DisabledLimit | Self::Limit | Self::DisabledTimeout
        )
    }
}

impl ProtectionGap {
    pub(super) fn new(kind: GapKind, what: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            kind,
            what: what.into(),
            remedy: remedy.into(),
        }
    }
}

impl fmt::Display for ProtectionGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.what, self.remedy)
    }
}

/// The gaps of many objects. Objects of one kind with the same gap share one entry.
#[derive(Default)]
pub(crate) struct GapList(BTreeMap<(ProtectionGap, &'static str), Vec<String>>);

impl GapList {
    pub(crate) fn add(&mut self, kind: &'static str, name: &str, gap: ProtectionGap) {
        self.0.entry((gap, kind)).or_default().push(name.to_owned());
    }

    /// Returns the gaps, each of which begins with its objects.
    pub(crate) fn into_named(self) -> impl Iterator<Item = ProtectionGap> {
        self.0.into_iter().map(|((gap, kind), mut names)| {
            names.sort_unstable();
            let names = ShortList::from_iter(names).join(", ");
            let what = format!("{kind} {names}: {}", gap.what);
            ProtectionGap { what, ..gap }
        })
    }
}
