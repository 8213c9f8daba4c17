//! The two extents of the benchmark: the full one, and a quick one for a few minutes.

use std::time::Duration;

/// The time in which the operator reconciles each key once. It equals `controllers::PERIOD`, which
/// is not public.
pub(crate) const PERIOD: Duration = Duration::from_secs(300);

/// The sizes and durations of the benchmark.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    /// The numbers of nodes of the growing cluster.
    pub(crate) sizes: &'static [usize],
    /// The number of nodes of the cluster that follows its policies.
    pub(crate) fleet: usize,
    /// The number of networks at the end.
    pub(crate) networks: usize,
    /// The number of rounds. Each round measures the baseline and the operator.
    pub(crate) rounds: usize,
    /// The duration of a round.
    pub(crate) round: Duration,
    /// The time for which an idle operator is measured.
    pub(crate) idle: Duration,
}

/// Measures every result that has a limit.
pub(crate) const FULL: Extent = Extent {
    sizes: &[100, 1_000, 5_000, 10_000],
    fleet: 5_000,
    networks: 10_000,
    rounds: 21,
    round: Duration::from_millis(600),
    idle: PERIOD,
};

/// Measures the same without large clusters.
pub(crate) const QUICK: Extent = Extent {
    sizes: &[100, 1_000],
    fleet: 500,
    networks: 1_000,
    rounds: 5,
    round: Duration::from_millis(300),
    idle: Duration::from_secs(5),
};
