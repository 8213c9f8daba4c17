//! The time that the operator may need to notice a change.

use std::time::Duration;

/// The longest delay of a watch, in seconds.
pub(crate) const MAX_WATCH_DELAY: u64 = 20;
/// The time within which the operator must react to a change. It covers a delayed watch and a
/// retry.
pub(crate) const GRACE: Duration = Duration::from_secs(MAX_WATCH_DELAY + 15);
/// The time after which a new pause or window counts, also if a watch or a list is late.
pub(crate) const HOLD_GRACE: Duration = Duration::from_secs(3);
/// A server that is absent for longer can exceed the progress timeout of 30 minutes.
pub(crate) const HARMLESS_ABSENCE: Duration = Duration::from_mins(25);
