//! The record that a completed drain can have left pods without their VFs. It outlasts the leader
//! and the config, and ends when the operator has restarted these pods.

use std::fmt;

use jiff::Timestamp;

use super::drained_pod::DrainedPod;
use crate::base::{names::check_resource_name, time::annotation_text};

/// The most resources that are read, because a compromised node can write thousands.
const MAX_RESOURCES: usize = 128;

/// The value of the annotation `restart-due`, such as `2027-01-01T12:00:00Z dpdk fast`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RestartDuty {
    /// The end of the change. Until then, it is the completion of the drain.
    pub(crate) at: Timestamp,
    /// The resources of which the change has destroyed a VF. The later reports do not show them.
    pub(crate) resources: Box<[Box<str>]>,
}

impl RestartDuty {
    pub(crate) fn new<'a>(at: Timestamp, resources: impl IntoIterator<Item = &'a str>) -> Self {
        let resources = resources.into_iter();
        let valid = resources.filter(|it| check_resource_name(it).is_ok());
        Self {
            at,
            resources: valid.take(MAX_RESOURCES).map(Box::from).collect(),
        }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        Some(Self::new(words.next()?.parse().ok()?, words))
    }

    /// Returns true if a pod has got its VFs before the end of the change.
    pub(crate) fn covers(&self, pod: &DrainedPod) -> bool {
        pod.attached_at.is_none_or(|at| at < self.at)
    }

    pub(crate) fn has_resource(&self, name: &str) -> bool {
        self.resources.iter().any(|it| **it == *name)
    }
}

impl fmt::Display for RestartDuty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&annotation_text(self.at))?;
        self.resources.iter().try_for_each(|it| write!(f, " {it}"))
    }
}
