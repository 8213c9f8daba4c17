//! The times at which the operator and the config daemon wrote a node state. They come from
//! `managedFields`, so all of them are from the clock of the API server.

use jiff::Timestamp;

use crate::{api::FIELD_MANAGER, rules::rollout::conditions::STATUS_MANAGER};

/// The last write of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct WriteTimes {
    pub(crate) created: Option<Timestamp>,
    /// The operator wrote the spec or an annotation.
    pub(crate) operator: Option<Timestamp>,
    /// The operator wrote the conditions.
    pub(crate) conditions: Option<Timestamp>,
    /// The config daemon wrote the status.
    pub(crate) report: Option<Timestamp>,
}

impl WriteTimes {
    /// `entries` has the manager, the subresource and the time of each entry of `managedFields`.
    pub(super) fn new<'a>(
        entries: impl Iterator<Item = (&'a str, &'a str, Option<Timestamp>)>,
    ) -> Self {
        let mut times = Self::default();
        for (manager, subresource, time) in entries {
            let last = match (manager, subresource) {
                (STATUS_MANAGER, _) => &mut times.conditions,
                (_, "status") => &mut times.report,
                (FIELD_MANAGER, _) => &mut times.operator,
                _ => continue,
            };
            *last = time.max(*last);
        }
        times
    }
}
