//! Finds the log of a container whose program has crashed.

use super::facts::PodFacts;
use crate::rules::workload::container::{Container, containers};

/// Returns the command that prints the log of the first crashed container.
pub(super) fn command(facts: &PodFacts) -> Option<String> {
    let flags = containers(&facts.pod).find_map(Container::crash_log_flags)?;
    Some(facts.kubectl(&format!("logs {} {flags}", facts.name)))
}
